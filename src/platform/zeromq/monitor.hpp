#pragma once
// The events of a socket's connections (zmq_socket_monitor(3), version 1 of the events).

#include <cstdint>
#include <optional>
#include <string>

#include "platform/zeromq/zmq.hpp"

namespace ovid::net {

struct MonitorEvent {
  std::uint16_t kind = 0;   ///< ZMQ_EVENT_...
  std::uint32_t value = 0;  ///< a descriptor, an error number or an interval; see the man page
  std::string endpoint;
};

/// Owned with the monitored socket and destroyed before it; used on its thread. Nothing is reported
/// to one that is no more: without a receiver, the I/O thread would wait for it.
///
/// libzmq sends the events of a bind and of change() on the calling thread, and drops a frame if a
/// signal interrupts that. Both calls therefore block signals.
class Monitor {
 public:
  /// `name` is unique in the context; `events` a mask of ZMQ_EVENT_...
  Monitor(zmq::context_t& context, zmq::socket_t& socket, const std::string& name, int events);
  ~Monitor();
  Monitor(const Monitor&) = delete;
  Monitor& operator=(const Monitor&) = delete;

  /// From now on these events are reported. None is lost. The descriptor is another one afterwards.
  /// Throws zmq::error_t if there are no descriptors left; then nothing is reported until a call
  /// succeeds.
  void change(int events);

  /// The next event, in the order of the I/O thread; nullopt if there is none yet.
  std::optional<MonitorEvent> next();

  /// Edge-triggered, and only after next() has returned nothing.
  int descriptor() { return receiver_.get(zmq::sockopt::fd); }

 private:
  zmq::socket_t receiver_for(int events);

  zmq::context_t& context_;
  zmq::socket_t& watched_;
  const std::string name_;
  int changes_ = 0;
  zmq::socket_t receiver_;
  std::optional<zmq::socket_t> former_;  // before the last change, if events may be left there
};

}  // namespace ovid::net
