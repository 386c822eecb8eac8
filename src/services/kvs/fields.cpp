#include "services/kvs/fields.hpp"

#include <cstddef>
#include <iterator>
#include <stdexcept>

#include <fmt/format.h>

#include "core/base/numbers.hpp"

namespace ovid::agents {
namespace {

constexpr std::size_t kLengthDigitsMax = 10;

[[noreturn]] void fail() {
  throw std::runtime_error("this node's store holds something that this agent has not written");
}

}  // namespace

void add_field(std::string& to, std::string_view text) {
  fmt::format_to(std::back_inserter(to), "{}:{},", text.size(), text);
}

std::string_view Fields::next() {
  const std::size_t colon = left_.substr(0, kLengthDigitsMax + 1).find(':');
  if (colon == std::string_view::npos) fail();
  const auto size = base::numbers::whole<std::size_t>(left_.substr(0, colon));
  left_.remove_prefix(colon + 1);
  if (!size || *size >= left_.size() || left_[*size] != ',') fail();
  const std::string_view text = left_.substr(0, *size);
  left_.remove_prefix(*size + 1);
  return text;
}

std::uint64_t Fields::next_number(std::uint64_t max) {
  const auto number = base::read_integer<std::uint64_t>(next(), 0, max);
  if (!number) fail();
  return *number;
}

}  // namespace ovid::agents
