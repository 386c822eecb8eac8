#include "verify/explore/application/attempt_ends.hpp"

#include <set>
#include <utility>

#include "core/base/text_hash.hpp"

namespace ovid::explore {
namespace {

entities::FakeStates states_after(entities::FakeStates fakes,
                                  std::span<const entities::OutsideCall> calls) {
  for (const entities::OutsideCall& call : calls) fakes[call.fake] = call.state;
  return fakes;
}

void add_preemptions(const std::vector<entities::AttemptRun>& runs, const AttemptPosition& position,
                     std::vector<AttemptEnd>& ends) {
  std::set<std::pair<std::uint64_t, entities::FakeStates>> known;
  for (const entities::AttemptRun& run : runs)
    for (std::size_t count = position.calls_made + 1; count < run.calls.size(); ++count) {
      const auto calls = std::span(run.calls).first(count).subspan(position.calls_made);
      if (calls.back().overlaps ||
          !known.emplace(digest_of_replies(calls), states_after({}, calls)).second)
        continue;
      ends.push_back({AttemptEnd::Kind::IsPreempted, &run, calls});
      if (position.role == AttemptRole::Spare)
        ends.push_back({AttemptEnd::Kind::TimesOut, &run, calls});
    }
}

}  // namespace

std::vector<AttemptEnd> ends_of(const std::vector<entities::AttemptRun>& runs,
                                const entities::FakeStates& fakes,
                                const AttemptPosition& position) {
  using Kind = AttemptEnd::Kind;
  const AttemptRole role = position.role;
  const std::size_t made = position.calls_made;
  // An attempt cannot go on if its first calls would now get other replies, as at a later time.
  if (runs.empty() && made > 0) return {{Kind::IsCutOff}};
  std::vector<AttemptEnd> ends;
  std::set<entities::FakeStates> effects;
  const auto add_if_new = [&](Kind kind, const entities::AttemptRun& run, std::size_t calls) {
    const AttemptEnd end{kind, &run, std::span(run.calls).first(calls).subspan(made)};
    if (effects.insert(states_after(fakes, end.calls)).second) ends.push_back(end);
  };
  for (const entities::AttemptRun& run : runs)
    if (role != AttemptRole::Late && run.result.is_final())
      ends.push_back({Kind::Counts, &run, std::span(run.calls).subspan(made)});
  if (role != AttemptRole::Last || ends.empty())
    for (const entities::AttemptRun& run : runs)
      add_if_new(run.result.is_final() ? Kind::IsLost : Kind::Fails, run, run.calls.size());
  // A late attempt that makes no call is the same as none.
  const std::size_t fewest_calls = made + (role == AttemptRole::Late ? 1 : 0);
  for (const entities::AttemptRun& run : runs)
    for (std::size_t calls = fewest_calls; role != AttemptRole::Last && calls < run.calls.size();
         ++calls)
      add_if_new(Kind::IsCutOff, run, calls);
  if (position.may_give_up && role != AttemptRole::Late) ends.push_back({Kind::GivesUp});
  if (position.may_preempt) add_preemptions(runs, position, ends);
  return ends;
}

std::uint64_t digest_of_replies(std::span<const entities::OutsideCall> calls) {
  std::uint64_t digest = 0;
  for (const entities::OutsideCall& call : calls)
    digest = base::text_hash(call.reply, base::text_hash(call.fake, digest));
  return digest;
}

}  // namespace ovid::explore
