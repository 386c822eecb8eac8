#include "sdk/mesh/membership/view.hpp"

#include <algorithm>

#include "core/base/fields.hpp"
#include "core/wire/hello.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::mesh {
namespace {

constexpr std::size_t kAddressBytesMax = 253 + 6;  // A host name, a colon and a port.

std::uint64_t number_below(base::FieldReader& from, std::uint64_t end) {
  const std::uint64_t number = from.number();
  if (number >= end) from.fail();
  return from.ok() ? number : 0;
}

std::pair<int, std::string> read_member(base::FieldReader& from) {
  const auto id = static_cast<int>(number_below(from, base::kNodesMax));
  const std::string_view address = from.string();
  if (!is_plausible_address(address)) from.fail();
  return {id, std::string(address)};
}

}  // namespace

bool is_plausible_address(std::string_view text) {
  return text.size() <= kAddressBytesMax && text.find(':') != std::string_view::npos &&
         std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

std::string encode(const View& view) {
  base::FieldWriter to;
  to.number(static_cast<std::uint64_t>(view.id)).string(view.address);
  to.number(static_cast<std::uint64_t>(view.rank)).string(view.grid);
  to.number(view.message_bytes_max).number(view.up.size());
  for (const auto& [id, address] : view.up)
    to.number(static_cast<std::uint64_t>(id)).string(address);
  return to.take();
}

std::optional<View> decode_view(std::string_view text) {
  constexpr auto kRanks = static_cast<std::uint64_t>(Rank::Member) + 1;
  base::FieldReader from(text);
  const auto [id, address] = read_member(from);
  View view{id, address, static_cast<Rank>(number_below(from, kRanks)), std::string(from.string()),
            from.number()};
  for (auto left = number_below(from, base::kNodesMax); left > 0 && from.ok(); --left)
    view.up.insert(read_member(from));
  if (!from.ok() || !wire::is_grid_name(view.grid)) return std::nullopt;
  return view;
}

}  // namespace ovid::mesh
