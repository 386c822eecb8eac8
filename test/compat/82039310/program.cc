// A user's program for release 82039310. It must build and work unchanged with every later release.
// It uses the standard names, which that release added to 25aac058.

#include <chrono>
#include <cstdint>
#include <memory>
#include <set>
#include <string_view>
#include <type_traits>
#include <variant>

#include <ovid/agent/invariants.hpp>
#include <ovid/agent/peers.hpp>
#include <ovid/app/program.hpp>

namespace {

namespace agent = ovid::agent;
namespace app = ovid::app;
namespace config = ovid::config;

static_assert(std::is_constructible_v<agent::Event, agent::ClientConnected>);
static_assert(std::is_constructible_v<agent::Event, agent::ClientDisconnected>);
static_assert(agent::AllPeers{} == agent::Everybody{});

/// Replies with the request. With the attribute "bug", it also writes to the log.
class Mirror final : public agent::PeerAgent {
 public:
  explicit Mirror(const config::Attributes& attributes)
      : PeerAgent(attributes), has_bug_(attributes.flag("bug")) {}

 private:
  void on_message(const agent::Peer& sender, std::string_view contents) override {
    if (has_bug_) effects().write_log(ovid::base::Severity::Info, "bug");
    send(sender, has_bug_ ? "bug" : contents);
  }

  bool has_bug_;
};

/// Fails a run in which a Mirror has written to the log, but only if all handlers have been called.
class Checker final : public agent::InvariantChecker {
 public:
  void before_step(std::uint16_t /*agent*/) override { called_.insert("before_step"); }
  void on_event(const agent::Event& /*event*/) override { called_.insert("on_event"); }
  void on_effect(const agent::Effect& effect) override {
    if (std::holds_alternative<agent::Note>(effect)) called_.insert("on_effect");
  }
  void after_step() override { called_.insert("after_step"); }
  void after_faults() override { called_.insert("after_faults"); }
  void after_run() override {
    if (called_.size() == 5) report_violation("every handler has run");
  }

 private:
  std::set<std::string_view> called_;
};

app::AgentKind mirror_kind() {
  app::AgentKind kind{
      .type = {.name = "mirror", .attributes = {{"bug", config::AttributeKind::Flag}}},
      .make = [](const auto& attributes) { return std::make_unique<Mirror>(attributes); }};
  kind.calls = [](const app::WorkloadContext& /*context*/) {
    return app::TerminalWorkload{[] { return "hello"; }, {"hello"}, false, std::chrono::seconds(1)};
  };
  kind.set_invariants([](const auto&) { return std::make_unique<Checker>(); });
  kind.set_interactive(false);
  kind.set_sends_periodically(false);
  return kind;
}

}  // namespace

int main(int argc, char** argv) {
  if (app::builtin_kinds().empty() || app::builtin_kind("echo").type.name != "echo") return 70;
  return app::program(argc, argv, {mirror_kind()});
}
