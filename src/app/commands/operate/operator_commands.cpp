#include "app/commands/operate/operator_commands.hpp"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "app/commands/operate/apply_command.hpp"
#include "app/commands/operate/backup_command.hpp"
#include "app/commands/operate/call_command.hpp"
#include "app/commands/operate/omitted_agent.hpp"
#include "app/commands/operate/purge_command.hpp"
#include "app/commands/operate/restore_command.hpp"
#include "app/commands/operate/resume_command.hpp"
#include "app/commands/operate/upgrade_command.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "platform/cli/data_mismatch.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/invocation.hpp"
#include "runtime/server/security/credentials.hpp"

namespace ovid::app {
namespace {

/// Reads AGENT SOURCE..., or AGENT=SOURCE... Returns a usage error, or an empty string.
std::string parse_restored(OperatorOptions& options) {
  if (options.agent.find('=') == std::string::npos) {
    options.restored = {{options.agent, options.sources}};
    if (!options.sources.empty()) return "";
    return file_has_agent(options, options.agent)
               ? "a source is required: AGENT SOURCE..., or AGENT=SOURCE..."
               : agent_required(options);
  }
  std::vector<std::string> pairs = options.sources;
  pairs.insert(pairs.begin(), options.agent);
  for (const std::string& pair : pairs) {
    const auto [name, path] = base::halves_of(pair, '=');
    if (name.empty() || path.empty()) return "`" + base::shown(pair) + "` is not AGENT=SOURCE";
    const std::string agent(name);
    const auto known = std::ranges::find(options.restored, agent, &AgentSources::agent);
    if (known == options.restored.end())
      options.restored.push_back({agent, {std::string(path)}});
    else
      known->paths.emplace_back(path);
  }
  const bool is_ambiguous = options.restored.size() > 1 && !options.from_agent.empty();
  return is_ambiguous ? "--from-agent applies only to a restore of one agent" : "";
}

base::Error require_agent(const CLI::App& command, OperatorOptions& options) {
  return app::is_open(command, "agent") ? base::Error(agent_required(options)) : base::Error();
}

/// No agent has a slash in its name, so a first argument with one is TYPE/KEY/METHOD.
base::Error complete_call(const CLI::App& command, OperatorOptions& options) {
  if (options.agent.contains('/') && app::is_open(command, "arguments")) {
    options.arguments = std::exchange(options.text, options.agent);
    return use_only_application(options);
  }
  if (!app::is_open(command, "text")) return {};
  if (app::is_open(command, "agent") || file_has_agent(options, options.agent))
    return base::Error("TEXT is required; for an application, it is TYPE/KEY/METHOD");
  return base::Error(agent_required(options) + ", and then TEXT");
}

}  // namespace

void declare_service(CLI::App& command, OperatorOptions& options,
                     int (*run)(const OperatorOptions&)) {
  options.run = run;
  add_text(command, "file", "FILE", options.file, "service file").required();
  add_text(command, "--key", "PATH", options.key, kKeyOptionHelp);
}

void declare_call(CLI::App& command, OperatorOptions& options) {
  declare_service(command, options, run_call);
  options.complete = complete_call;
  add_text(command, "agent", "AGENT", options.agent, "agent to call")
      .shown_default("the file's only application");
  add_text(command, "text", "TEXT", options.text,
           "the request; for an entity or a workflow, TYPE/KEY/METHOD");
  add_text(command, "arguments", "JSON", options.arguments, "the arguments of a method, by name");
  add_text(command, "--idempotency-key", "KEY", options.idempotency_key,
           "a retry with this key repeats the reply instead of the method");
  add_real(command, "--wait", options.wait_seconds, 0, kOperatorSecondsMax,
           "seconds to wait for a query, such as TYPE/KEY/result of a workflow");
  add_text(command, "--box", "BOX", options.box, "call through this box (default: any)");
  add_real(command, "--timeout", options.timeout_seconds, 0.001, kOperatorSecondsMax,
           "seconds that the agent may take to reply");
}

void declare_purge(CLI::App& command, OperatorOptions& options) {
  declare_service(command, options, run_purge);
  add_real(command, "--timeout", options.timeout_seconds, 0.001, kOperatorSecondsMax,
           "seconds to wait for a box that does not respond");
}

void declare_resume(CLI::App& command, OperatorOptions& options) {
  declare_service(command, options, run_resume);
  options.complete = require_agent;
  add_text(command, "agent", "AGENT", options.agent, "the application");
}

void declare_apply(CLI::App& command, OperatorOptions& options) {
  declare_service(command, options, run_apply);
  add_flag(command, "-y,--yes", options.yes, "do not ask for confirmation");
  add_flag(command, "--dry-run", options.dry_run, "print the steps and change nothing");
  add_flag(command, "--delete-data", options.delete_data, "allow steps that delete data");
  add_flag(command, "--rebalance", options.rebalance,
           "also spread replicas and leaders evenly over boxes, hosts and zones");
  add_flag(command, "--abort", options.abort, "stop the change that is in progress");
}

void declare_upgrade(CLI::App& command, OperatorOptions& options) {
  declare_service(command, options, run_upgrade);
  add_flag(command, "-y,--yes", options.yes, "do not ask for confirmation");
  add_flag(command, "--dry-run", options.dry_run, "check the boxes and change nothing");
}

void declare_backup(CLI::App& command, OperatorOptions& options) {
  declare_service(command, options, run_backup);
  options.complete = require_agent;
  add_text(command, "agent", "AGENT", options.agent, "agent to back up");
  add_text(command, "-o,--output", "BACKUP", options.output, "backup file to write").required();
}

void declare_restore(CLI::App& command, OperatorOptions& options) {
  declare_service(command, options, run_restore);
  options.complete = require_agent;
  add_text(command, "agent", "AGENT", options.agent,
           "agent that receives the data; AGENT=SOURCE... restores several together");
  add_texts(command, "source", "SOURCE", options.sources,
            "directories of surviving boxes, a backup file, or both");
  add_text(command, "--from-agent", "NAME", options.from_agent,
           "the agent's name in the directories, if it differs");
  add_flag(command, "--delete-data", options.delete_data, "replace the data that the agent has");
  add_flag(command, "--salvage", options.salvage,
           "use the intact parts of a damaged backup; leave hash slots without data empty");
  add_text(command, "--skip-call", "NAME[,NAME...]", options.skip_call,
           "leave out a logged call that kills or hangs a kvs; `ovid status` names it");
  add_flag(command, "--dry-run", options.dry_run,
           "start the agent from the source here, check a running grid, and change nothing");
  add_flag(command, "--offline", options.offline, "with --dry-run: do not check a running grid");
}

std::variant<OperatorOptions, std::string> operator_options_of(const CLI::App& command,
                                                               OperatorOptions options,
                                                               const AgentKinds& kinds) {
  if (options.complete)
    if (const base::Error error = options.complete(command, options))
      return ::access(options.file.c_str(), F_OK) == 0
                 ? error.text()
                 : fmt::format("FILE comes first, but `{}` does not exist",
                               base::shown(options.file));
  if (options.offline && !options.dry_run) return "--offline needs --dry-run";
  if (options.abort && options.rebalance) return "--abort and --rebalance are mutually exclusive";
  if (options.abort && options.dry_run) return "--abort and --dry-run are mutually exclusive";
  for (std::string_view names = options.skip_call; !names.empty();) {
    const auto [name, rest] = base::halves_of(names, ',');
    const char* const end = name.data() + name.size();
    std::uint64_t call = 0;
    if (name.size() != 16 || std::from_chars(name.data(), end, call, 16).ptr != end)
      return "--skip-call: `" + base::shown(name) + "` is not 16 hexadecimal digits";
    options.skipped_calls.insert(call);
    names = rest;
  }
  if (options.run == run_restore)
    if (std::string error = parse_restored(options); !error.empty()) return error;
  if (options.usage_error)
    if (std::string error = options.usage_error(options); !error.empty()) return error;
  options.kinds = kinds;
  return options;
}

int run_operator(const OperatorOptions& options) try {
  return options.run(options);
} catch (const base::CannotStart& error) {
  const std::string text = with_complete_commands(error.what(), options);
  if (!dynamic_cast<const DataMismatch*>(&error) || !std::getenv(kDataMismatchVariable))
    throw base::CannotStart(text);
  print_error("ovid: " + base::printable_lines(text) + "\n");
  return kDataMismatchStatus;
}

std::string with_complete_commands(std::string text, const OperatorOptions& options) {
  const std::string key = options.key.empty() ? "" : " --key " + shell_word(options.key);
  const auto complete = [&](const char* command, const char* given_end, char end) {
    const std::string partial = fmt::format("`ovid {}{}", command, given_end);
    const std::string whole =
        fmt::format("`{} {} {}{}{}", own_program(), command, shell_word(options.file), key, end);
    for (auto at = text.find(partial); at != text.npos; at = text.find(partial, at + whole.size()))
      text.replace(at, partial.size(), whole);
  };
  for (const char* command : {"status", "doctor", "upgrade", "apply", "apply --abort",
                              "apply --dry-run", "apply --rebalance"})
    complete(command, "`", '`');
  for (const char* command : {"call", "entities", "resume"}) complete(command, " FILE ", ' ');
  return text;
}

}  // namespace ovid::app
