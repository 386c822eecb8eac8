#include "platform/disk/durable_log.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "platform/disk/writer.hpp"

namespace ovid::disk {
namespace {

/// Between syncs of the mark. On a slow disk they are rarer, and take a twentieth of its time.
constexpr std::chrono::nanoseconds kMarkIntervalMin = std::chrono::seconds(1);
constexpr std::chrono::nanoseconds kMarkIntervalMax = std::chrono::seconds(30);
constexpr int kMarkIntervalInSyncs = 20;

/// "<folder>/0000000001.log is damaged at byte 4096: ..."
std::string text_of(const Folder& folder, const store::Refusal& refusal) {
  return fmt::format("{}: {}", folder.path(), refusal.why);
}

}  // namespace

std::vector<store::File> views_of(const std::vector<FileBytes>& files) {
  std::vector<store::File> views;
  for (const FileBytes& each : files) views.push_back({each.name, each.view()});
  return views;
}

void refuse(const Folder& folder, const store::Refusal& refusal) {
  if (refusal.is_damage) throw DamagedStore(text_of(folder, refusal));
  throw base::CannotStart(text_of(folder, refusal));
}

DurableLog::DurableLog(Folder folder, const store::Identity& identity, std::uint64_t salt,
                       const store::Settings& settings, const Inspect& inspect)
    : folder_(std::move(folder)),
      commit_(open(identity, salt, settings, inspect)),
      worker_(folder_),
      mark_due_(Clock::now() + kMarkIntervalMin) {}

DurableLog::~DurableLog() {
  worker_.reset();
  if (failed_ || (!commit_.is_mark_unsynced() && activity_ != Activity::SyncingMark)) return;
  try {
    Writer(folder_).carry_out({commit_.sync_mark()});
  } catch (const std::system_error&) {  // the mark may lag, as after a crash
  }
}

void DurableLog::forget_recovered() {
  if (!mapped_) return;
  recovered_ = {};
  mapped_.reset();
}

store::Log DurableLog::open(const store::Identity& identity, std::uint64_t salt,
                            const store::Settings& settings, const Inspect& inspect) {
  auto opened = store::open(identity, mapped_.emplace(folder_).files(), settings, salt);
  if (const auto* refusal = std::get_if<store::Refusal>(&opened)) refuse(folder_, *refusal);
  auto& [contents, plan, log] = std::get<store::Opened>(opened);
  if (inspect) inspect(contents);
  Writer(folder_).carry_out(plan);
  recovered_ = std::move(contents);
  return std::move(log);
}

void DurableLog::sync(std::uint64_t number) {
  commit_.sync(number);
  go_on();
}

std::vector<std::string> DurableLog::read_back(store::AgentNumber agent, std::size_t part) {
  std::vector<std::string> values = commit_.read_back(agent, part);
  go_on();
  return values;
}

bool DurableLog::begin_mark_sync() {
  if (failed_ || activity_ != Activity::Idle || !commit_.is_mark_unsynced()) return false;
  const Clock::time_point now = Clock::now();
  if (now < mark_due_) return false;
  mark_due_ = now;
  activity_ = Activity::SyncingMark;
  worker_->begin(store::Plan{commit_.sync_mark()});
  return true;
}

void DurableLog::go_on() {
  if (failed_ || activity_ != Activity::Idle) return;
  std::optional<store::Work> work = commit_.next_work();
  if (!work && removals_.empty()) return;
  activity_ = work ? Activity::Committing : Activity::Removing;
  if (!work) work = store::Plan();
  if (auto* plan = std::get_if<store::Plan>(&*work)) spread_removals(*plan);
  worker_->begin(std::move(*work));
}

/// A large checkpoint frees hundreds of segments, and removing them all at once would stall the
/// next commit. Recovery removes those that are left. A plan removes as many files as it has
/// read, so that compaction does not fill the disk.
void DurableLog::spread_removals(store::Plan& plan) {
  for (; !plan.empty() && std::holds_alternative<store::RemoveFile>(plan.back()); plan.pop_back())
    removals_.push_back(std::move(plan.back()));
  for (auto count = std::max<std::size_t>(std::exchange(files_read_, 0), 1);
       count > 0 && !removals_.empty(); --count) {
    plan.push_back(std::move(removals_.back()));
    removals_.pop_back();
  }
}

std::optional<DurableLog::News> DurableLog::take_news() {
  auto outcome = worker_->take_outcome();
  if (!outcome) {
    begin_mark_sync();
    return std::nullopt;
  }
  if (activity_ == Activity::SyncingMark) {
    const Clock::time_point now = Clock::now();
    mark_due_ = now + std::clamp(kMarkIntervalInSyncs * (now - mark_due_), kMarkIntervalMin,
                                 kMarkIntervalMax);
  }
  std::optional<News> news;
  if (std::holds_alternative<Worker::PlanDone>(*outcome)) {
    if (activity_ == Activity::Committing) news = commit_.plan_done();
  } else if (const auto* file = std::get_if<FileBytes>(&*outcome)) {
    ++files_read_;
    if (const auto refusal = commit_.file_read({file->name, file->view()}))
      news = Failed{text_of(folder_, *refusal)};
  } else {
    news = std::get<Failed>(std::move(*outcome));
  }
  activity_ = Activity::Idle;
  failed_ = news && std::holds_alternative<Failed>(*news);
  if (!begin_mark_sync()) go_on();
  return news;
}

}  // namespace ovid::disk
