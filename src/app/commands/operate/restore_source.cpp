#include "app/commands/operate/restore_source.hpp"

#include <algorithm>
#include <filesystem>
#include <list>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "app/commands/operate/backup_salvage.hpp"
#include "cli/results.hpp"
#include "cluster/box/salvage.hpp"
#include "compat/json/interface.hpp"
#include "config/topology.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "core/store/recovery.hpp"
#include "drivers/disk/durable_log.hpp"
#include "drivers/disk/loaded_store.hpp"
#include "kinds/service_spec.hpp"
#include "operator/health.hpp"
#include "server/node/box_directory.hpp"
#include "server/options/configuration_file.hpp"

namespace ovid::app {
namespace {

/// The built-in store, whose canonical type is named like its protocol.
constexpr const char* kDivisibleType = config::kStoreProtocol;

/// The directory of a box. The values are views into the files.
struct Survivor {
  disk::LoadedStore loaded;  // without contents if it is damaged
  cluster::SalvagedStore salvaged{};
  std::string damage{};

  bool is_of_service() const {
    const store::Salvage& found = salvaged.contents;
    if (!found.identity.agents.empty()) return is_service_store(found.identity);
    return found.agents.lower_bound({agent::kFirstStream}) != found.agents.end();
  }
};

void warn_of_loss(const std::string& text) {
  print_error(fmt::format("warning: {}\n", base::on_one_line(text)));
}

Survivor read_survivor(const disk::Folder& folder) {
  Survivor survivor{{folder.path(), read_store_files(folder, disk::Unreadable::Zeros)}};
  const auto files = disk::views_of(survivor.loaded.files);
  if (!store::has_store(files)) {
    if (is_box_directory(folder.path())) survivor.damage = "the log is missing";
  } else if (auto read = store::read(files);
             const auto* refusal = std::get_if<store::Refusal>(&read)) {
    if (!refusal->is_damage) disk::refuse(folder, *refusal);
    survivor.damage = refusal->why;
  } else {
    survivor.loaded.contents = std::get<store::Contents>(std::move(read));
  }
  survivor.salvaged = {store::salvage(files), !survivor.damage.empty()};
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
      if (survivor.damage.empty()) return survivor;
      error = path + ": " + survivor.damage;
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
  if (!survivor.damage.empty()) {
    loaded.contents = intact_prefix(survivor.salvaged.contents);
    warn_of_loss(loaded.path + ": the writes from the first damaged one on are missing");
  }
  const std::string type = target_type(options);
  const store::AgentValues values = compat::stored_values(loaded, type, options.from_agent);
  cluster::Image image{{agent::SlotRange{}}, values.checkpoint.has_value()};
  if (values.checkpoint)
    image.values.push_back(base::Bytes::of(std::string(values.checkpoint->bytes)));
  for (const store::Value& each : values.appended)
    image.values.push_back(base::Bytes::of(std::string(each.bytes)));
  return {{.type = type}, {std::move(image)}};
}

Remainder remainder_of(const std::string& type, const OperatorOptions& options) {
  if (type == kDivisibleType) return Remainder::AnyValues;
  const auto file = read_configuration(options.file, options.kinds);
  const cluster::Spec spec = spec_of(std::get<config::Configuration>(file), options.kinds);
  return spec.agents.at(options.agent).logging == cluster::Logging::Effects ? Remainder::Prefix
                                                                            : Remainder::Nothing;
}

Backup read_or_salvage(const std::string& path, const OperatorOptions& options) try {
  return read_backup(path);
} catch (const std::runtime_error& error) {
  if (!options.salvage || !std::filesystem::is_regular_file(path)) throw;
  const std::string type = target_type(options);
  auto [backup, losses] = salvage_backup(path, remainder_of(type, options));
  if (backup.images.empty() && losses.empty())
    throw base::CannotStart(path + " has no intact part of a backup");
  if (backup.header.type.empty())
    backup.header = {"(unknown)", "(unknown)", type, "an unknown time"};
  warn_of_loss(path + " is damaged; using its intact parts");
  for (const std::string& loss : losses) warn_of_loss(loss);
  return std::move(backup);
}

Backup load_backup_source(const std::string& path, const OperatorOptions& options) {
  Backup backup = read_or_salvage(path, options);
  const BackupHeader& header = backup.header;
  print_error(base::on_one_line(fmt::format("{}: agent {} of service {}, taken at {}", path,
                                            header.agent, header.service, header.taken_at)) +
              "\n");
  return backup;
}

cluster::SlotSet common_slots(const cluster::SlotSet& left, const cluster::SlotSet& right) {
  return cluster::without(left, cluster::without(left, right));
}

/// A replica that missed the end of a move still claims slots that another shard has written to
/// since. The image that best matches each shard of the layout takes its slots from all others.
void prefer_latest_owners(std::vector<cluster::Image>& images, const cluster::Layout& layout,
                          const std::string& agent) {
  for (const auto& [id, plan] : layout.groups) {
    if (plan.agent != agent || plan.restored || images.empty()) continue;
    cluster::SlotSet owned = plan.slots;
    if (layout.move && layout.move->to == id) owned = cluster::with(owned, layout.move->slots);
    if (layout.move && layout.move->from == id)
      owned = cluster::without(owned, {layout.move->slots});
    const auto distance = [&owned, &planned = plan.slots](const cluster::Image& image) {
      return std::tuple(common_slots(image.slots, owned).empty(),
                        cluster::count_of(cluster::without(image.slots, owned)),
                        cluster::count_of(cluster::without(planned, image.slots)));
    };
    const cluster::Image& best = *std::ranges::min_element(images, {}, distance);
    for (cluster::Image& other : images)
      if (&other != &best)
        other.slots = cluster::without(other.slots, common_slots(best.slots, owned));
  }
}

Backup salvage_service(const std::vector<cluster::SalvagedStore>& stores,
                       const OperatorOptions& options) try {
  const std::string& agent = source_agent(options);
  cluster::SalvagedAgent found =
      cluster::salvage_agent(stores, agent, kind_finder(options.kinds), kDivisibleType);
  if (found.type.empty())
    throw std::runtime_error(fmt::format("no data of agent {}; see --from-agent", agent));
  for (const std::string& loss : found.losses) warn_of_loss(loss);
  prefer_latest_owners(found.images, found.layout, agent);
  return {{.type = found.type}, std::move(found.images)};
} catch (const std::runtime_error& error) {
  throw base::CannotStart(fmt::format("{}: {}", options.sources.front(), error.what()));
}

/// The images may overlap; earlier ones take precedence.
Backup salvage_directories(const std::vector<std::string>& paths, const OperatorOptions& options) {
  std::list<Survivor> survivors;
  std::vector<cluster::SalvagedStore> stores;
  std::optional<Backup> json;  // the first intact one, or else the largest
  bool is_damaged = false;
  for (const std::string& path : paths) {
    if (!std::filesystem::is_directory(path))
      throw base::CannotStart(path + " is not a directory; only the last source may be a backup");
    print_error(fmt::format("reading {}\n", base::on_one_line(path)));
    Survivor& survivor = survivors.emplace_back(load_survivor(path));
    const bool is_intact = survivor.damage.empty();
    const bool has_identity = !survivor.salvaged.contents.identity.agents.empty();
    if (is_intact && !has_identity)
      throw base::CannotStart(path +
                              " has no readable store; expected the directory of one box, such as "
                              "ovid-data/NAME/BOX");
    if (!is_intact) warn_of_loss(path + ": " + survivor.damage + "; using its intact parts");
    is_damaged |= !is_intact;
    if (survivor.is_of_service()) {
      stores.push_back(std::move(survivor.salvaged));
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
  Backup all = json             ? *std::move(json)
               : stores.empty() ? Backup{{.type = target_type(options)}}
                                : salvage_service(stores, options);
  all.is_salvaged = is_damaged;
  return all;
}

/// Only the slot sets are trimmed: a restored group drops the data of slots that it does not own.
void fill_missing_slots(Backup& all, std::vector<cluster::Image> images,
                        cluster::SlotSet& missing) {
  for (cluster::Image& image : images) {
    image.slots = common_slots(image.slots, missing);
    missing = cluster::without(missing, image.slots);
    if (!image.slots.empty()) all.images.push_back(std::move(image));
  }
}

}  // namespace

Backup read_restore_source(const OperatorOptions& options) {
  std::vector<std::string> directories = options.sources;
  const std::string& last = options.sources.back();
  const bool has_backup = !std::filesystem::is_directory(last);
  if (has_backup) directories.pop_back();
  if (directories.empty() && !options.from_agent.empty())
    throw base::CannotStart(last + " is not a directory, as --from-agent requires");
  Backup all = directories.empty() ? load_backup_source(last, options)
                                   : salvage_directories(directories, options);
  cluster::SlotSet missing{agent::SlotRange{}};
  fill_missing_slots(all, std::exchange(all.images, {}), missing);
  if (has_backup && !directories.empty()) {
    Backup backup = load_backup_source(last, options);
    if (backup.header.type != all.header.type)
      throw base::CannotStart("the backup and the directories hold agents of different types");
    print_error(fmt::format("taking {} of {} hash slots from the backup\n",
                            cluster::count_of(missing), agent::kHashSlots));
    if (missing.empty()) warn_of_loss("the backup is not used, even if it is newer");
    fill_missing_slots(all, std::move(backup.images), missing);
    all.is_salvaged |= backup.is_salvaged;
  }
  if (!missing.empty()) {
    const std::string lack = fmt::format("no data for {} of {} hash slots",
                                         cluster::count_of(missing), agent::kHashSlots);
    if (!options.salvage || all.images.empty())
      throw base::CannotStart(lack +
                              "; list a surviving directory for every shard, or a backup last" +
                              (all.images.empty() ? "" : ", or leave them empty with --salvage"));
    warn_of_loss(lack + "; they stay empty");
    all.images.push_back({missing});
    all.is_salvaged = true;
  }
  if (directories.empty()) return all;
  warn_of_loss(
      fmt::format("{} may be missing the latest acknowledged writes, and may contain writes that "
                  "were never acknowledged",
                  directories.size() == 1 ? "a single replica" : "these directories"));
  return all;
}

void require_target_type(const Backup& backup, const OperatorOptions& options) {
  const std::string error = type_mismatch(backup.header.type, options.agent, target_type(options));
  if (!error.empty()) throw base::CannotStart(error);
}

}  // namespace ovid::app
