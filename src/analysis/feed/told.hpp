#pragma once
// Events as a reader of the feed gets them.

#include <optional>
#include <string_view>

#include "core/observe/event.hpp"
#include "core/observe/stamp.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::feed {

struct Told {
  base::NodeId node;
  observe::Stamp stamp;  ///< in whole microseconds
  observe::Event event;  ///< fields that the object lacks have their defaults
  bool operator==(const Told&) const = default;
};

/// The reverse of append_object() in json.hpp; nullopt if the text is no such object, or the kind
/// is not known.
std::optional<Told> told_of(std::string_view object);

}  // namespace ovid::feed
