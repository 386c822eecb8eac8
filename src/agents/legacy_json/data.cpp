#include <algorithm>
#include <filesystem>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agents/legacy_json/box/box_data.hpp"
#include "agents/legacy_json/interface.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "platform/zeromq/loop.hpp"

namespace ovid::compat {
namespace {

using app::agent_names;
using app::AgentStore;
using app::StoredAgent;
using app::type_of_agent;

/// BOX/AGENT on the command line.
struct AgentInBox {
  explicit AgentInBox(std::string_view text)
      : box(base::halves_of(text, '/').first), agent(base::halves_of(text, '/').second) {}
  bool is_valid() const {
    return box.find(':') != std::string::npos && agent.size() <= kNameBytesMax &&
           type_of_agent(agent) != agent && agent_names({.grid = {}, .agents = agent}).size() == 1;
  }

  static constexpr std::size_t kNameBytesMax = 1024;
  std::string box;
  std::string agent;
};

void remove_agent(AgentStore& from, const std::string& agent) {
  std::erase_if(from.agents, [&](const StoredAgent& each) { return each.name == agent; });
}

/// Never overwrites other data. The same data is there if an interrupted move is repeated.
void assign_values(AgentStore& in, const AgentInBox& target, const store::AgentValues& values) {
  const store::AgentValues present = in.values_of(target.agent);
  if (present.count() > 0 && (present.checkpoint_bytes() != values.checkpoint_bytes() ||
                              present.appended_bytes() != values.appended_bytes()))
    throw base::CannotStart(
        fmt::format("{0} already holds data of {1}; set it aside first with --move {2}/{1} --to "
                    "{2}.retired/{1}",
                    in.store.path, target.agent, target.box));
  remove_agent(in, target.agent);
  in.agents.push_back({target.agent, values});
}

void store_agent(const std::string& data, const AgentInBox& target,
                 const store::AgentValues& values) {
  const disk::Folder folder = locked(disk::Folder::make(data + "/" + target.box));
  AgentStore loaded{load_store(folder)};
  assign_values(loaded, target, values);
  save_store(folder, loaded, target.box, net::SystemRandom().next());
}

/// The target is durable before the source gives up the data.
void move_agent(const std::string& data, const AgentInBox& source, const AgentInBox& target) {
  const disk::Folder folder = locked(disk::Folder(data + "/" + source.box));
  AgentStore loaded{load_store(folder)};
  const store::AgentValues values = loaded.values_of(source.agent);
  if (values.count() == 0)
    throw base::CannotStart(fmt::format("{} holds no data of {}", loaded.store.path, source.agent));
  remove_agent(loaded, source.agent);
  if (std::error_code absent;
      std::filesystem::equivalent(loaded.store.path, data + "/" + target.box, absent))
    assign_values(loaded, target, values);
  else
    store_agent(data, target, values);
  save_store(folder, loaded, source.box, net::SystemRandom().next());
}

}  // namespace

MatchedStore match_store(BoxInDirectory box, const std::vector<node::Hosted>& agents,
                         std::function<void(const std::string&)> warn) {
  const auto data = std::make_shared<app::BoxData>(std::move(box), agents, std::move(warn));
  if (std::ranges::none_of(agents, [](const auto& each) { return each.agent->needs_store(); }))
    data->warn_of_unused_data();
  return {data->path(), std::bind_front(&app::BoxData::adapt, data)};
}

std::string reassignment_error(const std::string& source, const std::string& target) {
  for (const std::string& each : {source, target})
    if (!each.empty() && !AgentInBox(each).is_valid())
      return fmt::format("invalid agent {}; expected HOST:PORT/TYPE-ID", base::shown(each));
  if (!source.empty() &&
      type_of_agent(AgentInBox(source).agent) != type_of_agent(AgentInBox(target).agent))
    return "--move and --to must name agents of the same type";
  return {};
}

void reassign_data(const std::string& data, const std::string& source, const std::string& target) {
  if (source.empty()) return store_agent(data, AgentInBox(target), {});
  move_agent(data, AgentInBox(source), AgentInBox(target));
}

store::AgentValues stored_values(const disk::LoadedStore& loaded, const std::string& type,
                                 const std::string& name) {
  std::vector<std::string> names;
  std::vector<store::AgentValues> matches;
  for (const StoredAgent& each : app::agents_in(loaded)) {
    if (each.values.count() == 0) continue;
    names.push_back(each.name);
    if (type_of_agent(each.name) == type && (name.empty() || name == each.name))
      matches.push_back(each.values);
  }
  if (matches.size() != 1)
    throw base::CannotStart(
        fmt::format("{} has data of [{}]; expected one agent of type {} (see --from-agent)",
                    loaded.path, fmt::join(names, ", "), type));
  return matches.front();
}

}  // namespace ovid::compat
