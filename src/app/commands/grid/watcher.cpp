#include "app/commands/grid/watcher.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <poll.h>

#include "app/commands/grid/grid_data.hpp"
#include "app/commands/grid/restart_review.hpp"
#include "app/commands/grid/source_changes.hpp"
#include "app/commands/grid/watched_grid.hpp"
#include "core/base/counted.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"
#include "platform/os/releases.hpp"
#include "platform/os/signals.hpp"
#include "runtime/server/service/service_files.hpp"
#include "runtime/workers/worker_application.hpp"

namespace ovid::app {
namespace {

constexpr int kWatcherTickMs = 20;
constexpr std::chrono::milliseconds kScanIntervalMin{100};
/// Scans of a large directory take at most this share of the time.
constexpr int kScanShare = 10;
/// An import that takes this long may hang, in a module that no list has had yet.
constexpr std::chrono::seconds kUsualLoadMax{5};
constexpr std::chrono::seconds kKilledGridExitMax{3};
/// This ends the cycle if a build changes one of its own sources every time.
constexpr int kRepeatedBuildsMax = 5;
constexpr int kGridUsageError = 2;

std::filesystem::path normal_path(const std::string& path) {
  return (std::filesystem::absolute(path) / "").lexically_normal().parent_path();
}

class Watcher {
 public:
  explicit Watcher(const GridOptions& options)
      : options_(options),
        file_(normal_path(options.file)),
        sources_(file_.parent_path(), normal_path("./" / data_root_of(options))) {}

  int run();

 private:
  using Clock = std::chrono::steady_clock;

  void reload();
  bool build();
  std::unique_ptr<WatchedGrid> load();
  void replace_grid(std::unique_ptr<WatchedGrid> next);
  void watch_program();
  void review();
  void tick(bool is_idle = false);
  void note_changes(bool debounces, bool is_idle);
  void check_grid();
  int stop();
  std::string shown(const std::string& path) const {
    return std::filesystem::path(path).lexically_proximate(file_.parent_path());
  }

  const GridOptions& options_;
  const std::filesystem::path file_;
  Signals signals_;
  observe::Stream stream_;  // what signals mean, which nobody reads
  SourceChanges sources_;
  Clock::time_point scan_at_{};
  std::unique_ptr<WatchedGrid> grid_;
  FileHashes loaded_;              // by the latest load that has succeeded
  std::set<std::string> pending_;  // files that have changed since the latest reload began
  std::set<std::string> edited_;   // files of the program that have changed since the grid started
  bool is_broken_ = false;         // The latest reload has not succeeded, or a box has exited.
  bool has_lost_box_ = false;
  bool has_started_ = false;
  bool needs_review_ = false;
  int repeated_builds_ = 0;
  std::optional<int> exit_status_;
};

int Watcher::run() {
  for (reload(); !exit_status_;) {
    if (!pending_.empty())
      reload();
    else if (needs_review_ && !is_broken_)  // The review's commands load the files too.
      review();
    else
      tick(true);
  }
  return stop();
}

void Watcher::reload() {
  const bool was_broken = std::exchange(is_broken_, true);
  pending_.clear();
  watch_program();
  const bool is_built = options_.build.empty() || build();
  std::set<std::string> changed_in_build = std::exchange(pending_, {});
  std::unique_ptr<WatchedGrid> next = is_built ? load() : nullptr;
  if (exit_status_) return;
  if (next) {
    loaded_ = *next->files();
    watch_program();
    if (!grid_ || has_lost_box_ || !edited_.empty() || loaded_ != grid_->files())
      replace_grid(std::move(next));
    else if (was_broken || !options_.build.empty())
      print_error("ovid: the program is unchanged\n");
    is_broken_ = false;
  } else {
    // What the failed attempt has rewritten must not count as a save.
    note_changes(false, false);
    if (pending_.empty())
      print_error(grid_ && !has_lost_box_
                      ? "ovid: the previous code keeps running; waiting for the next change\n"
                      : "ovid: waiting for the next change\n");
  }
  // The load has seen what the build wrote to the program. Any other file may be a new edit.
  std::erase_if(changed_in_build,
                [this](const auto& each) { return sources_.is_in_program(each); });
  repeated_builds_ = changed_in_build.empty() ? 0 : repeated_builds_ + 1;
  if (repeated_builds_ < kRepeatedBuildsMax)
    pending_.merge(changed_in_build);
  else
    print_error(fmt::format("ovid: {} changes during every build; not building again\n",
                            shown(*changed_in_build.begin())));
}

bool Watcher::build() {
  print_error(fmt::format("ovid: running {}\n", options_.build));
  const ChildProcess shell({ChildProcess::kDevNull, STDERR_FILENO, STDERR_FILENO, true}, [this] {
    unblock_all_signals();
    std::signal(SIGPIPE, SIG_DFL);
    exec_program("/bin/sh", {"sh", "-c", options_.build});
  });
  std::optional<ChildProcess::Exit> exit;
  while (!exit_status_ && !(exit = shell.wait_for({}))) tick();
  if (!exit) {
    ::kill(-shell.pid(), SIGKILL);
    return false;
  }
  note_changes(false, false);
  if (exit->status != 0) print_error(fmt::format("ovid: the build has failed: {}\n", exit->text));
  return exit->status == 0;
}

/// Returns null if the code does not load, which the child has explained, or has changed again.
std::unique_ptr<WatchedGrid> Watcher::load() {
  std::vector<std::string> command{"ovid", "grid", options_.file, "--masters",
                                   std::to_string(options_.master_port)};
  if (!options_.terminal.empty()) command.insert(command.end(), {"--terminal", options_.terminal});
  if (options_.restart) command.emplace_back("--restart");
  if (options_.fresh && !has_started_) command.emplace_back("--fresh");
  if (!options_.run_options.empty()) command.emplace_back("--");
  command.insert(command.end(), options_.run_options.begin(), options_.run_options.end());
  auto next = std::make_unique<WatchedGrid>(command);
  const Clock::time_point overdue = Clock::now() + kUsualLoadMax;
  const auto supersedes = [&](const std::string& path) {
    return sources_.is_in_program(path) || Clock::now() > overdue;
  };
  for (; !exit_status_ && std::ranges::none_of(pending_, supersedes); tick()) {
    next->receive();
    if (next->files()) return next;
    if (const auto exit = next->process().wait_for({})) {
      if (exit->signal != 0)
        print_error(fmt::format("ovid: the code has crashed: {}\n", exit->text));
      if (exit->status == kGridUsageError && !has_started_) exit_status_ = kGridUsageError;
      break;
    }
  }
  return nullptr;
}

void Watcher::replace_grid(std::unique_ptr<WatchedGrid> next) {
  if (grid_) {
    grid_->send(WatchMessage::Kill);
    grid_->process().wait_for(kKilledGridExitMax);
  }
  if (has_started_) {
    std::string cause = edited_.empty() ? "" : shown(*edited_.begin());
    if (edited_.size() > 1) cause += " and " + base::counted(edited_.size() - 1, "other file");
    print_error(fmt::format("ovid: {}restarting\n", cause.empty() ? "" : cause + " changed; "));
  }
  grid_ = std::move(next);
  grid_->send(has_started_ && !edited_.contains(file_) ? WatchMessage::Resume
                                                       : WatchMessage::Start);
  edited_.clear();
  has_lost_box_ = false;
  has_started_ = needs_review_ = true;
}

/// An executable is known from the service file alone, even if it has never been loaded.
void Watcher::watch_program() {
  std::set<std::string> paths{file_};
  for (const auto& [path, hash] : loaded_) paths.insert(path);
  std::string text;
  if (read_file(file_, text).empty())
    for (const config::Configuration& service : parse_applied({as_utf8(text)}))
      for (const auto& [id, agent] : service.agents)
        if (const std::string_view prefix = workers::kWorkerPrefix; agent.type.starts_with(prefix))
          paths.insert(
              (code_directory(file_) / agent.type.substr(prefix.size())).lexically_normal());
  sources_.set_program(std::move(paths), loaded_);
}

void Watcher::review() {
  const auto goes_on = [this] {
    tick(true);
    // A command of the review may have failed on a half-written file.
    while (sources_.is_program_changing() && pending_.empty() && !exit_status_) tick(true);
    return pending_.empty() && needs_review_ && !exit_status_;
  };
  const auto is_local = [this] { return !grid_->has_reported(WatchMessage::HasRemoteBoxes); };
  if (review_restart({options_.file, goes_on, is_local})) needs_review_ = false;
}

/// Waits for a moment, and attends to signals, the grid and the files.
void Watcher::tick(bool is_idle) {
  pollfd signal{signals_.descriptor(), POLLIN, 0};
  if (poll(&signal, 1, kWatcherTickMs) > 0 && signals_.end_node(stream_)) exit_status_ = 0;
  if (exit_status_) return;
  if (grid_) check_grid();
  if (Clock::now() >= scan_at_) note_changes(true, is_idle);
}

void Watcher::note_changes(bool debounces, bool is_idle) {
  using Kind = SourceChanges::Change::Kind;
  const Clock::time_point began = Clock::now();
  const std::vector<SourceChanges::Change> changes = sources_.poll(debounces);
  for (const auto& [path, kind] : changes) {
    const bool is_edit = kind != Kind::Touched && sources_.is_in_program(path);
    if (is_edit) edited_.insert(path);
    // A new file may satisfy an optional import. After an error, any save is worth a try.
    if (kind == Kind::Touched
            ? is_broken_ && is_idle
            : is_edit || kind == Kind::Added || is_broken_ || !options_.build.empty())
      pending_.insert(path);
  }
  const Clock::duration pause =
      changes.empty() ? (Clock::now() - began) * kScanShare : Clock::duration{};
  scan_at_ = Clock::now() + std::max<Clock::duration>(kScanIntervalMin, pause);
}

void Watcher::check_grid() {
  const auto exit = grid_->process().wait_for({});
  grid_->receive();
  const bool has_lost_box = grid_->has_reported(WatchMessage::BoxExited);
  if (exit && exit->status == 0 && !has_lost_box) {
    exit_status_ = 0;
  } else if (exit || (has_lost_box && !has_lost_box_)) {
    is_broken_ = has_lost_box_ = true;
    needs_review_ = false;
    if (exit)
      print_error("ovid: no box is running; waiting for the next change\n");
    else if (!options_.restart)
      print_error("ovid: the next change restarts all boxes\n");
  }
  if (exit) grid_.reset();
}

int Watcher::stop() {
  if (grid_) grid_->send(WatchMessage::Stop);
  while (grid_ && !grid_->process().wait_for(std::chrono::milliseconds(kWatcherTickMs)))
    if (signals_.end_node(stream_)) grid_->send(WatchMessage::Kill);
  return *exit_status_;
}

}  // namespace

int watch_grid(const GridOptions& options) {
  return Watcher(options).run();
}

}  // namespace ovid::app
