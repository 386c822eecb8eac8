#include "app/commands/inspect/data_command.hpp"

#include <algorithm>
#include <ctime>
#include <exception>
#include <filesystem>
#include <utility>
#include <vector>

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "app/cli/arguments.hpp"
#include "app/cli/results.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "core/store/recovery.hpp"
#include "drivers/disk/durable_log.hpp"
#include "drivers/disk/folder.hpp"
#include "drivers/disk/writer.hpp"
#include "drivers/net/loop.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::app {
namespace {

using Task = DataOptions::Task;

/// A store whose files were read.
struct Found {
  std::string path;
  std::vector<disk::FileBytes> files;
  store::Contents contents;
};

std::size_t size_of(const std::vector<disk::FileBytes>& files) {
  std::size_t bytes = 0;
  for (const disk::FileBytes& each : files) bytes += each.size;
  return bytes;
}

/// "data/0: node 0 of 3, agents echo: 7 values, 7 bytes; 262144 bytes on disk; last sync ..."
std::string summary_of(const Found& found) {
  std::size_t values = 0;
  std::size_t bytes = 0;
  for (const auto& [agent, each] : found.contents.agents) {
    values += each.count();
    bytes += each.bytes();
  }
  std::time_t changed = 0;
  for (const disk::FileBytes& each : found.files) changed = std::max(changed, each.changed);
  return fmt::format("{}: {}: {}, {}; {} on disk; last sync {:%Y-%m-%dT%H:%M:%SZ}\n", found.path,
                     store::text_of(found.contents.identity), base::counted(values, "value"),
                     base::counted(bytes, "byte"), base::counted(size_of(found.files), "byte"),
                     fmt::gmtime(changed));
}

/// Everything was read and checked to get here.
std::string verdict_on(const Found& found) {
  if (const auto& torn = found.contents.torn)
    return fmt::format(
        "{}: intact up to byte {} of {}; the incomplete transaction after it is ignored\n",
        found.path, torn->offset, torn->file);
  return found.path + ": intact\n";
}

void dump(const Found& found) {
  for (const auto& [agent, values] : found.contents.agents) {
    const auto print = [&, number = agent.value](const char* kind, const store::Value& value) {
      const disk::FileBytes& file = found.files[value.file];
      print_result(fmt::format("{}: agent {} {} {} ({} at {} of {}): {}\n", found.path, number,
                               kind, value.number, base::counted(value.bytes.size(), "byte"),
                               value.bytes.data() - file.bytes.get(), file.name,
                               base::on_one_line(value.bytes)));
    };
    if (values.checkpoint) print("checkpoint", *values.checkpoint);
    for (const store::Value& each : values.appended) print("value", each);
  }
}

Found read_store(const disk::Folder& folder) {
  std::vector<disk::FileBytes> files = folder.read_all();
  auto contents = store::read(disk::views_of(files));
  if (const auto* refusal = std::get_if<store::Refusal>(&contents))
    throw base::CannotStart(fmt::format("{}: {}", folder.path(), refusal->why));
  return {folder.path(), std::move(files), std::get<store::Contents>(std::move(contents))};
}

/// Writes live values anew until no obsolete one is left.
void compact(const disk::Folder& folder, const Found& found) {
  net::SystemRandom random;
  auto opened =
      store::open(found.contents.identity, disk::views_of(found.files), {}, random.next());
  auto& [contents, plan, log] = std::get<store::Opened>(opened);  // it was read before
  disk::Writer writer(folder);
  writer.carry_out(plan);
  while (const auto name = log.wanted(store::Gain::Any)) {
    const disk::FileBytes segment = folder.read(*name);
    if (const auto refusal = log.move({segment.name, segment.view()}))
      throw base::CannotStart(fmt::format("{}: {}", folder.path(), refusal->why));
    writer.carry_out(log.seal());
    log.done();
  }
  print_result(fmt::format("{}: {} on disk before, {} now\n", folder.path(),
                           base::counted(size_of(found.files), "byte"),
                           base::counted(size_of(folder.read_all()), "byte")));
}

void carry_out(Task task, const std::string& path) {
  disk::Folder folder(path);
  const auto access = task == Task::Compact ? disk::Access::Write : disk::Access::Read;
  if (const auto process = folder.lock(access))
    throw base::CannotStart(disk::in_use(path, *process));
  const Found found = read_store(folder);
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

/// The folders of nodes, which are called by their ids, and of boxes, called by their addresses.
std::vector<std::string> stores_in(const std::string& folder) {
  std::vector<std::pair<int, std::string>> stores;
  for (const auto& each : std::filesystem::directory_iterator(folder)) {
    const std::string name = each.path().filename().string();
    const auto node = base::read_integer(name, 0, base::kNodesMax - 1);
    const bool is_box = name.find(':') != std::string::npos;
    if (each.is_directory() && (node || is_box))
      stores.emplace_back(node.value_or(base::kNodesMax), name);
  }
  std::sort(stores.begin(), stores.end());
  std::vector<std::string> names;
  for (auto& [node, name] : stores) names.push_back(std::move(name));
  return names;
}

}  // namespace

void declare_data(CLI::App& data, RawData& raw) {
  add_text(data, "dir", "DIR", raw.folder, "the data directory (--data of node or run)").required();
  add_flag(data, "--verify", raw.verify, "verify all checksums");
  add_flag(data, "--dump", raw.dump, "print every live value with its file and offset");
  add_flag(data, "--compact", raw.compact, "reclaim the disk space of obsolete values");
}

std::variant<DataOptions, std::string> data_options_of(const RawData& raw) {
  if (raw.verify + raw.dump + raw.compact > 1)
    return "only one of --verify, --dump and --compact at a time";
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
  const std::vector<std::string> stores = stores_in(folder.path());
  if (stores.empty()) complain(options.folder + " contains no store");
  for (const std::string& name : stores) try {
      carry_out(options.task, fmt::format("{}/{}", options.folder, name));
    } catch (const std::exception& error) {  // the other stores are looked at all the same
      complain(error.what());
    }
  return status;
}

}  // namespace ovid::app
