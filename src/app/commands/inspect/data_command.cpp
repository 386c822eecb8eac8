#include "app/commands/inspect/data_command.hpp"

#include <algorithm>
#include <ctime>
#include <exception>
#include <filesystem>
#include <set>
#include <utility>
#include <vector>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/legacy_json/interface.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "core/store/recovery.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "platform/disk/durable_log.hpp"
#include "platform/disk/folder.hpp"
#include "platform/disk/loaded_store.hpp"
#include "platform/zeromq/loop.hpp"
#include "replication/cluster/box/supervisor.hpp"
#include "runtime/server/node/box_directory.hpp"

namespace ovid::app {
namespace {

using disk::LoadedStore;
using Task = DataOptions::Task;

std::size_t size_of(const std::vector<disk::FileBytes>& files) {
  std::size_t bytes = 0;
  for (const disk::FileBytes& each : files) bytes += each.size;
  return bytes;
}

/// In a service: "box a of store, revision 1, groups (controller), kv".
std::string owner_of(const store::Contents& contents) {
  if (!is_service_store(contents.identity)) return store::text_of(contents.identity);
  const auto [service, name] = base::halves_of(contents.identity.grid, '/');
  const cluster::Layout layout = cluster::stored_layout([&contents](agent::StreamId stream) {
    const store::AgentValues& values = contents.values_of({stream});
    return agent::Recovery{values.checkpoint_bytes(), values.appended_bytes()};
  });
  const auto box = layout.spec.boxes.find(std::string(name));
  if (layout.grid == 0 || box == layout.spec.boxes.end())
    return fmt::format("box {} of {}, not a member", name, service);
  std::set<std::string> groups;
  for (const auto& [id, group] : layout.groups)
    if (group.is_on(box->second)) groups.insert(layout.group_name(id));
  return fmt::format("box {} of {}, revision {}, {}{}", name, service, layout.revision,
                     groups.empty() ? "no groups" : "groups ", fmt::join(groups, ", "));
}

/// "data/0: node 0 of 3, agents echo: 7 values, 7 bytes; 262144 bytes on disk; last sync ..."
std::string summary_of(const LoadedStore& found) {
  std::size_t values = 0;
  std::size_t bytes = 0;
  for (const auto& [agent, each] : found.contents.agents) {
    values += each.count();
    bytes += each.bytes();
  }
  std::time_t changed = 0;
  for (const disk::FileBytes& each : found.files) changed = std::max(changed, each.changed);
  return fmt::format("{}: {}: {}, {}; {} on disk; last sync {:%Y-%m-%dT%H:%M:%SZ}\n", found.path,
                     owner_of(found.contents), base::counted(values, "value"),
                     base::counted(bytes, "byte"), base::counted(size_of(found.files), "byte"),
                     fmt::gmtime(changed));
}

/// Everything was read and checked to get here.
std::string verdict_on(const LoadedStore& found) {
  if (const auto& torn = found.contents.torn)
    return fmt::format(
        "{}: intact up to byte {} of {}; the incomplete transaction after it is ignored\n",
        found.path, torn->offset, torn->file);
  return found.path + ": intact\n";
}

void dump(const LoadedStore& found) {
  const char* owner = is_service_store(found.contents.identity) ? "stream" : "agent";
  for (const auto& [agent, values] : found.contents.agents) {
    const auto print = [&, number = agent.value](const char* kind, const store::Value& value) {
      const disk::FileBytes& file = found.files[value.file];
      print_result(fmt::format("{}: {} {} {} {} ({} at {} of {}): {}\n", found.path, owner, number,
                               kind, value.number, base::counted(value.bytes.size(), "byte"),
                               value.bytes.data() - file.bytes.get(), file.name,
                               base::on_one_line(value.bytes)));
    };
    if (values.checkpoint) print("checkpoint", *values.checkpoint);
    for (const store::Value& each : values.appended) print("value", each);
  }
}

void compact(const disk::Folder& folder, const LoadedStore& found) {
  disk::compact_store(folder, found, net::SystemRandom().next());
  print_result(fmt::format("{}: {} on disk before, {} now\n", folder.path(),
                           base::counted(size_of(found.files), "byte"),
                           base::counted(size_of(folder.read_all()), "byte")));
}

void carry_out(Task task, const std::string& path) {
  const auto access = task == Task::Compact ? disk::Access::Write : disk::Access::Read;
  const disk::Folder folder = locked(disk::Folder(path), access);
  const LoadedStore found = load_store(folder);
  require_log(path);
  if (found.contents.identity == store::Identity()) throw base::CannotStart(path + " has no log");
  switch (task) {
    case Task::List:
      return print_result(summary_of(found));
    case Task::Verify:
      return print_result(verdict_on(found));
    case Task::Dump:
      return dump(found);
    case Task::Compact:
      return compact(folder, found);
  }
}

}  // namespace

void declare_data(CLI::App& data, RawData& raw) {
  add_text(data, "dir", "DIR", raw.folder, "the data directory (--data of node or run)").required();
  add_flag(data, "--verify", raw.verify, "verify all checksums, and that no log is cut short");
  add_flag(data, "--dump", raw.dump, "print every live value with its file and offset");
  add_flag(data, "--compact", raw.compact, "reclaim the disk space of obsolete values");
  add_text(data, "--move", "BOX/AGENT", raw.move,
           "reassign the data of an agent, such as 127.0.0.1:5001/kvs_replica-300");
  add_text(data, "--to", "BOX/AGENT", raw.to, "the new owner for --move");
  add_text(data, "--create", "BOX/AGENT", raw.create, "allow a new agent to start without data");
}

std::variant<DataOptions, std::string> data_options_of(const RawData& raw) {
  if (raw.verify + raw.dump + raw.compact + !raw.move.empty() + !raw.create.empty() > 1)
    return "use only one of --verify, --dump, --compact, --move and --create";
  if (raw.move.empty() != raw.to.empty()) return "--move and --to must be used together";
  if (const std::string target = raw.to + raw.create; !target.empty()) {
    if (std::string error = compat::reassignment_error(raw.move, target); !error.empty())
      return error;
    return DataOptions{.folder = raw.folder, .source = raw.move, .target = target};
  }
  return DataOptions{raw.folder, raw.verify    ? Task::Verify
                                 : raw.dump    ? Task::Dump
                                 : raw.compact ? Task::Compact
                                               : Task::List};
}

int run_data(const DataOptions& options) {
  int status = 0;
  const auto complain = [&status](const std::string& what) {
    print_error(fmt::format("ovid: {}\n", what));
    status = 1;
  };
  const disk::Folder folder(options.folder);  // says what is wrong with it
  if (!options.target.empty()) {
    compat::reassign_data(options.folder, options.source, options.target);
    return 0;
  }
  std::vector<std::string> stores;
  if (is_box_directory(folder.path())) stores.push_back(options.folder);
  for (const std::string& name : stores_in(folder.path()))
    stores.push_back(options.folder + "/" + name);
  if (stores.empty()) complain(options.folder + " contains no store");
  for (const std::string& path : stores) try {
      carry_out(options.task, path);
    } catch (const std::exception& error) {  // the other stores are looked at all the same
      complain(error.what());
    }
  return status;
}

}  // namespace ovid::app
