#include "explore/application/attempt_ends.hpp"

#include <set>
#include <utility>

namespace ovid::explore {

std::vector<AttemptEnd> ends_of(const std::vector<entities::AttemptRun>& runs,
                                const entities::FakeStates& fakes, AttemptRole role,
                                bool may_give_up) {
  using Kind = AttemptEnd::Kind;
  std::vector<AttemptEnd> ends;
  std::set<entities::FakeStates> effects;
  const auto add_if_new = [&](Kind kind, const entities::AttemptRun& run, std::size_t calls) {
    const AttemptEnd end{kind, &run, std::span(run.calls).first(calls)};
    entities::FakeStates after = fakes;
    for (const entities::OutsideCall& call : end.calls) after[call.fake] = call.state;
    if (effects.insert(std::move(after)).second) ends.push_back(end);
  };
  for (const entities::AttemptRun& run : runs)
    if (role != AttemptRole::Late && run.result.is_final())
      ends.push_back({Kind::Counts, &run, run.calls});
  if (role != AttemptRole::Last || ends.empty())
    for (const entities::AttemptRun& run : runs)
      add_if_new(run.result.is_final() ? Kind::IsLost : Kind::Fails, run, run.calls.size());
  // A late attempt that makes no call is the same as none.
  const std::size_t fewest_calls = role == AttemptRole::Late ? 1 : 0;
  for (const entities::AttemptRun& run : runs)
    for (std::size_t calls = fewest_calls; role != AttemptRole::Last && calls < run.calls.size();
         ++calls)
      add_if_new(Kind::IsCutOff, run, calls);
  if (may_give_up && role != AttemptRole::Late) ends.push_back({Kind::GivesUp});
  return ends;
}

}  // namespace ovid::explore
