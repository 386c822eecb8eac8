#include "ovid/app/program.hpp"

#include <cerrno>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "app/box_run.hpp"
#include "app/commands/sim/report.hpp"
#include "app/launch/exit_status.hpp"
#include "app/launch/node_run.hpp"
#include "app/options.hpp"
#include "platform/cli/commands.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/invocation.hpp"
#include "replication/config/kind_loader.hpp"
#include "runtime/workers/worker_application.hpp"
#include "verify/explore/application/worker_checks.hpp"
#include "verify/maelstrom/exec_kind.hpp"

namespace ovid::app {
namespace {

/// Does what the command line asks for; returns the exit status.
struct Serve {
  const Surroundings& around;

  int operator()(const Answer& answer) const {
    const int status = give(answer);
    const workers::WorkerLoader* loader = workers::worker_loader(around.kinds);
    return loader && loader->transient_failure() ? status : configuration_status(status);
  }
  int operator()(const NodeOptions& options) const {
    return options.box.file.empty() ? run_lab_node(options) : run_box(options);
  }
  int operator()(const BenchOptions& options) const { run_bench(options); }
  int operator()(const PythonOptions& options) const { run_python(options); }
  int operator()(const OperatorOptions& options) const { return ended(run_operator(options)); }
  int operator()(const SimOptions& options) const { return ended(run_sim(options)); }
  int operator()(const ExploreOptions& options) const { return ended(run_explore(options)); }
  int operator()(const MaelstromOptions& options) const { return ended(run_maelstrom(options)); }
  int operator()(const TransactionsOptions& options) const {
    return ended(run_transactions(options));
  }
  int operator()(const NewOptions& options) const { return ended(run_new(options)); }
  int operator()(const ExamplesOptions& options) const { return ended(run_examples(options)); }
  int operator()(const DataOptions& options) const { return ended(run_data(options)); }
  int operator()(const ShowOptions& options) const { return ended(run_show(options)); }
  int operator()(const DrawOptions& options) const { return ended(run_draw(options)); }
  int operator()(const ReplayOptions& options) const { return ended(run_replay(options)); }
  int operator()(const DoctorOptions& options) const { return ended(run_doctor(options, around)); }
  int operator()(const WatchOptions& options) const { return ended(run_watch(options)); }
  int operator()(const TopOptions& options) const { return ended(run_top(options)); }
  int operator()(const MetricsOptions& options) const { return ended(run_metrics(options)); }
  int operator()(const ProbeOptions& options) const { return ended(run_probe(options)); }
  int operator()(const GridOptions& options) const { return ended(run_grid(options)); }
  int operator()(const RecordOptions& options) const { return ended(run_record(options)); }
  int operator()(const CheckOptions& options) const { return ended(run_check(options)); }
  int operator()(const LinearizableOptions& options) const {
    return ended(run_linearizable(options));
  }
  int operator()(const KeysOptions& options) const { return ended(run_keys(options)); }
  int operator()(const DeployOptions& options) const { return ended(run_deploy(options)); }
  int operator()(const PlanOptions& options) const { return ended(run_plan(options)); }

  static int ended(int status) { return with_results_written(status); }
};

bool is_test_command(const std::vector<std::string>& words) {
  return !words.empty() && (words[0] == "sim" || words[0] == "explore" || words[0] == "replay");
}

}  // namespace

int program(int argc, char** argv, AgentKinds kinds) {
  return exit_status_of([&] {
    Surroundings around = surroundings();
    if (!loader_of(kinds, maelstrom::kExecPrefix)) kinds.push_back(maelstrom::exec_kinds());
    if (!loader_of(kinds, workers::kWorkerPrefix))
      kinds.push_back(
          explore::checked_worker_kinds({RunReport::give_up, RunReport::set_traceback}));
    // The parser already loads the programs that a service file names.
    if (is_test_command(command_words(argc, argv)))
      loader_of(kinds, workers::kWorkerPrefix)->begin_simulation();
    around.kinds = std::move(kinds);
    around.program = program_invocation_short_name;
    around.invocation = own_program();
    return std::visit(Serve{around}, parse(argc, argv, around));
  });
}

}  // namespace ovid::app
