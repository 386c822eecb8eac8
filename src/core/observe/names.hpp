#pragma once
// The names of the boxes of a service, for logs, feeds, traces and diagrams.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "ovid/base/ids.hpp"

namespace ovid::observe {

/// A plain value, which is empty outside a service. A node without a name is shown by its id.
class Names {
 public:
  Names() = default;
  explicit Names(const std::map<std::string, std::uint16_t>& ids);

  /// Ignores an empty name, and makes any other printable. Returns whether anything changed.
  bool set(base::NodeId node, std::string_view name);
  /// Empty if the node has no name.
  std::string_view find(base::NodeId node) const;
  /// "a", or "0".
  std::string of(base::NodeId node) const;
  /// "box a peer b", or "node 0 peer 1".
  std::string title(base::NodeId node, std::optional<base::NodeId> peer = {}) const;

  const std::map<base::NodeId, std::string>& all() const { return names_; }
  bool empty() const { return names_.empty(); }
  bool operator==(const Names&) const = default;

 private:
  std::map<base::NodeId, std::string> names_;
};

}  // namespace ovid::observe
