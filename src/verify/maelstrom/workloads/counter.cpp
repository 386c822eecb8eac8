#include "verify/maelstrom/workloads/counter.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace ovid::maelstrom {
namespace {

/// Fewer failures than this may all be due to a fault.
constexpr std::size_t kFailedChangesMin = 10;

/// The sums of all acknowledged additions and any of the uncertain ones.
class PossibleSums {
 public:
  void add(std::int64_t delta, bool is_certain) {
    if (is_certain || delta < 0) least_ += delta;
    if (is_certain) return;
    const auto shift = static_cast<std::size_t>(std::abs(delta));
    is_possible_.resize(is_possible_.size() + shift);
    for (std::size_t i = is_possible_.size(); i-- > shift;)
      is_possible_[i] |= is_possible_[i - shift];
  }

  bool contains(std::int64_t sum) const {
    return sum >= least_ && sum <= most() &&
           is_possible_[static_cast<std::size_t>(sum - least_)] != 0;
  }
  std::string text() const {
    return least_ == most() ? std::to_string(least_)
                            : fmt::format("one of the possible sums from {} to {}", least_, most());
  }

 private:
  std::int64_t most() const { return least_ + std::ssize(is_possible_) - 1; }

  std::int64_t least_ = 0;
  std::vector<std::uint8_t> is_possible_{1};  // indexed by the sum minus least_
};

class CounterWorkload final : public Workload {
 public:
  explicit CounterWorkload(const TestOptions& options)
      : only_grows_(options.workload == "g-counter") {
    reply_members_["read"] = {"value", [](const Json& value) { return value.is_number_integer(); }};
    has_definite_errors_ = false;
    final_request = {{"type", "read"}};
  }

  Json plan(sim::SeededRandom& random) override {
    while (random.chance(1, 2))
      if (const int delta = static_cast<int>(random.below(10)) - 5; delta >= 0 || !only_grows_)
        return {{"type", "add"}, {"delta", delta}};
    return final_request;
  }

  void check(const History& history, Findings& findings) const override {
    PossibleSums sums;
    std::map<base::Duration, std::pair<std::int64_t, std::int64_t>> ranges{
        {base::Duration::min(), {}}};  // the bounds of a valid read from each time on
    std::size_t failed_changes = 0;
    bool has_changed = false, has_added_zero = false;
    for (const Operation& each : history) {
      if (each.type() != "add") continue;
      const auto delta = each.request.at("delta").get<std::int64_t>();
      (delta == 0 ? has_added_zero : has_changed) |= each.is_ok("add");
      failed_changes += delta != 0 && !each.is_ok("add") ? 1 : 0;
      sums.add(delta, each.is_ok("add"));
      auto range = ranges.rbegin()->second;
      (delta < 0 ? range.first : range.second) += delta;
      ranges[each.invoked] = range;
    }
    if (has_added_zero && !has_changed && failed_changes >= kFailedChangesMin)
      findings.add(Problem::NoProgress, "only additions of 0 succeeded");
    std::vector<std::int64_t> final_values;
    const Operation* previous = nullptr;
    for (const Operation& each : history) {
      if (!each.is_ok("read")) continue;
      const Json& given = each.reply.at("value");
      // The value of an unsigned counter that has wrapped around must not wrap back.
      const auto value = given.get<double>() >= 0x1p63 ? INT64_MAX : given.get<std::int64_t>();
      if (const auto [least, most] = std::prev(ranges.upper_bound(each.completed))->second;
          value < least || value > most)
        findings.add(Problem::ImpossibleCount,
                     fmt::format("the additions so far allow only {} to {}", least, most), {&each});
      if (each.role != Operation::Role::Final) continue;
      if (!sums.contains(value))
        findings.add(
            Problem::WrongCount,
            fmt::format("a final read returned {}; expected {}", json_text(given), sums.text()),
            {&each});
      if (previous && final_values.back() != value)
        findings.add(Problem::NoConvergence, "the final reads differ", {previous, &each});
      previous = &each;
      final_values.push_back(value);
    }
    findings.statistics["final-reads"] = edn_text(final_values);
  }

 private:
  const bool only_grows_;
};

}  // namespace

std::unique_ptr<Workload> make_counter(const TestOptions& options) {
  return std::make_unique<CounterWorkload>(options);
}

}  // namespace ovid::maelstrom
