// `ovid-bench`: measures the chatroom, and what it is compared with in the same run.

#include <cstdio>
#include <cstdlib>
#include <exception>

#include "bench/child.hpp"
#include "bench/options.hpp"
#include "platform/cli/results.hpp"
#include "runtime/server/options/node_options.hpp"

namespace {

using namespace ovid;

/// Rows go to standard output; with --json to standard error, and the JSON to standard output.
void run(const bench::Options& options) {
  bench::Choice choice = options.choice;
  choice.program = app::program_beside("ovid");
  choice.nats = app::program_in_path("nats-server");
  choice.etcd = app::program_in_path("etcd");
  bench::Table table(options.json ? stderr : stdout);
  // The user's environment variables must not change the nodes that are measured.
  for (const char* variable : app::kNodeVariables) unsetenv(variable);
  bench::measure(choice, table);
  const bool may_skip = choice.figures.contains(bench::Figure::Pipeline) ||
                        choice.figures.contains(bench::Figure::Redis) ||
                        choice.figures.contains(bench::Figure::Values) ||
                        choice.figures.contains(bench::Figure::Http) ||
                        choice.figures.contains(bench::Figure::Workflows) ||
                        choice.figures.contains(bench::Figure::Journals) ||
                        choice.figures.contains(bench::Figure::Waiting) ||
                        choice.figures.contains(bench::Figure::Tables) ||
                        choice.figures.contains(bench::Figure::Listeners);
  if (table.empty() && !may_skip)
    throw bench::BenchError("nothing to measure: a grid of one has no peers");
  if (options.json) app::print_result(table.json());
}

}  // namespace

int main(int argc, char** argv) {
  try {
    const auto parsed = bench::parse(argc, argv);
    if (const auto* answer = std::get_if<app::Answer>(&parsed)) return app::give(*answer);
    run(std::get<bench::Options>(parsed));
    return app::with_results_written(0);
  } catch (const std::exception& error) {  // usually a BenchError
    std::fprintf(stderr, "ovid-bench: %s\n", error.what());
    return 1;
  }
}
