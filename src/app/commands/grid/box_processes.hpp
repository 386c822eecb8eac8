#pragma once
// The boxes of a configuration on this machine, as processes, and the person who looks after them.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "app/commands/grid/box_process.hpp"
#include "app/commands/grid/watched_grid.hpp"
#include "core/observe/stream.hpp"
#include "platform/cli/console.hpp"
#include "platform/os/signals.hpp"
#include "platform/zeromq/epoll.hpp"

namespace ovid::app {

/// Used on one thread.
class BoxProcesses {
 public:
  struct Plan {
    std::string name;
    std::vector<std::string> command;
    bool reads = false;  ///< one of its agents talks to a person
    /// What is typed for it may also be `start BOX LOSS`, `kill BOX` and `exit`, without a slash.
    bool controls = false;
    int master_port = 0;
    std::chrono::seconds drain{};  ///< for which it may wait for tasks before it stops
  };
  using Plans = std::vector<Plan>;

  /// Starts nothing yet. `terminal`: whose box gets what is typed, if any does. The signals are
  /// borrowed.
  BoxProcesses(const std::vector<Plan>& plans, std::optional<std::size_t> terminal, bool restart,
               Signals& signals);

  /// Polls `changed` for the boxes of a service, and starts those that are added. A box that was
  /// removed exits by itself.
  void follow(std::function<std::optional<Plans>()> changed);
  /// Lets the watcher end the boxes, and tells it if one exits. The link is borrowed.
  void submit_to(const WatcherLink& watcher);

  /// Starts all, and serves the person until a signal ends it or the box at the terminal has ended.
  /// If standard input is no terminal, also until a box cannot start. False if a box has failed,
  /// and nobody was there to see it.
  bool run();

 private:
  using Clock = std::chrono::steady_clock;
  struct Box {
    explicit Box(const Plan& plan)
        : name(plan.name), reads(plan.reads), controls(plan.controls), process(plan.command) {}
    const std::string name;
    bool reads;
    const bool controls;
    BoxProcess process;
    Clock::time_point started{};
    bool wanted = true;     // to be running
    bool essential = true;  // if it cannot start, the grid exits
    bool member = true;     // of the service
    Clock::time_point admitted{};
  };

  /// With further options, if there are any.
  void start(std::size_t box, const std::vector<std::string>& more = {});
  bool look();
  void hear_watcher();
  void update_members();
  void report(const std::string& text);
  void read(std::size_t box, BoxProcess::Output output);
  void read_last_words(std::size_t box);
  void bury(std::size_t box);
  void obey(std::string_view line);
  void command(std::string_view line);
  std::string overview() const;
  bool has_running() const;
  void signal_all(Clock::duration patience);
  void await_draining();
  void end_all();

  std::deque<Box> boxes_;
  std::optional<std::size_t> terminal_;
  const bool restart_;
  Signals& signals_;
  observe::Stream stream_;  // what signals mean, which nobody reads
  net::Epoll epoll_;
  std::unique_ptr<Console> console_;
  std::function<std::optional<Plans>()> changed_;
  const WatcherLink* watcher_ = nullptr;
  disk::Descriptor timer_;
  std::chrono::seconds drain_{};  // the longest of any plan so far
  bool edits_ = false;            // it is a terminal
  bool over_ = false;
  bool is_ending_ = false;
  bool kills_ = false;  // The boxes get no time to end.
  bool failed_ = false;
};

}  // namespace ovid::app
