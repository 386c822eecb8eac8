#include "core/store/contents.hpp"

namespace ovid::store {

std::size_t AgentValues::bytes() const {
  std::size_t sum = checkpoint ? checkpoint->bytes.size() : 0;
  for (const Value& each : appended) sum += each.bytes.size();
  return sum;
}

std::optional<std::string_view> AgentValues::checkpoint_bytes() const {
  return checkpoint ? std::optional(checkpoint->bytes) : std::nullopt;
}

std::vector<std::string_view> AgentValues::appended_bytes() const {
  std::vector<std::string_view> bytes;
  bytes.reserve(appended.size());
  for (const Value& each : appended) bytes.push_back(each.bytes);
  return bytes;
}

const AgentValues& Contents::values_of(AgentNumber agent) const {
  static const AgentValues kNone;
  const auto found = agents.find(agent);
  return found == agents.end() ? kNone : found->second;
}

}  // namespace ovid::store
