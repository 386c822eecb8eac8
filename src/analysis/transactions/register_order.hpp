#pragma once

// Infers the order of a register's versions from real time. If a transaction that has written or
// read one version completes before a transaction that writes or reads another version begins, then
// the first version is the older one in every strictly serializable execution (P. Gibbons,
// E. Korach, "Testing Shared Memories", 1997). Elle calls this assumption "linearizable keys".

#include <cstdint>
#include <limits>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "analysis/transactions/transaction.hpp"

namespace ovid::transactions {

/// The order of one register. It borrows the values and the transactions from the history.
class RegisterOrder {
 public:
  /// Among the transactions that have written or read one version.
  struct Witnesses {
    const Transaction* first_completed = nullptr;  ///< null if none is known to have committed
    const Transaction* last_invoked = nullptr;

    std::int64_t completed() const {
      return first_completed ? first_completed->completed
                             : std::numeric_limits<std::int64_t>::max();
    }
    std::int64_t invoked() const { return last_invoked->invoked; }
  };

  /// Notes that a transaction which took effect has written or read this version.
  void observe(std::string_view version, const Transaction& by);

  /// Returns pairs of an older and a newer version. It omits those that follow from the others, so
  /// each version has at most as many predecessors as there were concurrent transactions.
  std::vector<std::pair<std::string_view, std::string_view>> pairs() const;

  /// Returns a transaction with version `older` that completed before one with `newer` began, and
  /// the latter. Both are null if real time does not order the versions in this way.
  std::pair<const Transaction*, const Transaction*> evidence(std::string_view older,
                                                             std::string_view newer) const;

 private:
  std::map<std::string_view, Witnesses> versions_;
};

}  // namespace ovid::transactions
