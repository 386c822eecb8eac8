#pragma once

// What the guide reads from the stored JSON of an entity, whatever the language of its code.

#include <cstdint>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "agents/entities/check/application_state.hpp"

namespace ovid::explore {

struct EntityShape {
  struct Value {
    std::string name;  ///< the entities::plain_name() of its field or table
    std::string json;
    bool is_word = false;  ///< It is more likely a status or a label than an id.
  };

  /// This covers flags, words such as a status, and which other values are empty, but no ids.
  std::uint64_t hash = 0;
  /// Each value has a hash of its own, which also tells one from several.
  std::vector<std::uint64_t> fields{0};
  /// A client may pass these back to the application.
  std::vector<Value> strings{};
  std::vector<Value> numbers{};
};

/// A cache, which one Guide owns.
class EntityShapes {
 public:
  /// The result is valid until the next call. An entity without a state is null.
  const EntityShape& of(const entities::ApplicationState::Item* entity);

 private:
  std::unordered_map<std::uint64_t, EntityShape> known_;  // by the item's digest
};

}  // namespace ovid::explore
