#include "platform/disk/durable_log.hpp"

#include <chrono>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "platform/disk/reserve_file.hpp"
#include "platform/disk/writer.hpp"

namespace ovid::disk {
namespace {

base::Time steady_now() {
  return base::Time(std::chrono::steady_clock::now().time_since_epoch());
}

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
      commit_{open(identity, salt, settings, inspect), steady_now()},
      worker_(folder_) {}

DurableLog::~DurableLog() {
  worker_.reset();
  if (failed_) return;
  try {
    Writer(folder_).carry_out(commit_.closing_plan());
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
  remove_reserve(folder_);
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

void DurableLog::go_on() {
  if (failed_) return;
  if (auto work = commit_.next_work(steady_now())) worker_->begin(std::move(*work));
}

std::optional<DurableLog::News> DurableLog::take_news() {
  std::optional<News> news;
  if (auto outcome = worker_->take_outcome()) {
    if (std::holds_alternative<Worker::PlanDone>(*outcome)) {
      news = commit_.plan_done(steady_now());
    } else if (const auto* file = std::get_if<FileBytes>(&*outcome)) {
      if (const auto refusal = commit_.file_read({file->name, file->view()}, steady_now()))
        news = Failed{text_of(folder_, *refusal)};
    } else {
      news = std::get<Failed>(std::move(*outcome));
    }
    failed_ = news && std::holds_alternative<Failed>(*news);
  }
  go_on();
  return news;
}

}  // namespace ovid::disk
