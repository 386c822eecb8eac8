#pragma once

// What a node of an open mesh says about itself and its peers. A request to a seed and its reply
// both consist of one view.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace ovid::mesh {

/// Of two nodes with one id, the one with the higher rank stays.
enum class Rank : std::uint8_t {
  Newcomer,
  Seed,    ///< A node that is its own seed.
  Member,  ///< A node that has had a session.
};

struct View {
  int id = 0;
  std::string address{};
  Rank rank = Rank::Newcomer;
  std::string grid{};
  std::uint64_t message_bytes_max = 0;
  std::map<int, std::string> up{};  ///< The address of each peer with which it has a session.
  bool operator==(const View&) const = default;
};

/// Returns whether the text has the length and the characters of "host:port".
bool is_plausible_address(std::string_view text);

std::string encode(const View& view);
/// Ignores fields that a later release may append.
std::optional<View> decode_view(std::string_view text);

}  // namespace ovid::mesh
