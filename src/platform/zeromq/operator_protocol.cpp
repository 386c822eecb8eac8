#include "platform/zeromq/operator_protocol.hpp"

#include <cstring>

#include "core/base/fields.hpp"

namespace ovid::net {
namespace {

constexpr std::string_view kOperatorMagic = "OVOP";

}  // namespace

std::string encode(const OperatorHeader& header) {
  std::string frame(kOperatorMagic);
  frame += static_cast<char>(header.version);
  frame += static_cast<char>(header.topic);
  return frame.append(reinterpret_cast<const char*>(&header.id), sizeof header.id);
}

std::optional<OperatorHeader> decode_operator_header(std::string_view frame) {
  OperatorHeader header;
  if (!frame.starts_with(kOperatorMagic)) return std::nullopt;
  frame.remove_prefix(kOperatorMagic.size());
  if (frame.size() != 2 + sizeof header.id) return std::nullopt;
  header.version = static_cast<std::uint8_t>(frame[0]);
  header.topic = static_cast<Topic>(static_cast<std::uint8_t>(frame[1]));
  std::memcpy(&header.id, frame.data() + 2, sizeof header.id);
  return header;
}

std::string encode(const NodeIdentity& identity) {
  base::FieldWriter to;
  to.number(identity.wire_version).string(identity.release).string(identity.grid);
  to.string(identity.name).string(identity.fingerprint).number(identity.peers_down.size());
  for (const auto& [name, cause] : identity.peers_down) to.string(name).string(cause);
  return to.take();
}

/// Ignores fields that a later version may append.
std::optional<NodeIdentity> decode_node_identity(std::string_view body) {
  base::FieldReader from(body);
  NodeIdentity identity{from.number()};
  for (auto* field : {&identity.release, &identity.grid, &identity.name, &identity.fingerprint})
    *field = from.string();
  for (std::uint64_t left = from.number(); left > 0 && from.ok(); --left) {
    const std::string name(from.string());
    identity.peers_down[name] = from.string();
  }
  if (!from.ok()) return std::nullopt;
  return identity;
}

}  // namespace ovid::net
