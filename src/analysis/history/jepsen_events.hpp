#pragma once
// Pairs the invocations of a Jepsen (https://jepsen.io) history with their completions. Each event
// belongs to a process, which has at most one pending operation:
//
//   {:process 3, :type :ok, :f :append, :key "x", :value "y"}
//
// A subclass interprets the operations, and history::read_events() supplies the events.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "analysis/history/edn.hpp"

namespace ovid::history {

/// Returns a keyword without its colon. JSON has strings in place of keywords.
std::string_view keyword_name(const Edn& keyword);

class JepsenEvents {
 public:
  virtual ~JepsenEvents() = default;

  /// Takes the next event, a map that starts on this line. Throws ParseError.
  void read(const Edn& event, std::size_t line);
  /// Also returns true if all events were ignored, as those of the nemesis are.
  bool has_events() const { return time_ > 0; }

 protected:
  enum class Processes : std::uint8_t {
    Numbered,  ///< Each event names its process by a non-negative integer.
    Any,       ///< Any scalar is a name. A history without any names has a single process.
  };
  enum class Completion : std::uint8_t {
    Ok,    ///< The operation took effect.
    Fail,  ///< The operation did not take effect.
    Info,  ///< The outcome is unknown, as it is for an operation that never completes.
  };

  explicit JepsenEvents(Processes processes) : processes_(processes) {}

  /// Receives the next operation. Operations are numbered from 0, in the order of these calls.
  virtual void invoke(const Edn& event, const std::string& process) = 0;
  virtual void complete(const Edn& event, std::size_t operation, Completion completion) = 0;

  /// Throws ParseError if the event lacks this field.
  const Edn& field(const Edn& event, std::string_view keyword) const;
  /// Returns the line on which the current event starts.
  std::size_t line() const { return line_; }
  /// Returns the current event's logical time: its line, or more once events have shared a line.
  std::int64_t time() const { return time_; }

 private:
  struct Pending {
    std::size_t operation;
    std::size_t line;
  };

  const Edn& process_of(const Edn& event);
  void pair(const Edn& event, const std::string& process, std::string_view type);

  const Processes processes_;
  bool is_single_process_ = false;  // The first event had no :process.
  std::size_t line_ = 0;
  std::int64_t time_ = 0;
  std::size_t operations_ = 0;
  std::map<std::string, Pending> pending_;  // by process
};

}  // namespace ovid::history
