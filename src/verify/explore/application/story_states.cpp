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
    covered_.note_reply(story_, *position, reply);
    known->second = number_of(story_.after(from.progress, *position, reply));
  }
  return known->second;
}

std::uint32_t StoryStates::number_of(const Story::Progress& progress) {
  const auto [at, is_new] = numbers_.try_emplace(progress, states_.size());
  if (!is_new) return at->second;
  covered_.note_skipped(story_, progress);
  states_.push_back({progress, story_.next(progress)});
  return at->second;
}

}  // namespace ovid::explore
