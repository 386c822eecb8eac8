#pragma once
// Mutual exclusion without a server: an example to read. (L. Lamport, "Time, Clocks, and the
// Ordering of Events in a Distributed System", Communications of the ACM 21(7), 1978, the five
// rules in the section "Ordering the Events Totally".)

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "ovid/agent/agent.hpp"

namespace ovid::agents {

/// `lock` and `unlock` at the terminal; one at a time has the lock. Virtual id 1 stands for all the
/// others, and nothing is requested before they can be reached. The paper assumes that no message
/// is lost and nobody fails: the simulator shows what happens otherwise.
class Mutex final : public agent::Agent {
 public:
  /// `id`: another one for each. `others`: how many there are, 0..65535.
  Mutex(std::uint16_t id, std::size_t others) : id_(id), others_(others) {}

  void step(const agent::Event& event, agent::Effects& effects) override;

 private:
  using Stamp = std::pair<std::uint64_t, std::uint16_t>;  // clock and id: ordered totally

  void obey(std::string_view line, agent::Effects& effects);
  void hear(std::string_view message, agent::Effects& effects);
  void request(agent::Effects& effects);
  void tell(std::string_view what, agent::Effects& effects);
  void look(agent::Effects& effects);

  const std::uint16_t id_;
  const std::size_t others_;
  std::uint64_t clock_ = 0;
  std::set<Stamp> requests_;               // of all
  std::optional<Stamp> own_;               // the one among them
  std::map<std::uint16_t, Stamp> latest_;  // by sender: the last message
  bool has_lock_ = false;
  bool waits_ = false;  // for the others, to request the lock
  bool all_are_here_ = false;
};

}  // namespace ovid::agents
