#include "sdk/python/watchdog.hpp"

#include <chrono>
#include <csignal>
#include <cstdlib>
#include <future>

#include <fmt/format.h>

#include "platform/os/journal.hpp"

namespace ovid::python {
namespace {

constexpr std::chrono::milliseconds kTick{250};
constexpr int kBlockedTicks = 5;
constexpr int kEndlessTicks = 40;

void print_handler_stack() {
  const Gil gil;
  try {
    py::module_::import("ovid._base.errors").attr("print_handler_stack")();
  } catch (py::error_already_set& error) {
    error.discard_as_unraisable("the watchdog");
  }
}

/// A box reads its signals in the loop that the handler is blocking.
bool is_asked_to_exit() {
  sigset_t pending;
  sigpending(&pending);
  return sigismember(&pending, SIGINT) == 1 || sigismember(&pending, SIGTERM) == 1;
}

}  // namespace

Watchdog::Watch::Watch(Watchdog& watchdog, const std::string& agent, const char* handler)
    : watchdog_(watchdog) {
  const std::lock_guard lock(watchdog.mutex_);
  if (!watchdog.stopped_ && !watchdog.thread_.joinable())
    watchdog.thread_ = std::thread(&Watchdog::run, &watchdog);
  watchdog.agent_ = &agent;
  watchdog.handler_ = handler;
  watchdog.ticks_ = 0;
}

Watchdog::Watch::~Watch() {
  const std::lock_guard lock(watchdog_.mutex_);
  watchdog_.agent_ = nullptr;
}

void Watchdog::stop() {
  std::unique_lock lock(mutex_);
  stopped_ = true;
  std::thread running = std::move(thread_);
  lock.unlock();
  wake_.notify_all();
  if (running.joinable()) running.join();
}

void Watchdog::give_up(const std::string& problem) const {
  // On another thread, because the handler may never release the GIL.
  const auto reporting = std::async(std::launch::async, [&] {
    const Gil gil;
    (*report_)(problem);
  });
  reporting.wait_for(kEndlessTicks * kTick);
  app::print_diagnostic(base::Severity::Error, "ovid: " + problem + "\n");
  std::_Exit(1);
}

void Watchdog::run() {
  std::future<void> printing;
  std::unique_lock lock(mutex_);
  while (!wake_.wait_for(lock, kTick, [this] { return stopped_; })) {
    if (!agent_) continue;
    if (++ticks_ > kBlockedTicks && is_asked_to_exit()) std::_Exit(1);
    if (report_ && ticks_ == kEndlessTicks)
      give_up(fmt::format("agent {}: {} has not returned after 10 s", *agent_, handler_));
    if (report_ || ticks_ != kBlockedTicks) continue;
    const std::string line = fmt::format(
        "ovid: agent {}: {} has blocked its box for more than 1 s; use a timer to wait\n", *agent_,
        handler_);
    lock.unlock();
    app::print_diagnostic(base::Severity::Warning, line);
    // On another thread, because the handler may never release the GIL.
    if (!printing.valid() || printing.wait_for(kTick) == std::future_status::ready)
      printing = std::async(std::launch::async, print_handler_stack);
    lock.lock();
  }
}

}  // namespace ovid::python
