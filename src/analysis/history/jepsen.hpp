#pragma once
// Histories as Jepsen (https://jepsen.io) writes them: one line an event, the beginning or the end
// of an operation of a process. Either a log,
//
//   INFO  jepsen.util - 3	:invoke	:cas	[1 2]
//
// or maps: {:process 3, :type :ok, :f :append, :key "x", :value "y"}. An operation that ends with
// :fail had no effect; :info, or no end, means that its outcome is not known.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "analysis/history/edn.hpp"
#include "analysis/history/operation.hpp"

namespace ovid::history {

/// Joins the events of a history to operations.
class JepsenReader {
 public:
  /// Takes a line, and returns what is wrong with it. The number is its time.
  std::optional<std::string> read_log(std::string_view line, std::int64_t number);
  std::optional<std::string> read_map(std::string_view line, std::int64_t number);

  /// Call once, at the end. In order of invocation.
  std::vector<Operation> operations();

 private:
  struct Event {
    const Edn* process;
    const Edn* type;
    const Edn* function;
    const Edn* key;  ///< or nullptr
    const Edn* value;
  };
  static std::optional<std::string> read_values(const Event& event, Operation& operation);

  std::optional<std::string> read(const Event& event, std::int64_t number);
  std::optional<std::string> begin(const Event& event, std::int64_t client, std::int64_t number);
  std::optional<std::string> end(const Event& event, std::int64_t client, std::int64_t number);

  std::map<std::int64_t, Operation> begun_;  // by client
  std::map<std::int64_t, Operation> ended_;  // by the number of the first line
};

}  // namespace ovid::history
