#include "services/paxos/fields.hpp"

#include <algorithm>
#include <cstddef>
#include <iterator>

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::paxos {

FieldWriter& FieldWriter::word(std::string_view word) {
  separate();
  text_ += word;
  return *this;
}

FieldWriter& FieldWriter::number(std::uint64_t number) {
  return word(fmt::format_int(number).c_str());
}

FieldWriter& FieldWriter::ballot(const Ballot& ballot) {
  separate();
  fmt::format_to(std::back_inserter(text_), "{}.{}", ballot.round, ballot.leader.value);
  return *this;
}

FieldWriter& FieldWriter::command(const Command& command) {
  separate();
  fmt::format_to(std::back_inserter(text_), "{}:", command.size());
  text_ += command;
  return *this;
}

std::string_view FieldReader::word() {
  const auto [word, rest] = base::first_word(left_);
  left_ = rest;
  if (word.empty()) fail();
  return word;
}

std::uint64_t FieldReader::number() {
  const auto number = base::numbers::whole<std::uint64_t>(word());
  if (!number) fail();
  return number.value_or(0);
}

MemberId FieldReader::member() {
  const auto id = base::numbers::whole<std::uint16_t>(word());
  if (!id) fail();
  return {id.value_or(0)};
}

Ballot FieldReader::ballot() {
  const auto [first, second] = base::halves_of(word(), '.');
  const auto round = base::numbers::whole<std::uint64_t>(first);
  const auto leader = base::numbers::whole<std::uint16_t>(second);
  if (round && leader) return {*round, {*leader}};
  fail();
  return {};
}

Command FieldReader::command() {
  const std::size_t colon = std::min(left_.find(':'), left_.size());
  const auto size = base::numbers::whole<std::size_t>(left_.substr(0, colon));
  if (!size || *size >= left_.size() - colon) {
    fail();
    return {};
  }
  const std::string_view command = left_.substr(colon + 1, *size);
  left_.remove_prefix(colon + 1 + *size);
  if (left_.starts_with(' '))
    left_.remove_prefix(1);
  else if (!left_.empty())
    fail();
  return Command(command);
}

}  // namespace ovid::paxos
