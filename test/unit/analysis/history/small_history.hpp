#pragma once
// Random histories of a few operations, of which about one in six has no order.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "analysis/history/operation.hpp"

namespace ovid::history::test {

/// A line an operation.
inline std::string text_of(const History& history) {
  std::string text;
  for (const Operation& each : history.operations)
    text += history::text_of(each) + " " + std::to_string(each.invoked) + ".." +
            (each.returned ? std::to_string(*each.returned) : "") + "\n";
  return text;
}

/// Lets a store do what clients ask for, and then spoils some of its answers.
class SmallHistory {
 public:
  SmallHistory(std::uint32_t seed, std::vector<Kind> kinds)
      : random_(seed), kinds_(std::move(kinds)), values_(1 + below(4)), unknown_(below(40)) {
    history_.has_appends = std::count(kinds_.begin(), kinds_.end(), Kind::Append) > 0;
    if (history_.has_appends) state_ = "";
    const int span = 4 + below(20);
    std::vector<int> moments(static_cast<std::size_t>(2 + below(8)));
    for (int& each : moments) each = below(span);
    std::sort(moments.begin(), moments.end());
    for (const int each : moments) add(each);
  }

  const History& history() const { return history_; }

 private:
  int below(int end) { return static_cast<int>(random_() % static_cast<unsigned>(end)); }
  Value value() { return std::to_string(below(values_)); }

  void add(int moment) {
    Operation operation;
    operation.client = static_cast<std::int64_t>(history_.operations.size());
    operation.kind = kinds_[static_cast<std::size_t>(below(static_cast<int>(kinds_.size())))];
    operation.invoked = moment - below(5);
    if (below(100) >= unknown_) operation.returned = moment + below(5);
    if (operation.kind != Kind::Get && operation.kind != Kind::Delete) operation.value = value();
    if (operation.kind == Kind::Cas) operation.old = below(2) == 0 ? state_ : value();
    if (operation.returned || below(2) == 0) take_effect(operation);
    if (!operation.returned) operation.done.reset();
    if (operation.returned && below(6) == 0) spoil(operation);
    history_.operations.push_back(operation);
  }

  void take_effect(Operation& operation) {
    switch (operation.kind) {
      case Kind::Get:
        if (operation.returned) operation.value = state_;
        return;
      case Kind::Put:
        state_ = operation.value;
        return;
      case Kind::Append:
        *state_ += *operation.value;
        return;
      case Kind::Cas:
        operation.done = state_ == operation.old;
        if (*operation.done) state_ = operation.value;
        return;
      case Kind::Delete:
        if (below(2) == 0) operation.done = state_.has_value();
        state_.reset();
        return;
    }
  }

  void spoil(Operation& operation) {
    if (operation.kind == Kind::Get) operation.value = value();
    if (operation.done) operation.done = !*operation.done;
  }

  std::mt19937 random_;
  const std::vector<Kind> kinds_;
  const int values_;
  const int unknown_;  // per cent
  Value state_;
  History history_;
};

}  // namespace ovid::history::test
