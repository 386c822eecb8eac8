#pragma once

// Agents that stress the channels between groups. A relay answers a call by sending a burst of
// messages to a sink, which never replies. Both can be sharded, and both throw now and then.

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "core/base/fields.hpp"
#include "core/base/words.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "verify/sim/service/checkers/group_checker.hpp"

namespace ovid::test::stream {

/// After "key", one at the end of each eighth of the slots: the last step of a move has a key too.
inline constexpr std::array kKeys{5007, 1942, 3859, 2083, 1814, 2158, 2738, 1899};

/// Takes "KEY COUNT ..." and counts the requests for each key. A relay sends COUNT messages, and
/// throws afterwards if "throw" follows.
class Counting final : public agent::Agent, public agent::Shardable {
 public:
  bool needs_store() const override { return true; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* start = std::get_if<agent::Start>(&event))
      load(start->recovered->checkpoint.value_or(""));
    const auto* request = std::get_if<agent::Delivery>(&event);
    if (!request) return;
    base::FieldReader words(request->contents);
    const std::string key(words.word());
    const std::uint64_t number = ++counts_[key];
    effects.checkpoint(dump({}));
    for (std::uint64_t left = words.number(); left > 0; --left)
      effects.send(agent::Route{{1}},
                   fmt::format("sink{} 0 {} {}.{}", left % 3, key, number, left));
    if (request->contents.ends_with("throw"))
      throw std::runtime_error(service_sim::kExpectedException);
    if (request->port.value >= agent::kFirstCallPort)
      effects.send(agent::Route{{request->port.value}}, std::to_string(number));
  }

  base::Rope export_slots(agent::SlotRange slots) const override {
    return {base::Bytes::of(dump(slots))};
  }
  void import_piece(std::string_view piece, agent::Effects& effects) override {
    load(piece);
    effects.checkpoint(dump({}));
  }
  void drop_slots(agent::SlotRange slots, agent::Effects& effects) override {
    std::erase_if(counts_,
                  [&](const auto& each) { return slots.contains(agent::hash_slot(each.first)); });
    effects.checkpoint(dump({}));
  }

 private:
  void load(std::string_view value) {
    for (base::FieldReader from(value); from.more();) {
      const std::string key(from.word());
      counts_[key] = from.number();
    }
  }
  std::string dump(agent::SlotRange slots) const {
    base::FieldWriter to;
    for (const auto& [key, count] : counts_)
      if (slots.contains(agent::hash_slot(key))) to.word(key).number(count);
    return to.take();
  }

  std::map<std::string, std::uint64_t> counts_;
};

/// A step that throws is discarded, and every other one survives restarts and moves.
class CountsOnce final : public agent::Promises {
  std::string invariant_names() const override { return "each request is counted once"; }
  void event(const agent::Event& event) override {
    const auto* request = std::get_if<agent::Delivery>(&event);
    if (request && !request->contents.ends_with("throw"))
      expected_ = std::to_string(++counts_[std::string(base::first_word(request->contents).first)]);
  }
  void effect(const agent::Effect& effect) override {
    const auto* send = std::get_if<agent::Send>(&effect);
    if (send && !send->contents.starts_with("sink") && send->contents != expected_)
      broken("counted " + send->contents + " instead of " + expected_);
  }
  void stepped() override {}

  std::map<std::string, int> counts_;
  std::string expected_;
};

inline app::AgentKind kind(const std::string& name, bool relays) {
  const auto calls = [relays](const app::WorkloadContext& context) {
    const auto next = [context, relays] {
      const std::uint64_t burst = 1 + context.random(context.random(8) == 0 ? 30 : 2);
      return fmt::format("{}{} {} {}{}", relays ? "key" : "own",
                         kKeys[context.random(kKeys.size())], relays ? burst : 0, context.unique(),
                         context.random(300) == 0 ? " throw" : "");
    };
    return app::TerminalWorkload{next, {relays ? "key0 1" : "own0 0"}, true};
  };
  const auto scope = [](std::string_view message) {
    return agent::Scope{agent::SlotRange::of_key(base::first_word(message).first)};
  };
  return {.type = {.name = name, .protocol = name},
          .make = [](const config::Attributes&) { return std::make_unique<Counting>(); },
          .promises = [](const auto&) { return std::make_unique<CountsOnce>(); },
          .traits = {.volatile_state = false, .scope = scope},
          .calls = calls};
}

inline app::AgentKinds kinds() {
  return {kind("relay", true), kind("sink", false)};
}

}  // namespace ovid::test::stream
