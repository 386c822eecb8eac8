#pragma once
// What clients ask of a replicated service: "<client> <number> <text>". A client numbers its
// requests from 1 and has one at a time. "<client> 0" asks for the number of its last one: after a
// restart, it goes on from there.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ovid/agent/effects.hpp"
#include "replication/paxos/values.hpp"

namespace ovid::paxos {

/// The longest request. Paxos adds its own fields to it, and the result must fit into a message.
inline constexpr std::size_t kRequestBytesMax = agent::kContentsBytesMax - 256;

struct ClientRequest {
  std::uint16_t client = 0;  ///< the virtual id by which replicas know it
  std::uint64_t number = 0;
  std::string text{};
  bool operator==(const ClientRequest&) const = default;
};

std::optional<ClientRequest> read_request(std::string_view message);
std::string text_of(const ClientRequest& request);

/// Two commands, one behind the other, are a command with the requests of both.
Command command_of(std::string_view message);
/// The requests of a command that was made so.
std::vector<ClientRequest> requests_of(const Command& command);

}  // namespace ovid::paxos
