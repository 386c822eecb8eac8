#pragma once

// Logging::Inputs. Every replica steps its own agent, which holds the state. A replica whose code
// must not execute an entry defers it and all later ones; see docs/internals/agent-versions.md.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "replication/cluster/replica/executor.hpp"

namespace ovid::cluster {

class InputsExecutor final : public Executor {
 public:
  InputsExecutor(Context& box, SavedState saved);

  void load_value(base::Bytes value) override { instance().load_value(std::move(value)); }
  Execution::Entries start() override;
  std::string_view start_failure() const override { return start_failure_; }
  void read_failed() override {}  // discarding the agent would lose the state
  base::PieceStream saved_values() const override { return instance().saved_values(); }
  bool has_checkpoint() const override { return instance().has_checkpoint(); }
  std::size_t state_bytes() const override { return instance().state_bytes(); }
  AgentVersion needed_version() const override {
    return is_deferring() ? needed_version_ : logged_version();
  }
  const Execution& execution() const override { return execution_; }
  std::size_t deferred_bytes() const override { return deferred_bytes_; }

 private:
  void apply(const LoggedEntry& logged, const Machine::RunStep& run, Outputs* out) override;
  std::uint64_t blamed_attributes() const override { return kLoggedAttributes; }
  bool is_deferring() const { return !execution_.deferred.empty(); }
  bool may_execute(const SwitchVersion* next);
  void defer(const LoggedEntry& logged);
  void extend_lineage();

  Execution execution_;
  std::string start_failure_;
  AgentVersion needed_version_ = kFirstAgentVersion;  // by the first deferred entry
  std::size_t deferred_bytes_ = 0;
};

}  // namespace ovid::cluster
