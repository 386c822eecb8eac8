#include "sdk/mesh/node_thread.hpp"

#include <cstdlib>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <sched.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "core/observe/text.hpp"
#include "platform/os/clocks.hpp"
#include "platform/zeromq/blocked_signals.hpp"

namespace ovid::mesh {
namespace {

/// The queues fill and drain by megabytes. glibc would return that memory to the kernel each time,
/// and the page faults would cost more than the copies. Once a process has freed a large block,
/// glibc keeps twice its size, unless the program has set its own limits (mallopt(3)).
void raise_trim_threshold() {
  constexpr std::size_t kBlockBytes = std::size_t{8} << 20;
  void* volatile const block = std::malloc(kBlockBytes);
  std::free(block);
}

}  // namespace

void Waker::wake() const {
  eventfd_write(descriptor(), 1);
}

NodeThread::NodeThread(const Options& options, const Settings& settings,
                       const WithQueues& with_queues, OnFailure on_failure)
    : self_(settings.mesh.self),
      log_(options.log),
      on_failure_(std::move(on_failure)),
      chronicle_(stream_, app::Clocks()) {
  const net::BlockedSignals blocked;
  raise_trim_threshold();
  stream_.give(*this, observe::Kinds::at_least(base::Severity::Info));
  // The loop finds its I/O thread by name, and the number of a descriptor is unique in the process.
  context_.set(zmq::ctxopt::thread_name_prefix, waker_.descriptor() + 1);
  with_queues([&settings](Queues& queues) { queues.set_addresses(settings.addresses); });
  std::optional<OpenMesh> open;
  if (settings.membership) open.emplace(discovery_.emplace(context_, settings).open_mesh());
  loop_.emplace(context_, settings.mesh, net::DoorConfig{}, settings.links,
                make_bridge(options, with_queues, open), random_, stream_);
  if (discovery_) discovery_->attach(*loop_);
  loop_->share(turns_, port_.emplace(loop_->inbound_descriptor()).descriptor());
  const net::Address& address = settings.mesh.resolved->address;
  if (!settings.mesh.key && !net::is_loopback_host(address.host))
    warn(fmt::format("the mesh port on {} is neither authenticated nor encrypted", address.host));
  if (options.feed.value_or(!settings.mesh.key)) open_feed(address.port + net::kFeedAbove);
  thread_ = std::thread([this] { run(); });
}

NodeThread::Priority NodeThread::own_priority() {
  const int policy = sched_getscheduler(0);
  if (policy != SCHED_FIFO && policy != SCHED_RR) return {policy, getpriority(PRIO_PROCESS, 0)};
  sched_param realtime{};
  sched_getparam(0, &realtime);
  return {policy, realtime.sched_priority};
}

void NodeThread::open_feed(int port) {
  if (port > 65535) return warn(fmt::format("no feed: there is no port {}", port));
  constexpr int kBacklog = 100;
  try {
    disk::Descriptor listener(net::listen_at({"127.0.0.1", port}, kBacklog, 0));
    const int number = listener.number();
    loop_->serve(feed_.emplace(context_, self_, fmt::format("tcp://127.0.0.1:{}", port), chronicle_,
                               std::move(listener)));
    feed_listener_ = number;
  } catch (const base::CannotStart& error) {
    warn(fmt::format("no feed: {}", error.what()));
  }
}

/// A signal handler must not hold up the loop, and a thread that a turn starts inherits the mask.
void NodeThread::take_turn(bool may_have_messages) {
  const net::BlockedSignals blocked;
  bool is_done = false;
  if (const std::unique_lock lock(turns_, std::try_to_lock); lock && loop_) {
    is_borrowed_ = true;
    try {
      is_done = loop_->try_turn(may_have_messages) && lines_.empty();
    } catch (const std::exception& error) {
      stops_ = true;
      read(observe::NodeFailed{error.what()});
    }
    is_borrowed_ = false;
  }
  if (!is_done) waker_.wake();
}

void NodeThread::stop() {
  if (!thread_.joinable()) return;
  stops_ = true;
  waker_.wake();
  thread_.join();
}

void NodeThread::run() {
  pthread_setname_np(pthread_self(), "ovid-mesh");
  const std::lock_guard lock(turns_);
  try {
    loop_->run(waker_.descriptor(), [this] {
      eventfd_t count = 0;
      eventfd_read(waker_.descriptor(), &count);
      log_lines();
      return stops_.load();
    });
  } catch (const std::exception& error) {
    read(observe::NodeFailed{error.what()});
  }
  log_lines();
  close_sockets();
}

/// A forked child has copies of the listening sockets, which would keep the ports taken. A shutdown
/// ends the listening for all copies, but libzmq must have let go of the socket first.
void NodeThread::close_sockets() {
  std::vector<disk::Descriptor> listeners;
  for (const int original : {loop_->port_descriptor(), feed_listener_})
    listeners.emplace_back(fcntl(original, F_DUPFD_CLOEXEC, 0));
  feed_.reset();
  loop_.reset();
  discovery_.reset();
  context_.close();
  for (const disk::Descriptor& listener : listeners)
    if (listener) shutdown(listener.number(), SHUT_RDWR);
}

void NodeThread::read(const observe::Event& event) {
  if (std::holds_alternative<observe::NodeFailed>(event)) on_failure_(observe::text_of(event));
  write(event);
  if (const auto advice = flaps_.advice_after(event, "`silence`")) write(*advice);
}

void NodeThread::write(const observe::Event& event) {
  const base::Severity severity = observe::severity_of(event);
  if (!log_ || severity < base::Severity::Info || !observe::is_worth_a_line(event)) return;
  lines_.push_back(fmt::format("{} {}: {}", stream_.names().title(self_, observe::peer_of(event)),
                               base::text_of(severity),
                               base::on_one_line(observe::text_of(event))));
  // The program's thread may hold the logger's locks.
  if (!is_borrowed_) log_lines();
}

void NodeThread::log_lines() {
  for (const std::string& line : std::exchange(lines_, {})) try {
      log_(line);
    } catch (...) {  // A failing logger must not interrupt the links in the middle of a turn.
    }
}

}  // namespace ovid::mesh
