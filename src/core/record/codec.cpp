#include "core/record/codec.hpp"

#include <array>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "core/base/check.hpp"
#include "core/base/shown.hpp"

namespace ovid::record {
namespace {

using Peers = std::vector<observe::NotReached::Peer>;

template <typename T>
constexpr bool kIsId = std::same_as<T, base::Incarnation> || std::same_as<T, base::Epoch>;

template <typename T>
constexpr Type type_of() {
  if constexpr (std::same_as<T, std::string>) return Type::Text;
  if constexpr (std::same_as<T, Peers>) return Type::Peers;
  if constexpr (std::same_as<T, bool>) return Type::Flag;
  if constexpr (std::same_as<T, std::int64_t>) return Type::Integer;
  if constexpr (std::same_as<T, base::Duration>) return Type::Duration;
  if constexpr (std::is_enum_v<T>) return Type::Choice;
  return kIsId<T> ? Type::Id : Type::Count;
}

template <typename T>
std::uint64_t number_of(const T& value) {
  if constexpr (std::same_as<T, std::int64_t>)
    return folded(value);
  else if constexpr (std::same_as<T, base::Duration>)
    return folded(value.count());
  else if constexpr (requires { value.value; })
    return value.value;
  else
    return static_cast<std::uint64_t>(value);
}

template <typename T>
T value_of(std::uint64_t number) {
  if constexpr (std::same_as<T, std::int64_t>)
    return unfolded(number);
  else if constexpr (std::same_as<T, base::Duration>)
    return T(unfolded(number));
  else if constexpr (requires(T value) { value.value; })
    return T{static_cast<decltype(T::value)>(number)};
  else
    return static_cast<T>(number);
}

/// All that an event is made of. A note's level is no field of its own, because a log has it as the
/// severity of the line.
template <typename E, typename F>
void for_each_field(const E& event, F& f) {
  event.fields(f);
  if constexpr (requires { event.level; }) f("level", event.level);
}

class Describe {
 public:
  explicit Describe(std::vector<Field>& fields) : fields_(fields) {}

  template <typename T>
  void operator()(std::string_view name, const T&) {
    Field& field = fields_.emplace_back(Field{std::string(name), type_of<T>()});
    if constexpr (std::is_enum_v<T>)
      for (int i = 0; text_of(static_cast<T>(i)) != std::string_view("?"); ++i)
        field.choices.emplace_back(text_of(static_cast<T>(i)));
  }
  template <typename T>
  void operator()(std::string_view name, const std::optional<T>&) {
    (*this)(name, T());
    fields_.back().optional = true;
  }

 private:
  std::vector<Field>& fields_;
};

class Append {
 public:
  explicit Append(std::string& to) : to_(to) {}

  template <typename T>
  void operator()(std::string_view, const T& value) {
    append(value);
  }

 private:
  template <typename T>
  void append(const T& value) {
    append_number(to_, number_of(value));
  }
  template <typename T>
  void append(const std::optional<T>& value) {
    append_number(to_, value ? 1 : 0);
    if (value) append(*value);
  }
  void append(const std::string& text) {
    constexpr std::string_view kCut = "...";
    if (text.size() <= kTextBytesMax) return append_text(to_, text);
    append_number(to_, kTextBytesMax + kCut.size());
    to_.append(text, 0, kTextBytesMax).append(kCut);
  }
  void append(const Peers& peers) {
    append_number(to_, peers.size());
    for (const auto& each : peers) append(each.peer), append(each.address), append(each.failure);
  }

  std::string& to_;
};

/// Fills in an event's members. The event is not constant, only its fields() are.
class Take {
 public:
  explicit Take(Input& from) : from_(from) {}

  template <typename T>
  void operator()(std::string_view, const T& member) {
    take(const_cast<T&>(member));
  }

 private:
  template <typename T>
  void take(T& value) {
    value = value_of<T>(from_.number());
  }
  template <typename T>
  void take(std::optional<T>& value) {
    if (from_.number() != 0) take(value.emplace());
  }
  void take(std::string& text) { text = from_.text(); }
  void take(Peers& peers) {
    for (std::uint64_t left = from_.number(); left > 0 && from_.ok(); --left) {
      auto& peer = peers.emplace_back();
      take(peer.peer), take(peer.address), take(peer.failure);
    }
  }

  Input& from_;
};

template <typename E>
Kind kind_of() {
  Kind kind{std::string(E::kName), {}};
  Describe describe(kind.fields);
  for_each_field(E(), describe);
  return kind;
}

template <typename E>
observe::Event take_one(Input& from) {
  E event;
  Take take(from);
  for_each_field(event, take);
  return event;
}

template <std::size_t... Index>
Schema make_schema(std::index_sequence<Index...>) {
  Schema all{kind_of<std::variant_alternative_t<Index, observe::Event>>()...};
  all.push_back({"recording_closed", {}});
  all.push_back({"promise_broken", {{"why", Type::Text}}});
  all.push_back({"simulated_by", {{"command", Type::Text}, {"scenario", Type::Text}}});
  all.push_back({"events_left_out", {{"kinds", Type::Text}}});
  all.push_back({std::string(kAgentEventName),
                 {{"kind", Type::Count},
                  {"agent", Type::Text},
                  {"peer", Type::Text},
                  {"text", Type::Text},
                  {"id", Type::Id},
                  {"step", Type::Id},
                  {"timed", Type::Flag}}});
  return all;
}

template <std::size_t... Index>
constexpr auto takers(std::index_sequence<Index...>) {
  return std::array{&take_one<std::variant_alternative_t<Index, observe::Event>>...};
}

}  // namespace

const Schema& schema() {
  static const Schema all = make_schema(std::make_index_sequence<kEventKinds>());
  return all;
}

const std::string& encoded_schema() {
  static const std::string bytes = encode(schema());
  return bytes;
}

void append_fields(std::string& to, const observe::Event& event) {
  base::check(observe::kRecordable.has(event), "recordings have no such kind of event");
  Append append(to);
  std::visit([&](const auto& e) { for_each_field(e, append); }, event);
}

observe::Event take_event(std::size_t kind, Input& from) {
  static constexpr auto kTakers = takers(std::make_index_sequence<kEventKinds>());
  return kTakers[kind](from);
}

void append_agent_event(std::string& to, const observe::AgentEvent& event) {
  append_number(to, static_cast<std::uint64_t>(event.kind));
  for (const std::string* text : {&event.agent, &event.peer, &event.text})
    append_text(to, base::truncated(*text, kAgentTextBytesMax));
  append_number(to, event.id);
  append_number(to, event.step);
  append_number(to, event.at ? 1 : 0);
}

observe::AgentEvent take_agent_event(const observe::Stamp& stamp, Input& from) {
  observe::AgentEvent event;
  event.kind = static_cast<observe::AgentEvent::Kind>(from.number());
  for (std::string* text : {&event.agent, &event.peer, &event.text}) *text = from.text();
  event.id = from.number();
  event.step = from.number();
  if (from.number() != 0) event.at = stamp.wall.time_since_epoch();
  return event;
}

}  // namespace ovid::record
