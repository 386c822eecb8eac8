#include "agents/kvs/lua/json_size.hpp"

#include <algorithm>
#include <bit>
#include <numeric>
#include <set>
#include <vector>

#include "agents/kvs/lua/libraries.hpp"

namespace ovid::lua {

std::size_t encoded_json_bytes(lua_State* state) {
  // A numeric key also pays for the nulls of a sparse array.
  if (lua_type(state, -1) != LUA_TSTRING) return 32;
  std::size_t bytes = 4;
  for (const char each : string_at(state, -1))
    bytes += static_cast<unsigned char>(each) < ' ' || each == '\x7f' ? 6U
             : each == '"' || each == '\\' || each == '/'             ? 2U
                                                                      : 1U;
  return bytes + bytes / 4;  // the arena rounds up
}

std::size_t decoded_json_bytes(std::string_view text) {
  constexpr std::size_t kDepthMax = 1001, kObjectBytes = 80;
  struct OpenTable {
    std::size_t slot_bytes;
    std::size_t count = 1;
  };
  std::vector<OpenTable> open;
  std::vector<std::size_t> outgrown(kDepthMax);  // by depth; the next table reuses those blocks
  std::set<std::string_view> strings;
  std::size_t bytes = 0;
  const auto close = [&] {
    const std::size_t slots = open.back().slot_bytes * std::bit_ceil(open.back().count);
    open.pop_back();
    bytes += kObjectBytes + slots;
    outgrown[open.size()] = std::max(outgrown[open.size()], slots);
  };
  for (std::size_t at = 0; at < text.size() && open.size() < kDepthMax && bytes >> 28 == 0; ++at) {
    const char each = text[at];
    if (each == '[' || each == '{') open.push_back({each == '[' ? 16U : 40U});
    if (each == ',' && !open.empty()) ++open.back().count;
    if ((each == ']' || each == '}') && !open.empty()) close();
    if (each != '"') continue;
    const std::size_t start = at;
    while (++at < text.size() && text[at] != '"') at += text[at] == '\\' ? 1U : 0U;
    if (strings.insert(text.substr(start, at - start)).second)
      bytes += kObjectBytes + (at - start) * 5 / 4;
  }
  while (!open.empty()) close();
  return std::accumulate(outgrown.begin(), outgrown.end(), bytes);
}

}  // namespace ovid::lua
