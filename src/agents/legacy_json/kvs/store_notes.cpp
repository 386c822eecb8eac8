#include "agents/legacy_json/kvs/store_notes.hpp"

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::agents {
namespace {

constexpr std::string_view kAsks = "asks";
constexpr std::string_view kTold = "told";

}  // namespace

std::string text_of(const StoreNote& note) {
  return fmt::format("{} {}: {}", note.what == StoreNote::What::Asks ? kAsks : kTold, note.number,
                     note.text);
}

std::optional<StoreNote> read_store_note(std::string_view text) {
  const auto [verb, rest] = base::first_word(text);
  if (verb != kAsks && verb != kTold) return std::nullopt;
  const std::size_t colon = rest.find(": ");
  const auto number = base::numbers::whole<std::uint64_t>(rest.substr(0, colon));
  if (!number || colon == std::string_view::npos) return std::nullopt;
  return StoreNote{verb == kAsks ? StoreNote::What::Asks : StoreNote::What::Told, *number,
                   rest.substr(colon + 2)};
}

}  // namespace ovid::agents
