#pragma once
// Events as a reader of the feed gets them.

#include <optional>
#include <string>
#include <string_view>

#include "core/observe/event.hpp"
#include "core/observe/names.hpp"
#include "core/observe/stamp.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::feed {

/// A box that reports on itself, but not on a peer or a group for this long, no longer has it.
inline constexpr base::Duration kFiguresExpire = std::chrono::seconds(3);

struct Told {
  base::NodeId node;
  observe::Stamp stamp;  ///< in whole microseconds
  observe::Event event;  ///< fields that the object lacks have their defaults
  std::string box{};     ///< the name of `node`; empty outside a service
  std::string peer_box{};

  /// Returns whether `names` has changed.
  bool add_names_to(observe::Names& names) const;
  bool operator==(const Told&) const = default;
};

/// The reverse of append_object() in json.hpp; nullopt if the text is no such object, or the kind
/// is not known.
std::optional<Told> told_of(std::string_view object);

}  // namespace ovid::feed
