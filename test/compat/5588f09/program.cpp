// A user's program for release 5588f09. It must build and work unchanged with every later release.
// Aggregates are initialized by position and variants are visited exhaustively, so reordering
// members or adding alternatives breaks it.

#include <cstdint>
#include <memory>
#include <string>
#include <variant>

#include <ovid/agent/address.hpp>
#include <ovid/agent/agent.hpp>
#include <ovid/agent/effect.hpp>
#include <ovid/agent/effects.hpp>
#include <ovid/agent/event.hpp>
#include <ovid/agent/promises.hpp>
#include <ovid/agent/recorder.hpp>
#include <ovid/app/agent_kinds.hpp>
#include <ovid/app/program.hpp>
#include <ovid/base/bytes.hpp>
#include <ovid/base/end_cause.hpp>
#include <ovid/base/ids.hpp>
#include <ovid/base/severity.hpp>
#include <ovid/base/time.hpp>
#include <ovid/base/virtual_id.hpp>
#include <ovid/config/agent_type.hpp>
#include <ovid/config/attributes.hpp>
#include <ovid/config/configuration.hpp>

namespace {

namespace agent = ovid::agent;
namespace base = ovid::base;
namespace config = ovid::config;

struct Handler {
  std::int64_t& total;
  std::int64_t increment;
  agent::Effects& effects;

  void operator()(const agent::Start& start) const {
    const agent::Recovered recovered = start.recovered.value_or(agent::Recovered{});
    total = std::stoll(std::string(recovered.checkpoint.value_or("0")));
    for (const auto value : recovered.appended) total += std::stoll(std::string(value));
    effects.checkpoint(std::to_string(total));
  }
  void operator()(const agent::Delivery& request) const {
    total += increment;
    effects.append(std::to_string(increment));
    effects.send(agent::Route{{request.port.value}}, std::to_string(total));
    effects.timer(agent::TimerId{1}, base::Duration{1000}, base::Duration{2000});
  }
  void operator()(const agent::Timer& timer) const { effects.cancel(timer.id); }
  void operator()(const agent::Message& message) const {
    effects.send(message.from, message.contents);
  }
  void operator()(const agent::Line& line) const {
    effects.reply(line.client, base::Rope{base::Bytes::of(std::string(line.text))});
  }
  void operator()(const agent::PeerUp& up) const { log(std::to_string(up.peer.value)); }
  void operator()(const agent::PeerDown& down) const { log(base::text_of(down.cause)); }
  void operator()(const agent::Reach& reach) const { log(std::to_string(reach.agents)); }
  void operator()(const agent::ClientCame& came) const { log(agent::text_of(agent::Event{came})); }
  void operator()(const agent::ClientGone& gone) const {
    if (gone.client == agent::kTerminal) effects.crash(agent::Crash::WhenSent);
  }
  void log(const std::string& text) const { effects.note(base::Severity::Debug, text); }
};

class Adder final : public agent::Agent {
 public:
  explicit Adder(std::int64_t increment) : increment_(increment) {}
  bool needs_store() const override { return true; }
  void step(const agent::Event& event, agent::Effects& effects) override {
    std::visit(Handler{total_, increment_, effects}, event);
  }

 private:
  std::int64_t increment_;
  std::int64_t total_ = 0;
};

class NeverZero final : public agent::Promises {
 public:
  void turn_of(std::uint16_t id) override { id_ = id; }
  void event(const agent::Event& /*event*/) override {}
  void effect(const agent::Effect& effect) override {
    const auto* send = std::get_if<agent::Send>(&effect);
    if (send != nullptr && send->contents == "0") broken("zero from adder " + std::to_string(id_));
  }
  void stepped() override {}
  void calm() override {}
  void finish() override {}

 private:
  std::uint16_t id_ = 0;
};

bool passes_its_unit_test() {
  agent::Recorder recorder;
  Adder(2).step(agent::Delivery{agent::Port{1}, "add"}, recorder);
  return recorder.take().at(1) == agent::Effect{agent::Send{agent::Route{base::VirtualId{1}}, "2"}};
}

}  // namespace

int main(int argc, char** argv) {
  if (!passes_its_unit_test()) return 99;
  const config::AttributeRule increment{
      "increment", config::AttributeKind::Number, false, std::int64_t{5}, 0, 9, {}, {}};
  const ovid::app::AgentKind adder{
      config::AgentType{"adder", {"sum"}, {increment}, {config::VirtualId{1}}, true},
      [](const config::Attributes& attributes) {
        return std::make_unique<Adder>(attributes.number("increment"));
      },
      false,
      [](const config::Configuration&) { return std::make_unique<NeverZero>(); },
      "",
      false,
      false};
  ovid::app::AgentKind user = ovid::app::kind_of_ovid("tty");
  user.type.name = "user";
  return ovid::app::program(argc, argv, {adder, user, ovid::app::kinds_of_ovid().front()});
}
