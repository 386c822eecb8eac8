#include "harness/agent_trace.hpp"

#include <cstdint>
#include <set>
#include <span>

#include "cluster/machine/tracer.hpp"
#include "harness/service_run.hpp"

namespace ovid::harness {
namespace {

class AgentTracePlugin final : public Plugin, public cluster::TraceSink {
 public:
  explicit AgentTracePlugin(ServiceRun& run) : run_(run) {}

  void configure(cluster::Settings& settings) override {
    if (run_.world().traces_agents()) settings.trace = this;
  }

  void take(std::span<observe::AgentEvent> events, bool /*is_replay*/) override {
    const std::uint64_t step = events.front().step;
    if (has_failed_ || (step != 0 && !reported_.insert(step).second)) return;
    run_.world().trace_agents(events);
    has_failed_ = run_.groups.violation().has_value();
  }

 private:
  ServiceRun& run_;
  std::set<std::uint64_t> reported_;  // steps
  bool has_failed_ = false;           // the rest of that turn is of no interest
};

}  // namespace

std::unique_ptr<Plugin> make_agent_trace(ServiceRun& run) {
  return std::make_unique<AgentTracePlugin>(run);
}

}  // namespace ovid::harness
