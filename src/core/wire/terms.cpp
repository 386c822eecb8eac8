#include "core/wire/terms.hpp"

#include <fmt/format.h>

#include "core/base/fields.hpp"

namespace ovid::wire {
namespace {

using Ids = std::bitset<base::kNodesMax>;

constexpr std::string_view kHexDigits = "0123456789abcdef";
constexpr std::size_t kIdsPerDigit = 4;

/// The first digit stands for the ids 0 to 3, and its lowest bit for the first of them.
std::string hex_of(const Ids& ids) {
  std::string text;
  for (std::size_t first = 0; first < ids.size(); first += kIdsPerDigit) {
    std::size_t digit = 0;
    for (std::size_t bit = 0; bit < kIdsPerDigit; ++bit)
      digit |= std::size_t{ids[first + bit]} << bit;
    text += kHexDigits[digit];
  }
  return text.erase(text.find_last_not_of('0') + 1);
}

std::optional<Ids> ids_in(std::string_view hex) {
  Ids ids;
  if (hex.size() * kIdsPerDigit > ids.size()) return std::nullopt;
  for (std::size_t place = 0; place < hex.size(); ++place) {
    const std::size_t digit = kHexDigits.find(hex[place]);
    if (digit == std::string_view::npos) return std::nullopt;
    for (std::size_t bit = 0; bit < kIdsPerDigit; ++bit)
      ids[place * kIdsPerDigit + bit] = (digit >> bit & 1) != 0;
  }
  return ids;
}

}  // namespace

base::Error conflict_of_limits(std::uint64_t own, std::uint64_t peer) {
  if (own == peer) return {};
  return base::Error(fmt::format("its message_bytes_max is {}, but this node's is {}", peer, own));
}

std::string encode(const Terms& terms) {
  std::string text = fmt::format("terms silence_ms={} message_bytes_max={}", terms.silence.count(),
                                 terms.message_bytes_max);
  if (!terms.address.empty()) text += " address=" + terms.address;
  if (terms.up.any()) text += " up=" + hex_of(terms.up);
  if (terms.is_closing) text += " closing=1";
  if (terms.last_record) text += fmt::format(" last_record={}", *terms.last_record);
  return text;
}

std::optional<Terms> decode_terms(std::string_view contents) {
  base::FieldReader from(contents);
  if (from.word() != "terms") return std::nullopt;
  Terms terms;
  while (from.more()) {
    const auto [name, value] = base::halves_of(from.word(), '=');
    if (name == "silence_ms")
      terms.silence = std::chrono::milliseconds(from.number_in<std::uint32_t>(value));
    if (name == "message_bytes_max") terms.message_bytes_max = from.number_in(value);
    if (name == "address") terms.address = value;
    if (name == "closing") terms.is_closing = from.number_in(value) != 0;
    if (name == "last_record") terms.last_record = from.number_in(value);
    if (name != "up") continue;
    const std::optional<Ids> ids = ids_in(value);
    if (!ids) return std::nullopt;
    terms.up = *ids;
  }
  if (!from.ok() || terms.silence > kAnnouncedSilenceMax) return std::nullopt;
  return terms;
}

}  // namespace ovid::wire
