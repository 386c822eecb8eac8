#include "app/commands/sim/replay_command.hpp"

#include <algorithm>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <fstream>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/format.h>

#include "app/commands/inspect/recorded_run.hpp"
#include "app/commands/sim/sim_setting.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/words.hpp"
#include "core/node/replay.hpp"
#include "core/record/codec.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/invocation.hpp"
#include "verify/sim/past_life.hpp"

namespace ovid::app {
namespace {

constexpr double kStopAtMax = 1e9;
/// Times are typed as `ovid show` prints them: rounded.
constexpr base::Duration kRounding = std::chrono::nanoseconds(500);

/// Whether the node itself has told it. Events of its sockets come from its driver.
bool is_of_node(const record::Entry& entry) {
  const auto* event = std::get_if<observe::Event>(&entry.what);
  return event && !std::holds_alternative<observe::SocketEvent>(*event);
}

/// Whether a debugger has started this process, or was attached to it.
bool is_debugged() {
  std::ifstream status("/proc/self/status");
  for (std::string name, value; status >> name && std::getline(status, value);)
    if (name == "TracerPid:") return value.find_first_not_of("\t 0") != std::string::npos;
  return false;
}

/// What identifies an event in a recording.
std::string bytes_of(const observe::Event& event) {
  std::string bytes(1, static_cast<char>(event.index()));
  record::append_fields(bytes, event);
  return bytes;
}

/// Reads the fresh node's stream and compares it with the recorded one.
class Comparison final : public observe::Reader {
 public:
  /// Stops the process at all events from `stop` on.
  Comparison(const record::Process& recorded, observe::WallTime beginning, observe::WallTime stop,
             const observe::Names& names)
      : recorded_(recorded),
        node_(recorded.node),
        beginning_(beginning),
        stop_(stop),
        names_(names) {
    next_ = next_event();
  }

  void read(const observe::Event& event) override {
    if (!next_ || differs_) return;  // what comes later was not recorded
    if (std::holds_alternative<observe::SocketEvent>(event)) return;
    const auto* recorded = std::get_if<observe::Event>(&next_->what);
    differs_ = !recorded || bytes_of(event) != bytes_of(*recorded);
    if (differs_) return;
    print_result(line_of(node_, *next_, beginning_, names_) + "\n");
    if (next_->stamp.wall >= stop_ && is_debugged()) {
      with_results_written(0);
      std::raise(SIGTRAP);
    }
    next_ = next_event();
  }

  /// The first recorded event that the fresh node did not have; none if it had all.
  const std::optional<record::Entry>& missing() const { return next_; }

 private:
  /// Prints those before it that the fresh node will not tell.
  std::optional<record::Entry> next_event() {
    while (auto entry = recorded_.next()) {
      if (std::holds_alternative<record::Closed>(entry->what)) break;
      if (is_of_node(*entry)) return entry;
      print_result(line_of(node_, *entry, beginning_, names_) + "\n");
    }
    return std::nullopt;
  }

  record::Reader recorded_;
  const base::NodeId node_;
  const observe::WallTime beginning_;
  const observe::WallTime stop_;
  const observe::Names& names_;
  std::optional<record::Entry> next_;
  bool differs_ = false;
};

/// One of the node's processes, and how many it had up to then.
struct Chosen {
  const record::Process* process = nullptr;
  int life = 0;
};

/// The last one that had begun at this time.
Chosen choose(const record::Run& run, base::NodeId node, observe::WallTime at) {
  Chosen chosen;
  for (const record::Process& each : run.processes())
    if (each.node == node && (!chosen.process || each.began <= at))
      chosen = {&each, chosen.life + 1};
  return chosen;
}

observe::WallTime last_moment(const record::Process& process) {
  observe::WallTime last{};
  record::Reader reader(process);
  while (const auto entry = reader.next())
    if (is_of_node(*entry)) last = entry->stamp.wall;
  return last;
}

base::NodeId node_to_replay(const ReplayOptions& options, const observe::Names& names) {
  if (options.box.empty()) return {static_cast<std::uint16_t>(options.node)};
  for (const auto& [node, name] : names.all())
    if (name == options.box) return node;
  throw base::CannotStart(fmt::format("{} has no box {}", options.file, options.box));
}

}  // namespace

void declare_replay(CLI::App& replay, ReplayOptions& options) {
  add_text(replay, "file", "FILE", options.file,
           "recording of a simulated run (*.ovr); for a saved schedule, use ovid explore --replay")
      .required();
  add_integer(replay, "--node", options.node, 0, base::kNodesMax - 1, "node to replay");
  add_text(replay, "--box", "NAME", options.box, "box of a service to replay, instead of --node");
  add_real(replay, "--at", options.at, 0, kStopAtMax,
           "break into the attached debugger at every event from this timestamp, in seconds "
           "(see ovid show; default: the node's last event)")
      .shown_default("");
}

int run_replay(const ReplayOptions& options) {
  const RecordedRun run({options.file});
  if (!run->inputs())
    throw base::CannotStart(
        fmt::format("{} has no node inputs (only recordings of `ovid sim` do); inspect it with "
                    "`ovid show` or `ovid draw`",
                    options.file));
  if (base::halves_of(run->inputs()->command, ' ').second.starts_with("explore "))
    throw base::CannotStart(fmt::format(
        "{0} is a recording of `ovid explore`; view it with `{1} draw {2}`, or repeat it with "
        "`{3}`",
        options.file, own_program(), shell_word(options.file), pasteable(run->inputs()->command)));
  const observe::WallTime beginning = beginning_of(*run);
  const base::NodeId node = node_to_replay(options, run->names());
  const std::chrono::duration<double> seconds(options.at);
  const observe::WallTime at = options.at < 0
                                   ? observe::WallTime::max()
                                   : beginning + std::chrono::round<base::Duration>(seconds);
  const Chosen chosen = choose(*run, node, at);
  if (!chosen.process)
    throw base::CannotStart(fmt::format("{} has no node {}", options.file, node.value));
  auto repetition = repetition_of(*run->inputs(), options.kinds);
  if (const auto* what = std::get_if<std::string>(&repetition))
    throw base::CannotStart(fmt::format("{} cannot be replayed: {}", options.file, *what));
  const auto& [setting, length] = std::get<Repetition>(repetition);

  const observe::WallTime stop = options.at < 0 ? last_moment(*chosen.process) : at - kRounding;
  Comparison comparison(*chosen.process, beginning, stop, run->names());
  if (run->names().all().empty()) {
    sim::PastLife past = sim::past_life(setting, length, node, chosen.life);
    observe::Stream stream;
    stream.give(comparison, observe::kRecordable);
    node::replay(past.entries, past.config, std::move(past.agents), stream, true);
  } else {  // the callers and the operator of a service span its boxes
    sim::observe_life(setting, length, {node, chosen.life}, comparison);
  }
  if (!comparison.missing()) return 0;
  throw base::CannotStart(
      fmt::format("this version of Ovid diverges from the recording: {}",
                  line_of(node, *comparison.missing(), beginning, run->names())));
}

}  // namespace ovid::app
