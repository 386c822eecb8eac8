#pragma once
// Numbers, words and commands on one line of text, for messages and for what members keep:
// `accept 3.1 17 5:hello`. A command is preceded by its length, so it may contain any bytes.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "services/paxos/values.hpp"

namespace ovid::paxos {

/// Adds fields to a text, with a blank between two of them.
class FieldWriter {
 public:
  FieldWriter& word(std::string_view word);
  FieldWriter& number(std::uint64_t number);
  FieldWriter& ballot(const Ballot& ballot);
  FieldWriter& command(const Command& command);
  std::string take() { return std::move(text_); }

 private:
  void separate() {
    if (!text_.empty()) text_ += ' ';
  }
  std::string text_;
};

/// Reads what a FieldWriter has written. After the first field that is something else, ok() is
/// false and every further field is empty.
class FieldReader {
 public:
  /// The text is borrowed.
  explicit FieldReader(std::string_view text) : left_(text) {}

  std::string_view word();
  std::uint64_t number();
  MemberId member();
  Ballot ballot();
  Command command();

  bool ok() const { return ok_; }
  bool more() const { return ok_ && !left_.empty(); }

 private:
  void fail() {
    ok_ = false;
    left_ = {};
  }

  std::string_view left_;
  bool ok_ = true;
};

}  // namespace ovid::paxos
