#pragma once
// The command line: the command and its options.

#include <variant>

#include "app/bench_command.hpp"
#include "app/commands/config/check_command.hpp"
#include "app/commands/config/plan_command.hpp"
#include "app/commands/deploy/deploy_command.hpp"
#include "app/commands/doctor/doctor_command.hpp"
#include "app/commands/explore/explore_command.hpp"
#include "app/commands/grid/grid_command.hpp"
#include "app/commands/inspect/data_command.hpp"
#include "app/commands/inspect/draw_command.hpp"
#include "app/commands/inspect/linearizable_command.hpp"
#include "app/commands/inspect/record_command.hpp"
#include "app/commands/inspect/show_command.hpp"
#include "app/commands/keys/keys_command.hpp"
#include "app/commands/maelstrom/maelstrom_command.hpp"
#include "app/commands/maelstrom/transactions_command.hpp"
#include "app/commands/monitor/metrics_command.hpp"
#include "app/commands/monitor/probe_command.hpp"
#include "app/commands/monitor/top_command.hpp"
#include "app/commands/monitor/watch_command.hpp"
#include "app/commands/new/new_command.hpp"
#include "app/commands/operate/operator_commands.hpp"
#include "app/commands/sim/replay_command.hpp"
#include "app/commands/sim/sim_command.hpp"
#include "app/python_command.hpp"
#include "platform/cli/answer.hpp"
#include "platform/cli/surroundings.hpp"
#include "runtime/server/options/box_options.hpp"
#include "runtime/server/options/node_options.hpp"

namespace ovid::app {

using Parsed = std::variant<NodeOptions, NewOptions, SimOptions, DataOptions, ShowOptions,
                            DrawOptions, ReplayOptions, DoctorOptions, WatchOptions, TopOptions,
                            RecordOptions, MetricsOptions, CheckOptions, KeysOptions, PlanOptions,
                            GridOptions, LinearizableOptions, OperatorOptions, BenchOptions,
                            DeployOptions, ProbeOptions, ExploreOptions, MaelstromOptions,
                            TransactionsOptions, ExamplesOptions, PythonOptions, Answer>;

/// An error is one line that names the wrong value.
Parsed parse(int argc, const char* const* argv, const Surroundings& surroundings);

}  // namespace ovid::app
