#include "server/node/stored_agents.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include "core/base/cannot_start.hpp"
#include "core/base/numbers.hpp"
#include "core/store/recovery.hpp"
#include "drivers/disk/durable_log.hpp"
#include "drivers/disk/writer.hpp"
#include "ovid/base/ids.hpp"
#include "server/node/box_directory.hpp"

namespace ovid::app {
namespace {

/// Most headers fit into the first size, and all into the second.
constexpr std::size_t kPeekBytes = std::size_t{4} << 10;
constexpr std::size_t kPeekBytesMax = std::size_t{132} << 10;

/// 0 if there is none.
std::uint64_t last_segment_in(const std::string& path, std::error_code& error) {
  std::uint64_t last = 0;
  for (const auto& file : std::filesystem::directory_iterator(path, error))
    last = std::max(last, store::segment_of(file.path().filename().string()).value_or(0));
  return last;
}

}  // namespace

bool is_service_store(const store::Identity& identity) {
  return identity.agents == std::string("chatroom,") + kSupervisorName;
}

store::AgentValues LoadedStore::values_of(const std::string& agent) const {
  const auto found = std::ranges::find(agents, agent, &StoredAgent::name);
  return found == agents.end() ? store::AgentValues{} : found->values;
}

std::vector<std::string> stores_in(const std::string& data) {
  const auto rank = [](const std::string& name) {
    return std::pair(base::read_integer(name, 0, base::kNodesMax - 1).value_or(base::kNodesMax),
                     name);
  };
  std::vector<std::string> names;
  std::error_code error;
  for (const auto& each : std::filesystem::directory_iterator(data, error)) {
    std::string name = each.path().filename().string();
    if (!each.is_directory(error)) continue;
    for (const auto& box : std::filesystem::directory_iterator(each.path(), error))
      if (box.is_directory(error) && is_box_directory(box.path()))
        names.push_back(name + "/" + box.path().filename().string());
    if (rank(name).first == base::kNodesMax && name.find(':') == std::string::npos &&
        !is_box_directory(each.path()))
      continue;
    if (last_segment_in(each.path(), error) > 0 || error) names.push_back(std::move(name));
  }
  std::ranges::sort(names, {}, rank);
  return names;
}

store::Identity peek_identity(const std::string& path) {
  std::error_code error;
  const std::string file = path + "/" + store::file_name(last_segment_in(path, error));
  for (const std::size_t size : {kPeekBytes, kPeekBytesMax}) {
    std::string bytes(size, '\0');
    std::ifstream(file, std::ios::binary).read(bytes.data(), std::ssize(bytes));
    const auto decoded = store::decode_segment(bytes);
    if (const auto* header = std::get_if<store::SegmentHeader>(&decoded)) return header->identity;
  }
  return {};
}

/// The name of a type may itself contain commas; every name but the chatroom's ends with an id.
std::vector<std::string> agent_names(const store::Identity& identity) {
  std::vector<std::string> names;
  std::string name;
  for (const char each : identity.agents) {
    if (each == ',' && (name == "chatroom" || type_of_agent(name) != name))
      names.push_back(std::exchange(name, {}));
    else
      name += each;
  }
  if (!name.empty()) names.push_back(name);
  return names;
}

std::string_view type_of_agent(std::string_view name) {
  const std::size_t dash = name.rfind('-');
  return base::numbers::whole<std::uint16_t>(name.substr(dash + 1)) ? name.substr(0, dash) : name;
}

LoadedStore load_store(const disk::Folder& folder) {
  LoadedStore loaded{folder.path(), folder.read_all()};
  const auto files = disk::views_of(loaded.files);
  if (!store::has_store(files)) return loaded;
  auto contents = store::read(files);
  if (const auto* refusal = std::get_if<store::Refusal>(&contents))
    throw base::CannotStart(folder.path() + ": " + refusal->why);
  loaded.contents = std::get<store::Contents>(std::move(contents));
  std::uint16_t place = 0;
  for (std::string& name : agent_names(loaded.contents.identity))
    loaded.agents.push_back({std::move(name), loaded.contents.values_of({place++})});
  return loaded;
}

void save_store(const disk::Folder& folder, const LoadedStore& loaded, const std::string& box,
                std::uint64_t salt) {
  store::Identity identity{.grid = box, .nodes = 1, .node = 0, .agents = {}};
  std::map<store::AgentNumber, store::AgentValues> values;
  std::uint16_t place = 0;
  for (const StoredAgent& agent : loaded.agents) {
    identity.agents += (place == 0 ? "" : ",") + agent.name;
    values[{place++}] = agent.values;
  }
  disk::Writer(folder).carry_out(
      store::replace(disk::views_of(loaded.files), identity, values, salt));
}

}  // namespace ovid::app
