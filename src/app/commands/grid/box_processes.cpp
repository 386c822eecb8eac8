#include "app/commands/grid/box_processes.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <utility>

#include <fmt/format.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "core/base/words.hpp"
#include "platform/cli/editing_console.hpp"
#include "platform/cli/results.hpp"
#include "platform/disk/folder.hpp"

namespace ovid::app {
namespace {

using Output = BoxProcess::Output;

constexpr std::uint64_t kSignals = ~std::uint64_t{0};
constexpr std::uint64_t kMembersDue = kSignals - 1;
constexpr std::uint64_t kWatcherMessage = kSignals - 2;
constexpr timespec kMembersInterval{0, 200'000'000};
/// A removed box lingers, so it may exit just after it has been added again.
constexpr std::chrono::seconds kLingeringMax{5};
/// A box that ends sooner than this after its start would do so again.
constexpr std::chrono::seconds kRestartAfter{1};
/// How long boxes may take to end.
constexpr std::chrono::seconds kEndingMax{3};
/// A box that does not drain ends sooner than this. It ignores a second signal that comes sooner.
constexpr std::chrono::milliseconds kUsualEnding{1500};

std::uint64_t tag_of(std::size_t box, Output output) {
  return box * 2 + static_cast<std::uint64_t>(output);
}

std::string with_prefix(const std::string& name, std::string_view lines) {
  std::string text;
  while (!lines.empty()) {
    const std::size_t end = lines.find('\n') + 1;
    text += fmt::format("{} | {}", name, lines.substr(0, end));
    lines.remove_prefix(end);
  }
  return text;
}

}  // namespace

BoxProcesses::BoxProcesses(const std::vector<Plan>& plans, std::optional<std::size_t> terminal,
                           bool restart, Signals& signals)
    : boxes_(plans.begin(), plans.end()),
      terminal_(terminal),
      restart_(restart),
      signals_(signals) {
  const auto on_news = [this] { return look(); };
  console_ = make_editing_console(epoll_.descriptor(), on_news);
  edits_ = console_ != nullptr;
  if (!console_) console_ = std::make_unique<PlainConsole>(epoll_.descriptor(), on_news);
  epoll_.watch(signals_.descriptor(), kSignals);
  for (const Plan& plan : plans) drain_ = std::max(drain_, plan.drain);
}

void BoxProcesses::follow(std::function<std::optional<Plans>()> changed) {
  changed_ = std::move(changed);
  timer_ = disk::Descriptor(timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK));
  const itimerspec period{kMembersInterval, kMembersInterval};
  if (timerfd_settime(timer_.number(), 0, &period, nullptr) != 0) disk::fail("create a timer");
  epoll_.watch(timer_.number(), kMembersDue);
}

void BoxProcesses::submit_to(const WatcherLink& watcher) {
  watcher_ = &watcher;
  epoll_.watch(watcher.descriptor(), kWatcherMessage);
}

void BoxProcesses::hear_watcher() {
  while (const auto message = watcher_->receive()) {
    kills_ = kills_ || message == WatchMessage::Kill;
    over_ = over_ || kills_ || !is_ending_;
  }
}

void BoxProcesses::update_members() {
  const auto plans = changed_ ? changed_() : std::nullopt;
  if (!plans) return;
  for (const Plan& plan : *plans) {
    drain_ = std::max(drain_, plan.drain);
    if (std::ranges::count(boxes_, plan.name, &Box::name) == 0)
      boxes_.emplace_back(plan).member = false;
  }
  for (std::size_t i = 0; i < boxes_.size(); ++i) {
    Box& box = boxes_[i];
    const auto plan = std::ranges::find(*plans, box.name, &Plan::name);
    const bool was_member = std::exchange(box.member, plan != plans->end());
    box.reads = box.member && plan->reads;
    if (was_member || !box.member) continue;
    box.essential = false;
    if (box.process.runs()) {
      box.admitted = Clock::now();
    } else {
      report(box.name + " was added; starting it\n");
      start(i);
    }
  }
}

void BoxProcesses::report(const std::string& text) {
  edits_ ? console_->print(text) : print_error(text);
}

bool BoxProcesses::run() {
  for (std::size_t i = 0; i < boxes_.size(); ++i) start(i);
  if (edits_) console_->print(overview() + "/help lists commands\n");
  while (!over_) {
    const auto line = console_->read_line();
    if (!line) break;
    obey(*line);
  }
  if (!over_ && terminal_) {
    boxes_[*terminal_].wanted = false;
    boxes_[*terminal_].process.end_input();
    over_ = !boxes_[*terminal_].process.runs();
  }
  while (!over_ && console_->wait_for_news(Clock::time_point::max())) {
  }
  end_all();
  return !failed_ && !console_->lost_piped_input();
}

void BoxProcesses::start(std::size_t box, const std::vector<std::string>& more) {
  Box& started = boxes_[box];
  started.process.start(more);
  if (changed_ && started.started != Clock::time_point{}) started.essential = false;
  started.started = Clock::now();
  started.wanted = true;
  for (const Output each : {Output::Results, Output::Log})
    epoll_.watch(started.process.descriptor(each), tag_of(box, each));
}

/// False if there is nothing left to do.
bool BoxProcesses::look() {
  const std::vector<std::uint64_t> ready = epoll_.ready();
  for (const std::uint64_t tag : ready) {
    if (tag == kSignals) {
      over_ = over_ || signals_.end_node(stream_);
    } else if (tag == kWatcherMessage) {
      hear_watcher();
    } else if (tag == kMembersDue) {
      std::uint64_t expirations = 0;
      if (::read(timer_.number(), &expirations, sizeof expirations) > 0) update_members();
    } else {
      read(tag / 2, static_cast<Output>(tag % 2));
    }
  }
  return !over_;
}

void BoxProcesses::read(std::size_t box, Output output) {
  Box& from = boxes_[box];
  const std::string lines = from.process.take_lines(output);
  const bool is_plain = terminal_ == box && output == Output::Results;
  const std::string text = is_plain ? lines : with_prefix(from.name, lines);
  if (output == Output::Log && !edits_) {
    print_error(text);
  } else if (!text.empty()) {
    console_->print(text);
  }
  const bool is_over = from.process.is_over(Output::Results) && from.process.is_over(Output::Log);
  if (is_over && from.process.runs()) bury(box);
}

void BoxProcesses::read_last_words(std::size_t box) {
  for (const Output each : {Output::Results, Output::Log}) read(box, each);
}

/// After the end of a process.
void BoxProcesses::bury(std::size_t box) {
  Box& ended = boxes_[box];
  const auto [status, how, signal] = ended.process.reap();
  const bool lived = Clock::now() - ended.started >= kRestartAfter;
  const bool removed = status == 0 && !ended.member;
  const bool readmitted = status == 0 && Clock::now() - ended.admitted < kLingeringMax;
  const bool again = (restart_ || readmitted) && ended.wanted && lived && !removed;
  if (terminal_ == box && !ended.wanted) {
    over_ = true;  // its person has left
  } else {
    report(fmt::format("{} exited: {}{}\n", ended.name, how, again ? "; restarting" : ""));
    if (watcher_ && ended.member) watcher_->send(WatchMessage::BoxExited);
  }
  if (again) start(box);
  const bool matters = status.value_or(0) != 0 && !edits_ && !again;
  failed_ = failed_ || matters;
  over_ = over_ || (matters && !lived && ended.essential);
  over_ = over_ || !has_running();
}

void BoxProcesses::obey(std::string_view line) {
  if (line.starts_with('/') && !line.starts_with("//")) return command(line.substr(1));
  if (line.starts_with('/')) line.remove_prefix(1);
  if (!terminal_) return console_->discard("no local box has an interactive agent\n");
  Box& box = boxes_[*terminal_];
  if (box.controls && line == "exit") {
    over_ = true;
    return;
  }
  if (box.controls && (line.starts_with("start ") || line.starts_with("kill ")))
    return command(line);
  if (!box.process.runs() || !box.process.type(line))
    console_->discard(fmt::format("{} is not reading input\n", box.name));
}

void BoxProcesses::command(std::string_view line) {
  const auto [verb, rest] = base::first_word(line);
  const auto [name, loss] = base::first_word(rest);
  if (verb == "up") return console_->print(overview());
  const bool is_known = verb == "start" || verb == "restart" || verb == "kill" || verb == "to";
  if (!is_known) {
    return console_->print(
        "/up            list the boxes and their state\n"
        "/kill BOX      kill a box with SIGKILL; BOX is its name, address or port\n"
        "/start BOX     start a box; an optional number sets its message loss rate\n"
        "/restart BOX   kill a box and start it again\n"
        "/to BOX        send further input to this box\n"
        "A line that begins with // is sent with one slash.\n");
  }
  const auto found = std::find_if(boxes_.begin(), boxes_.end(), [name = name](const Box& each) {
    return each.name == name || (!name.empty() && each.name.ends_with(fmt::format(":{}", name)));
  });
  if (found == boxes_.end())
    return console_->print(fmt::format("unknown box {}\n{}", name, overview()));
  const auto box = static_cast<std::size_t>(found - boxes_.begin());
  if (found->process.ends_within({})) read_last_words(box);  // nobody has noticed its end yet
  if (verb == "to") {
    if (!found->reads) return console_->print(found->name + " has no interactive agent\n");
    terminal_ = box;
    return;
  }
  if (verb != "start" && found->process.runs()) {
    found->wanted = verb == "restart";
    found->process.send_signal(SIGKILL);
    found->process.reap();
    read_last_words(box);
  }
  if (verb == "kill") return;
  if (found->process.runs()) return console_->print(found->name + " is already running\n");
  start(box, loss.empty() ? std::vector<std::string>()
                          : std::vector<std::string>{"--loss", std::string(loss)});
}

std::string BoxProcesses::overview() const {
  std::string text;
  for (const Box& each : boxes_) {
    if (!each.member && !each.process.runs()) continue;
    const bool is_terminal = terminal_ && &boxes_[*terminal_] == &each;
    text += fmt::format("{} {}{}\n", each.name, each.process.runs() ? "is running" : "is stopped",
                        is_terminal ? " and receives input" : "");
  }
  return text;
}

bool BoxProcesses::has_running() const {
  return std::ranges::any_of(boxes_, [](const Box& each) { return each.process.runs(); });
}

void BoxProcesses::signal_all(Clock::duration patience) {
  for (const Box& each : boxes_) each.process.send_signal(kills_ ? SIGKILL : SIGTERM);
  const Clock::time_point end = Clock::now() + patience;
  for (std::size_t i = 0; i < boxes_.size(); ++i) {
    if (!boxes_[i].process.ends_within(end - Clock::now())) continue;
    boxes_[i].process.reap();
    // An application's exit handlers may have printed or failed.
    if (drain_.count() > 0 && !kills_) read_last_words(i);
  }
}

/// Shows the output of the boxes until they have ended, or another signal arrives.
void BoxProcesses::await_draining() {
  report(fmt::format(
      "ovid: waiting up to {} s for running tasks, so that they are not repeated; a second Ctrl-C "
      "stops at once\n",
      drain_.count()));
  changed_ = nullptr;
  terminal_.reset();
  for (Box& each : boxes_) each.wanted = each.essential = false;
  over_ = false;
  const Clock::time_point end = Clock::now() + drain_;
  while (console_->wait_for_news(end)) {
  }
}

void BoxProcesses::end_all() {
  is_ending_ = true;
  if (drain_.count() > 0 && !kills_) {
    signal_all(kUsualEnding);
    if (has_running()) await_draining();
  }
  signal_all(kEndingMax);
}

}  // namespace ovid::app
