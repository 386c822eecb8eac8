#include "verify/maelstrom/nemesis.hpp"

#include <algorithm>
#include <array>
#include <numeric>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace ovid::maelstrom {
namespace {

std::string node_list(const TestOptions& options, std::span<const std::size_t> nodes) {
  std::vector<std::string> names;
  for (const std::size_t each : nodes) names.push_back(options.nodes[each]);
  return fmt::format("{}", fmt::join(names, " "));
}

/// Each node hears a majority, but no two the same one.
void cut_ring(const TestOptions& options, const std::vector<std::size_t>& ring, Fault& fault) {
  const std::size_t count = ring.size(), majority = count / 2 + 1;
  for (std::size_t first = 0; first < count; ++first)
    for (std::size_t distance = majority; distance < count; ++distance)
      fault.cut.emplace_back(ring[(first + distance) % count],
                             ring[(first + majority / 2) % count]);
  fault.text = "partition into overlapping majorities on the ring " + node_list(options, ring);
}

void draw_victims(const TestOptions& options, sim::SeededRandom& random, Fault& fault) {
  const std::size_t count = options.nodes.size();
  std::vector<std::size_t> order(count);
  std::iota(order.begin(), order.end(), 0);
  for (std::size_t i = count; i > 1; --i) std::swap(order[i - 1], order[random.below(i)]);
  const std::size_t shape = random.below(4);
  if (fault.kind == Nemesis::Partition && shape == 3) return cut_ring(options, order, fault);
  std::array<std::size_t, 4> sizes{1, count / 2, (count - 1) / 3};
  if (fault.kind == Nemesis::OneWayPartition) sizes = {1, count / 2, (count + 1) / 2, count - 1};
  if (fault.kind >= Nemesis::Kill) sizes = {1, (count - 1) / 2, count / 2 + 1, count};
  const auto victims = std::span(order).first(sizes.at(shape));
  const auto others = std::span(order).subspan(victims.size());
  std::ranges::sort(victims);
  std::ranges::sort(others);
  constexpr std::array kFormats{"partition {} | {}", "one-way partition: {} cannot send to {}",
                                "kill {}", "pause {}"};
  fault.text = fmt::format(fmt::runtime(kFormats.at(static_cast<std::size_t>(fault.kind))),
                           node_list(options, victims), node_list(options, others));
  if (fault.kind >= Nemesis::Kill) return fault.nodes.assign(victims.begin(), victims.end());
  for (const std::size_t one : victims)
    for (const std::size_t other : others) {
      fault.cut.emplace_back(one, other);
      if (fault.kind == Nemesis::Partition) fault.cut.emplace_back(other, one);
    }
}

}  // namespace

std::vector<Fault> plan_faults(const TestOptions& options, std::uint64_t seed) {
  sim::SeededRandom random(seed ^ 0x6e656d65736973);
  const auto gap = [&] { return random.between({}, from_seconds(2 * options.nemesis_seconds)); };
  const base::Duration limit = from_seconds(options.seconds);
  std::vector<Fault> faults;
  const auto is_empty = [](const Fault& each) { return each.nodes.empty() && each.cut.empty(); };
  for (const Nemesis kind : options.nemeses)
    for (base::Duration at = gap(); at < limit; at = faults.back().end + gap()) {
      Fault& fault = faults.emplace_back(Fault{kind, at, std::min(at + gap(), limit)});
      // Maelstrom may split off no node at all. If the first fault did, a short test would be
      // vacuous.
      do draw_victims(options, random, fault);
      while (faults.size() == 1 && is_empty(fault) && options.nodes.size() > 1);
    }
  std::erase_if(faults, is_empty);
  std::ranges::stable_sort(faults, {}, &Fault::at);
  return faults;
}

}  // namespace ovid::maelstrom
