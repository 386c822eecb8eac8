#include "bench/asker.hpp"

#include <fstream>
#include <memory>
#include <optional>
#include <utility>

#include <fmt/compile.h>
#include <fmt/format.h>

#include "bench/boxes.hpp"
#include "bench/loopback.hpp"

namespace ovid::bench {
namespace {

constexpr agent::VirtualId kStore{1};
constexpr int kClientId = 2;
constexpr int kKeys = 100;

/// Reads the clock, which other agents may not do, because it measures.
class Asker final : public agent::Agent {
 public:
  Asker(const Channel& parent, Asks asks, int waiting)
      : parent_(parent), asks_(asks), waiting_(waiting), value_(kValueBytes, 'x') {}

  /// First asks for the number of its last request, as every client does: the store answers a
  /// number that it has seen only from memory.
  void step(const agent::Event& event, agent::Effects& effects) override {
    if (const auto* reach = std::get_if<agent::Reach>(&event); reach && reach->agents > 0)
      effects.send(agent::Route{kStore}, fmt::format("{} 0", kClientId));
    const auto* answer = std::get_if<agent::Delivery>(&event);
    if (!answer || done_) return;
    if (!number_) {
      number_ = std::stoull(std::string(answer->contents.substr(2)));
      for (int i = 0; i < waiting_; ++i) ask(effects);
      return;
    }
    done_ = waiting_ == 1 ? time_one() : count_one();
    if (!done_) ask(effects);
  }

 private:
  void ask(agent::Effects& effects) {
    trips_.begin();
    const std::uint64_t number = ++*number_;
    const std::uint64_t key = number % kKeys;
    effects.send(
        agent::Route{kStore},
        asks_ == Asks::Get
            ? fmt::format(FMT_COMPILE("{} {} get k{}"), kClientId, number, key)
            : fmt::format(FMT_COMPILE("{} {} put k{} {}"), kClientId, number, key, value_));
  }

  bool time_one() {
    if (!trips_.end()) return false;
    trips_.tell(parent_);
    return true;
  }

  bool count_one() {
    if (++answers_ == kWarmUp) began_ = Clock::now();
    if (answers_ < kWarmUp + kCounted) return false;
    parent_.say(static_cast<std::int64_t>(kCounted / Seconds(Clock::now() - began_).count()));
    return true;
  }

  const Channel& parent_;
  const Asks asks_;
  const int waiting_;
  const std::string value_;
  RoundTrips trips_;
  std::optional<std::uint64_t> number_;  // of the last request
  int answers_ = 0;
  Clock::time_point began_;
  bool done_ = false;
};

std::string asker_configuration(int port) {
  return fmt::format(
      R"({{"1": {{"type": "kvs", "box": "{}", "routes": {{"{}": {{"2": 1}}}}}},
  "2": {{"type": "asker", "box": "{}", "routes": {{"{}": {{"1": 1}}}}}}}})",
      box_at(port), kClientId, box_at(port + 1), kStore.value);
}

}  // namespace

AskedStore::AskedStore(std::string folder, Sessions sessions)
    : folder_(std::move(folder)), sessions_(sessions), port_(free_ports(2)) {}

std::vector<Child> AskedStore::start(Asks asks, int waiting) const {
  const std::string file = folder_ + "/boxes.json";
  std::ofstream(file) << asker_configuration(port_);
  std::vector<Child> boxes;
  for (const int self : {1, 0})
    boxes.push_back(Child::run(
        [&](const Channel& parent) {
          const app::AgentKind asker{.type = {.name = "asker", .destinations = {{kStore.value}}},
                                     .make = [&](const config::Attributes&) {
                                       return std::make_unique<Asker>(parent, asks, waiting);
                                     }};
          run_box(file, box_at(port_ + self), folder_ + "/data", {app::kind_of_ovid("kvs"), asker});
        },
        sessions_));
  return boxes;
}

Latency AskedStore::latency(Asks asks) const {
  return hear_latency(start(asks, 1));
}

double AskedStore::rate(int waiting) const {
  const std::vector<Child> boxes = start(Asks::Put, waiting);
  return static_cast<double>(hear(boxes.front(), boxes));
}

}  // namespace ovid::bench
