#pragma once
// Brings requests of a terminal to a key-value store, each of them once, for configurations.

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "agents/kvs/store_request.hpp"
#include "ovid/agent/agent.hpp"

namespace ovid::agents {

/// Takes requests at port 1 from virtual id 1, and answers at port 2 from the store, virtual id 2.
///
/// A request is resent, with growing pauses, until it is answered. The client stays with one server
/// and moves to the next after a timeout. Requests are numbered, so the store executes each once.
/// The client stores nothing: at each start it asks for its last number ("<id> 0") and claims the
/// next block of a million with kBegin.
class StoreClient final : public agent::Agent {
 public:
  static constexpr agent::VirtualId kStore{2};

  /// `id` is the virtual id by which the store knows this client.
  explicit StoreClient(std::uint16_t id) : id_(id) {}

  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  void hear(std::string_view answer, agent::Effects& effects);
  void forget_asker();
  bool issue(const StoreRequest& request, agent::Effects& effects);
  void work(agent::Effects& effects);
  void ask(agent::Effects& effects);

  const std::uint16_t id_;
  std::optional<std::uint64_t> number_;  // of the last request; unknown at first
  bool begun_ = false;                   // with this life's numbers
  std::deque<std::string> requests_;     // the first one is being carried out if `asked_`
  bool asked_ = false;                   // the request, or what has to come before it
  bool asker_left_ = false;              // nobody waits for the answer any more
  std::string sent_;                     // the wire form of the first request
  std::uint32_t server_ = 0;             // for agent::OneOf
  int reachable_ = 0;                    // servers
  std::uint32_t tries_ = 0;              // of that
};

}  // namespace ovid::agents
