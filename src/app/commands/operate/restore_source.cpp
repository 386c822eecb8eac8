#include "app/commands/operate/restore_source.hpp"

#include <filesystem>
#include <stdexcept>
#include <utility>

#include "cluster/box/supervisor.hpp"
#include <fmt/format.h>

#include "app/cli/results.hpp"
#include "app/runtime/configuration_file.hpp"
#include "app/runtime/service_spec.hpp"
#include "app/runtime/stored_agents.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"

namespace ovid::app {
namespace {

/// The box of a service may keep running, because the restore needs its grid. A read that races
/// with it yields a prefix of its log, or fails verification and is repeated.
LoadedStore load_survivor(const std::string& path) {
  disk::Folder folder(path);
  const store::Identity identity = peek_identity(path);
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

Backup salvage_service(const LoadedStore& loaded, const OperatorOptions& options) try {
  const std::string& agent = options.from_agent.empty() ? options.agent : options.from_agent;
  const auto read = [&loaded](agent::StreamId stream) {
    const store::AgentValues& values = loaded.contents.values_of({stream});
    return agent::Recovery{values.checkpoint_bytes(), values.appended_bytes()};
  };
  const cluster::Spec spec = cluster::stored_layout(read).spec;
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
  std::vector<std::string> names;
  std::vector<const StoredAgent*> matches;
  for (const StoredAgent& each : loaded.agents) {
    if (each.values.count() == 0) continue;
    names.push_back(each.name);
    if (type_of_agent(each.name) == type &&
        (options.from_agent.empty() || options.from_agent == each.name))
      matches.push_back(&each);
  }
  if (matches.size() != 1)
    throw base::CannotStart(
        fmt::format("{} has data of [{}]; expected one agent of type {} (see --from-agent)",
                    loaded.path, fmt::join(names, ", "), type));
  const store::AgentValues& values = matches.front()->values;
  cluster::Image image{{agent::SlotRange{}}, values.checkpoint.has_value()};
  if (values.checkpoint)
    image.values.push_back(base::Bytes::of(std::string(values.checkpoint->bytes)));
  for (const store::Value& each : values.appended)
    image.values.push_back(base::Bytes::of(std::string(each.bytes)));
  return {{.type = type}, {std::move(image)}};
}

/// Each shard comes from the first directory that has it.
Backup salvage_directories(const OperatorOptions& options) {
  Backup all;
  cluster::SlotSet missing{agent::SlotRange{}};
  for (const std::string& path : options.sources) {
    print_error(fmt::format("reading {}\n", base::on_one_line(path)));
    const LoadedStore loaded = load_survivor(path);
    Backup found = is_service_store(loaded.contents.identity) ? salvage_service(loaded, options)
                                                              : salvage_json(loaded, options);
    if (!all.images.empty() && found.header.type != all.header.type)
      throw base::CannotStart("the directories hold agents of different types");
    all.header = found.header;
    for (cluster::Image& image : found.images) {
      if (image.slots.empty() || !cluster::without(image.slots, missing).empty()) continue;
      missing = cluster::without(missing, image.slots);
      all.images.push_back(std::move(image));
    }
  }
  if (!missing.empty())
    throw base::CannotStart(
        fmt::format("no data for {} of {} hash slots; list a surviving directory for every shard",
                    cluster::count_of(missing), agent::kHashSlots));
  print_error(
      "warning: a single replica may be missing the latest acknowledged writes, and may contain "
      "writes that were never acknowledged\n");
  return all;
}

}  // namespace

Backup read_restore_source(const OperatorOptions& options) {
  const std::string& first = options.sources.front();
  if (std::filesystem::is_directory(first)) return salvage_directories(options);
  if (options.sources.size() > 1 || !options.from_agent.empty())
    throw base::CannotStart(first +
                            " is not a directory, as several sources and --from-agent require");
  Backup backup = read_backup(first);
  const BackupHeader& header = backup.header;
  print_error(base::on_one_line(fmt::format("{}: agent {} of service {}, taken at {}", first,
                                            header.agent, header.service, header.taken_at)) +
              "\n");
  return backup;
}

}  // namespace ovid::app
