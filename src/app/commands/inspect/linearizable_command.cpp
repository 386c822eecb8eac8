#include "app/commands/inspect/linearizable_command.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <new>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "agents/legacy_json/interface.hpp"
#include "analysis/history/checker.hpp"
#include "analysis/history/drawing.hpp"
#include "analysis/history/json_lines.hpp"
#include "app/commands/inspect/recorded_calls.hpp"
#include "app/commands/inspect/recorded_run.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "runtime/server/options/configuration_file.hpp"

namespace ovid::app {
namespace {

constexpr int kSecondsMax = 1'000'000;
constexpr int kMibMax = 1'000'000;

enum Status : int { Linearizable = 0, NotLinearizable = 1, Unreadable = 2, Undecided = 3 };

int fail(const std::string& what) {
  print_error(fmt::format("ovid: {}\n", base::on_one_line(what)));
  return Unreadable;
}

/// Status 1 would be a verdict.
[[noreturn]] void exit_out_of_memory() {
  std::fputs("ovid: undecided: out of memory\n", stderr);
  std::_Exit(Undecided);
}

/// Tells when the time or the memory is used up.
class Bounds {
 public:
  explicit Bounds(const LinearizableOptions& options)
      : end_(Clock::now() + std::chrono::seconds(options.seconds)),
        bytes_max_(static_cast<std::size_t>(options.mib) << 20) {}

  bool leave_room(std::size_t bytes) {
    is_full_ |= bytes > bytes_max_;
    return !is_full_ && Clock::now() < end_;
  }
  bool is_full() const { return is_full_; }

 private:
  using Clock = std::chrono::steady_clock;
  const Clock::time_point end_;
  const std::size_t bytes_max_;
  bool is_full_ = false;
};

std::string name_of(const std::string& key) {
  return key.empty() ? "the register" : "key " + base::shown(key);
}

/// Where, and for how long.
std::string place_of(const history::Conflict& conflict, bool has_times) {
  const std::int64_t from = conflict.from();
  const std::int64_t to = conflict.to();
  const std::size_t line = conflict.operations.front().line;
  std::size_t last_line = line;
  for (const auto& each : conflict.operations) last_line = std::max(last_line, each.return_line);
  if (!has_times) return fmt::format("lines {} to {}", line, last_line);
  constexpr double kNsInMs = 1e6;
  return fmt::format("from {} to {} ns ({:.6g} ms){}", from, to,
                     static_cast<double>(to - from) / kNsInMs,
                     line > 0 ? fmt::format(", invoked on line {}", line) : "");
}

int tell_conflict(const LinearizableOptions& options, const history::Conflict& conflict,
                  bool has_times) {
  print_result(fmt::format(
      "not linearizable: no valid order for {} on {}\n{}: {}\n\n{}",
      base::counted(conflict.operations.size(), "operation"),
      name_of(conflict.operations.front().key),
      conflict.is_shortest ? "shortest window found" : "window (may not be the shortest)",
      place_of(conflict, has_times), history::text_drawing_of(conflict)));
  if (!options.output.empty()) write_file(options.output, history::svg_drawing_of(conflict));
  return NotLinearizable;
}

/// What a file contains that is no recording.
history::History parsed(const std::string& text, const LinearizableOptions& options) {
  auto read = history::read(text, options.model);
  if (const auto* damage = std::get_if<history::Damage>(&read))
    throw base::CannotStart(
        fmt::format("{}:{}: {}", options.paths.front(), damage->line, damage->what));
  return std::get<history::History>(std::move(read));
}

history::History recorded(const LinearizableOptions& options) {
  const RecordedRun run(options.paths);
  const auto events = record::agent_events_of(*run);
  const bool has_calls =
      events.lacks_calls || std::ranges::any_of(events.all, [](const auto& each) {
        return each.kind == decltype(each.kind)::Invoke;
      });
  // Otherwise the history is that of the agents of type `client`.
  if (has_calls && options.configuration.empty()) {
    RecordedCalls calls = calls_of(events, options.agents);
    if (!calls.skipped_keys.empty())
      print_error(fmt::format(
          "warning: {} not checked, including {}: other commands may have "
          "written them, or their values exceed 64 KiB\n",
          base::counted(calls.skipped_keys.size(), "key"), name_of(*calls.skipped_keys.begin())));
    return std::move(calls.history);
  }
  if (options.configuration.empty()) return compat::history_of(*run, beginning_of(*run), nullptr);
  const auto grid = read_configuration(options.configuration, options.kinds);
  if (std::holds_alternative<Unusable>(grid))
    throw base::CannotStart("cannot use " + options.configuration);
  return compat::history_of(*run, beginning_of(*run), &std::get<config::Configuration>(grid));
}

history::History read(const LinearizableOptions& options) {
  const std::string& first = options.paths.front();
  if (options.paths.size() > 1 || std::filesystem::is_directory(first)) return recorded(options);
  std::string text;
  if (const std::string error = read_file(first, text); !error.empty())
    throw base::CannotStart(fmt::format("cannot read {}: {}", first, error));
  return record::is_recording(text) ? recorded(options) : parsed(text, options);
}

void write(const history::History& history, const std::string& path) {
  std::string lines;
  for (const history::Operation& each : history.operations) lines += history::write_line(each);
  write_file(path, lines);
}

int check(const LinearizableOptions& options, const history::History& history) {
  if (history.operations.empty()) {
    print_result(
        "linearizable: the history is empty (failed operations and nemesis events are ignored)\n");
    return Linearizable;
  }
  Bounds bounds(options);
  const history::Outcome outcome =
      history::check(history, [&](std::size_t bytes) { return bounds.leave_room(bytes); });
  std::set<std::string> keys;
  for (const history::Operation& each : history.operations) keys.insert(each.key);
  switch (outcome.verdict) {
    case history::Verdict::Linearizable:
      print_result(fmt::format("linearizable: {}, {}\n",
                               base::counted(history.operations.size(), "operation"),
                               base::counted(keys.size(), "key")));
      return Linearizable;
    case history::Verdict::NotLinearizable:
      return tell_conflict(options, outcome.conflict, history.has_times);
    case history::Verdict::Undecided:
      break;
  }
  print_result(fmt::format("undecided: {} of {}, including {}; reached the limit of {}\n",
                           outcome.open.size(), base::counted(keys.size(), "key"),
                           name_of(outcome.open.front()),
                           bounds.is_full() ? fmt::format("{} MiB (--mib)", options.mib)
                                            : fmt::format("{} s (--seconds)", options.seconds)));
  return Undecided;
}

}  // namespace

void declare_linearizable(CLI::App& linearizable, LinearizableOptions& options) {
  using history::Model;
  add_texts(linearizable, "file", "FILE", options.paths,
            "a history (JSON Lines; Jepsen EDN, JSON or log), or recordings and their directories")
      .required();
  const Take take_model = [&options](const std::string& called,
                                     const std::vector<std::string>& texts) {
    Model model = Model::Kv;
    take_choice<Model>(model, {{"register", Model::Register},
                               {"cas-register", Model::CasRegister},
                               {"kv", Model::Kv},
                               {"append-kv", Model::AppendKv}})(called, texts);
    options.model = model;
  };
  add(linearizable, "--model", "MODEL", take_model,
      "allow only the operations of this model: register, cas-register, kv or append-kv");
  add_integer(linearizable, "--seconds", options.seconds, 1, kSecondsMax,
              "time limit for the search");
  add_integer(linearizable, "--mib", options.mib, 1, kMibMax, "memory limit for the search");
  add_text(linearizable, "--config", "FILE", options.configuration,
           "JSON configuration of the recorded run; required if it has several stores");
  add_text(linearizable, "--agents", "LIST", options.agents,
           "agents of a recorded service that form one store; required if several were called");
  add_text(linearizable, "--history", "FILE", options.history,
           "write the parsed history to this file as JSON Lines");
  add_text(linearizable, "-o,--output", "FILE", options.output,
           "draw the conflicting operations to this SVG file")
      .shown_default("");
}

int run_linearizable(const LinearizableOptions& options) {
  std::set_new_handler(exit_out_of_memory);  // Destroying a JSON value allocates, and cannot throw.
  try {
    const history::History history = read(options);
    if (!options.history.empty()) write(history, options.history);
    return check(options, history);
  } catch (const std::bad_alloc&) {
    exit_out_of_memory();
  } catch (const std::runtime_error& error) {  // base::CannotStart, std::system_error
    return fail(error.what());
  }
}

}  // namespace ovid::app
