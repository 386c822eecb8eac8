#pragma once
// Opens the feed of a node as its options say.

#include <memory>

#include "core/observe/chronicle.hpp"
#include "core/observe/stream.hpp"
#include "ovid/base/ids.hpp"
#include "platform/zeromq/feed.hpp"
#include "runtime/server/options/feed_places.hpp"

namespace ovid::app {

/// Null if the node is to have none. Also if the place was not chosen by anybody and cannot be had:
/// then one line of the log says why. A place that was chosen and cannot be had is CannotStart.
std::unique_ptr<net::Feed> open_feed(zmq::context_t& context, base::NodeId self,
                                     const FeedOptions& options, observe::Chronicle& chronicle,
                                     observe::Stream& stream);

/// Why a node cannot have the port, and what helps if another node has it for its feed.
std::string text_of(const net::PortTaken& taken);

}  // namespace ovid::app
