#include "verify/sim/disk.hpp"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>
#include <variant>

#include "core/base/check.hpp"

namespace ovid::sim {
namespace {

constexpr std::size_t kSectorBytes = 512;
/// Removals need no sync, so a slow disk does not prolong them.
constexpr base::Duration kRemovalTime = std::chrono::microseconds(100);
constexpr std::uint64_t kEverywhere = std::numeric_limits<std::uint64_t>::max();

store::AgentNumber number_of(agent::AgentId agent) {
  return {agent.value};
}

/// After how many steps the values of a log's plan can be read: when they are written to a file
/// that has its name.
std::size_t readable_after(const store::Plan& plan) {
  const auto named = std::ranges::find_if(plan, [](const store::Step& step) {
    return std::holds_alternative<store::RenameFile>(step);
  });
  return named == plan.end() ? 1 : static_cast<std::size_t>(named - plan.begin()) + 1;
}

std::vector<store::File> views_of(const std::vector<std::pair<std::string, std::string>>& files) {
  std::vector<store::File> views;
  for (const auto& [name, bytes] : files) views.push_back({name, bytes});
  return views;
}

}  // namespace

std::optional<std::string> Disk::open() {
  const std::vector<store::File> files = folder_.files();
  if (!store::has_store(files)) return std::nullopt;
  for (const store::File& file : files) files_.emplace_back(file.name, file.bytes);
  const bool may_be_refused = damaged_ || tampered_;
  if (std::exchange(damaged_, false)) damage(files_);
  auto opened = store::open(identity_, views_of(files_), settings_, random_.next());
  if (auto* const refusal = std::get_if<store::Refusal>(&opened)) {
    base::check(may_be_refused, "a store that nothing has damaged opens after any crash");
    forget_process();
    return std::move(refusal->why);
  }
  auto& [contents, plan, log] = std::get<store::Opened>(opened);
  if (auto failure = carry_out(plan, plan.size())) {
    forget_process();
    return failure;
  }
  tampered_ = false;
  last_transaction_at_ = kEverywhere;  // the log knows what was there when it was opened
  last_file_.clear();
  recovered_ = std::move(contents);
  commit_.emplace(std::move(log), agenda_.now());
  return std::nullopt;
}

void Disk::damage(Files& files) {
  // Unfinished files mean nothing.
  std::erase_if(files, [](const auto& file) { return file.first.ends_with(".new"); });
  const std::size_t segments = files.size() - 1;  // the mark comes last
  if (segments == 0) return;
  const std::size_t index = random_.below(segments);
  std::string& bytes = files[index].second;
  const bool last = index + 1 == segments;
  const std::uint64_t end = last ? std::min(last_transaction_at_, bytes.size()) : bytes.size();
  if (end < kSectorBytes) return;
  const std::size_t begin = random_.below(end / kSectorBytes) * kSectorBytes;
  for (std::size_t i = begin; i < begin + kSectorBytes; ++i)
    bytes[i] = static_cast<char>(random_.next());
}

bool Disk::can_cut_log() const {
  std::string last;
  for (const store::File& file : folder_.files())
    if (store::segment_of(file.name)) last = file.name;
  return !last.empty() && last == last_file_;
}

void Disk::cut_log() {
  base::check(can_cut_log(), "the log has a tail");
  folder_.sync_all();  // no later power failure takes the mark back
  folder_.truncate(std::exchange(last_file_, {}), random_.below(last_transaction_at_ + 1));
  tampered_ = true;
  last_transaction_at_ = 0;
}

std::optional<std::string> Disk::checkpoint_of(agent::AgentId agent, bool of_copy) const {
  const std::vector<store::File> files = (of_copy ? copy_ : folder_).files();
  if (!store::has_store(files)) return std::nullopt;
  const auto read = store::read(files);
  const auto* const contents = std::get_if<store::Contents>(&read);
  const auto bytes =
      contents ? contents->values_of(number_of(agent)).checkpoint_bytes() : std::nullopt;
  return bytes ? std::optional<std::string>(*bytes) : std::nullopt;
}

void Disk::exchange_with_copy() {
  folder_.exchange_files(copy_);
  tampered_ = true;
  last_transaction_at_ = 0;
  last_file_.clear();
}

/// The log of a node that has kept nothing yet is made when it is needed.
store::GroupCommit& Disk::commit() {
  if (!commit_) {
    auto opened = store::open(identity_, {}, settings_, random_.next());
    auto& fresh = std::get<store::Opened>(opened);
    tampered_ = false;
    making_ = std::move(fresh.plan);
    commit_.emplace(std::move(fresh.log), agenda_.now());
  }
  return *commit_;
}

node::Recovery Disk::recover(agent::AgentId agent) {
  const store::AgentValues& values = recovered_.values_of(number_of(agent));
  return {values.checkpoint_bytes(), values.appended_bytes()};
}

std::vector<std::string> Disk::read_back(agent::AgentId agent, std::size_t part) {
  std::vector<std::string> values = commit().read_back(number_of(agent), part);
  if (!values.empty()) return values;
  base::check(!go_on(), "durable values can be read back");
  return commit().read_back(number_of(agent), part);
}

void Disk::append(agent::AgentId agent, std::string_view value) {
  commit().append(number_of(agent), value);
}

void Disk::checkpoint(agent::AgentId agent, std::string_view value) {
  commit().checkpoint(number_of(agent), value);
}

void Disk::sync(std::uint64_t number) {
  recovered_ = {};
  files_.clear();
  commit().sync(number);
  go_on();  // cannot fail: a file is read only after a sync
}

/// Reading takes no time. The steps of a plan are carried out when its time is over, or, if the
/// process ends before, some of them.
std::optional<std::string> Disk::go_on() {
  while (auto work = commit_->next_work(agenda_.now())) {
    if (auto* const plan = std::get_if<store::Plan>(&*work))
      begin(std::move(*plan));
    else if (auto failure = read(std::get<store::ReadFile>(*work).name))
      return failure;
  }
  return std::nullopt;
}

std::optional<std::string> Disk::read(const std::string& name) {
  const std::vector<store::File> files = folder_.files();
  const auto file = std::ranges::find(files, name, &store::File::name);
  base::check(file != files.end(), "the log knows its files");
  auto refusal = commit_->file_read(*file, agenda_.now());
  return refusal ? std::optional(std::move(refusal->why)) : std::nullopt;
}

void Disk::begin(store::Plan plan) {
  plan_ = std::move(plan);
  readable_after_ = making_.size() + readable_after(plan_);
  plan_.insert(plan_.begin(), std::make_move_iterator(making_.begin()),
               std::make_move_iterator(making_.end()));
  making_.clear();
  done_at_ = agenda_.now() + time_of_plan();
}

/// A sync of the mark takes no time, because a crash can only come before or after its one step.
base::Duration Disk::time_of_plan() {
  using Activity = store::GroupCommit::Activity;
  if (commit_->activity() == Activity::SyncingMark) return {};
  if (commit_->activity() == Activity::Removing) return kRemovalTime;
  return std::max(least_, random_.between(time_.min, time_.max));
}

std::optional<Disk::Done> Disk::report() {
  using Activity = store::GroupCommit::Activity;
  if (agenda_.now() < done_at()) return std::nullopt;
  std::optional<Done> done;
  do {
    const store::Plan plan = std::exchange(plan_, {});
    if (auto failure = carry_out(plan, plan.size())) return Done{.failure = std::move(*failure)};
    if (commit_->activity() == Activity::Committing) {
      const auto* const write = std::get_if<store::WriteBytes>(&plan.front());
      last_transaction_at_ = write ? write->offset : kEverywhere;
      last_file_ = write ? write->name : "";
    }
    if (const auto synced = commit_->plan_done(agenda_.now()))
      done = Done{synced->number, synced->values};
    if (auto failure = go_on()) return Done{.failure = std::move(*failure)};
  } while (commit_->activity() == Activity::SyncingMark);
  return done;
}

std::optional<std::string> Disk::carry_out(const store::Plan& plan, std::size_t steps) {
  for (std::size_t i = 0; i < steps; ++i)
    if (const auto failure = folder_.carry_out(plan[i], random_))
      return text_of(plan[i]) + ": " + std::string(*failure);
  return std::nullopt;
}

std::size_t Disk::crash() {
  std::size_t kept = 0;
  if (!plan_.empty()) {
    const std::size_t steps = random_.below(plan_.size() + 1);
    if (!carry_out(plan_, steps) && steps >= readable_after_) kept = commit_->under_way();
  }
  forget_process();
  return kept;
}

void Disk::forget_process() {
  commit_.reset();
  making_.clear();
  recovered_ = {};
  files_.clear();
  plan_.clear();
}

}  // namespace ovid::sim
