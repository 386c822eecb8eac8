#include "agents/entities/json/numbers.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <tuple>

#include <nlohmann/json.hpp>

namespace ovid::entities {
namespace {

/// Its value is sign * 0.digits * 10^exponent.
struct ExactNumber {
  explicit ExactNumber(std::string_view text) {
    constexpr std::int64_t kExponentMax = std::int64_t{1} << 56;
    const std::string_view mantissa = text.substr(0, text.find_first_of("eE"));
    const std::string_view power = text.substr(mantissa.size());
    for (const char each : power)
      if (each >= '0' && each <= '9')
        exponent = std::min(exponent * 10 + (each - '0'), kExponentMax);
    if (power.find('-') != std::string_view::npos) exponent = -exponent;
    bool is_fraction = false;
    for (const char each : mantissa.substr(text.starts_with('-') ? 1 : 0)) {
      if (each == '.') {
        is_fraction = true;
        continue;
      }
      if (!is_fraction) ++exponent;
      if (each == '0' && digits.empty())
        --exponent;
      else
        digits += each;
    }
    digits.erase(digits.find_last_not_of('0') + 1);
    if (!digits.empty()) sign = text.starts_with('-') ? -1 : 1;
  }

  int sign = 0;
  std::int64_t exponent = 0;
  std::string digits;  // without zeros at either end
};

std::string rounded_number(std::string_view text) {
  const auto parsed = nlohmann::json::parse(text, nullptr, false);
  return parsed.is_number() ? parsed.dump() : std::string(text);
}

std::string canonical_number(std::string_view text) {
  const std::string rounded = rounded_number(text);
  return std::is_eq(compare_numbers(text, rounded)) ? rounded : std::string(text);
}

std::string respelled(std::string_view json, std::string (*spell)(std::string_view)) {
  std::string result;
  std::size_t copied = 0;
  bool is_quoted = false;
  for (std::size_t at = 0; at < json.size(); ++at) {
    const char each = json[at];
    if (each == '"') is_quoted = !is_quoted;
    if (each == '\\') ++at;
    if (is_quoted || (each != '-' && (each < '0' || each > '9'))) continue;
    const std::string_view number =
        json.substr(at, json.find_first_not_of("0123456789+-.eE", at) - at);
    if (number.find_first_of(".eE") != std::string_view::npos) {
      result.append(json.substr(copied, at - copied)).append(spell(number));
      copied = at + number.size();
    }
    at += number.size() - 1;
  }
  result += json.substr(copied);
  return result;
}

}  // namespace

std::strong_ordering compare_numbers(std::string_view left, std::string_view right) {
  const ExactNumber one(left);
  const ExactNumber other(right);
  if (one.sign != other.sign || one.sign == 0) return one.sign <=> other.sign;
  const auto size = [](const ExactNumber& each) { return std::tie(each.exponent, each.digits); };
  return one.sign > 0 ? size(one) <=> size(other) : size(other) <=> size(one);
}

std::string with_canonical_numbers(std::string_view json) {
  return respelled(json, canonical_number);
}

std::string with_rounded_numbers(std::string_view json) {
  return respelled(json, rounded_number);
}

}  // namespace ovid::entities
