#include "core/observe/stream.hpp"

#include <algorithm>
#include <utility>

namespace ovid::observe {

void Stream::give(Reader& reader, Kinds kinds) {
  const auto found = std::find_if(subscriptions_.begin(), subscriptions_.end(),
                                  [&](const Subscription& each) { return each.reader == &reader; });
  if (found == subscriptions_.end() && kinds != Kinds())
    subscriptions_.push_back({&reader, kinds});
  else if (kinds != Kinds())
    found->kinds = kinds;  // in its place: the reader may be reading
  else if (found != subscriptions_.end())
    subscriptions_.erase(found);
  wanted_ = {};
  for (const Subscription& each : subscriptions_) wanted_ = wanted_ | each.kinds;
}

template <typename E>
void Stream::publish(E told) const {
  const Event event(std::in_place_type<E>, std::move(told));
  for (const Subscription& each : subscriptions_)
    if (each.kinds.has(event)) each.reader->read(event);
}

template void Stream::publish(SessionBegan) const;
template void Stream::publish(SessionEnded) const;
template void Stream::publish(ConnectionMade) const;
template void Stream::publish(ConnectionLost) const;
template void Stream::publish(ConnectionRefused) const;
template void Stream::publish(ConnectionTimedOut) const;
template void Stream::publish(RecordsSent) const;
template void Stream::publish(RecordsDelivered) const;
template void Stream::publish(RecordsAcknowledged) const;
template void Stream::publish(Backpressure) const;
template void Stream::publish(Late) const;
template void Stream::publish(SilenceLimit) const;
template void Stream::publish(SilenceExcused) const;
template void Stream::publish(SecondProcess) const;
template void Stream::publish(NotReached) const;
template void Stream::publish(Dropped) const;
template void Stream::publish(LineRead) const;
template void Stream::publish(Replied) const;
template void Stream::publish(AgentNote) const;
template void Stream::publish(NodeFailed) const;
template void Stream::publish(NodeStarted) const;
template void Stream::publish(OptionRemark) const;
template void Stream::publish(SignalEndsNode) const;
template void Stream::publish(SignalIgnored) const;
template void Stream::publish(ClientDisconnected) const;
template void Stream::publish(LineTooLong) const;
template void Stream::publish(ConnectedToItself) const;
template void Stream::publish(HandshakeMissing) const;
template void Stream::publish(LinkState) const;
template void Stream::publish(EpochDrawn) const;
template void Stream::publish(RecordsOffered) const;
template void Stream::publish(RecordText) const;
template void Stream::publish(LinkFigures) const;
template void Stream::publish(NodeCrashes) const;
template void Stream::publish(IncarnationDrawn) const;
template void Stream::publish(NodeFigures) const;
template void Stream::publish(SocketEvent) const;
template void Stream::publish(GroupFigures) const;
template void Stream::publish(Heartbeat) const;

}  // namespace ovid::observe
