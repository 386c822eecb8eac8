#pragma once

// Finds isolation anomalies by Elle's method (K. Kingsbury, P. Alvaro, "Elle: Inferring Isolation
// Anomalies from Experimental Observations", VLDB 2020). Every anomaly that it reports is real. A
// list reveals the order of its versions, but a register does only in part, so some anomalies on
// registers go undetected.

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "analysis/transactions/transaction.hpp"

namespace ovid::transactions {

/// Each consistency model forbids all anomalies that the earlier ones forbid.
enum class Model : std::uint8_t {
  ReadUncommitted,
  ReadCommitted,
  SnapshotIsolation,
  Serializable,
  StrictSerializable
};
/// Returns the names of the models, in the order of their enumerators.
std::vector<std::pair<std::string, Model>> model_names();

struct Anomaly {
  std::string name;  ///< Elle's, such as "G1c"
  Model forbidden_from;
  std::string explanation;  ///< a sentence, and then indented lines
};

using IsForbidden = std::function<bool(const Anomaly&)>;

/// Returns one example of each kind of anomaly, most serious first, but at most one cycle.
/// If the history has too many dependencies to search for cycles, it throws std::length_error,
/// unless the verdict does not depend on the rest of that search.
std::vector<Anomaly> find_anomalies(const std::vector<Transaction>& history,
                                    const IsForbidden& is_forbidden = nullptr);

}  // namespace ovid::transactions
