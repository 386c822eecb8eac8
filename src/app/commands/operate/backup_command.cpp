#include "app/commands/operate/backup_command.hpp"

#include <chrono>
#include <ctime>
#include <map>
#include <set>

#include "operator/changes.hpp"
#include "operator/image_chunks.hpp"
#include <fmt/chrono.h>
#include <fmt/format.h>

#include "app/commands/operate/backup_file.hpp"
#include "app/commands/operate/progress.hpp"
#include "cli/results.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "drivers/net/now.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::seconds kBackupRetryLimit{40};
constexpr std::chrono::seconds kBackupKeepAliveInterval{5};

/// Its steps return a transient error, or an empty string.
struct BackupAttempt {
  GridClient& grid;
  std::uint64_t transfer = 0;
  std::map<cluster::GroupId, std::string> leaders{};
  std::uint64_t bytes = 0;

  std::string find_leaders(const Survey& survey, const std::string& agent);
  std::string take_images();
  std::string download(BackupWriter& file);
};

std::string BackupAttempt::find_leaders(const Survey& survey, const std::string& agent) {
  if (survey.layout.grid == 0) return survey.obstacle();
  for (const auto& [group, plan] : survey.layout.groups) {
    if (plan.agent != agent || plan.slots.empty()) continue;
    const auto leader = cluster::leader_of(survey.reports, group);
    if (!leader) return survey.health().group_outage(group);
    leaders[group] = survey.layout.box_name(*leader);
  }
  return survey.health().unknown_agent(agent);
}

/// All images are taken before the first is downloaded, so that they are close in time.
std::string BackupAttempt::take_images() {
  std::vector<cluster::Image> images;
  for (const auto& [group, box] : leaders) {
    const auto [reply, error] = grid.ask(box, rpc::BeginBackup{transfer, group});
    if (!reply) return fmt::format("box {}: {}", box, error);
    images.push_back({reply->slots});
    bytes += reply->bytes;
  }
  return partition_all_slots(images) ? "" : "hash slots are moving between shards";
}

std::string BackupAttempt::download(BackupWriter& file) {
  std::set<std::string> boxes;
  for (const auto& [group, box] : leaders) boxes.insert(box);
  base::Time kept_alive = net::now();
  ProgressLog progress;
  std::uint64_t done = 0;
  for (auto shard = leaders.begin(); shard != leaders.end();) {
    if (net::now() > kept_alive + kBackupKeepAliveInterval) {
      for (const std::string& box : boxes)
        grid.send(box, rpc::Download{transfer, 0}, GridClient::kRequestTimeout);
      kept_alive = net::now();
    }
    const auto [chunk, error] = grid.ask(shard->second, rpc::Download{transfer, shard->first});
    if (!chunk) return fmt::format("box {}: {}", shard->second, error);
    if (chunk->empty()) {
      ++shard;
      continue;
    }
    if (!is_intact_chunk(*chunk)) return fmt::format("box {}: checksum mismatch", shard->second);
    file.append(*chunk);
    progress.show_bytes("downloading", done += chunk->size(), bytes);
  }
  return {};
}

}  // namespace

int run_backup(const OperatorOptions& options) {
  GridClient grid(options.file, options.key);
  BackupWriter file(options.output);
  Survey survey = find_grid(grid);
  if (const std::string error = BackupAttempt{grid}.find_leaders(survey, options.agent);
      !error.empty())
    throw base::CannotStart(error);
  if (survey.layout.spec.agents.at(options.agent).logging == cluster::Logging::None)
    throw base::CannotStart(options.agent + " has no durable state to back up");
  const std::uint64_t transfer = new_token();
  for (RetryBudget retries(kBackupRetryLimit);;) {
    BackupAttempt attempt{grid, transfer};
    std::string error = attempt.find_leaders(survey, options.agent);
    if (error.empty()) error = attempt.take_images();
    if (error.empty()) {
      const cluster::Spec& spec = survey.layout.spec;
      file.begin({spec.name, options.agent, spec.agents.at(options.agent).type,
                  fmt::format("{:%Y-%m-%dT%H:%M:%SZ}", fmt::gmtime(std::time(nullptr)))});
      error = attempt.download(file);
    }
    if (error.empty()) {
      file.commit();
      print_result(fmt::format("backed up {} to {}: {} in {}\n", options.agent,
                               base::on_one_line(options.output), format_size(attempt.bytes),
                               base::counted(attempt.leaders.size(), "shard")));
      return 0;
    }
    retries.failed(error);
    const cluster::Version before = survey.layout.version;
    survey = grid.survey();
    if (survey.layout.version > before) retries.reset();
  }
}

}  // namespace ovid::app
