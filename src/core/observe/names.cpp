#include "core/observe/names.hpp"

#include "core/base/shown.hpp"

namespace ovid::observe {

Names::Names(const std::map<std::string, std::uint16_t>& ids) {
  for (const auto& [name, id] : ids) set({id}, name);
}

bool Names::set(base::NodeId node, std::string_view name) {
  if (name.empty() || find(node) == name) return false;
  names_[node] = base::shown(name);
  return true;
}

std::string_view Names::find(base::NodeId node) const {
  const auto found = names_.find(node);
  return found == names_.end() ? std::string_view() : found->second;
}

std::string Names::of(base::NodeId node) const {
  return names_.contains(node) ? names_.at(node) : std::to_string(node.value);
}

std::string Names::title(base::NodeId node, std::optional<base::NodeId> peer) const {
  return (names_.contains(node) ? "box " : "node ") + of(node) + (peer ? " peer " + of(*peer) : "");
}

}  // namespace ovid::observe
