#pragma once

// A counter in several releases, as a checkpointing and as a Snapshotting agent. It throws if it
// meets data of a version that it must never see.

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <stdexcept>
#include <string>
#include <string_view>

#include "../../../sim/cluster/stream_kinds.hpp"
#include <fmt/format.h>

namespace ovid::test::versions {

struct Release {
  std::uint32_t version = 1;
  std::uint32_t build = 0;  ///< changes its effects, but not its replies
  bool migrates = true;     ///< it can start from the state of an earlier version
};

/// Replies to "KEY ..." with the number of requests for that key, and to "version" with its own.
class Tally : public agent::Agent, public agent::Shardable {
 public:
  explicit Tally(Release release) : release_(release) {}
  bool needs_store() const override { return true; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* start = std::get_if<agent::Start>(&event)) {
      if (const auto saved = start->recovered->checkpoint) load(*saved, release_.migrates);
      effects.checkpoint(dump({}));
    }
    const auto* request = std::get_if<agent::Delivery>(&event);
    if (!request) return;
    const std::string key(base::first_word(request->contents).first);
    const std::uint64_t reply = key == "version" ? release_.version : ++counts_[key];
    effects.checkpoint(dump({}));
    effects.cancel({release_.build});
    effects.send(agent::Route{{request->port.value}}, std::to_string(reply));
  }

  base::Rope export_slots(agent::SlotRange slots) const override {
    return {base::Bytes::of(dump(slots))};
  }
  void import_piece(std::string_view piece, agent::Effects& effects) override {
    load(piece, false);
    effects.checkpoint(dump({}));
  }
  void drop_slots(agent::SlotRange slots, agent::Effects& effects) override {
    std::erase_if(counts_,
                  [&](const auto& each) { return slots.contains(agent::hash_slot(each.first)); });
    effects.checkpoint(dump({}));
  }

 private:
  void load(std::string_view value, bool migrates) {
    base::FieldReader from(value);
    const std::uint64_t saved_by = from.number();
    if (saved_by > release_.version || (saved_by < release_.version && !migrates))
      throw std::runtime_error(fmt::format("unknown format {}", saved_by));
    while (from.more()) {
      const std::string key(from.word());
      counts_[key] = from.number();
    }
  }
  std::string dump(agent::SlotRange slots) const {
    base::FieldWriter to;
    to.number(release_.version);
    for (const auto& [key, count] : counts_)
      if (slots.contains(agent::hash_slot(key))) to.word(key).number(count);
    return to.take();
  }

  const Release release_;
  std::map<std::string, std::uint64_t> counts_;
};

class SnapshottingTally final : public Tally, public agent::Snapshotting {
 public:
  using Tally::Tally;
  base::Rope snapshot() const override { return export_slots({}); }
  std::size_t state_bytes() const override { return 64; }
};

/// The type is "checkpointing" or "snapshotting", with any suffix.
inline app::AgentKind kind(const std::string& type, Release release) {
  app::AgentKind made = stream::kind(type, false);
  made.make = [release, snapshots = type.starts_with("snapshotting")](const config::Attributes&) {
    return snapshots ? std::make_unique<SnapshottingTally>(release)
                     : std::make_unique<Tally>(release);
  };
  made.calls = [](const app::WorkloadContext& context) {
    // All agents of a kind share its invariant, so each has keys of its own.
    const auto next = [context] {
      return fmt::format("{{key{}}}{} {}", stream::kKeys[context.random(stream::kKeys.size())],
                         context.agent.value, context.unique());
    };
    return app::TerminalWorkload{next, {fmt::format("last{}", context.agent.value)}, true};
  };
  // An agent with volatile state follows the steps of other code, and one without does not.
  made.traits.volatile_state = release.version == 1 && !type.starts_with("snapshotting");
  made.version = release.version;
  made.code_hash = release.build;
  return made;
}

/// Changed code, a version that cannot start, a corrected one, and changed code again.
inline void add_kinds(app::AgentKinds& kinds) {
  constexpr std::array<Release, 4> kEarlier{{{1, 1}, {1, 2}, {2, 3, false}, {3, 4}}};
  for (const std::string type : {"checkpointing", "snapshotting"}) {
    for (const Release& each : kEarlier)
      kinds.push_back(kind(fmt::format("{}@{}", type, each.build), each));
    kinds.push_back(kind(type, {3, 5}));
  }
}

}  // namespace ovid::test::versions
