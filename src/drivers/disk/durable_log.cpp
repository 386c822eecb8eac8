#include "drivers/disk/durable_log.hpp"

#include <utility>

#include <fmt/format.h>

#include "core/base/cannot_start.hpp"
#include "drivers/disk/writer.hpp"

namespace ovid::disk {
namespace {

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

DurableLog::DurableLog(Folder folder, const store::Identity& identity, std::uint64_t salt,
                       const store::Settings& settings)
    : folder_(std::move(folder)), commit_(open(identity, salt, settings)), worker_(folder_) {}

store::Log DurableLog::open(const store::Identity& identity, std::uint64_t salt,
                            const store::Settings& settings) {
  std::vector<FileBytes> files = folder_.read_all();
  auto opened = store::open(identity, views_of(files), settings, salt);
  if (const auto* refusal = std::get_if<store::Refusal>(&opened))
    throw base::CannotStart(text_of(folder_, *refusal));
  auto& [contents, plan, log] = std::get<store::Opened>(opened);
  Writer(folder_).carry_out(plan);
  recovered_ = {std::move(files), std::move(contents)};
  return std::move(log);
}

void DurableLog::sync(std::uint64_t number) {
  commit_.sync(number);
  go_on();
}

void DurableLog::go_on() {
  if (failed_ || activity_ != Activity::Idle) return;
  std::optional<store::Work> work = commit_.next_work();
  if (!work && removals_.empty()) return;
  activity_ = work ? Activity::Committing : Activity::Removing;
  if (!work) work = store::Plan();
  if (auto* plan = std::get_if<store::Plan>(&*work)) spread_removals(*plan);
  worker_.begin(std::move(*work));
}

/// A large checkpoint frees hundreds of segments, and removing them all at once would stall the
/// next commit. Recovery removes those that are left.
void DurableLog::spread_removals(store::Plan& plan) {
  for (; !plan.empty() && std::holds_alternative<store::RemoveFile>(plan.back()); plan.pop_back())
    removals_.push_back(std::move(plan.back()));
  if (removals_.empty()) return;
  plan.push_back(std::move(removals_.back()));
  removals_.pop_back();
}

std::optional<DurableLog::News> DurableLog::take_news() {
  auto outcome = worker_.take_outcome();
  if (!outcome) return std::nullopt;
  std::optional<News> news;
  if (std::holds_alternative<Worker::PlanDone>(*outcome)) {
    if (activity_ == Activity::Committing) news = commit_.plan_done();
  } else if (const auto* file = std::get_if<FileBytes>(&*outcome)) {
    if (const auto refusal = commit_.file_read({file->name, file->view()}))
      news = Failed{text_of(folder_, *refusal)};
  } else {
    news = std::get<Failed>(std::move(*outcome));
  }
  activity_ = Activity::Idle;
  failed_ = news && std::holds_alternative<Failed>(*news);
  go_on();
  return news;
}

}  // namespace ovid::disk
