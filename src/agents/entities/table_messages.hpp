#pragma once

// The JSON in which libraries read and change tables (docs/internals/worker-protocol.md). Workers
// and the Python code of a test share it, so only Ovid orders entries and merges a step's writes.

#include <cstddef>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "agents/entities/tables.hpp"

namespace ovid::entities {

/// A key, a change or a read is malformed, or exceeds a limit.
class TableError : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

/// Returns a key as it is stored. Throws TableError.
std::string stored_key(const nlohmann::json& key);
nlohmann::json key_in(std::string_view stored);
/// Returns `messages[7]`, for people.
std::string entry_text(std::string_view table, std::string_view stored);

/// Accepts null for none. Unless `is_checked`, it also parses each value. Throws TableError.
std::vector<TableChange> table_changes_in(const nlohmann::json& changes, bool is_checked);

/// Answers the reads of one run of a handler, a check or a decoding. It owns a copy of the tables,
/// to which it applies the changes that come with each read.
class TableReader {
 public:
  static constexpr std::size_t kEntriesMax = 50000;
  static constexpr std::size_t kBytesMax = std::size_t{16} << 20;

  /// Only the reads of a step are limited.
  TableReader(Tables tables, bool is_limited)
      : tables_(std::move(tables)), is_limited_(is_limited) {}

  /// Accepts any JSON, and returns an object with `entries`, `count` or `error`. A string stands
  /// for a read that could not be parsed, and says why.
  nlohmann::json operator()(const nlohmann::json& read);

 private:
  nlohmann::json answer(const nlohmann::json& read);
  /// Throws TableError if that exceeds a limit.
  void charge(const std::string& table, std::size_t entries, std::size_t bytes);

  Tables tables_;
  bool is_limited_;
  std::size_t entries_ = 0;
  std::size_t bytes_ = 0;
  std::string error_;  // A failed read may have lost changes, so all later ones fail too.
};

}  // namespace ovid::entities
