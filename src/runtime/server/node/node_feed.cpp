#include "runtime/server/node/node_feed.hpp"

#include <exception>
#include <optional>
#include <string>

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "platform/os/processes.hpp"
#include "platform/zeromq/connection.hpp"

namespace ovid::app {
namespace {

constexpr int kFeedPortMax = 65535;

/// Nothing if it is a file.
std::optional<int> port_of(const std::string& endpoint) {
  return base::numbers::whole<int>(endpoint.substr(endpoint.rfind(':') + 1));
}

/// " by process 4711 (nc -l 4000)", if the endpoint is a port that somebody has.
std::string holder_at(const std::string& endpoint) {
  const net::Address address{"127.0.0.1", port_of(endpoint).value_or(0)};
  if (!net::is_port_taken(address)) return {};
  const std::string holder = holder_of(address);
  return holder.empty() ? "" : " by " + holder;
}

}  // namespace

std::unique_ptr<net::Feed> open_feed(zmq::context_t& context, base::NodeId self,
                                     const FeedOptions& options, observe::Chronicle& chronicle,
                                     observe::Stream& stream) {
  if (options.endpoint.empty()) return nullptr;
  try {
    // libzmq takes the number modulo 65536.
    if (port_of(options.endpoint).value_or(0) > kFeedPortMax)
      throw base::CannotStart(fmt::format("{} is not a valid address", options.endpoint));
    const disk::Descriptor lock = claim_feed(options.endpoint);
    return std::make_unique<net::Feed>(context, self, options.endpoint, chronicle);
  } catch (const std::exception& error) {  // also if there is no descriptor left
    if (options.chosen) throw;
    stream.tell(observe::OptionRemark{fmt::format(
        "no feed: {}{}; use --feed-port to choose a port, or --no-feed to disable the feed",
        error.what(), holder_at(options.endpoint))});
  }
  try {
    return std::make_unique<net::Feed>(context, self, "", chronicle);  // for the mesh port alone
  } catch (const zmq::error_t&) {
    return nullptr;
  }
}

std::string text_of(const net::PortTaken& taken) {
  const std::string holder = holder_of(taken.address);
  if (holder.empty()) return taken.what();
  const net::Address mesh{taken.address.host, taken.address.port - kFeedAbove};
  return fmt::format(
      "{} by {}{}", taken.what(), holder,
      holder_of(mesh) == holder ? ", perhaps for its feed, which --no-feed disables" : "");
}

}  // namespace ovid::app
