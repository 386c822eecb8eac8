#include "services/kvs/store_request.hpp"

#include <fmt/format.h>

#include "core/base/words.hpp"

namespace ovid::agents {

StoreRequest read_store_request(std::string_view text) {
  const auto [verb, rest] = base::first_word(text);
  const auto [key, value] = base::first_word(rest);
  const auto usage = [](std::string_view form) {
    return NoRequest{fmt::format("usage: {}", form)};
  };
  if (verb == "put") {
    if (key.empty() || value.empty()) return usage("put <key> <value>");
    return Put{key, value};
  }
  if (verb == "get" || verb == "delete") {
    if (key.empty() || !value.empty()) return usage(fmt::format("{} <key>", verb));
    return verb == "get" ? StoreRequest(Fetch{key}) : StoreRequest(Delete{key});
  }
  if (verb == "list") {
    if (!value.empty()) return usage("list [prefix]");
    return List{key};
  }
  if (verb == "cas") {
    const auto [old, changed] = base::first_word(value);
    if (key.empty() || old.empty() || changed.empty()) return usage("cas <key> <old> <new>");
    return Swap{key, old, changed};
  }
  return NoRequest{fmt::format("unknown: {}; there are put, get, delete, list and cas", verb)};
}

bool writes(const StoreRequest& request) {
  return std::holds_alternative<Put>(request) || std::holds_alternative<Delete>(request) ||
         std::holds_alternative<Swap>(request) || std::holds_alternative<Begin>(request);
}

}  // namespace ovid::agents
