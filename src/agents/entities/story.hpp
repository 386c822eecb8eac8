#pragma once

// A story is a workload that consists of a fixed list of calls, which one client makes in order. A
// call may have placeholders for the results of earlier ones. The simulator and the explorer both
// follow a story with the functions of this file.

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <variant>
#include <vector>

namespace ovid::entities {

/// A value.
struct Story {
  struct Placeholder {
    /// These letters and digits stand for the value in later calls. A library draws them at random,
    /// so that no text of the user's contains them.
    std::string marker;
    std::size_t call = 0;
    /// Member names and indexes lead from the result to the value. A negative index counts from the
    /// end.
    std::vector<std::variant<std::string, std::int64_t>> path{};
    /// If false, the marker in the arguments is a whole JSON string, which any value may replace.
    bool as_text = false;
  };
  /// A client's position in the story.
  struct Progress {
    std::size_t position = 0;                      ///< All earlier calls were made or skipped.
    std::map<std::size_t, std::string> results{};  ///< by call, only those that are still needed

    auto operator<=>(const Progress&) const = default;
  };
  struct Next {
    std::size_t position = 0;
    std::string request{};
  };
  struct SavedCall {
    std::string request{};
    std::string reply{};  ///< empty if it is unknown
  };

  /// Returns the next call whose placeholders all have a value, or nullopt at the end.
  std::optional<Next> next(const Progress& progress) const;
  /// Returns the progress after the call at this position has got this reply (call.hpp).
  Progress after(Progress progress, std::size_t position, std::string_view reply) const;
  /// Returns the remaining call that a saved request stands for: an equal one, or else the first
  /// of the same method, since the story may have been edited.
  std::optional<std::size_t> position_of(const std::string& request, Progress progress) const;
  /// Translates the progress in another version of this story, by matching the calls' methods.
  Progress continued(const Story& previous, const Progress& progress) const;
  /// Returns a story of just these calls. Those that came from this one regain their placeholders.
  Story excerpt(const std::vector<SavedCall>& saved) const;
  /// Returns whether a part of one of the calls has a marker.
  bool has_placeholder(std::string_view text) const;
  /// Names a call for people, as in "call 3 (Order.pay)".
  std::string name_of(std::size_t position) const;

  std::vector<std::string> calls{};  ///< as in call.hpp, but with markers
  std::vector<Placeholder> placeholders{};
};

/// Records the best outcome that each call of a story has had in any run.
struct StoryCoverage {
  struct Outcome {
    std::string name{};  ///< from Story::name_of()
    bool is_made = false;
    bool has_succeeded = false;
    std::string reason{};  ///< of the first refusal or rejection

    static auto fields(auto& self) {
      return std::tie(self.name, self.is_made, self.has_succeeded, self.reason);
    }
    /// Returns a line, without its end, for a call that has not succeeded. `source` has the call.
    std::string text(std::string_view source) const;
  };
  std::map<std::uint64_t, Outcome> calls{};  ///< by position; only those that a run has reached

  static auto fields(auto& self) { return std::tie(self.calls); }
  void note_reply(const Story& story, std::size_t position, std::string_view reply);
  /// Notes the calls that Story::next() passes over.
  void note_skipped(const Story& story, const Story::Progress& progress);
  void add(const StoryCoverage& other);
};

/// The app::TerminalWorkload::next of a story. That interface cannot pass replies, so this yields
/// nothing, and clients find the story with std::function::target().
struct StoryCalls {
  std::optional<std::string> operator()() const { return std::nullopt; }

  std::shared_ptr<const Story> story;
};

}  // namespace ovid::entities
