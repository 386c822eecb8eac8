#pragma once
// Decides by trying every order, for histories of a few operations. It shares nothing with the
// search that it is compared with, and follows the definition word by word.

#include <cstddef>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "analysis/history/operation.hpp"

namespace ovid::history::test {

class EveryOrder {
 public:
  /// All of one key, and at most 20.
  explicit EveryOrder(const History& history)
      : operations_(history.operations), has_appends_(history.has_appends) {}

  bool has_one() { return go_on(0, shown({})); }

 private:
  Value shown(const Value& value) const { return has_appends_ ? Value(value.value_or("")) : value; }

  bool go_on(unsigned taken, const Value& value) {
    if (!been_.emplace(taken, value).second) return false;
    bool is_complete = true;
    for (std::size_t i = 0; i < operations_.size(); ++i) {
      if ((taken >> i & 1U) != 0) continue;
      is_complete &= !operations_[i].returned;
      Value after = value;
      if (may_be_next(i, taken) && apply(operations_[i], after) && go_on(taken | 1U << i, after))
        return true;
    }
    return is_complete;
  }

  /// Not if another one had returned before it was invoked, and has not taken effect.
  bool may_be_next(std::size_t next, unsigned taken) const {
    for (std::size_t i = 0; i < operations_.size(); ++i)
      if ((taken >> i & 1U) == 0 && operations_[i].returned &&
          *operations_[i].returned < operations_[next].invoked)
        return false;
    return true;
  }

  /// Returns whether the client can have been told what it was.
  bool apply(const Operation& operation, Value& value) const {
    const bool is_known = operation.returned.has_value();
    const auto fits = [&](bool done) { return !is_known || operation.done.value_or(done) == done; };
    switch (operation.kind) {
      case Kind::Get:
        return !is_known || shown(operation.value) == value;
      case Kind::Put:
        value = shown(operation.value);
        return true;
      case Kind::Append:
        *value += *operation.value;
        return true;
      case Kind::Cas: {
        const bool done = value == shown(operation.old);
        if (done) value = shown(operation.value);
        return fits(done);
      }
      case Kind::Delete:
        return fits(std::exchange(value, shown({})) != shown({}));
    }
    return false;
  }

  const std::vector<Operation> operations_;
  const bool has_appends_;
  std::set<std::pair<unsigned, Value>> been_;
};

}  // namespace ovid::history::test
