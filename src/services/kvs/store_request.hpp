#pragma once
// What clients ask of a key-value store, as people type it.

#include <string>
#include <string_view>
#include <variant>

namespace ovid::agents {

// Keys are words. Values may contain blanks, except for the old one of `cas`.

struct Put {
  std::string_view key, value;
};
struct Fetch {  ///< `get`
  std::string_view key;
};
struct Delete {
  std::string_view key;
};
struct List {
  std::string_view prefix;
};
/// Puts the new value if the present one is `old` (compare-and-swap).
struct Swap {
  std::string_view key, old, value;
};
/// What a client writes first in each of its lives, under a number above all that it has used: then
/// nothing that is still on its way from an earlier life is carried out any more. Changes no value.
struct Begin {};
struct NoRequest {
  std::string why;
};

using StoreRequest = std::variant<Put, Fetch, Delete, List, Swap, Begin, NoRequest>;

/// How clients write a Begin; people cannot ask for it.
inline constexpr std::string_view kBegin = "begin";

/// `put k v`, `get k`, `delete k`, `list [prefix]`, `cas k old new`. The views are into the text.
StoreRequest read_store_request(std::string_view text);
/// Whether it can change something.
bool writes(const StoreRequest& request);

}  // namespace ovid::agents
