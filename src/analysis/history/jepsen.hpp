#pragma once
// The meaning of a Jepsen (https://jepsen.io) history, whatever its syntax. Each event invokes or
// completes an operation of a process: {:process 3, :type :ok, :f :append, :key "x", :value "y"}.
// :fail means that the operation did not take place; :info, or no completion, that its outcome is
// unknown.

#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>

#include "analysis/history/edn.hpp"
#include "analysis/history/operation.hpp"

namespace ovid::history {

/// Pairs invocations with completions.
class JepsenReader {
 public:
  /// Takes the next event, a map that starts on this line. Throws ParseError.
  void read(const Edn& event, std::size_t line);
  /// Also true if all events were ignored, as those of the nemesis are.
  bool has_events() const { return time_ > 0; }

  /// Call once, at the end. Operations are in order of invocation.
  History history();

 private:
  const Edn& field(const Edn& event, std::string_view keyword) const;
  Value scalar(const Edn& value) const;
  Kind kind_of(const Edn& event) const;
  Operation operation_of(const Edn& event) const;
  void begin(const Edn& event, std::int64_t client);
  void end(const Edn& event, std::int64_t client, std::string_view type);

  std::size_t line_ = 0;
  std::int64_t time_ = 0;  // the line number, or more once events have shared a line
  bool has_appends_ = false;
  bool has_keyed_gets_ = false;
  // Until history(), strings keep their quotes, which tells "1" from 1.
  std::map<std::int64_t, Operation> begun_;  // by client
  std::map<std::int64_t, Operation> ended_;  // by time of invocation
};

}  // namespace ovid::history
