#pragma once

// Dependencies between transactions (A. Adya, "Weak Consistency", 1999), and the search for a short
// cycle among them.

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace ovid::transactions {

struct Dependency {
  enum class Kind : std::uint8_t {
    WriteWrite,
    UncertainWriteWrite,  ///< One of the two writers has an unknown outcome.
    WriteRead,
    ReadWrite,
    RealTime
  };
  Kind kind = Kind::WriteWrite;
  std::size_t from = 0;
  std::size_t to = 0;
  // These three strings are borrowed from the history.
  std::string_view key{};
  std::string_view earlier{};  ///< what `from` has written or read; empty for nothing
  std::string_view later{};    ///< what `to` has written
};

class DependencyGraph {
 public:
  /// Nodes from `transactions` on stand for moments, and do not count towards a cycle's length.
  DependencyGraph(std::size_t transactions, std::size_t moments)
      : transactions_(transactions), edges_(transactions + moments) {}

  /// Adds an edge, unless it is a self-loop. Throws std::length_error if there are too many edges.
  void add(const Dependency& edge);
  std::size_t edge_count() const { return edge_count_; }

  struct Query {
    Dependency::Kind last_kind;  ///< it may use this kind and those before it
    bool allows_adjacent_read_writes = true;
  };
  /// Returns a short cycle that matches the query, or no edges if there is none.
  std::vector<Dependency> find_cycle(const Query& query) const;

 private:
  // A state is twice a node, plus 1 if no read-write edge may follow.
  static constexpr std::size_t kNoState = SIZE_MAX;
  static std::size_t follow(const Query& query, std::size_t state, const Dependency& edge);
  std::vector<std::size_t> states_on_cycles(const Query& query) const;
  std::vector<Dependency> shortest_cycle(const Query& query, std::size_t start) const;

  const std::size_t transactions_;
  std::vector<std::vector<Dependency>> edges_;
  std::size_t edge_count_ = 0;
};

}  // namespace ovid::transactions
