#pragma once

// Requests and replies between operators' commands and a node, on the node's mesh port.
//
//   request = header 1*chunk      a chunk is a frame of at most 64 KiB
//   reply   = header body
//   header  = "OVOP" version topic id      one byte, one byte, and eight that the reply repeats
//
// A node answers a version or a topic that it does not serve with its own header and no body.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace ovid::net {

inline constexpr std::uint8_t kOperatorVersion = 1;
/// Of a request, and of a reply.
inline constexpr std::size_t kOperatorBytesMax = std::size_t{8} << 20;
inline constexpr std::size_t kOperatorChunkBytes = std::size_t{64} << 10;
/// With more requests open on one connection, replies may be dropped.
inline constexpr int kOperatorWindow = 64;

enum class Topic : std::uint8_t { Command, Identity, Feed, Members };

struct OperatorHeader {
  std::uint8_t version = kOperatorVersion;
  Topic topic = Topic::Command;
  std::uint64_t id = 0;
};
std::string encode(const OperatorHeader& header);
std::optional<OperatorHeader> decode_operator_header(std::string_view frame);

/// Whose key the sender holds. In a grid without keys, everyone is an operator.
enum class Role : std::uint8_t { Operator, Observer, Box };

/// Where a reply goes. It may be kept for any time.
struct ReplyTo {
  std::string connection;  ///< opaque; equal for the requests of one connection
  OperatorHeader header{};
};

struct OperatorRequest {
  ReplyTo reply_to;
  Role role = Role::Operator;
  std::string body{};
};

/// The reply to Topic::Identity.
struct NodeIdentity {
  std::uint64_t wire_version = 0;
  std::string release{};
  std::string grid{};
  std::string name{};
  std::string fingerprint{};
  std::map<std::string, std::string> peers_down{};  ///< by name: the address and the cause
};
std::string encode(const NodeIdentity& identity);
std::optional<NodeIdentity> decode_node_identity(std::string_view body);

}  // namespace ovid::net
