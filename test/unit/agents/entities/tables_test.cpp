#include "agents/entities/tables.hpp"

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <random>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include <gtest/gtest.h>

#include "agents/entities/application.hpp"
#include "agents/entities/table_messages.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::entities {
namespace {

/// Draws keys of one shape, and orders them as C++ does. A scalar has one part.
class DrawnKeys {
 public:
  using Part = std::variant<std::int64_t, std::string>;
  using Key = std::vector<Part>;

  /// The shape has `i` for an integer and `s` for a string. More than one make a tuple.
  explicit DrawnKeys(std::string shape) : shape_(std::move(shape)) {}

  std::size_t below(std::size_t bound) { return random_() % bound; }
  Key key() { return first_parts(shape_.size()); }
  Key bound() { return first_parts(is_tuple() ? below(shape_.size() + 1) : 1); }
  bool has_prefixes() const { return shape_ != "i"; }

  nlohmann::json json(const Key& key) const {
    nlohmann::json parts = nlohmann::json::array();
    for (const Part& part : key) std::visit([&](const auto& each) { parts.push_back(each); }, part);
    return is_tuple() ? parts : parts[0];
  }
  bool begins_with(const Key& key, const Key& prefix) const {
    if (is_tuple()) return std::equal(prefix.begin(), prefix.end(), key.begin());
    return std::get<std::string>(key[0]).starts_with(std::get<std::string>(prefix[0]));
  }

 private:
  bool is_tuple() const { return shape_.size() > 1; }
  Key first_parts(std::size_t count) {
    using Range = std::numeric_limits<std::int64_t>;
    const std::array<std::int64_t, 9> numbers{Range::min(), -256, -2,          -1, 0, 1,
                                              255,          256,  Range::max()};
    const std::array<std::string, 6> letters{std::string(1, '\0'), "\1", "a", "b", "\uffff",
                                             "\U0001f600"};
    Key key;
    for (const char kind : shape_.substr(0, count)) {
      std::string text;
      for (std::size_t left = below(3); left > 0; --left) text += letters.at(below(letters.size()));
      key.push_back(kind == 'i' ? Part(numbers.at(below(numbers.size()))) : Part(text));
    }
    return key;
  }

  const std::string shape_;
  std::mt19937 random_{91};
};
using DrawnEntries = std::map<DrawnKeys::Key, std::string>;

/// Changes the map, and returns the same change for the table `t`.
nlohmann::json drawn_change(DrawnKeys& keys, DrawnEntries& entries) {
  if (keys.below(100) == 0) {
    entries.clear();
    return nlohmann::json::array({"t"});
  }
  const DrawnKeys::Key key = keys.key();
  if (keys.below(4) == 0) {
    entries.erase(key);
    return nlohmann::json::array({"t", keys.json(key)});
  }
  entries[key] = std::to_string(keys.below(1000));
  return nlohmann::json::array({"t", keys.json(key), entries[key]});
}

/// Adds a selection to the read, and removes the other entries from the map.
void draw_selection(DrawnKeys& keys, nlohmann::json& read, DrawnEntries& entries) {
  const auto select = [&](const char* name, const DrawnKeys::Key& given, const auto& keeps) {
    read[name] = keys.json(given);
    std::erase_if(entries, [&](const auto& each) { return !keeps(each.first, given); });
  };
  if (keys.below(4) == 0) return select("key", keys.key(), std::equal_to<>());
  if (keys.below(2) == 0) select("start", keys.bound(), std::greater_equal<>());
  if (keys.below(2) == 0) select("before", keys.bound(), std::less<>());
  if (keys.below(2) == 0 && keys.has_prefixes())
    select("prefix", keys.bound(),
           [&](const auto& key, const auto& prefix) { return keys.begins_with(key, prefix); });
}

void expect_drawn_read(DrawnKeys& keys, TableReader& reader, nlohmann::json read,
                       DrawnEntries entries) {
  draw_selection(keys, read, entries);
  nlohmann::json count = read;
  count["count"] = true;
  ASSERT_EQ(reader(count), nlohmann::json({{"count", entries.size()}})) << read;
  std::vector<nlohmann::json> expected;
  for (const auto& [key, value] : entries)
    expected.push_back(nlohmann::json::array({keys.json(key), value, 0}));
  if (keys.below(2) == 0) {
    read["reverse"] = true;
    std::ranges::reverse(expected);
  }
  if (const std::size_t limit = keys.below(8); limit < 4) {
    read["limit"] = limit;
    expected.resize(std::min(expected.size(), limit));
  }
  ASSERT_EQ(reader(read).at("entries"), nlohmann::json(expected)) << read;
}

Tables numbered_entries(std::int64_t count, const std::string& value = "0") {
  std::vector<std::string> names;
  for (std::int64_t i = 0; i < count; ++i) names.push_back(entry_name("t", stored_key(i)));
  const std::string stored = cluster::encode(StoredEntry{1, value});
  std::vector<table::Sequence::Entry> records;
  for (const std::string& name : names) records.push_back({name, stored});
  return {table::Sequence(records), ""};
}

std::string read_error(TableReader& reader, const char* read) {
  return reader(nlohmann::json::parse(read)).value("error", "");
}

TEST(EntityTables, ReadsAgreeWithAMapAndSeeTheChangesThatComeWithThem) {
  for (const char* shape : {"i", "s", "is", "si", "ss"}) {
    DrawnKeys keys(shape);
    DrawnEntries entries;
    Tables tables;
    for (const char* neighbor : {"s", "t!", "tt"})
      tables.apply({neighbor, stored_key(keys.json(keys.key())), "1"}, 1);
    for (int step = 0; step < 60 && !HasFailure(); ++step) {
      TableReader reader(tables, true);
      nlohmann::json read{{"table", "t"}, {"changes", nlohmann::json::array()}};
      for (std::size_t left = keys.below(8); left > 0; --left)
        read["changes"].push_back(drawn_change(keys, entries));
      expect_drawn_read(keys, reader, read, entries);
      for (const TableChange& each : table_changes_in(read["changes"], false))
        tables.apply(each, 0);
      TableReader next(tables, true);
      for (int i = 0; i < 3; ++i) expect_drawn_read(keys, next, {{"table", "t"}}, entries);
      EXPECT_EQ(tables.count({}), entries.size() + 3);
    }
  }
}

TEST(EntityTables, AReaderDoesNotChangeTheTablesThatItHasCopied) {
  const Tables tables = numbered_entries(3);
  TableReader reader(tables, true);
  EXPECT_EQ(reader(nlohmann::json::parse(R"({"table":"t","changes":[["t"]],"count":true})")).dump(),
            R"({"count":0})");
  EXPECT_EQ(tables.count({}), 3U);
}

TEST(EntityTables, AMalformedReadGetsAnErrorAndSoDoAllLaterOnes) {
  for (const char* read :
       {"null", "[]", "7", "{}", R"({"table":""})", R"({"table":"a\u0000b"})",
        R"({"table":"t","key":1.5})", R"({"table":"t","key":true})", R"({"table":"t","key":[[1]]})",
        R"({"table":"t","start":{}})", R"({"table":"t","key":9223372036854775808})",
        R"({"table":"t","limit":-1})", R"({"table":"t","changes":[[]]})",
        R"({"table":"t","changes":[["t",1,2]]})", R"({"table":"t","changes":7})"}) {
    TableReader reader(numbered_entries(1), true);
    EXPECT_EQ(read_error(reader, R"({"table":"t"})"), "");
    EXPECT_NE(read_error(reader, read), "") << read;
    EXPECT_NE(read_error(reader, R"({"table":"t"})"), "");
  }
  EXPECT_THROW(table_changes_in(nlohmann::json::parse(R"([["t",1,"{"]])"), false), TableError);
}

TEST(EntityTables, AKeyHasAtMost1024Bytes) {
  const std::string longest(kKeyBytesMax, '\0');
  EXPECT_EQ(key_in(stored_key(longest)), longest);
  EXPECT_THROW(stored_key(longest + "a"), TableError);
  EXPECT_THROW(stored_key(nlohmann::json::array({longest.substr(7), 1})), TableError);
}

TEST(EntityTables, TheReadsOfAStepAreLimitedInTheirSum) {
  const Tables many = numbered_entries(TableReader::kEntriesMax + 1);
  TableReader all(many, true);
  EXPECT_NE(read_error(all, R"({"table":"t"})").find("at most 50000 entries; use `limit`"),
            std::string::npos);

  TableReader in_parts(many, true);
  EXPECT_EQ(read_error(in_parts, R"({"table":"t","key":-1})"), "");
  EXPECT_EQ(read_error(in_parts, R"({"table":"t","count":true})"), "");
  EXPECT_EQ(read_error(in_parts, R"({"table":"t","limit":49998})"), "");
  EXPECT_NE(read_error(in_parts, R"({"table":"t","key":-1})"), "");

  const Tables large = numbered_entries(16, std::string(kJsonBytesMax, '1'));
  TableReader step(large, true);
  EXPECT_NE(read_error(step, R"({"table":"t"})").find("at most 16 MiB"), std::string::npos);
  TableReader check(large, false);
  EXPECT_EQ(read_error(check, R"({"table":"t"})"), "");
}

TEST(EntityTables, TheRevisionOfAModelDependsOnlyOnTheEntries) {
  const auto revision_after = [](std::vector<TableChange> changes, std::uint32_t version = 1) {
    return state_after({}, {.table_changes = std::move(changes)}, version).revision;
  };
  const TableChange one{"t", stored_key(1), "1"};
  const TableChange two{"t", stored_key(2), "1"};
  EXPECT_EQ(revision_after({one, {"t"}}), 0U);
  EXPECT_EQ(revision_after({one, two}), revision_after({two, one, one}));
  EXPECT_EQ(revision_after({one, two, {"t", two.key}}), revision_after({one}));
  const std::set distinct{revision_after({}),
                          revision_after({one}),
                          revision_after({one}, 2),
                          revision_after({two}),
                          revision_after({{"u", one.key, "1"}}),
                          revision_after({{"t", one.key, "2"}})};
  EXPECT_EQ(distinct.size(), 6U);
}

}  // namespace
}  // namespace ovid::entities
