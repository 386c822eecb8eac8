#pragma once
// Brings requests of a terminal to a key-value store, each of them once, for configurations.

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "ovid/agent/agent.hpp"

namespace ovid::agents {

/// Takes requests at port 1 from virtual id 1, and answers at port 2 from the store, virtual id 2.
///
/// A request is sent until it is answered, with growing pauses, to another server each time if
/// there are several; the store carries out only what is new. Requests have numbers for that. After
/// a restart the client first asks the store for the last one, "<id> 0", and begins a million
/// numbers (kBegin): so no number is used twice although nothing is written to this node's disk.
class StoreClient final : public agent::Agent {
 public:
  static constexpr agent::VirtualId kStore{2};

  /// `id` is the virtual id by which the store knows this client.
  explicit StoreClient(std::uint16_t id) : id_(id) {}

  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  void hear(std::string_view answer, agent::Effects& effects);
  void forget_asker();
  void work(agent::Effects& effects);
  void ask(agent::Effects& effects);

  const std::uint16_t id_;
  std::optional<std::uint64_t> number_;  // of the last request; unknown at first
  bool begun_ = false;                   // with this life's numbers
  std::deque<std::string> requests_;     // the first one is being carried out if `asked_`
  bool asked_ = false;                   // the request, or what has to come before it
  bool asker_left_ = false;              // nobody waits for the answer any more
  std::uint32_t tries_ = 0;              // of that
};

}  // namespace ovid::agents
