#include "app/commands/maelstrom/transactions_command.hpp"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <new>
#include <stdexcept>

#include <fmt/format.h>

#include "analysis/history/parse_error.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"

namespace ovid::app {

void declare_transactions(CLI::App& command, TransactionsOptions& options) {
  add_text(command, "file", "FILE", options.path,
           "history of a list-append or rw-register test: EDN, JSON or a log")
      .required();
  add(command, "--model", "NAME", take_choice(options.model, transactions::model_names()),
      "read-uncommitted, read-committed, snapshot-isolation, serializable or strict-serializable")
      .shown_default("strict-serializable");
}

int run_transactions(const TransactionsOptions& options) try {
  // Status 1 would be a verdict. No catch clause would do, since destroying a JSON value allocates.
  std::set_new_handler([] {
    std::fputs("ovid: out of memory\n", stderr);
    std::_Exit(2);
  });
  std::string text;
  if (const std::string error = read_file(options.path, text, std::size_t{1} << 30);
      !error.empty()) {
    print_error(fmt::format("ovid: cannot read {}: {}\n", options.path, error));
    return 2;
  }
  const auto all = transactions::read_history(as_utf8(text));
  const auto name_of = [](transactions::Model model) {
    return transactions::model_names().at(static_cast<std::size_t>(model)).first;
  };
  const auto is_forbidden = [&](const auto& each) { return each.forbidden_from <= options.model; };
  const auto anomalies = transactions::find_anomalies(all, is_forbidden);
  const bool is_violated = std::ranges::any_of(anomalies, is_forbidden);
  print_result(fmt::format("{}, {} committed: {} {}\n", base::counted(all.size(), "transaction"),
                           std::ranges::count(all, transactions::Outcome::Committed,
                                              &transactions::Transaction::outcome),
                           is_violated ? "not" : "no anomaly was found against",
                           name_of(options.model)));
  for (const auto& [name, forbidden_from, explanation] : anomalies)
    print_result(base::printable_lines(
        forbidden_from <= options.model
            ? fmt::format("{}: {}\n", name, explanation)
            : fmt::format("allowed: {}, which {} would forbid\n", name, name_of(forbidden_from))));
  return is_violated ? 1 : 0;
} catch (const std::length_error& error) {
  print_error(fmt::format("ovid: {}: {}\n", options.path, error.what()));
  return 2;
} catch (const history::ParseError& error) {
  print_error(fmt::format("ovid: {}:{}: {}\n", options.path, error.line(), error.what()));
  return 2;
}

}  // namespace ovid::app
