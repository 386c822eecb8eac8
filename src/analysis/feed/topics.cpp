#include "analysis/feed/topics.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

namespace ovid::feed {
namespace {

/// Calls each.operator()<E>() for every kind of event.
template <typename Each>
void for_each_kind(Each&& each) {
  [&]<std::size_t... Index>(std::index_sequence<Index...>) {
    (each.template operator()<std::variant_alternative_t<Index, observe::Event>>(), ...);
  }
  (std::make_index_sequence<std::variant_size_v<observe::Event>>());
}

}  // namespace

observe::Kinds kinds_of(std::string_view subscription) {
  observe::Kinds kinds;
  for_each_kind([&]<typename E>() {
    if (E::kName.starts_with(subscription)) kinds = kinds | observe::Kinds::of<E>();
  });
  return kinds;
}

std::vector<std::string_view> topics() {
  std::vector<std::string_view> names;
  for_each_kind([&]<typename E>() { names.push_back(E::kName); });
  std::sort(names.begin(), names.end());
  return names;
}

}  // namespace ovid::feed
