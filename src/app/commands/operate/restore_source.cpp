#include "app/commands/operate/restore_source.hpp"

#include <algorithm>
#include <filesystem>
#include <stdexcept>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "cli/results.hpp"
#include "cluster/box/supervisor.hpp"
#include "compat/json/interface.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "kinds/service_spec.hpp"
#include "server/node/box_directory.hpp"
#include "server/options/configuration_file.hpp"
#include "server/service/health.hpp"

namespace ovid::app {
namespace {

using disk::LoadedStore;

/// The box of a service may keep running, because the restore needs its grid. A read that races
/// with it yields a prefix of its log, or fails verification and is repeated.
LoadedStore load_survivor(const std::string& path) {
  disk::Folder folder(path);
  const store::Identity identity = disk::peek_identity(path);
  if (identity.agents.empty())
    throw base::CannotStart(path +
                            " has no readable store; expected the directory of one box, such as "
                            "ovid-data/NAME/BOX");
  const auto process = folder.lock(disk::Access::Read);
  if (process && !is_service_store(identity))
    throw base::CannotStart(disk::in_use(path, *process) + "; stop it first");
  for (int attempt = 1;; ++attempt) {
    try {
      return load_store(folder);
    } catch (const std::runtime_error& error) {
      if (!process) throw;
      if (attempt == 3)
        throw base::CannotStart(fmt::format(
            "{}; its box is running, so stop it and restore from a copy", error.what()));
    }
  }
}

const std::string& source_agent(const OperatorOptions& options) {
  return options.from_agent.empty() ? options.agent : options.from_agent;
}

/// Advances `newest` if the directory has a later layout of the same grid.
Backup salvage_service(const LoadedStore& loaded, const OperatorOptions& options,
                       cluster::Layout& newest) try {
  const std::string& agent = source_agent(options);
  const auto read = [&loaded](agent::StreamId stream) {
    const store::AgentValues& values = loaded.contents.values_of({stream});
    return agent::Recovery{values.checkpoint_bytes(), values.appended_bytes()};
  };
  const cluster::Layout layout = cluster::stored_layout(read);
  if (newest.grid == 0 || (layout.grid == newest.grid && layout.version > newest.version))
    newest = layout;
  const cluster::Spec& spec = layout.spec;
  if (!spec.agents.contains(agent))
    throw std::runtime_error(fmt::format("no data of agent {}; see --from-agent", agent));
  return {{.type = spec.agents.at(agent).type},
          cluster::salvage(read, agent, kind_finder(options.kinds))};
} catch (const std::runtime_error& error) {
  throw base::CannotStart(fmt::format("{}: {}", loaded.path, error.what()));
}

std::string target_type(const OperatorOptions& options) {
  const auto file = read_configuration(options.file, options.kinds);
  const auto* service = std::get_if<config::Configuration>(&file);
  if (!service) throw base::CannotStart("cannot use " + options.file);
  for (const auto& [id, plan] : service->agents)
    if (plan.name == options.agent) return plan.type;
  throw base::CannotStart(fmt::format("{} has no agent {}", options.file, options.agent));
}

Backup salvage_json(const LoadedStore& loaded, const OperatorOptions& options) {
  const std::string type = target_type(options);
  const store::AgentValues values = compat::stored_values(loaded, type, options.from_agent);
  cluster::Image image{{agent::SlotRange{}}, values.checkpoint.has_value()};
  if (values.checkpoint)
    image.values.push_back(base::Bytes::of(std::string(values.checkpoint->bytes)));
  for (const store::Value& each : values.appended)
    image.values.push_back(base::Bytes::of(std::string(each.bytes)));
  return {{.type = type}, {std::move(image)}};
}

Backup load_backup_source(const std::string& path) {
  Backup backup = read_backup(path);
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

/// Each shard comes from the first directory that has it. The images may still overlap.
Backup salvage_directories(const std::vector<std::string>& paths, const OperatorOptions& options) {
  Backup all;
  cluster::Layout newest;
  for (const std::string& path : paths) {
    if (!std::filesystem::is_directory(path))
      throw base::CannotStart(path + " is not a directory; only the last source may be a backup");
    print_error(fmt::format("reading {}\n", base::on_one_line(path)));
    const LoadedStore loaded = load_survivor(path);
    Backup found = is_service_store(loaded.contents.identity)
                       ? salvage_service(loaded, options, newest)
                       : salvage_json(loaded, options);
    if (!all.images.empty() && found.header.type != all.header.type)
      throw base::CannotStart("the directories hold agents of different types");
    all.header = found.header;
    for (cluster::Image& image : found.images)
      if (std::ranges::count(all.images, image.slots, &cluster::Image::slots) == 0)
        all.images.push_back(std::move(image));
  }
  prefer_latest_owners(all.images, newest, source_agent(options));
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
  if (directories.empty()) {
    if (options.from_agent.empty()) return load_backup_source(last);
    throw base::CannotStart(last + " is not a directory, as --from-agent requires");
  }
  Backup all = salvage_directories(directories, options);
  cluster::SlotSet missing{agent::SlotRange{}};
  fill_missing_slots(all, std::exchange(all.images, {}), missing);
  if (has_backup) {
    Backup backup = load_backup_source(last);
    if (backup.header.type != all.header.type)
      throw base::CannotStart("the backup and the directories hold agents of different types");
    print_error(fmt::format("taking {} of {} hash slots from the backup\n",
                            cluster::count_of(missing), agent::kHashSlots));
    fill_missing_slots(all, std::move(backup.images), missing);
  }
  if (!missing.empty())
    throw base::CannotStart(
        fmt::format("no data for {} of {} hash slots; list a surviving directory for every shard, "
                    "or a backup last",
                    cluster::count_of(missing), agent::kHashSlots));
  print_error(
      "warning: a single replica may be missing the latest acknowledged writes, and may contain "
      "writes that were never acknowledged\n");
  return all;
}

void require_target_type(const Backup& backup, const OperatorOptions& options) {
  const std::string error = type_mismatch(backup.header.type, options.agent, target_type(options));
  if (!error.empty()) throw base::CannotStart(error);
}

}  // namespace ovid::app
