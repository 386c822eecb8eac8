#pragma once

// The command lines of the commands that operate a running service.

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "core/base/error.hpp"
#include "ovid/app/agent_kinds.hpp"
#include "platform/cli/arguments.hpp"

namespace ovid::app {

inline constexpr double kOperatorSecondsMax = 86'400;

enum class ProbeKind : std::uint8_t { None, Live, Ready };
enum class RolloutQuery : std::uint8_t { None, Plan, Record, Watch, Report, Credentials };
enum class EntitiesAction : std::uint8_t {
  Keys,
  Show,
  Parked,
  Tasks,
  Sends,
  Timers,
  Workflows,
  Retry,
  Refuse,
  Drop,
  Terminate,
  Forget,
};

/// What a restore takes the data of one agent from.
struct AgentSources {
  std::string agent{};
  std::vector<std::string> paths{};
};

struct OperatorOptions {
  /// Returns the exit status, or throws base::CannotStart.
  int (*run)(const OperatorOptions&) = nullptr;
  /// If it is set, it interprets the arguments, among which AGENT may be missing. It returns a
  /// usage error.
  base::Error (*complete)(const CLI::App&, OperatorOptions&) = nullptr;
  /// If it is set, it returns why the command's options do not fit together, or an empty string.
  std::string (*usage_error)(const OperatorOptions&) = nullptr;
  AgentKinds kinds{};
  std::string file{};
  std::string key{};
  std::string agent{};
  std::string box{};
  // call
  std::string text{};
  std::string arguments{};
  std::string idempotency_key{};
  double timeout_seconds = 10;
  // entities
  EntitiesAction action = EntitiesAction::Keys;
  std::string subject{};
  std::string method{};
  std::string reason{};
  bool all = false;
  bool sends = false;
  bool timers = false;
  bool tasks = false;
  std::string table{};
  std::string start{};
  std::optional<int> limit{};
  bool reverse = false;
  std::string status{};
  std::string since{};
  std::string until{};
  // status
  bool json = false;
  double wait_seconds = 0;
  ProbeKind probe = ProbeKind::None;
  bool serve = false;
  int port = 0;
  std::string baseline{};
  double settle_seconds = 0;
  RolloutQuery rollout = RolloutQuery::None;
  std::vector<std::string> restarted{};
  std::string stopping{};
  // backup and restore
  std::string output{};
  std::vector<std::string> sources{};
  std::vector<AgentSources> restored{};  ///< `agent` and `sources`, parsed
  std::string from_agent{};
  std::string skip_call{};
  std::set<std::uint64_t> skipped_calls{};  ///< the same, parsed
  // apply, upgrade and restore
  bool yes = false;
  bool dry_run = false;
  bool delete_data = false;
  bool abort = false;
  bool rebalance = false;
  bool salvage = false;
  bool offline = false;
};

/// Declares what all these commands have: the service file and the operator's key.
void declare_service(CLI::App& command, OperatorOptions& options,
                     int (*run)(const OperatorOptions&));
void declare_call(CLI::App& command, OperatorOptions& options);
void declare_purge(CLI::App& command, OperatorOptions& options);
void declare_resume(CLI::App& command, OperatorOptions& options);
void declare_apply(CLI::App& command, OperatorOptions& options);
void declare_upgrade(CLI::App& command, OperatorOptions& options);
void declare_backup(CLI::App& command, OperatorOptions& options);
void declare_restore(CLI::App& command, OperatorOptions& options);

/// The options, or a usage error.
std::variant<OperatorOptions, std::string> operator_options_of(const CLI::App& command,
                                                               OperatorOptions options,
                                                               const AgentKinds& kinds);

/// Runs the command. Returns the exit status, or throws base::CannotStart.
int run_operator(const OperatorOptions& options);

/// Boxes recommend commands such as `ovid apply --abort` without knowing the operator's files. This
/// completes them in the text, so that they can be pasted.
std::string with_complete_commands(std::string text, const OperatorOptions& options);

}  // namespace ovid::app
