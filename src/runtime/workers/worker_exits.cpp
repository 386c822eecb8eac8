#include "runtime/workers/worker_exits.hpp"

#include <csignal>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "platform/zeromq/now.hpp"

namespace ovid::workers {
namespace {

constexpr std::chrono::milliseconds kExitingWorkerCheckInterval{5};
constexpr std::size_t kWorkerPipeBytes = std::size_t{64} << 10;

/// Logs what the worker has printed, kills it if it is late, and returns whether it has exited.
bool follow_exit(WorkerExits::Worker& worker, base::Time now) {
  const bool has_exited = worker.child.wait_for({}).has_value();
  const auto log_line = [&](std::string_view line) {
    if (!line.empty()) worker.log(base::Severity::Info, line);
    return true;
  };
  std::array<char, kWorkerPipeBytes> bytes;
  if (const ssize_t count = ::read(worker.output.number(), bytes.data(), bytes.size()); count > 0)
    worker.printed.feed({bytes.data(), static_cast<std::size_t>(count)}, log_line, [] {});
  if (has_exited) {
    worker.printed.feed("\n", log_line, [] {});
  } else if (now >= worker.kill_at) {
    worker.log(base::Severity::Warning, fmt::format("has not exited within {} s, and is killed",
                                                    kExitHandlersTimeMax.count()));
    worker.child.send_signal(SIGKILL);
    worker.kill_at = base::kNever;
  }
  return has_exited;
}

}  // namespace

WorkerExits::~WorkerExits() {
  for (; !workers_.empty(); work(net::now()))
    std::this_thread::sleep_for(kExitingWorkerCheckInterval);
}

void WorkerExits::add(Worker worker) {
  workers_.push_back(std::move(worker));
}

void WorkerExits::work(base::Time now) {
  workers_.remove_if([now](Worker& worker) { return follow_exit(worker, now); });
  check_at_ = now + kExitingWorkerCheckInterval;
}

}  // namespace ovid::workers
