#pragma once

// The agent that hosts one shard of an application. Its state is its group's table (records.hpp).
// It serves the calls of clients (call.hpp), and the requests of relays and operators
// (requests.hpp). Its steps have no effect outside the table, except for their reply.

#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "agents/entities/host/handler_runs.hpp"
#include "agents/entities/host/host_state.hpp"
#include "agents/entities/host/prefetcher.hpp"
#include "core/table/keyed.hpp"
#include "ovid/agent/agent.hpp"

namespace ovid::entities {

class Host final : public agent::Agent, public table::Keyed {
 public:
  Host(std::shared_ptr<Application> application, std::uint32_t version, std::uint32_t code_hash,
       const config::Attributes& attributes);

  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override;
  void imported(std::string_view page, base::Duration shift, agent::Effects& effects) override;
  bool is_waiting() const override { return runs_.is_waiting(); }
  bool awaits_round() const override { return awaits_round_; }

  const std::shared_ptr<Application>& application() const { return state_.application; }
  /// Call it before the first step. Otherwise the host runs the handlers on its own thread.
  void use(std::shared_ptr<HandlerRunner> runner) { runs_.use(std::move(runner)); }

 private:
  HostState state_;
  HandlerRuns runs_;
  Prefetcher prefetcher_;
  bool awaits_round_ = false;
};

}  // namespace ovid::entities
