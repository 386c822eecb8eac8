#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <variant>

#include "voter.hpp"
#include <ovid/agent/invariants.hpp>
#include <ovid/agent/liveness.hpp>
#include <ovid/app/program.hpp>

/// Observes the heartbeats that the voters of a simulated run send.
class OneLeaderPerTerm final : public ovid::agent::InvariantChecker, public ovid::agent::Liveness {
 public:
  void before_step(std::uint16_t agent) override { agent_ = agent; }
  void on_effect(const ovid::agent::Effect& effect) override {
    const auto* send = std::get_if<ovid::agent::Send>(&effect);
    if (send && send->contents.starts_with("heartbeat") &&
        senders_.emplace(send->contents, agent_).first->second != agent_)
      report_violation("two leaders have sent " + send->contents);
  }
  std::optional<std::string> eventually() override {
    if (senders_.empty()) return "no leader was elected";
    return std::nullopt;
  }
  std::string liveness_names() const override { return "a leader is elected"; }
  std::string invariant_names() const override { return "one leader per term"; }

 private:
  std::uint16_t agent_ = 0;
  std::map<std::string, std::uint16_t> senders_;
};

int main(int argc, char** argv) {
  ovid::app::AgentKind voter{
      .type = {.name = "voter"},
      .make = [](const auto& attributes) { return std::make_unique<Voter>(attributes); },
      .calls = [](const auto& context) { return ovid::app::TerminalWorkload{context.unique}; }};
  voter.set_invariants([](const auto&) { return std::make_unique<OneLeaderPerTerm>(); });
  voter.set_sends_periodically();
  return ovid::app::program(argc, argv, {voter});
}
