#include "app/commands/operate/restore_source.hpp"

#include <algorithm>
#include <array>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string_view>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "agents/entities/images.hpp"
#include "agents/kinds/service_spec.hpp"
#include "agents/legacy_json/interface.hpp"
#include "app/commands/operate/backup_salvage.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/disk/durable_log.hpp"
#include "platform/disk/loaded_store.hpp"
#include "replication/cluster/layout/settings.hpp"
#include "replication/cluster/machine/quarantine.hpp"
#include "replication/config/kind_loader.hpp"
#include "replication/config/registry.hpp"
#include "replication/config/topology.hpp"
#include "runtime/operator/health.hpp"
#include "runtime/operator/salvage/sources.hpp"
#include "runtime/server/node/box_directory.hpp"
#include "runtime/server/options/configuration_file.hpp"

namespace ovid::app {
namespace {

/// `ovid restore` replays logged calls in its own process, so one that has killed or hung a box
/// does the same to it. While a reporter exists, it names the call when a signal ends the process.
/// Only one may exist at a time.
class FatalCallReporter {
 public:
  FatalCallReporter();
  ~FatalCallReporter();
  FatalCallReporter(const FatalCallReporter&) = delete;
  FatalCallReporter& operator=(const FatalCallReporter&) = delete;

  /// The replay must keep it up to date.
  static std::shared_ptr<cluster::DeathRecord> record();

 private:
  std::map<int, struct sigaction> replaced_;
};

cluster::DeathRecord replay_record;

void report_fatal_call(int signal) {
  constexpr std::string_view kText =
      "ovid: ended during a logged call; if that call crashes or never returns, add its name to "
      "--skip-call: ";
  constexpr std::size_t kDigits = 16;
  if (std::uint64_t name = replay_record.running_call; name != 0) {
    std::array<char, kText.size() + kDigits + 1> line{};
    kText.copy(line.data(), kText.size());
    for (std::size_t i = kDigits; i > 0; --i, name /= 16)
      line[kText.size() + i - 1] = "0123456789abcdef"[name % 16];
    line.back() = '\n';
    [[maybe_unused]] const auto written = ::write(STDERR_FILENO, line.data(), line.size());
  }
  raise(signal);  // which now has its default action
}

FatalCallReporter::FatalCallReporter() {
  struct sigaction action {};
  action.sa_handler = report_fatal_call;
  action.sa_flags = static_cast<int>(SA_RESETHAND);
  for (const int signal : {SIGINT, SIGTERM, SIGABRT, SIGSEGV, SIGBUS, SIGFPE}) {
    struct sigaction before {};
    sigaction(signal, nullptr, &before);
    if (before.sa_handler == SIG_DFL) sigaction(signal, &action, &replaced_[signal]);
  }
}

FatalCallReporter::~FatalCallReporter() {
  for (const auto& [signal, action] : replaced_) sigaction(signal, &action, nullptr);
}

std::shared_ptr<cluster::DeathRecord> FatalCallReporter::record() {
  return {std::shared_ptr<void>(), &replay_record};
}

constexpr const char* kSkipNeedsLog = "--skip-call needs the directories of a service's boxes";

/// The directory of a box. The values are views into the files.
struct Survivor {
  disk::LoadedStore loaded;  // gets its contents only if it is of a JSON configuration
  salvage::Directory directory{};

  bool is_of_service() const {
    const store::Salvage& found = directory.salvaged;
    if (!found.identity.agents.empty()) return is_service_store(found.identity);
    return found.agents.lower_bound({agent::kFirstStream}) != found.agents.end();
  }
};

void warn_of_loss(const std::string& text) {
  print_error(fmt::format("warning: {}\n", base::on_one_line(text)));
}

void warn_of_losses(const salvage::Report& report) {
  for (const std::string& warning : report.warnings) warn_of_loss(warning);
}

Survivor read_survivor(const disk::Folder& folder) {
  Survivor survivor{{folder.path(), read_store_files(folder, disk::Unreadable::Zeros)}};
  salvage::Directory& read = survivor.directory =
      salvage::read_directory(folder.path(), disk::views_of(survivor.loaded.files));
  if (read.refusal && !read.refusal->is_damage) disk::refuse(folder, *read.refusal);
  if (!read.refusal && !read.intact && is_box_directory(folder.path()))
    read.refusal = {"the log is missing"};
  return survivor;
}

/// The box of a service may keep running, because the restore needs its grid. A read that races
/// with it yields a prefix of its log, or fails verification and is repeated.
Survivor load_survivor(const std::string& path) {
  disk::Folder folder(path);
  const auto process = folder.lock(disk::Access::Read);
  if (!process) return read_survivor(folder);
  if (!is_box_directory(path))
    throw base::CannotStart(disk::in_use(path, *process) + "; stop it first");
  std::string error;
  for (int attempt = 0; attempt < 3; ++attempt) try {
      Survivor survivor = read_survivor(folder);
      if (!survivor.directory.refusal) return survivor;
      error = path + ": " + survivor.directory.refusal->why;
    } catch (const std::system_error& failure) {
      error = failure.what();
    }
  throw base::CannotStart(error + "; its box is running, so stop it and restore from a copy");
}

const std::string& source_agent(const OperatorOptions& options) {
  return options.from_agent.empty() ? options.agent : options.from_agent;
}

std::string target_type(const OperatorOptions& options) {
  const auto file = read_configuration(options.file, options.kinds);
  const auto* service = std::get_if<config::Configuration>(&file);
  if (!service) throw base::CannotStart("cannot use " + options.file);
  for (const auto& [id, plan] : service->agents)
    if (plan.name == options.agent) return plan.type;
  throw base::CannotStart(fmt::format("{} has no agent {}", options.file, options.agent));
}

/// For each agent, its last intact checkpoint and the values up to the next loss.
store::Contents intact_prefix(const store::Salvage& salvage) {
  store::Contents contents{salvage.identity};
  for (const auto& [number, found] : salvage.agents) {
    store::AgentValues& values = contents.agents[number];
    bool has_gap = false;
    for (const store::Salvaged& each : found) {
      if (each.bytes && each.is_checkpoint) {
        values = {store::Value{each.number, 0, *each.bytes}, {}};
        has_gap = false;
      } else if (has_gap |= !each.bytes; !has_gap) {
        values.appended.push_back({each.number, 0, *each.bytes});
      }
    }
  }
  return contents;
}

Backup salvage_json(Survivor& survivor, const OperatorOptions& options) {
  disk::LoadedStore& loaded = survivor.loaded;
  const salvage::Directory& directory = survivor.directory;
  loaded.contents = directory.intact ? *directory.intact : intact_prefix(directory.salvaged);
  if (directory.refusal)
    warn_of_loss(loaded.path + ": the writes from the first damaged one on are missing");
  const std::string type = target_type(options);
  const store::AgentValues values = compat::stored_values(loaded, type, options.from_agent);
  cluster::Image image{{agent::SlotRange{}}, values.checkpoint.has_value()};
  if (values.checkpoint)
    image.values.push_back(base::Bytes::of(std::string(values.checkpoint->bytes)));
  for (const store::Value& each : values.appended)
    image.values.push_back(base::Bytes::of(std::string(each.bytes)));
  return {{.type = type}, {std::move(image)}};
}

salvage::Remainder remainder_of(const std::string& type, const OperatorOptions& options) {
  using salvage::Remainder;
  if (type == config::kStoreProtocol) return Remainder::Keys;
  const auto file = read_configuration(options.file, options.kinds);
  const cluster::Spec spec = spec_of(std::get<config::Configuration>(file), options.kinds);
  const cluster::Logging logging = spec.agents.at(options.agent).logging;
  if (logging == cluster::Logging::Keyed) return Remainder::Pages;
  return logging == cluster::Logging::Effects ? Remainder::Prefix : Remainder::Nothing;
}

/// The shards of an application must agree on what they have sent each other.
void reconcile_shards(Backup& backup, const OperatorOptions& options) try {
  entities::LaneAudit lanes;
  for (const cluster::Image& image : backup.images) lanes.add({backup.load(image)});
  const std::string objection = lanes.objection();
  if (!objection.empty() && !options.salvage)
    throw base::CannotStart(objection + "; use a backup, or accept that with --salvage");
  if (objection.empty() && !backup.is_salvaged) return;
  for (const std::string& each : entities::repair_images(backup.images)) warn_of_loss(each);
  if (!objection.empty()) warn_of_loss(objection);
  backup.is_salvaged = true;
} catch (const base::CannotStart&) {
  throw;
} catch (const std::runtime_error& error) {
  throw base::CannotStart(std::string("the data is not that of an application: ") + error.what());
}

Backup read_or_salvage(const std::string& path, const OperatorOptions& options) try {
  // Repairs and other sources need all shards at hand.
  return read_backup(path, !options.salvage && options.sources.size() == 1);
} catch (const std::runtime_error& error) {
  if (!options.salvage || !std::filesystem::is_regular_file(path)) throw;
  const std::string type = target_type(options);
  Backup backup = salvage_backup(path, remainder_of(type, options));
  if (backup.images.empty() && backup.report.warnings.empty())
    throw base::CannotStart(path + " has no intact part of a backup");
  if (backup.header.type.empty())
    backup.header = {"(unknown)", "(unknown)", type, "an unknown time"};
  warn_of_loss(path + " is damaged; using its intact parts");
  warn_of_losses(backup.report);
  return backup;
}

Backup load_backup_source(const std::string& path, const OperatorOptions& options) {
  Backup backup = read_or_salvage(path, options);
  const BackupHeader& header = backup.header;
  print_error(base::on_one_line(fmt::format("{}: agent {} of service {}, taken at {}", path,
                                            header.agent, header.service, header.taken_at)) +
              "\n");
  return backup;
}

/// Loads the code that replays the target's log, if it is not built in. That may start the command
/// again in Python. The other agents of the file need not be known to this program otherwise.
void load_target_code(const OperatorOptions& options) {
  if (!std::filesystem::is_regular_file(options.file)) return;  // A pipe can be read only once.
  const auto file = read_addresses(options.file, options.kinds);
  const auto* service = std::get_if<config::Configuration>(&file);
  if (!service) throw base::CannotStart("cannot use " + options.file);
  for (const auto& [id, plan] : service->agents)
    if (plan.name == options.agent) target_application(plan.type, options);
}

Backup salvage_service(const std::vector<salvage::Directory>& directories,
                       const OperatorOptions& options) try {
  const std::string& agent = source_agent(options);
  const FatalCallReporter reporter;
  salvage::SalvagedAgent found = salvage::salvage_agent(
      directories,
      {agent, kind_finder(options.kinds), options.skipped_calls, FatalCallReporter::record()});
  warn_of_losses(found.report);
  const bool is_damaged = std::ranges::any_of(
      directories, [](const salvage::Directory& each) { return each.refusal.has_value(); });
  if (found.type.empty())
    throw std::runtime_error(fmt::format(
        "no data of agent {}; {}see --from-agent", agent,
        is_damaged ? "the records that name it may be among the damaged ones, or else " : ""));
  if (const cluster::SlotSet missing = salvage::missing_slots(found.images);
      cluster::without(missing, found.retired) != missing)
    warn_of_loss(
        "some hash slots are only in shards that the grid has since retired or replaced, which are "
        "not used; for that older state, list only the directories from before that change");
  return {.header = {.type = found.type},
          .images = std::move(found.images),
          .report = std::move(found.report),
          .partial_imports = std::move(found.partial_imports)};
} catch (const std::runtime_error& error) {
  throw base::CannotStart(fmt::format("{}: {}", fmt::join(options.sources, ", "), error.what()));
}

Backup salvage_directories(const std::vector<std::string>& paths, const OperatorOptions& options) {
  std::list<Survivor> survivors;
  std::vector<salvage::Directory> stores;
  std::optional<Backup> json;  // the first intact one, or else the largest
  bool is_damaged = false;
  for (const std::string& path : paths) {
    if (!std::filesystem::is_directory(path))
      throw base::CannotStart(path + " is not a directory; only the last source may be a backup");
    print_error(fmt::format("reading {}\n", base::on_one_line(path)));
    Survivor& survivor = survivors.emplace_back(load_survivor(path));
    const std::optional<store::Refusal>& damage = survivor.directory.refusal;
    const bool is_intact = !damage;
    const bool has_identity = !survivor.directory.salvaged.identity.agents.empty();
    if (is_intact && !has_identity)
      throw base::CannotStart(path +
                              " has no readable store; expected the directory of one box, such as "
                              "ovid-data/NAME/BOX");
    if (damage) warn_of_loss(path + ": " + damage->why + "; using its intact parts");
    is_damaged |= !is_intact;
    if (survivor.is_of_service()) {
      stores.push_back(std::move(survivor.directory));
    } else if (has_identity && (!json || json->is_salvaged)) {
      Backup found = salvage_json(survivor, options);
      found.is_salvaged = !is_intact;
      if (!json || is_intact ||
          base::size_of(found.images[0].values) > base::size_of(json->images[0].values))
        json = std::move(found);
    }
  }
  if (json && !stores.empty())
    throw base::CannotStart("the directories belong to a service and to a JSON configuration");
  if (stores.empty() && !options.skipped_calls.empty()) throw base::CannotStart(kSkipNeedsLog);
  Backup all = json             ? *std::move(json)
               : stores.empty() ? Backup{{.type = target_type(options)}}
                                : salvage_service(stores, options);
  all.is_salvaged = is_damaged;
  return all;
}

/// With --salvage, the slots that no source has whole get what a move has left of them, or nothing.
void salvage_missing_slots(Backup& all, const OperatorOptions& options) {
  const std::size_t lacking = cluster::count_of(salvage::missing_slots(all.images));
  salvage::fill_missing_slots(all.images, std::exchange(all.partial_imports, {}));
  const cluster::SlotSet missing = salvage::missing_slots(all.images);
  const std::size_t partial = lacking - cluster::count_of(missing);
  const std::string lack = fmt::format("no {}data for {} of {} hash slots",
                                       partial > 0 ? "complete " : "", lacking, agent::kHashSlots);
  if (!options.salvage || all.images.empty()) {
    const std::string remedy = partial > 0 ? "keep what is left of them" : "leave them empty";
    throw base::CannotStart(lack +
                            "; list a surviving directory for every shard, or a backup last" +
                            (all.images.empty() ? "" : ", or " + remedy + " with --salvage"));
  }
  if (partial == 0)
    warn_of_loss(lack + "; they stay empty");
  else
    warn_of_loss(
        lack + "; using the part of a move that survives" +
        (missing.empty() ? "" : fmt::format(" for {}, and leaving the others empty", partial)));
  if (partial > 0 && target_application(all.header.type, options))
    warn_of_loss(
        "the entities from that move may lack their timers, sends, tasks, parked events and "
        "idempotency keys");
  if (!missing.empty()) all.images.push_back({missing});
  all.report.is_dropped_exact = false;
}

}  // namespace

Backup read_restore_source(const OperatorOptions& options) {
  std::vector<std::string> directories = options.sources;
  const std::string& last = options.sources.back();
  const bool has_backup = !std::filesystem::is_directory(last);
  if (has_backup) directories.pop_back();
  if (directories.empty() && !options.from_agent.empty())
    throw base::CannotStart(last + " is not a directory, as --from-agent requires");
  if (directories.empty() && !options.skipped_calls.empty()) throw base::CannotStart(kSkipNeedsLog);
  if (!directories.empty() || options.dry_run) load_target_code(options);
  Backup all = directories.empty() ? load_backup_source(last, options)
                                   : salvage_directories(directories, options);
  std::vector<cluster::Image> found = std::exchange(all.images, {});
  salvage::fill_missing_slots(all.images, std::move(found));
  cluster::SlotSet missing = salvage::missing_slots(all.images);
  if (has_backup && !directories.empty()) {
    Backup backup = load_backup_source(last, options);
    if (backup.header.type != all.header.type)
      throw base::CannotStart("the backup and the directories hold agents of different types");
    print_error(fmt::format("taking {} of {} hash slots from the backup\n",
                            cluster::count_of(missing), agent::kHashSlots));
    if (missing.empty()) warn_of_loss("the backup is not used, even if it is newer");
    if (!missing.empty()) all.report.add(backup.report);
    salvage::fill_missing_slots(all.images, std::move(backup.images));
    missing = salvage::missing_slots(all.images);
    all.is_salvaged |= backup.is_salvaged;
  }
  if (!missing.empty()) salvage_missing_slots(all, options);
  all.is_salvaged |= all.report.has_losses() || !options.skipped_calls.empty();
  if (all.is_salvaged) warn_of_loss(all.report.summary());
  if (target_application(all.header.type, options)) reconcile_shards(all, options);
  if (directories.empty()) return all;
  warn_of_loss(
      fmt::format("{} may be missing the latest acknowledged writes, and may contain writes that "
                  "were never acknowledged",
                  directories.size() == 1 ? "a single replica" : "these directories"));
  return all;
}

std::shared_ptr<entities::Application> target_application(const std::string& type,
                                                          const OperatorOptions& options) {
  if (!loader_of(options.kinds, type)) return nullptr;
  const auto file = read_configuration(options.file, options.kinds);
  if (const auto* service = std::get_if<config::Configuration>(&file))
    for (const auto& [id, plan] : service->agents)
      if (plan.name == options.agent && plan.type == type)
        return kind_of(options.kinds, plan).application;
  return nullptr;
}

void require_target_type(const Backup& backup, const OperatorOptions& options) {
  const std::string error = type_mismatch(backup.header.type, options.agent, target_type(options));
  if (!error.empty()) throw base::CannotStart(error);
}

}  // namespace ovid::app
