#pragma once

// Numbers the progress that callers make in their stories, so that a State can hold it.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "agents/entities/story.hpp"

namespace ovid::explore {

/// Rules owns one for each caller and release. The number 0 is the beginning of the story.
class StoryStates {
 public:
  using Story = entities::Story;

  /// Borrows both.
  StoryStates(const Story& story, entities::StoryCoverage& covered)
      : story_(story), covered_(covered) {
    number_of({});
  }
  StoryStates(const StoryStates&) = delete;

  /// Returns the next request, which stays valid, or null at the end.
  const std::string* request(std::uint32_t number) const;
  /// Returns the progress after a call. A saved schedule may lack some calls of the story, which
  /// are then passed over, and may have others, which change nothing.
  std::uint32_t after(std::uint32_t number, const std::string& request, const std::string& reply);
  /// Translates the progress in the previous release's story.
  std::uint32_t continued(const StoryStates& previous, std::uint32_t number) {
    return number_of(story_.continued(previous.story_, previous.states_.at(number).progress));
  }

 private:
  struct Numbered {
    Story::Progress progress;
    std::optional<Story::Next> next;
    std::map<std::pair<std::string, std::string>, std::uint32_t> after{};  // by request and reply
  };

  std::uint32_t number_of(const Story::Progress& progress);

  const Story& story_;
  entities::StoryCoverage& covered_;
  std::map<Story::Progress, std::uint32_t> numbers_;
  std::deque<Numbered> states_;
};

}  // namespace ovid::explore
