#pragma once

// Lets watched transactions keep their meaning when a log is executed without some of its calls.
// A logged transaction has the tokens that its WATCH returned at the time. After a lost call the
// store draws other ones, so they are replaced by those that the same WATCH returns now.

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <tuple>

#include "agents/kvs/keyspace.hpp"

namespace ovid::agents {

class WatchTokens {
 public:
  struct Client {
    std::uint64_t session = 0;
    std::uint64_t number = 0;  ///< 0: unknown, and then its tokens stay as they are

    auto operator<=>(const Client&) const = default;
  };
  /// Returns the store's reply.
  using Execute = std::function<std::string(std::string_view message)>;

  /// The store has these pieces, whose tokens are still the original ones.
  void load(const base::Rope& pieces);
  /// Calls are missing here.
  void skip_gap() { ++gaps_; }
  /// False for a transaction that has aborted, perhaps only because its WATCH is missing.
  bool execute(Client client, std::string_view message, const Execute& execute);

 private:
  struct Watch {
    std::uint64_t token = 0;
    std::uint64_t gaps = 0;  // before it
  };

  void remember(Client client, Database database, std::string_view command, std::string_view reply);

  std::map<std::tuple<Client, Database, std::string>, Watch> latest_;
  std::map<std::uint64_t, bool> is_original_;  // by token
  std::uint64_t gaps_ = 0;
};

}  // namespace ovid::agents
