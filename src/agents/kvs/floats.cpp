#include "agents/kvs/floats.hpp"

#include <array>
#include <cerrno>
#include <charconv>
#include <clocale>
#include <cmath>
#include <cstdlib>

namespace ovid::resp {
namespace {

constexpr std::size_t kFloatBytesMax = 5120;  // the largest long double has 4,933 digits

template <typename Float>
std::optional<Float> parse_float(std::string_view text, bool strict,
                                 Float (*convert)(const char*, char**, locale_t)) {
  static const locale_t kLocale = newlocale(LC_ALL_MASK, "C", nullptr);
  if (text.size() >= kFloatBytesMax) return std::nullopt;
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const Float number = convert(terminated.c_str(), &end, kLocale);
  if (*end != '\0' || std::isnan(number)) return std::nullopt;
  if (strict && (text.empty() || text.front() <= ' ' || end != terminated.c_str() + text.size() ||
                 (errno == ERANGE && (std::isinf(number) || number == 0))))
    return std::nullopt;
  return number;
}

}  // namespace

std::optional<double> parse_lenient_double(std::string_view text) {
  return parse_float(text, false, strtod_l);
}

std::optional<double> parse_double(std::string_view text) {
  return parse_float(text, true, strtod_l);
}

std::optional<long double> parse_long_double(std::string_view text) {
  return parse_float(text, true, strtold_l);
}

std::string format_double(double number) {
  std::array<char, 32> text{};
  return {text.data(),
          std::to_chars(text.begin(), text.end(), number, std::chars_format::general, 17).ptr};
}

std::string format_long_double(long double number) {
  std::array<char, kFloatBytesMax> digits{};
  std::string text(
      digits.data(),
      std::to_chars(digits.begin(), digits.end(), number, std::chars_format::fixed, 17).ptr);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.ends_with('.')) text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace ovid::resp
