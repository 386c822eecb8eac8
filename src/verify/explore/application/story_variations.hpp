#pragma once

// Varies a story in guided rollouts (`ovid explore --vary`). The story's caller keeps to its calls,
// though a number may change, and a second caller makes all others. Each variation is derived from
// the schedule so far, so a rollout can continue any prefix of the corpus.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "verify/explore/application/call_generator.hpp"

namespace ovid::explore {

/// Serves the story of one application. It borrows the model, and the generator of its current
/// code.
class StoryVariations : Random {
 public:
  StoryVariations(const Model& model, Index agent, CallGenerator& generator, std::uint64_t seed);
  StoryVariations(const StoryVariations&) = delete;

  /// Draws the rates of the next rollout, whose prefix the execution has taken.
  void begin(const Execution& execution);
  /// Makes the story's next call, or a variation. Returns false if it has made none.
  bool call(Execution& execution);
  /// Makes a variation that most likely takes effect. Returns false if it has found none.
  bool vary(Execution& execution);

 private:
  struct Made {
    entities::Call call;
    std::string result;  // empty unless the call has returned
  };
  /// Maps the text of a value of the story to the one that takes its place.
  using Renaming = std::map<std::string, std::string>;

  void read_calls(const Execution& execution);
  ApplicationProcess::DryRun dry_run(const Execution& execution, const entities::Call& call) const;
  bool make_if_effective(Execution& execution, Index caller, entities::Call call);

  bool repeat(Execution& execution);
  bool repeat_with_other_number(Execution& execution);
  /// `is_next` says that the call is the next one of the story, which it may then replace.
  bool change_number(Execution& execution, const entities::Call& call, bool is_next);
  /// Returns a boundary of the parameter, or else any other number.
  std::string other_number(const entities::Scalar& value, bool is_boundary);
  bool cancel(Execution& execution);
  bool invent(Execution& execution);
  /// Makes the first of the story's calls so far that `key_` is part of, and that the other key
  /// still lacks.
  bool follow_with_other_key(Execution& execution);
  /// The application may refuse further strings that it has seen, such as an email address.
  bool make_with_fresh_strings(Execution& execution, const entities::Call& call);
  void add_results(Renaming& renaming, const std::string& own, const std::string& other) const;
  /// Returns a similar text that the story does not have.
  std::string unused_like(std::string text) const;

  const Model& model_;
  const Index agent_, caller_, second_caller_;
  CallGenerator& generator_;
  std::vector<entities::Call> written_;  // the story's calls whose arguments have no placeholder
  std::vector<std::string> keys_;        // of each call whose key has none
  std::set<std::string> literals_;       // the strings and numbers of the story, without quotes
  std::set<std::string> tried_;          // the requests that have had a boundary

  // These last for a rollout.
  double rate_ = 0;
  double number_rate_ = 0;
  std::vector<double> weights_;  // of the kinds of variation
  std::string key_;
  bool has_twin_ = false;  // Each call of the story is followed by the same one for another key.

  // These last for one call.
  std::vector<Made> own_, others_;  // by the story's caller, and by the second
};

}  // namespace ovid::explore
