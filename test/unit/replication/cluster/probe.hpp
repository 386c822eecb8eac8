#pragma once

// An agent that misbehaves on request, and a grid that runs it as agent "x".

#include "test_grid.hpp"

#include "agents/kinds/service_spec.hpp"

namespace ovid::test {

inline constexpr const char* kStore = "kvs_replica";

/// What it stores depends on its volatile state. `box` says where it runs, which no agent may know.
class Probe : public agent::Agent {
 public:
  explicit Probe(const char& box) : box_(box) {}
  bool needs_store() const override { return true; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* start = std::get_if<agent::Start>(&event))
      total_ = std::stoi(std::string(start->recovered->checkpoint.value_or("0")));
    if (const auto* reach = std::get_if<agent::Reach>(&event))
      seen_ += "reach " + std::to_string(reach->agents) + ";";
    if (std::holds_alternative<agent::Timer>(event)) seen_ += "timer;";
    if (const auto* message = std::get_if<agent::Delivery>(&event)) {
      if (message->port.value == 1)
        seen_.append(message->contents.substr(0, 9)) += ";";
      else
        serve({{message->port.value}}, message->contents, effects);
    }
  }

 protected:
  int total_ = 0;

 private:
  void serve(agent::Route caller, std::string_view request, agent::Effects& effects) {
    const auto has = [&](const char* word) { return request.find(word) != std::string_view::npos; };
    if (has("count")) effects.checkpoint(std::to_string(total_ += ++counted_));
    if (has("skew") && box_ == 'c') ++total_;
    if (has("poison")) effects.checkpoint("not a number");
    if (has("tell")) effects.send(agent::Route{{1}}, "hello");
    for (int i = 0; has("flood") && i < 33; ++i)
      effects.send(agent::Route{{1}}, std::string(1 << 20, 'x'));
    if (has("timer")) effects.timer({1}, std::chrono::seconds(2), std::chrono::seconds(2));
    if (has("hold")) return held_.push_back(caller);
    if (has("release")) effects.send(held_.front(), "late");
    effects.send(caller, has("seen") ? std::exchange(seen_, {}) : std::to_string(total_));
    if (has("throw")) throw std::runtime_error("boom");
    if (has("breach")) effects.broadcast("all");
    if (has("crash")) effects.crash(has("sent") ? agent::Crash::WhenSent : agent::Crash::AtOnce);
  }

  const char& box_;
  int counted_ = 0;
  std::string seen_;
  std::vector<agent::Route> held_;
};

class SnapshottingProbe final : public Probe, public agent::Snapshotting {
 public:
  using Probe::Probe;
  base::Rope snapshot() const override { return {base::Bytes::of(std::to_string(total_))}; }
  std::size_t state_bytes() const override { return 1; }
};

/// Counts timers under one key in the last slot.
class ShardedProbe final : public agent::Agent, public agent::Shardable {
 public:
  static constexpr agent::SlotRange kKey{agent::kHashSlots - 1, agent::kHashSlots};

  explicit ShardedProbe(const std::string& failing_hook) : failing_hook_(failing_hook) {}
  bool needs_store() const override { return true; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* call = std::get_if<agent::Delivery>(&event)) {
      if (call->contents == "start") count_ = 0;
      effects.send(agent::Route{{call->port.value}}, std::to_string(count_.value_or(0)));
    }
    if (count_ && std::holds_alternative<agent::Timer>(event))
      effects.note(base::Severity::Info, "counted " + std::to_string(++*count_) + ";");
    if (count_) effects.timer({1}, std::chrono::milliseconds(1), std::chrono::milliseconds(1));
  }
  base::Rope export_slots(agent::SlotRange slots) const override {
    enter("export_slots");
    return {base::Bytes::of(count_ && slots.contains(kKey.first) ? std::to_string(*count_) : "")};
  }
  void import_piece(std::string_view piece, agent::Effects& /*effects*/) override {
    enter("import_piece");
    if (!piece.empty()) count_ = std::stoi(std::string(piece));
  }
  void drop_slots(agent::SlotRange slots, agent::Effects& /*effects*/) override {
    enter("drop_slots");
    if (slots.contains(kKey.first)) count_.reset();
  }

 private:
  void enter(std::string_view hook) const {
    if (hook == failing_hook_) throw std::runtime_error("boom");
  }

  const std::string& failing_hook_;
  std::optional<int> count_;
};

class ProbeGrid : public TestGrid {
 public:
  std::string failing_hook;  // of a sharded probe

  /// With `partner`, "x" is wired to a second probe "y".
  explicit ProbeGrid(const std::string& type = "probe", bool partner = false,
                     std::string_view started = "abc") {
    const auto make = [this](const auto&) { return std::make_unique<Probe>(stepping); };
    kinds = app::kind_finder(
        {{{"probe"}, make},
         {.type = {"durable probe"}, .make = make, .traits = {.volatile_state = false}},
         {{"snapshotting"},
          [this](const auto&) { return std::make_unique<SnapshottingProbe>(stepping); }},
         {.type = {"sharded probe"},
          .make = [this](const auto&) { return std::make_unique<ShardedProbe>(failing_hook); },
          .traits = {.scope = [](std::string_view) { return agent::Scope{ShardedProbe::kKey}; }}},
         app::kind_of_ovid("kvs")});
    spec.agents["x"] = {
        .type = type,
        .logging = type.ends_with("probe") ? cluster::Logging::Effects : cluster::Logging::Inputs};
    if (partner) {
      spec.agents["x"].routes[1] = {{"y", 1}};
      spec.agents["y"] = {.type = "probe", .routes = {{1, {{"x", 1}}}}};
    }
    place("abc", 3);
    start(started);
    run(1500);
  }

  void place(std::string_view boxes, std::uint16_t replicas, std::uint16_t shards = 1) {
    spec.boxes.clear();
    for (const char box : boxes) spec.boxes[{box}] = static_cast<cluster::BoxNumber>(box - 'a');
    for (auto& [name, agent] : spec.agents) {
      agent.replicas = replicas;
      agent.shards = shards;
      agent.boxes.clear();
      for (const char box : boxes) agent.boxes.push_back({box});
    }
  }

  cluster::GroupId group(char at) { return layout(at).owner("x", {}).group; }
  const cluster::ReplicaStatus& status(char at) {
    return (*this)[at]
        .supervisor->reports()
        .at(static_cast<cluster::BoxNumber>(at - 'a'))
        .replicas.at(group(at));
  }
};

/// A store with the default thresholds, so that a short log is not truncated. It has just started.
struct DefaultStoreGrid : ProbeGrid {
  DefaultStoreGrid() : ProbeGrid(kStore, false, "") {
    tuning = {};
    start("abc");
  }
};

}  // namespace ovid::test
