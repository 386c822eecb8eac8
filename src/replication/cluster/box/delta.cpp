#include "replication/cluster/box/delta.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace ovid::cluster {
namespace {

/// A shorter match would save little more than its splice costs.
constexpr std::size_t kDeltaBlockBytes = 32;
constexpr std::size_t kDeltaResultBytesMax = std::size_t{256} << 20;

}  // namespace

std::vector<Splice> delta_between(std::string_view before, std::string_view after) {
  std::vector<std::pair<std::string_view, std::size_t>> blocks;
  for (std::size_t at = 0; at + kDeltaBlockBytes <= before.size(); at += kDeltaBlockBytes)
    blocks.emplace_back(before.substr(at, kDeltaBlockBytes), at);
  std::ranges::sort(blocks);

  std::vector<Splice> delta;
  std::size_t done = 0;    // The splices so far build this much of `after`.
  std::size_t copied = 0;  // The last one ends here in `before`.
  for (std::size_t at = 0; at + kDeltaBlockBytes <= after.size();) {
    // Of equal blocks, the first one behind the last match is the most likely to continue.
    const std::string_view block = after.substr(at, kDeltaBlockBytes);
    auto found = std::ranges::lower_bound(blocks, std::pair(block, copied));
    if (found != blocks.begin() && (found == blocks.end() || found->first != block)) --found;
    if (found == blocks.end() || found->first != block) {
      ++at;
      continue;
    }
    std::size_t offset = found->second;
    for (; at > done && offset > 0 && after[at - 1] == before[offset - 1]; --at) --offset;
    const std::string_view rest = after.substr(at);
    const auto length = static_cast<std::size_t>(
        std::ranges::mismatch(rest, before.substr(offset)).in1 - rest.begin());
    delta.push_back({after.substr(done, at - done), offset, length});
    done = at += length;
    copied = offset + length;
  }
  if (done < after.size()) delta.push_back({after.substr(done)});
  return delta;
}

std::optional<std::string> apply_delta(std::string_view before, const std::vector<Splice>& delta) {
  std::string after;
  for (const auto& [inserted, offset, length] : delta) {
    if (offset > before.size() || length > before.size() - offset ||
        after.size() > kDeltaResultBytesMax)
      return std::nullopt;
    after.append(inserted).append(before.substr(offset, length));
  }
  return after;
}

}  // namespace ovid::cluster
