#include "verify/sim/service/agent_trace.hpp"

#include <cstdint>
#include <map>
#include <set>
#include <span>

#include "core/base/shown.hpp"
#include "replication/cluster/machine/tracer.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {
namespace {

constexpr std::size_t kInputBytesMax = 200;

std::string input_text(const observe::AgentEvent& event) {
  using Kind = observe::AgentEvent::Kind;
  const std::string text(base::truncated(event.text, kInputBytesMax));
  if (event.kind == Kind::Deliver || event.kind == Kind::Call) return text + " from " + event.peer;
  return event.kind == Kind::Timer ? "timer " + text : text;
}

class AgentTracePlugin final : public Plugin, public cluster::TraceSink {
 public:
  explicit AgentTracePlugin(ServiceRun& run) : run_(run) {}

  void configure(cluster::Settings& settings) override {
    run_.groups.is_traced = run_.world().traces_agents();
    if (run_.groups.is_traced) settings.trace = this;
  }

  void take(std::span<observe::AgentEvent> events, bool /*is_replay*/) override {
    const std::uint64_t step = events.front().step;
    if (has_failed_ || (step != 0 && !reported_.insert(step).second)) return;
    run_.world().trace_agents(events);
    if (events.front().begins_step()) run_.groups.report_failed_step(input_text(events.front()));
    has_failed_ = run_.groups.violation().has_value();
    for (const observe::AgentEvent& each : events) {
      if (each.kind != observe::AgentEvent::Kind::Send || !run_.scenario.is_unreliable) continue;
      losses_[each.id] = {observe::AgentEvent::Kind::Lose, each.peer, each.agent, each.text,
                          each.id};
      if (lost_early_.erase(each.id) > 0) lost(each.id);
    }
  }

  std::map<std::uint64_t, cluster::StepTexts>* kept_texts() override { return &texts_; }

  void lost(std::uint64_t trace_id) override {
    if (has_failed_ || !run_.world().traces_agents()) return;
    if (auto loss = losses_.extract(trace_id))
      run_.world().trace_agents({&loss.mapped(), 1});
    else
      lost_early_.insert(trace_id);
  }

 private:
  ServiceRun& run_;
  std::set<std::uint64_t> reported_;                     // steps
  std::map<std::uint64_t, observe::AgentEvent> losses_;  // to report if a sent message is lost
  std::set<std::uint64_t> lost_early_;
  std::map<std::uint64_t, cluster::StepTexts> texts_;
  bool has_failed_ = false;  // the rest of that turn is of no interest
};

}  // namespace

std::unique_ptr<Plugin> make_agent_trace(ServiceRun& run) {
  return std::make_unique<AgentTracePlugin>(run);
}

}  // namespace ovid::service_sim
