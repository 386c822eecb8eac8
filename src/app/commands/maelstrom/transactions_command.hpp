#pragma once

// `ovid transactions`: checks a Jepsen history of transactions against a consistency model.

#include <string>

#include "analysis/transactions/anomalies.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

struct TransactionsOptions {
  std::string path;
  transactions::Model model = transactions::Model::StrictSerializable;
};

void declare_transactions(CLI::App& command, TransactionsOptions& options);
/// Exit status: 0 if it finds no forbidden anomaly, 1 if it does, 2 for an invalid file.
int run_transactions(const TransactionsOptions& options);

}  // namespace ovid::app
