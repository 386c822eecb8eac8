#pragma once

// Connects the explorer to ovid/_testing/search.py.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "sdk/python/reference.hpp"
#include "verify/explore/language.hpp"

namespace ovid::python {

/// Returns the items of one kind, as ovid/_checks/entity_view.py reads them. `type` is a stored
/// name, or empty for all types.
py::list items_of(const entities::ApplicationState& state, int kind, std::string_view type);

/// Its methods take the GIL.
class PythonLanguage : public explore::Language {
 public:
  /// `runtime` is an ovid._command.runtime.Runtime.
  explicit PythonLanguage(Reference runtime) : bound_(std::move(runtime)) {}

  void watch_sometimes(const explore::Model& model) override;
  bool read_fields(const agent::Agent& agent, std::vector<explore::Field>& fields) override;
  bool has_workload(const explore::Model& model, std::uint32_t agent) override;
  void begin_search(const explore::Model& model) override;
  void set_searching(bool on) override;
  bool has_checks() const override { return has_checks_; }
  bool has_final_checks() const override { return has_final_checks_; }
  bool hosts(const agent::Agent& agent) const override;
  std::optional<std::string> state_of(const agent::Agent& agent) override;
  void add_state(const explore::Process* process) override;
  explore::Judgement judge(std::uint32_t memory, std::span<const std::uint32_t> states,
                           const explore::Performed* call) override;
  bool holds_at_end(std::uint32_t memory, std::span<const std::uint32_t> states) override;
  explore::Properties leads_to(std::uint32_t memory,
                               std::span<const std::uint32_t> states) override;
  explore::Reasons omissions() override;
  explore::Reasons remarks() override;

 private:
  /// Shows these states to the checks, and returns them as a tuple.
  py::tuple show(std::span<const std::uint32_t> states);

  const Reference bound_;
  Reference search_;
  Reference judge_;
  std::vector<const entities::ApplicationState*> applications_;  // by the id of a state, or null
  std::vector<std::uint32_t> shown_;                             // by agent
  bool has_checks_ = false;
  bool has_final_checks_ = false;
};

}  // namespace ovid::python
