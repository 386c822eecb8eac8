#pragma once
// Interprets the events of a Jepsen history as operations on a register or a key-value store.

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "analysis/history/jepsen_events.hpp"
#include "analysis/history/operation.hpp"

namespace ovid::history {

class JepsenReader final : public JepsenEvents {
 public:
  JepsenReader() : JepsenEvents(Processes::Numbered) {}

  /// Call once, at the end. Operations are in order of invocation.
  History history();

 private:
  Value scalar(const Edn& value) const;
  Kind kind_of(const Edn& event) const;
  Operation operation_of(const Edn& event) const;
  void invoke(const Edn& event, const std::string& process) override;
  void complete(const Edn& event, std::size_t number, Completion completion) override;

  bool has_appends_ = false;
  bool has_keyed_gets_ = false;
  // Until history(), strings keep their quotes, which tells "1" from 1.
  std::vector<std::optional<Operation>> operations_;  // nullopt if it failed
};

}  // namespace ovid::history
