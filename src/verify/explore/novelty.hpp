#pragma once

// Abstracts the state of an execution to a few hashes, its features. They need no annotation, and
// ignore what grows without end, such as the value of a term, but keep how the agents compare.

#include <array>
#include <cstdint>
#include <optional>
#include <unordered_set>
#include <vector>

#include "verify/explore/application/entity_shapes.hpp"
#include "verify/explore/execution.hpp"

namespace ovid::explore {

/// The two kinds of features are kept apart, so that the more numerous cannot crowd out the other:
/// 0. The agents' coarse states (their symbols, and whether a list diverges from a peer's), with
///    the rank of each number and length among the agents. Each entry of a collection gives a
///    separate feature of this kind, because their combinations would all be new.
/// 1. For each message whose sender has restarted since: its type, the coarse states, and how its
///    numbers compare with the fields of the same name in its sender and its receiver.
using Features = std::array<std::vector<std::uint64_t>, 2>;

/// Returns the features of an application's last step, which count separately for each branch: the
/// shape of its entity, each field of any entity, and each kind of pending work.
std::vector<std::uint64_t> step_features(const ApplicationProcess& application,
                                         EntityShapes& shapes);

class FeatureReader {
 public:
  /// Must precede the first read() of each execution.
  void begin(const Model& model) { agents_.assign(model.agents.size(), {}); }
  /// Returns the features of the current state, which are valid until the next call.
  const Features& read(const Execution& execution);

 private:
  struct Agent {
    std::uint64_t steps = 0;      // when its fields were read
    std::vector<Field> fields{};  // sorted by entry and name

    const Field* find(std::uint64_t entry, std::uint64_t name) const;
  };
  /// The hashes of one agent's fields of one entry. They are sums, which ignore the fields' order.
  struct Summary {
    std::uint64_t entry = 0;
    std::uint64_t coarse = 0;
    std::uint64_t ranks = 0;
  };

  void refresh(const Execution& execution, Index agent);
  void add_field(const Field& field, Summary& summary) const;
  std::uint64_t feature_of(const Message& message, const Channel& channel) const;

  std::vector<Agent> agents_;
  /// Fields that have ever changed. The others, such as an id, would only break the symmetry.
  std::unordered_set<std::uint64_t> varying_;
  std::vector<Field> former_;
  std::vector<Summary> summaries_;
  Features features_;
};

}  // namespace ovid::explore
