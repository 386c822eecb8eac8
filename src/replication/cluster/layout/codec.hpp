#pragma once

// Encodes structures as fields (core/base/fields.hpp). Stored data depends on these conventions:
//
// - A record lists the members that it was first released with in `fields`, and later ones in
//   `added`. Both lists are written in order, between braces: `{ 7 3:abc { 1 2 } }`.
// - A reader skips the members that it does not know. Those that the writer did not know keep their
//   defaults. So members are only ever appended to `added`.
// - Empty members at the end of `added` are not written if their types have `kIsOmittable`.
// - If a record has a function `decoded`, that derives what the writer has left out.
// - Level 1 wrote `fields` alone, without braces.
// - A pair, or any structure of two members without `fields`, has no braces and cannot grow.
// - An alternative of a variant is tagged with its `kName`.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

#include "core/base/fields.hpp"
#include "ovid/config/attributes.hpp"

namespace ovid::cluster {

namespace codec {

template <typename T, template <typename...> typename Template>
inline constexpr bool kIs = false;
template <template <typename...> typename Template, typename... Arguments>
inline constexpr bool kIs<Template<Arguments...>, Template> = true;

template <typename T>
auto members(T& value) {
  if constexpr (requires { value.value; }) {
    return std::tie(value.value);
  } else {
    auto& [first, second] = value;
    return std::tie(first, second);
  }
}

template <typename T>
auto added_members(T& value) {
  if constexpr (requires { T::added(value); })
    return T::added(value);
  else
    return std::tuple();
}

/// Reads up to and including the brace that closes the current record.
inline void skip_record(base::FieldReader& from) {
  for (std::size_t depth = 1; depth > 0 && from.ok();) {
    base::FieldReader before = from;
    const std::string_view word = from.word();
    if (word == "{") {
      ++depth;
    } else if (word == "}") {
      --depth;
    } else if (word.find(':') != std::string_view::npos) {
      before.string();
      from = before;
    }
  }
}

template <typename T>
std::string tag_of(std::size_t index) {
  if constexpr (requires { T::kName; })
    return std::string(T::kName);
  else
    return std::to_string(index);
}

template <typename T>
void put(base::FieldWriter& to, const T& value);

template <typename T>
bool is_omittable([[maybe_unused]] const T& member) {
  if constexpr (requires { T::kIsOmittable; })
    return member.empty();
  else
    return false;
}

inline void put_added(base::FieldWriter& /*to*/) {}

void put_added(base::FieldWriter& to, const auto& first, const auto&... rest) {
  if ((is_omittable(first) && ... && is_omittable(rest))) return;
  put(to, first);
  put_added(to, rest...);
}

template <typename T>
void put(base::FieldWriter& to, const T& value) {
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    to.number(static_cast<std::uint64_t>(value));
  } else if constexpr (kIs<T, std::chrono::duration>) {
    put(to, value.count());
  } else if constexpr (std::is_convertible_v<T, std::string_view>) {
    to.string(value);
  } else if constexpr (std::is_same_v<T, config::Attributes>) {
    put(to, value.all());
  } else if constexpr (kIs<T, std::optional>) {
    put(to, value.has_value());
    if (value) put(to, *value);
  } else if constexpr (kIs<T, std::variant>) {
    std::visit([&]<typename One>(const One& one) { put(to.word(tag_of<One>(value.index())), one); },
               value);
  } else if constexpr (requires { value.begin(); }) {
    to.number(value.size());
    for (const auto& each : value) put(to, each);
  } else if constexpr (requires { T::fields(value); }) {
    to.word('{');
    std::apply([&](const auto&... each) { (put(to, each), ...); }, T::fields(value));
    std::apply([&](const auto&... each) { put_added(to, each...); }, added_members(value));
    to.word('}');
  } else {
    std::apply([&](const auto&... each) { (put(to, each), ...); }, members(value));
  }
}

template <typename T>
void take(base::FieldReader& from, T& value);

template <std::size_t kIndex = 0, typename Variant>
void take_alternative(base::FieldReader& from, std::string_view tag, Variant& value) {
  if constexpr (kIndex == std::variant_size_v<Variant>)
    from.fail();
  else if (tag == tag_of<std::variant_alternative_t<kIndex, Variant>>(kIndex))
    take(from, value.template emplace<kIndex>());
  else
    take_alternative<kIndex + 1>(from, tag, value);
}

template <typename Container>
void take_element(base::FieldReader& from, Container& all) {
  if constexpr (requires { typename Container::key_type; }) {
    typename Container::key_type key{};
    take(from, key);
    if constexpr (kIs<Container, std::map>)
      take(from, all[key]);
    else
      all.insert(key);
  } else {
    take(from, all.emplace_back());
  }
}

template <typename T>
void take_record(base::FieldReader& from, T& value) {
  bool is_open = from.skip('{');
  std::apply([&](auto&... each) { (take(from, each), ...); }, T::fields(value));
  [[maybe_unused]] const auto take_added = [&](auto& member) {
    is_open = is_open && !from.skip('}');
    if (is_open) take(from, member);
  };
  std::apply([&](auto&... each) { (take_added(each), ...); }, added_members(value));
  if (is_open && !from.skip('}')) skip_record(from);
  if constexpr (requires { value.decoded(); }) value.decoded();
}

template <typename T>
void take(base::FieldReader& from, T& value) {
  if constexpr (std::is_integral_v<T> || std::is_enum_v<T>) {
    value = static_cast<T>(from.number());
  } else if constexpr (kIs<T, std::chrono::duration>) {
    value = T(static_cast<typename T::rep>(from.number()));
  } else if constexpr (std::is_convertible_v<T, std::string_view>) {
    value = from.string();
  } else if constexpr (std::is_same_v<T, config::Attributes>) {
    std::map<std::string, config::Attributes::Value> all;
    take(from, all);
    for (auto& [name, each] : all) value.set(name, std::move(each));
  } else if constexpr (kIs<T, std::optional>) {
    if (from.number() != 0) take(from, value.emplace());
  } else if constexpr (kIs<T, std::variant>) {
    take_alternative(from, from.word(), value);
  } else if constexpr (requires { value.begin(); }) {
    value.clear();
    for (std::uint64_t left = from.number(); left > 0 && from.ok(); --left)
      take_element(from, value);
  } else if constexpr (requires { T::fields(value); }) {
    take_record(from, value);
  } else {
    std::apply([&](auto&... each) { (take(from, each), ...); }, members(value));
  }
}

}  // namespace codec

template <typename T>
std::string encode(const T& value) {
  base::FieldWriter to;
  codec::put(to, value);
  return to.take();
}

/// Accepts any bytes. Members of type std::string_view borrow from them.
template <typename T>
std::optional<T> decode(std::string_view text) {
  base::FieldReader from(text);
  T value{};
  codec::take(from, value);
  if (!from.complete()) return std::nullopt;
  return value;
}

/// For bytes that this program has written and a checksum has covered. Throws std::runtime_error.
template <typename T>
T decode_stored(std::string_view text) {
  auto value = decode<T>(text);
  if (!value)
    throw std::runtime_error("unreadable record; was it written by a newer version of Ovid?");
  return *std::move(value);
}

}  // namespace ovid::cluster
