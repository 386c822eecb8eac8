#pragma once
// What a store's client notes of its requests, so that a recording or a simulation contains the
// history of a run: "asks 8: put a 1" when a request begins, "told 8: ok" when its answer has come.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace ovid::agents {

struct StoreNote {
  enum class What : std::uint8_t { Asks, Told };
  What what = What::Asks;
  std::uint64_t number = 0;  ///< of the request
  std::string_view text;     ///< the request, or the store's answer
};

std::string text_of(const StoreNote& note);
/// nullopt for all other notes. The view is into the text.
std::optional<StoreNote> read_store_note(std::string_view text);

}  // namespace ovid::agents
