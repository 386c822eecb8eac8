#include "verify/sim/reduction.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::sim {
namespace {

constexpr std::uint32_t kCaseNumberMax = 1'000'000'000;
constexpr std::int64_t kDrawTimeUsMax = 1'000'000'000'000;

std::int64_t floor_ms(base::Duration time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
}

/// "FAULT.NUMBER.MICROSECONDS"
bool read_draw(std::string_view text, std::vector<Draw>& into) {
  std::array<std::int64_t, 3> parts{};
  for (std::int64_t& part : parts) {
    const auto [first, rest] = base::halves_of(text, '.');
    part = base::read_integer<std::int64_t>(first, 0, kDrawTimeUsMax).value_or(-1);
    if (part < 0) return false;
    text = rest;
  }
  const Draw draw{static_cast<std::size_t>(parts[0]), static_cast<std::uint64_t>(parts[1]),
                  std::chrono::microseconds(parts[2])};
  if (!text.empty() || (!into.empty() && into.back().fault > draw.fault)) return false;
  into.push_back(draw);
  return true;
}

/// False if the item is malformed or out of order.
bool read_case_item(std::string_view item, Reduction& into) {
  if (item == "p") return into.plain = true;
  if (item == "calls" || item == "messages") {
    item == "calls" ? into.calls.reset() : into.message_faults.reset();
    return true;
  }
  if (item.empty()) return false;
  if (item[0] == 'd') return read_draw(item.substr(1), into.draws);
  const auto [left, right] = base::halves_of(item.substr(1), item[0] == 't' ? '-' : '.');
  const auto first = base::read_integer<std::uint32_t>(left, 0, kCaseNumberMax);
  const auto second = base::read_integer<std::uint32_t>(right, 0, kCaseNumberMax);
  if (!first || (item[0] == 'c' || item[0] == 't' ? !second : left != item.substr(1))) return false;
  if (item[0] == 'c' && into.calls && (into.calls->empty() || into.calls->back().slot < *first)) {
    into.calls->push_back({*first, *second});
  } else if (auto& faults = into.message_faults;
             item[0] == 'm' && faults && (faults->empty() || faults->back() < *first)) {
    faults->push_back(*first);
  } else if (const std::chrono::milliseconds at(*first);
             item[0] == 't' && *first < *second &&
             (into.cuts.empty() || into.cuts.back().end < at)) {
    into.cuts.push_back({at, std::chrono::milliseconds(*second)});
  } else if (item[0] == 'v') {
    into.variant = *first;
  } else {
    return false;
  }
  return true;
}

}  // namespace

base::Duration Reduction::actual(base::Duration planned) const {
  base::Duration time = planned;
  for (const Interval& each : cuts) time -= std::clamp(planned, each.first, each.end) - each.first;
  return time;
}

base::Duration Reduction::planned(base::Duration actual) const {
  for (const Interval& each : cuts)
    if (actual >= each.first) actual += each.end - each.first;
  return actual;
}

bool Reduction::omits(base::Duration first, base::Duration last) const {
  return std::ranges::any_of(
      cuts, [&](const Interval& each) { return each.first <= first && last < each.end; });
}

void Reduction::cut(Interval actual) {
  Interval added{std::chrono::milliseconds(floor_ms(planned(actual.first))),
                 std::chrono::milliseconds(floor_ms(planned(actual.end)))};
  if (added.first >= added.end) return;
  std::vector<Interval> merged;
  for (const Interval& each : cuts) {
    if (each.end < added.first || each.first > added.end)
      merged.push_back(each);
    else
      added = {std::min(added.first, each.first), std::max(added.end, each.end)};
  }
  merged.insert(std::ranges::upper_bound(merged, added.first, {}, &Interval::first), added);
  cuts = std::move(merged);
}

std::string text_of(const Reduction& reduction) {
  std::vector<std::string> items;
  if (!reduction.calls) items.emplace_back("calls");
  for (const CallId& call : reduction.calls.value_or(std::vector<CallId>()))
    items.push_back(fmt::format("c{}.{}", call.slot, call.request));
  if (!reduction.message_faults) items.emplace_back("messages");
  for (const std::size_t fault : reduction.message_faults.value_or(std::vector<std::size_t>()))
    items.push_back(fmt::format("m{}", fault));
  for (const Draw& draw : reduction.draws)
    items.push_back(
        fmt::format("d{}.{}.{}", draw.fault, draw.number, draw.at / std::chrono::microseconds(1)));
  for (const Reduction::Interval& cut : reduction.cuts)
    items.push_back(fmt::format("t{}-{}", floor_ms(cut.first), floor_ms(cut.end)));
  if (reduction.plain) items.emplace_back("p");
  if (reduction.variant > 0 || items.empty())
    items.push_back(fmt::format("v{}", reduction.variant));
  return fmt::format("{}", fmt::join(items, ","));
}

std::optional<Reduction> parse_reduction(std::string_view text) {
  Reduction reduction{std::vector<CallId>(), std::vector<std::size_t>()};
  do {
    if (!read_case_item(base::halves_of(text, ',').first, reduction)) return std::nullopt;
    text = base::halves_of(text, ',').second;
  } while (!text.empty());
  return reduction;
}

}  // namespace ovid::sim
