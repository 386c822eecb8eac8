#pragma once
// Reads the boxes that agents name, and finds those that could not listen at the same time.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "ovid/config/configuration.hpp"
#include "replication/config/complaints.hpp"
#include "replication/config/json.hpp"
#include "replication/config/mistake.hpp"

namespace ovid::config {

/// The canonical form of a host: "::1" for "0:0::1". Hosts with the same form are the same machine.
/// nullopt if the host is invalid.
using Resolve = std::function<std::optional<std::string>(const std::string& host)>;

/// Where somebody else listens for TCP connections, such as a master port of this machine.
struct Listener {
  std::string host;  ///< numeric, in the form that Resolve gives
  std::uint16_t port = 0;
};

/// "host:port" or "[::1]:port".
std::string address_text(const Endpoint& endpoint);
/// The reverse; nullopt after an error.
std::optional<Endpoint> read_endpoint(const Json& value, const std::string& key,
                                      const Resolve& resolve, Complaints& complaints);
/// Whether the host stands for all interfaces, so that nobody can connect to it.
bool is_wildcard(const Endpoint& endpoint);
/// Returns the host of a box in a form that is equal for all spellings of it. It resolves no name.
std::string machine_of(const Box& box);
/// Whether only one of two hosts can listen at a port.
bool overlap(const std::string& x, const std::string& y);

class BoxReader {
 public:
  struct Found {
    Box box;
    std::size_t place = 0;  ///< in the result
    int line = 0;           ///< where it was first named, and by whom
    std::string agent;
  };

  /// `resolve` is borrowed.
  explicit BoxReader(const Resolve& resolve) : resolve_(resolve) {}

  /// The box that an agent's `box` names. Lives as long as the reader; nullptr after a complaint.
  const Found* read(const Json& box, const std::string& agent, Complaints& complaints);
  /// Call after the last box.
  void check(std::span<const Listener> masters, std::vector<Mistake>& mistakes) const;
  /// Sorted by name; sets each `place`. Call last.
  std::vector<Box> result();

 private:
  const std::optional<std::string>& address_of(const std::string& host);

  const Resolve& resolve_;
  std::map<std::string, std::optional<std::string>> addresses_;  // by host
  std::deque<Found> found_;                                      // in the order of the file
  std::map<std::pair<std::string, std::uint16_t>, Found*> by_address_;
};

}  // namespace ovid::config
