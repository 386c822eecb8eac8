#include "verify/explore/application/story_states.hpp"

namespace ovid::explore {

const std::string* StoryStates::request(std::uint32_t number) const {
  const std::optional<Story::Next>& next = states_.at(number).next;
  return next ? &next->request : nullptr;
}

std::uint32_t StoryStates::after(std::uint32_t number, const std::string& request,
                                 const std::string& reply) {
  Numbered& from = states_.at(number);
  const auto [known, is_new] = from.after.try_emplace({request, reply}, number);
  if (const auto position = is_new ? story_.position_of(request, from.progress) : std::nullopt) {
    made_[story_.name_of(*position)] = true;
    known->second = number_of(story_.after(from.progress, *position, reply));
  }
  return known->second;
}

std::uint32_t StoryStates::number_of(const Story::Progress& progress) {
  const auto [at, is_new] = numbers_.try_emplace(progress, states_.size());
  if (!is_new) return at->second;
  const std::optional<Story::Next> next = story_.next(progress);
  const std::size_t end = next ? next->position : story_.calls.size();
  for (std::size_t skipped = progress.position; skipped < end; ++skipped)
    made_.try_emplace(story_.name_of(skipped), false);
  states_.push_back({progress, next});
  return at->second;
}

}  // namespace ovid::explore
