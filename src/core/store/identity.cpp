#include "core/store/identity.hpp"

namespace ovid::store {

std::string text_of(const Identity& identity) {
  std::string text =
      "node " + std::to_string(identity.node) + " of " + std::to_string(identity.nodes);
  if (!identity.grid.empty()) text += ", grid " + identity.grid;
  if (!identity.agents.empty()) text += ", agents " + identity.agents;
  return text;
}

}  // namespace ovid::store
