#include "replication/config/service/section.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include <fmt/format.h>

#include "core/base/shown.hpp"

namespace ovid::config {
namespace {

constexpr std::size_t kNameBytesMax = 63;
constexpr std::size_t kNamesListedMax = 8;

const Json* member_of(const Json& table, std::string_view key) {
  const auto found = std::ranges::find(table.items, key, &Json::key);
  return found == table.items.end() ? nullptr : &*found;
}

int line_of(const Json& table, std::string_view key) {
  const std::size_t dot = key.find('.');
  const Json* member = member_of(table, key.substr(0, dot));
  if (!member) return table.line;
  return dot == std::string_view::npos ? member->line : line_of(*member, key.substr(dot + 1));
}

}  // namespace

Section::Section(const Json& table, std::string path, const std::vector<std::string>& keys,
                 Complaints& complaints)
    : table_(table),
      empty_{Json::Kind::Object, table.line, {}, {}, {}, {}},
      path_(std::move(path)),
      complaints_(complaints) {
  for (const Json& member : table.items)
    if (std::ranges::count(keys, member.key) == 0)
      complaints.add(member.line, path_ + member.key, "unknown key", either_of(keys));
}

const Json* Section::find(std::string_view key) const {
  return member_of(table_, key);
}

const Json* Section::require(const std::string& key, const std::string& expected) const {
  const Json* value = find(key);
  if (!value) reject(key, "missing", expected);
  return value;
}

const Json* Section::table(const std::string& key) const {
  const Json* value = find(key);
  if (!value) return &empty_;
  if (value->kind == Json::Kind::Object) return value;
  complaints_.add_unfit(*value, path_ + key, "a table");
  return nullptr;
}

std::string Section::choice(const std::string& key, const std::vector<std::string>& choices) const {
  const Json* value = require(key, some_of(choices));
  if (!value) return {};
  if (value->kind == Json::Kind::Text && std::ranges::count(choices, value->text) > 0)
    return value->text;
  complaints_.add_unfit(*value, path_ + key, some_of(choices));
  return {};
}

std::string Section::name(const std::string& key) const {
  const Json* value = find(key);
  if (!value) return {};
  if (value->kind != Json::Kind::Text) {
    complaints_.add_unfit(*value, path_ + key, "a string");
    return {};
  }
  check_name(value->text, value->line, path_ + key, complaints_);
  return is_name(value->text) ? value->text : "";
}

int Section::count(const std::string& key, int max) const {
  const Json* value = find(key);
  if (!value) return 1;
  if (const auto number = value->whole.value_or(0); number >= 1 && number <= max)
    return static_cast<int>(number);
  complaints_.add_unfit(*value, path_ + key, fmt::format("an integer, 1 to {}", max));
  return 1;
}

void Section::reject(const std::string& key, std::string problem, std::string expected) const {
  complaints_.add(line_of(table_, key), path_ + key, std::move(problem), std::move(expected));
}

std::vector<const Json*> strings_in(const Json& value, const std::string& key,
                                    const std::string& expected, Complaints& complaints) {
  std::vector<const Json*> strings;
  const auto take = [&](const Json& item) {
    if (item.kind == Json::Kind::Text)
      strings.push_back(&item);
    else
      complaints.add_unfit(item, key, expected);
  };
  if (value.kind == Json::Kind::List)
    std::ranges::for_each(value.items, take);
  else
    take(value);
  return strings;
}

bool is_name(const std::string& name) {
  const auto is_alphanumeric = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  };
  return !name.empty() && name.size() <= kNameBytesMax && is_alphanumeric(name.front()) &&
         std::ranges::all_of(name,
                             [&](char c) { return is_alphanumeric(c) || c == '-' || c == '_'; });
}

void check_name(const std::string& name, int line, const std::string& key, Complaints& complaints) {
  if (is_name(name)) return;
  complaints.add(
      line, key, fmt::format("invalid name \"{}\"", base::shown(name)),
      fmt::format("up to {} ASCII letters, digits, - and _, starting with a letter or digit",
                  kNameBytesMax));
}

bool is_public_key(std::string_view key) {
  constexpr std::string_view kDigits =
      "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ.-:+=^!/*?&<>()[]{}@%$#";
  if (key.size() != 40 || key.find_first_not_of(kDigits) != std::string_view::npos) return false;
  for (; !key.empty(); key.remove_prefix(5)) {
    std::uint64_t word = 0;
    for (const char digit : key.substr(0, 5)) word = word * kDigits.size() + kDigits.find(digit);
    if (word > UINT32_MAX) return false;
  }
  return true;
}

std::string some_of(std::vector<std::string> names) {
  if (names.empty()) return "a name that this file defines";
  if (const std::size_t all = names.size(); all > kNamesListedMax + 1) {
    names.resize(kNamesListedMax);
    names.push_back(fmt::format("one of {} more", all - kNamesListedMax));
  }
  for (std::string& name : names) name = base::shown(name);
  return either_of(names);
}

}  // namespace ovid::config
