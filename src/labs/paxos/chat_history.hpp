#pragma once
// What the clients of all nodes of the lab were promised together, for the simulator. Shares no
// code with the nodes.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "ovid/agent/promises.hpp"

namespace ovid::paxos {

/// What the clients have said and seen. Texts must be different, not empty and without commas.
///
/// Agreement: one message a slot, one slot a message, and every log is the beginning of the
/// longest one. Validity: logs contain only what somebody has said, once. Stability: what a node
/// has acknowledged is in its log from then on. Liveness: see judge().
class ChatHistory {
 public:
  /// A process of a node begins, with so many values that earlier ones have appended to its store.
  void begin(int node, int nodes, std::size_t kept);
  /// It appends one.
  void keep(int node) { ++nodes_[node].kept; }
  void meet(int node, int peer, bool up);
  void ask(int node, std::string_view line);
  /// What is wrong with the answer.
  std::optional<std::string> answer(int node, std::string_view line);
  bool owes_ack(int node) const { return !nodes_.at(node).waiting.empty(); }

  /// At the end, long after the last fault and the last new message: whoever can reach a majority
  /// has acknowledged all that it was asked, and shows everything that anybody has seen. (An answer
  /// leaves when all values are durable that were appended before. If some were lost with the
  /// process, nobody has seen it.)
  std::optional<std::string> judge() const;

 private:
  struct Node {
    std::set<int> up;
    std::set<std::int64_t> waiting;  // asked of this process, not acknowledged
    std::set<std::string> acknowledged;
    std::string log;
    std::size_t kept = 0;
    /// For each log that is longer than those before: values that were kept by then, and its bytes.
    std::vector<std::pair<std::size_t, std::size_t>> shown;
  };

  std::optional<std::string> acknowledge(Node& node, std::int64_t mid, std::uint64_t slot);
  std::optional<std::string> show(Node& node, std::string_view log);
  bool has_majority(int id) const;

  std::size_t size_ = 1;
  std::map<int, Node> nodes_;
  std::map<std::int64_t, std::string> texts_;  // by mid
  std::map<std::int64_t, std::uint64_t> slots_;
  std::map<std::uint64_t, std::int64_t> mids_;
  std::string longest_;
  std::size_t seen_ = 0;  // so many bytes of it, by clients of processes that have ended
};

/// Of one process. It also checks that a proposer crashes on command only before its `ack`.
class ChatPromises final : public agent::Promises {
 public:
  explicit ChatPromises(std::shared_ptr<ChatHistory> all) : all_(std::move(all)) {}

  void event(const agent::Event& event) override;
  void effect(const agent::Effect& effect) override;
  void stepped() override {}

 private:
  const std::shared_ptr<ChatHistory> all_;
  int self_ = 0;
  bool is_acceptor_armed_ = false;
};

}  // namespace ovid::paxos
