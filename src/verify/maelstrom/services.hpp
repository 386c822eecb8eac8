#pragma once

// The services that Maelstrom offers to nodes: three key-value stores and a timestamp oracle.

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "verify/maelstrom/message.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::maelstrom {

inline constexpr const char* kSequentialStore = "seq-kv";
inline constexpr std::array kServiceNames{"lin-kv", kSequentialStore, "lww-kv", "lin-tso"};

class Services {
 public:
  explicit Services(std::uint64_t seed) : random_(seed) {}

  struct Answer {
    Json body{};  ///< null if the request has an unknown type
    /// The key's newest value, if seq-kv has answered from a version in which it had another.
    std::optional<Json> missed_value{};
  };
  Answer answer(const Message& request);

 private:
  using Cell = std::optional<Json>;
  /// Maps the JSON text of each key to its value.
  using Store = std::map<std::string, Cell>;

  Answer answer_sequentially(const std::string& key, const Message& request);

  sim::SeededRandom random_;
  Store linearizable_;
  std::array<Store, 2> replicas_;  // of lww-kv; as in Maelstrom, they never converge
  std::uint64_t timestamp_ = 0;
  // The remaining members are the state of seq-kv.
  std::map<std::string, std::map<std::uint64_t, Cell>> versions_;  // by key
  std::map<std::string, std::uint64_t> positions_;                 // by sender
  std::uint64_t newest_ = 0;
};

}  // namespace ovid::maelstrom
