#include "analysis/feed/json.hpp"

#include <algorithm>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <optional>
#include <string_view>
#include <type_traits>
#include <vector>

#include <fmt/format.h>

#include "core/base/shown.hpp"

namespace ovid::feed {
namespace {

template <std::integral T>
void append_number(std::string& to, T value) {
  const fmt::format_int digits(value);
  to.append(digits.data(), digits.size());
}

/// The digits behind a point, with the zeros before them.
void append_fraction(std::string& to, std::uint64_t value, std::size_t digits) {
  const fmt::format_int written(value);
  to.append(digits - written.size(), '0').append(written.data(), written.size());
}

/// Whether it stands between quotation marks as it is.
bool is_plain(std::string_view text) {
  return std::all_of(text.begin(), text.end(),
                     [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; });
}

/// Appends the first character, and returns how many bytes it had. The longest prefix of a
/// character that is not completed becomes one U+FFFD. A JSON library would do this too, but would
/// become a dependency of libovid-mesh.
std::size_t append_character(std::string& to, std::string_view text) {
  constexpr std::string_view kEscaped = "\"\\\b\f\n\r\t";
  constexpr std::string_view kEscapes = "\"\\bfnrt";
  const auto [size, is_whole] = base::first_character(text);
  if (!is_whole)
    to += "\xef\xbf\xbd";
  else if (const std::size_t at = kEscaped.find(text.front()); at != std::string_view::npos)
    to.append({'\\', kEscapes[at]});
  else if (size == 1 && text.front() < ' ')
    to += fmt::format("\\u{:04x}", int{text.front()});
  else
    to += text.substr(0, size);
  return size;
}

void append_text(std::string& to, std::string_view text) {
  if (is_plain(text)) {
    to.append(1, '"').append(text).append(1, '"');
    return;
  }
  to += '"';
  while (!text.empty()) text.remove_prefix(append_character(to, text));
  to += '"';
}

/// Appends the fields of an event as they are told, because a tree of them would take most of the
/// time.
class Fields {
 public:
  Fields(std::string& to, std::size_t text_max) : to_(to), text_max_(text_max) {}

  template <typename T>
  void operator()(std::string_view name, const T& value) {
    to_.append(",\"").append(name).append("\":");
    append(value);
  }
  template <typename T>
  void operator()(std::string_view name, const std::optional<T>& value) {
    if (value) (*this)(name, *value);
  }

 private:
  void append(bool value) { to_ += value ? "true" : "false"; }
  void append(std::uint64_t value) { append_number(to_, value); }
  void append(std::int64_t value) { append_number(to_, value); }
  void append(base::NodeId id) { append_number(to_, id.value); }
  void append(base::ClientId id) { append_number(to_, id.value); }
  void append(base::Incarnation id) { append_digits(id.value); }
  void append(base::Epoch id) { append_digits(id.value); }
  void append_digits(std::uint64_t id) { to_ += fmt::format("\"{:016x}\"", id); }
  /// Milliseconds, in whole microseconds: 600.213, 600.0.
  void append(base::Duration time) {
    const std::int64_t all = std::chrono::round<std::chrono::microseconds>(time).count();
    if (all < 0) to_ += '-';
    const auto size = static_cast<std::uint64_t>(all < 0 ? -all : all);
    append_number(to_, size / 1000);
    to_ += '.';
    append_fraction(to_, size % 1000, 3);
    while (to_.back() == '0' && to_[to_.size() - 2] != '.') to_.pop_back();
  }
  void append(base::EndCause cause) { append_text(to_, base::text_of(cause)); }
  template <typename E>
  requires std::is_enum_v<E>
  void append(E value) { append_text(to_, observe::text_of(value)); }
  void append(const std::string& text) {
    if (text.size() <= text_max_) return append_text(to_, text);
    append_text(to_, base::truncated(text, text_max_));
  }
  void append(const std::vector<observe::NotReached::Peer>& peers) {
    to_ += '[';
    for (const auto& each : peers) {
      to_ += &each == peers.data() ? "{\"peer\":" : ",{\"peer\":";
      append(each.peer);
      (*this)("address", each.address);
      (*this)("failure", each.failure);
      to_ += '}';
    }
    to_ += ']';
  }

  std::string& to_;
  const std::size_t text_max_;
};

/// Seconds with six digits behind the point.
void append_seconds(std::string& to, std::chrono::nanoseconds time) {
  const auto whole = std::chrono::floor<std::chrono::seconds>(time);
  append_number(to, whole.count());
  to += '.';
  append_fraction(to, static_cast<std::uint64_t>((time - whole) / std::chrono::microseconds(1)), 6);
}

}  // namespace

void append_members(std::string& to, const observe::Event& event, std::size_t text_max) {
  Fields fields(to, text_max);
  std::visit([&](const auto& e) { e.fields(fields); }, event);
  const auto* note = std::get_if<observe::AgentNote>(&event);
  if (!note) return;
  const auto& [trace_id, entity, task, attempt] = note->about;
  if (!trace_id.empty()) fields("trace_id", trace_id);
  if (!entity.empty()) fields("entity", entity);
  if (!task.empty()) fields("task", task);
  if (attempt != 0) fields("attempt", attempt);
}

std::string name_members(base::NodeId node, const observe::Event& event,
                         const observe::Names& names) {
  std::string members;
  if (names.empty()) return members;
  if (!names.find(node).empty()) append_text(members += ",\"box\":", names.find(node));
  if (const auto peer = observe::peer_of(event); peer && !names.find(*peer).empty())
    append_text(members += ",\"peer_box\":", names.find(*peer));
  return members;
}

void append_object(std::string& to, base::NodeId node, const observe::Stamp& stamp,
                   const observe::Event& event, std::size_t text_max, const observe::Names& names) {
  to += "{\"node\":";
  append_number(to, node.value);
  to.append(",\"kind\":\"").append(observe::name_of(event)).append("\",\"seq\":");
  append_number(to, stamp.seq);
  to += ",\"at\":";
  append_seconds(to, stamp.wall.time_since_epoch());
  to += ",\"clock\":";
  append_seconds(to, stamp.at.time_since_epoch());
  to.append(",\"severity\":\"").append(base::text_of(observe::severity_of(event))).append("\"");
  to += name_members(node, event, names);
  append_members(to, event, text_max);
  to += '}';
}

}  // namespace ovid::feed
