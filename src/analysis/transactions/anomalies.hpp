#pragma once

// Finds isolation anomalies by Elle's method (K. Kingsbury, P. Alvaro, "Elle: Inferring Isolation
// Anomalies from Experimental Observations", VLDB 2020). Every anomaly that it reports is real. A
// list reveals the order of its versions, but a register hardly does, so there many escape.

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "analysis/transactions/transaction.hpp"

namespace ovid::transactions {

/// Each forbids all that the earlier ones do.
enum class Model : std::uint8_t {
  ReadUncommitted,
  ReadCommitted,
  SnapshotIsolation,
  Serializable,
  StrictSerializable
};
/// In the order of Model.
std::vector<std::pair<std::string, Model>> model_names();

struct Anomaly {
  std::string name;  ///< Elle's, such as "G1c"
  Model forbidden_from;
  std::string explanation;  ///< a sentence, and then indented lines
};

using IsForbidden = std::function<bool(const Anomaly&)>;

/// One example of each kind, but only the most serious cycle. The most serious comes first.
/// If the history has too many dependencies to search for cycles, it throws std::length_error,
/// unless another anomaly is forbidden and so decides the verdict.
std::vector<Anomaly> find_anomalies(const std::vector<Transaction>& history,
                                    const IsForbidden& is_forbidden = nullptr);

}  // namespace ovid::transactions
