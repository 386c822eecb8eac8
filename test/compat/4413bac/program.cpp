// A user's program for release 4413bac. It must build and work unchanged with every later release.
// It uses what that release added to 5588f09, and initializes aggregates by position.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include <ovid/agent/agent.hpp>
#include <ovid/agent/promises.hpp>
#include <ovid/agent/state.hpp>
#include <ovid/app/agent_kinds.hpp>
#include <ovid/app/program.hpp>

namespace {

namespace agent = ovid::agent;
namespace app = ovid::app;
namespace base = ovid::base;
namespace config = ovid::config;

/// Named counters. The requests are "add NAME", "get NAME" and "total [FIRST_SLOT END_SLOT]".
/// Its log holds effects.
class Counters : public agent::Agent, public agent::Shardable {
 public:
  explicit Counters(std::int64_t increment) : increment_(increment) {}

  bool needs_store() const override { return true; }

  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* start = std::get_if<agent::Start>(&event)) {
      load(start->recovered->checkpoint.value_or(""));
      for (const std::string_view piece : start->recovered->appended) load(piece);
    } else if (const auto* request = std::get_if<agent::Delivery>(&event)) {
      if (request->port.value < agent::kFirstCallPort) return;
      effects.send(agent::Route{{request->port.value}},
                   std::to_string(execute(std::string(request->contents), effects)));
    }
  }
  base::Rope export_slots(agent::SlotRange slots) const override {
    return base::Rope{base::Bytes::of(text(slots))};
  }
  void import_piece(std::string_view piece, agent::Effects& effects) override {
    load(piece);
    effects.checkpoint(text({}));
  }
  void drop_slots(agent::SlotRange slots, agent::Effects& effects) override {
    std::erase_if(counts_,
                  [&](const auto& each) { return slots.contains(agent::hash_slot(each.first)); });
    effects.checkpoint(text({}));
  }

 protected:
  std::size_t size() const { return counts_.size(); }

 private:
  std::int64_t execute(const std::string& request, agent::Effects& effects) {
    std::istringstream words(request);
    std::string verb;
    words >> verb;
    if (verb == "total") {
      agent::SlotRange slots{0, agent::kHashSlots};
      words >> slots.first >> slots.end;
      std::int64_t total = 0;
      for (const auto& [name, count] : counts_)
        if (slots.contains(agent::hash_slot(name))) total += count;
      return total;
    }
    std::string name;
    words >> name;
    if (verb == "add") {
      if (counts_.contains(name)) effects.count_state("added again");
      effects.append(name + ' ' + std::to_string(counts_[name] += increment_));
    }
    return counts_.contains(name) ? counts_.at(name) : 0;
  }
  std::string text(agent::SlotRange slots) const {
    std::string lines = "\n";
    for (const auto& [name, count] : counts_)
      if (slots.contains(agent::hash_slot(name)))
        lines += name + ' ' + std::to_string(count) + '\n';
    return lines;
  }
  void load(std::string_view piece) {
    std::istringstream words{std::string(piece)};
    for (std::string name; words >> name;) words >> counts_[name];
  }

  std::int64_t increment_;
  std::map<std::string, std::int64_t> counts_;
};

/// The same, but its log holds inputs.
class LargeCounters final : public Counters, public agent::Snapshotting {
 public:
  using Counters::Counters;
  base::Rope snapshot() const override { return export_slots({}); }
  std::size_t state_bytes() const override { return 16 * size(); }
};

agent::Scope scope(std::string_view message) {
  if (message.starts_with("total")) return {{}, agent::Split::All, true};
  return {agent::SlotRange::of_key(message.substr(message.find(' ') + 1)), agent::Split::Never,
          !message.starts_with("add ")};
}

std::string narrow(std::string_view /*message*/, agent::SlotRange slots) {
  return "total " + std::to_string(slots.first) + ' ' + std::to_string(slots.end);
}

std::string merge(std::string_view /*message*/, const std::vector<std::string>& replies) {
  std::int64_t total = 0;
  for (const std::string& reply : replies) total += std::stoll(reply);
  return std::to_string(total);
}

class NeverNegative final : public agent::Promises {
 public:
  void event(const agent::Event& /*event*/) override {}
  void effect(const agent::Effect& effect) override {
    const auto* send = std::get_if<agent::Send>(&effect);
    if (send != nullptr && send->contents.starts_with('-')) broken("a negative count");
  }
  void stepped() override {}
  std::string invariant_names() const override { return "counts are never negative"; }
  bool covers_agent(std::uint16_t /*agent*/) const override { return false; }
  bool tolerates_wipe(std::uint16_t /*agent*/,
                      const std::set<std::uint16_t>& /*wiped*/) const override {
    return false;
  }
};

app::TerminalWorkload calls(const app::WorkloadContext& context) {
  return {[context]() -> std::optional<std::string> {
            return "add name" + std::to_string(context.random(4));
          },
          {"total"},
          true};
}

template <typename Type>
app::AgentKind kind(const std::string& name) {
  const config::AttributeRule increment{
      "increment", config::AttributeKind::Number, false, std::int64_t{1}, -9, 9, {}, {}};
  return {config::AgentType{name, {}, {increment}, {}, true, "counters", {}, {}, {}},
          [](const config::Attributes& attributes) {
            return std::make_unique<Type>(attributes.number("increment"));
          },
          false,
          [](const config::Configuration&) { return std::make_unique<NeverNegative>(); },
          "",
          false,
          false,
          {},
          [](config::Configuration&, config::PhysicalId, const app::RandomBelow&) {},
          {"added again"},
          agent::Traits{false, scope, narrow, merge},
          calls,
          nullptr};
}

}  // namespace

int main(int argc, char** argv) {
  return app::program(argc, argv, {kind<Counters>("counters"), kind<LargeCounters>("large")});
}
