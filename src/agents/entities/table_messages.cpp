#include "agents/entities/table_messages.hpp"

#include <algorithm>
#include <cstdint>

#include <fmt/format.h>

#include "agents/entities/application.hpp"
#include "agents/entities/json/parser.hpp"
#include "agents/entities/records.hpp"
#include "core/base/shown.hpp"

namespace ovid::entities {
namespace {

constexpr char kIntegerTag = '\1';
constexpr char kStringTag = '\2';
constexpr char kTupleTag = '\3';
constexpr std::string_view kStringEnd("\0\1", 2);
constexpr std::uint64_t kIntegerBias = std::uint64_t{1} << 63;
constexpr std::size_t kIntegerBytes = 8;

std::string shown_json(const nlohmann::json& value) {
  // Dumping a nested value would recurse as deeply as the worker likes.
  if (value.is_structured()) return fmt::format("an {}", value.type_name());
  return base::shown(value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

/// Returns what the part counts towards the limit of a key.
std::size_t append_key_part(std::string& key, const nlohmann::json& part) {
  if (part.is_string()) {
    const auto& text = part.get_ref<const std::string&>();
    key += kStringTag;
    for (const char byte : text) {
      key += byte;
      if (byte == '\0') key += '\xff';
    }
    key += kStringEnd;
    return std::max<std::size_t>(text.size(), 1);
  }
  if (!part.is_number_integer() ||
      (part.is_number_unsigned() && part.get<std::uint64_t>() >= kIntegerBias))
    throw TableError(fmt::format(
        "the key of a table has {}; expected a string, an integer of 64 bits, or a tuple of those",
        shown_json(part)));
  key = with_sequence(std::move(key) + kIntegerTag,
                      static_cast<std::uint64_t>(part.get<std::int64_t>()) + kIntegerBias);
  return kIntegerBytes;
}

nlohmann::json take_key_part(std::string_view& key) {
  const char tag = key.front();
  key.remove_prefix(1);
  if (tag == kIntegerTag) {
    std::uint64_t biased = 0;
    for (const char byte : key.substr(0, kIntegerBytes))
      biased = biased << 8 | static_cast<unsigned char>(byte);
    key.remove_prefix(kIntegerBytes);
    return static_cast<std::int64_t>(biased - kIntegerBias);
  }
  std::string text;
  for (; !key.starts_with(kStringEnd); key.remove_prefix(key.front() == '\0' ? 2 : 1))
    text += key.at(0);
  key.remove_prefix(kStringEnd.size());
  return text;
}

const std::string& table_name_in(const nlohmann::json& name) {
  const auto* const text = name.get_ptr<const std::string*>();
  if (text == nullptr || text->empty() || text->size() > kNameBytesMax ||
      !base::is_printable(*text))
    throw TableError(fmt::format("{} is not the name of a table", shown_json(name)));
  return *text;
}

/// Returns null for a member that is left out.
const nlohmann::json& read_member(const nlohmann::json& read, const char* name) {
  static const nlohmann::json kAbsent;
  const auto found = read.find(name);
  return found == read.end() ? kAbsent : *found;
}

Tables::Range range_in(const nlohmann::json& read, const std::string& table) {
  if (const nlohmann::json& key = read_member(read, "key"); !key.is_null())
    return range_of({table, stored_key(key)});
  const nlohmann::json& prefix = read_member(read, "prefix");
  std::string common = entry_name(table, prefix.is_null() ? "" : stored_key(prefix));
  if (prefix.is_string()) common.resize(common.size() - kStringEnd.size());
  Tables::Range range = Tables::Range::of_prefix(std::move(common));
  if (const nlohmann::json& start = read_member(read, "start"); !start.is_null())
    range.from = std::max(range.from, entry_name(table, stored_key(start)));
  if (const nlohmann::json& before = read_member(read, "before"); !before.is_null())
    range.before = std::min(range.before, entry_name(table, stored_key(before)));
  return range;
}

}  // namespace

std::string stored_key(const nlohmann::json& key) {
  std::string stored;
  std::size_t bytes = 0;
  if (key.is_array()) {
    stored += kTupleTag;
    for (const nlohmann::json& part : key) bytes += append_key_part(stored, part);
  } else {
    bytes = append_key_part(stored, key);
  }
  if (bytes > kKeyBytesMax)
    throw TableError(
        fmt::format("the key of a table has {} bytes; the limit is {}", bytes, kKeyBytesMax));
  return stored;
}

nlohmann::json key_in(std::string_view stored) {
  if (!stored.starts_with(kTupleTag)) return take_key_part(stored);
  nlohmann::json parts = nlohmann::json::array();
  for (stored.remove_prefix(1); !stored.empty();) parts.push_back(take_key_part(stored));
  return parts;
}

std::string entry_text(std::string_view table, std::string_view stored) {
  const nlohmann::json key = key_in(stored);
  return std::string(table) + (key.is_array() ? key : nlohmann::json::array({key})).dump();
}

std::vector<TableChange> table_changes_in(const nlohmann::json& changes, bool is_checked) {
  std::vector<TableChange> found;
  for (const nlohmann::json& each : changes) {
    if (!each.is_array() || each.empty() || each.size() > 3)
      throw TableError("the change of a table is not an array of one to three items");
    TableChange& change = found.emplace_back(TableChange{table_name_in(each[0])});
    if (each.size() > 1) change.key = stored_key(each[1]);
    if (each.size() < 3) continue;
    const auto* const value = each[2].get_ptr<const std::string*>();
    if (value == nullptr || !(is_checked || is_json(*value)))
      throw TableError(fmt::format("the value of {} is not JSON inside a string: {}",
                                   base::shown(entry_text(change.table, change.key)),
                                   shown_json(each[2])));
    change.value = *value;
  }
  return found;
}

nlohmann::json TableReader::operator()(const nlohmann::json& read) try {
  return error_.empty() ? answer(read) : nlohmann::json{{"error", error_}};
} catch (const TableError& error) {
  error_ = error.what();
  return {{"error", error_}};
}

nlohmann::json TableReader::answer(const nlohmann::json& read) {
  if (read.is_string()) throw TableError(read.get<std::string>());
  const std::string& table = table_name_in(read_member(read, "table"));
  for (const TableChange& each : table_changes_in(read_member(read, "changes"), true)) {
    charge(table, 0, each.key.size() + each.value.value_or("").size());
    tables_.apply(each, 0);
  }
  const Tables::Range range = range_in(read, table);
  const nlohmann::json& limit = read_member(read, "limit");
  if (!limit.is_null() && !limit.is_number_unsigned())
    throw TableError(fmt::format("the limit is {}; expected an integer from 0", shown_json(limit)));
  const std::size_t selected = tables_.count(range);
  if (read_member(read, "count") == true) {
    charge(table, 1, 0);
    return {{"count", selected}};
  }
  const std::size_t count = limit.is_null() ? selected : std::min<std::size_t>(selected, limit);
  charge(table, std::max<std::size_t>(count, 1), 0);
  nlohmann::json entries = nlohmann::json::array();
  tables_.visit(range, read_member(read, "reverse") == true, [&](const Tables::Entry& each) {
    if (entries.size() == count) return false;
    charge(table, 0, each.key.size() + each.value.json.size());
    entries.push_back(
        nlohmann::json::array({key_in(each.key), each.value.json, each.value.version}));
    return true;
  });
  return {{"entries", std::move(entries)}};
}

void TableReader::charge(const std::string& table, std::size_t entries, std::size_t bytes) {
  entries_ += entries;
  bytes_ += bytes;
  if (!is_limited_ || (entries_ <= kEntriesMax && bytes_ <= kBytesMax)) return;
  const bool has_too_many = entries_ > kEntriesMax;
  throw TableError(fmt::format(
      "cannot read the table {}: a step reads at most {} {}; use `limit`, and continue from the "
      "last key in another step",
      table, has_too_many ? kEntriesMax : kBytesMax >> 20, has_too_many ? "entries" : "MiB"));
}

}  // namespace ovid::entities
