#include "platform/zeromq/monitor.hpp"

#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "platform/zeromq/blocked_signals.hpp"

namespace ovid::net {

Monitor::Monitor(zmq::context_t& context, zmq::socket_t& socket, const std::string& name,
                 int events)
    : context_(context), watched_(socket), name_(name), receiver_(receiver_for(events)) {}

Monitor::~Monitor() {
  zmq_socket_monitor(watched_.handle(), nullptr, 0);
}

/// An earlier one gets nothing more, but keeps what it has.
zmq::socket_t Monitor::receiver_for(int events) {
  const std::string endpoint = fmt::format("inproc://{}.{}", name_, changes_++);
  zmq::socket_t receiver(context_, zmq::socket_type::pair);
  receiver.set(zmq::sockopt::linger, 0);
  const BlockedSignals blocked;
  if (zmq_socket_monitor(watched_.handle(), endpoint.c_str(), events) != 0) throw zmq::error_t();
  connect_to(receiver, endpoint);
  return receiver;
}

void Monitor::change(int events) {
  zmq::socket_t next = receiver_for(events);
  former_ = std::exchange(receiver_, std::move(next));
}

std::optional<MonitorEvent> Monitor::next() {
  zmq::message_t head;
  zmq::message_t endpoint;
  if (former_ && !receive(*former_, head)) former_.reset();
  zmq::socket_t& from = former_ ? *former_ : receiver_;
  if (!former_ && !receive(from, head)) return std::nullopt;
  base::check(head.size() == 6 && head.more() && receive(from, endpoint),
              "a monitor event of another version");
  MonitorEvent event;
  const auto* bytes = static_cast<const char*>(head.data());
  std::memcpy(&event.kind, bytes, sizeof event.kind);
  std::memcpy(&event.value, bytes + sizeof event.kind, sizeof event.value);
  event.endpoint = view_of(endpoint);
  return event;
}

}  // namespace ovid::net
