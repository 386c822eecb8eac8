#pragma once

// Splits the states of an application by entity, for the exhaustive search. A part holds all items
// of one entity: its fields, its inbox, its tasks, its timers and its calls. Parts are interned, so
// a state is a short list of numbers. A step reads only the part of its entity and the shared part,
// which has the fakes, so its result is memoized on those two.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "verify/explore/memo.hpp"
#include "verify/explore/process.hpp"

namespace ovid::explore {

/// It serves a model whose only agent is an application, and borrows that model.
class EntityParts {
 public:
  /// The parts of a state that are not empty, in the order of their owners. Part 0 is empty.
  using Parts = std::vector<std::uint32_t>;
  /// Numbers an entity.
  using Owner = std::uint32_t;
  static constexpr Owner kShared = 0;
  /// A step of this owner has no part of its own, like a start or an invalid call.
  static constexpr Owner kNobody = kNone;

  /// What a step does to a state.
  struct Change {
    Owner owner = kNobody;
    std::uint32_t own = 0;
    std::uint32_t shared = 0;
    std::vector<std::pair<Owner, std::uint32_t>> sends{};  ///< the items for other entities
  };
  /// All that one group of checks has ever read.
  struct View {
    std::set<entities::Reading> readings{};
    std::vector<std::uint32_t> visible{};  ///< by part; kNone until it is needed

    void add(const std::set<entities::Reading>& more);
  };

  /// Without `keeps_time`, timers are equal whatever their deadlines.
  EntityParts(const Model& model, bool keeps_time);

  Owner receiver_of(const std::string& request, bool is_old);
  Owner owner_of(std::uint32_t part) const { return owners_[part]; }
  std::uint32_t part_of(const Parts& parts, Owner owner) const;
  /// Returns the pending work and timers of a part, as Process::timers() of a state with only it.
  const std::vector<Timer>& moves(std::uint32_t part) const { return parts_[part].moves; }
  std::uint32_t longest_queue(const Parts& parts) const;
  entities::ApplicationState state_of(const Parts& parts) const;

  /// Splits the state after a step that began with only the owner's part and the shared one.
  Change change_to(const entities::ApplicationState& after, Owner owner);
  void apply(const Change& change, Parts& parts);
  /// Returns a number that is equal only for states in which the view shows the same items.
  std::uint32_t identify(View& view, const Parts& parts);
  /// Returns how many bytes the tables may allocate at once if this many keys are added.
  std::size_t growth_bytes(std::size_t keys) const;

 private:
  using Item = entities::ApplicationState::Item;
  using Numbers = std::vector<std::uint32_t>;

  struct Part {
    const Numbers* items = nullptr;
    std::vector<Timer> moves{};
    std::uint32_t longest_queue = 0;
  };

  Owner owner_of(const entities::EntityId& entity);
  std::uint32_t number_of(const Item& item);
  /// The items must be in the order of a state.
  std::uint32_t intern(Owner owner, Numbers items);
  std::uint32_t with_message(Owner owner, std::uint32_t part, std::uint32_t message);
  void replace(Parts& parts, Owner owner, std::uint32_t part) const;
  std::uint32_t visible_items(const View& view, std::uint32_t part);

  const Model& model_;
  const bool keeps_time_;
  Process lister_;  // It only lists the moves of new parts.
  std::map<entities::EntityId, Owner> owner_numbers_{{{}, kShared}};
  std::vector<std::shared_ptr<const Item>> items_;  // The sequence of each is its index.
  std::unordered_map<std::string, std::uint32_t> item_numbers_;
  std::vector<Part> parts_;
  std::vector<Owner> owners_;  // by part
  std::map<Numbers, std::uint32_t> part_numbers_;
  Memo deliveries_{2};  // Maps a part and a new message to a part.
  std::map<Numbers, std::uint32_t> visible_numbers_{{{}, 0}};
  Memo views_{2};  // Maps the number of a view's first parts, and its next part, to a number.
  std::uint32_t view_count_ = 0;
};

}  // namespace ovid::explore
