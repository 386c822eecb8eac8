#include "analysis/feed/told.hpp"

#include <charconv>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include <nlohmann/json.hpp>

namespace ovid::feed {
namespace {

using Json = nlohmann::json;
using std::chrono::microseconds;

microseconds rounded(double value, double microseconds_each) {
  return microseconds(std::llround(value * microseconds_each));
}

template <typename E>
requires std::is_enum_v<E>
void read(const Json& from, E& to) {
  using base::text_of;
  using observe::text_of;
  const auto name = from.get<std::string>();
  for (int i = 0; text_of(static_cast<E>(i)) != std::string_view("?"); ++i)
    if (text_of(static_cast<E>(i)) == name) to = static_cast<E>(i);
}
template <typename T>
requires std::is_arithmetic_v<T>
void read(const Json& from, T& to) {
  from.get_to(to);
}
void read(const Json& from, std::string& to) {
  from.get_to(to);
}
void read(const Json& from, base::NodeId& to) {
  from.get_to(to.value);
}
void read(const Json& from, base::ClientId& to) {
  from.get_to(to.value);
}
void read_digits(const Json& from, std::uint64_t& to) {
  const auto digits = from.get<std::string>();
  std::from_chars(digits.data(), digits.data() + digits.size(), to, 16);
}
void read(const Json& from, base::Incarnation& to) {
  read_digits(from, to.value);
}
void read(const Json& from, base::Epoch& to) {
  read_digits(from, to.value);
}
void read(const Json& from, base::Duration& to) {
  to = rounded(from.get<double>(), 1e3);
}
void read(const Json& from, std::vector<observe::NotReached::Peer>& to) {
  for (const Json& each : from) {
    read(each.at("peer"), to.emplace_back().peer);
    read(each.at("address"), to.back().address);
    read(each.at("failure"), to.back().failure);
  }
}
template <typename T>
void read(const Json& from, std::optional<T>& to) {
  read(from, to.emplace());
}

/// Gives the fields of an event the values that the object has for them.
class FieldsOf {
 public:
  explicit FieldsOf(const Json& object) : object_(object) {}

  template <typename T>
  void operator()(std::string_view name, const T& field) {
    const auto found = object_.find(name);
    // fields() passes the members themselves, and the event is not const.
    if (found != object_.end()) read(*found, const_cast<T&>(field));
  }

 private:
  const Json& object_;
};

template <typename E>
bool read_event(const Json& object, observe::Event& to) {
  if (object.at("kind") != E::kName) return false;
  E& event = to.emplace<E>();
  event.fields(FieldsOf(object));
  if constexpr (std::is_same_v<E, observe::AgentNote>) read(object.at("severity"), event.level);
  return true;
}

bool read_event(const Json& object, observe::Event& to) {
  return [&]<std::size_t... Index>(std::index_sequence<Index...>) {
    return (read_event<std::variant_alternative_t<Index, observe::Event>>(object, to) || ...);
  }
  (std::make_index_sequence<std::variant_size_v<observe::Event>>());
}

}  // namespace

bool Told::add_names_to(observe::Names& names) const {
  const auto peer = observe::peer_of(event);
  const bool has_new_peer = peer && names.set(*peer, peer_box);
  return names.set(node, box) || has_new_peer;
}

std::optional<Told> told_of(std::string_view text) try {
  const Json object = Json::parse(text);
  Told told;
  read(object.at("node"), told.node);
  read(object.at("seq"), told.stamp.seq);
  told.stamp.at = base::Time(rounded(object.at("clock").get<double>(), 1e6));
  told.stamp.wall = observe::WallTime(rounded(object.at("at").get<double>(), 1e6));
  FieldsOf fields(object);
  fields("box", told.box);
  fields("peer_box", told.peer_box);
  if (!read_event(object, told.event)) return std::nullopt;
  return told;
} catch (const Json::exception&) {
  return std::nullopt;
}

}  // namespace ovid::feed
