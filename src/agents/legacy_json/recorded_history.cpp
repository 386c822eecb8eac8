#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>

#include <fmt/format.h>

#include "agents/legacy_json/interface.hpp"
#include "agents/legacy_json/kvs/store_history.hpp"
#include "agents/legacy_json/kvs/store_notes.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/numbers.hpp"
#include "core/record/codec.hpp"

namespace ovid::compat {
namespace {

using app::StoreHistory;
using observe::AgentNote;

/// An agent's id from its name in the log, "kvs_client-200".
std::optional<std::uint16_t> id_of(std::string_view name) {
  const std::size_t dash = name.rfind('-');
  if (dash == std::string_view::npos) return std::nullopt;
  return base::numbers::whole<std::uint16_t>(name.substr(dash + 1));
}

/// Of one process of a box.
class Notes {
 public:
  Notes(const record::Process& process, const config::Configuration* grid)
      : process_(process), grid_(grid) {
    if (grid_) stores_ = app::stores_of(*grid_);
  }

  void add_to(StoreHistory& history, observe::WallTime beginning) {
    record::Reader reader(process_);
    while (const auto entry = reader.next()) {
      const auto* missing = std::get_if<record::Missing>(&entry->what);
      if (missing && missing->kind == AgentNote::kName) refuse("agent log entries are missing");
      const auto* unknown = std::get_if<record::Unknown>(&entry->what);
      if (unknown && unknown->kind == AgentNote::kName)
        refuse("it was recorded by an incompatible version of Ovid");
      const auto* event = std::get_if<observe::Event>(&entry->what);
      const auto* note = event ? std::get_if<AgentNote>(event) : nullptr;
      if (note) add(*note, (entry->stamp.wall - beginning).count(), history);
    }
    if (!reader.damage().empty()) throw base::CannotStart(reader.damage());
  }

 private:
  /// In a service, the supervisor logs an agent's note as "name: text". Removes that prefix.
  std::optional<std::uint16_t> author_of(AgentNote& note) const {
    if (!grid_ || !grid_->is_service()) return id_of(note.agent);
    for (const auto& [id, plan] : grid_->agents)
      if (note.text.starts_with(plan.name + ": ")) {
        note.text.erase(0, plan.name.size() + 2);
        return id.value;
      }
    return std::nullopt;
  }

  void add(AgentNote note, std::int64_t at, StoreHistory& history) {
    const bool is_truncated = note.text.size() > record::kTextBytesMax;
    const auto id = author_of(note);
    if (!id || !agents::read_store_note(note.text)) return;
    if (is_truncated)
      refuse(
          fmt::format("a request exceeds the recording limit of {} bytes", record::kTextBytesMax));
    // The simulator clones a sole client under ids that are not in the file.
    const bool is_clone = stores_.size() == 1 && !grid_->agents.contains({*id});
    const auto store = is_clone ? stores_.begin() : stores_.find({*id});
    if (grid_ && store == stores_.end()) return;
    if (seen_.insert(*id).second) history.restarted(*id);
    history.add(*id, grid_ ? std::to_string(store->second.value) : "", note.text, at);
  }

  [[noreturn]] void refuse(std::string_view why) const {
    throw base::CannotStart(
        fmt::format("{}: cannot extract a history: {}", process_.pieces.front().file, why));
  }

  const record::Process& process_;
  const config::Configuration* const grid_;
  std::map<config::PhysicalId, config::PhysicalId> stores_;
  std::set<std::uint16_t> seen_;  // clients
};

}  // namespace

history::History history_of(const record::Run& run, observe::WallTime beginning,
                            const config::Configuration* grid) {
  StoreHistory history;
  for (const record::Process& each : run.processes()) Notes(each, grid).add_to(history, beginning);
  history::History all = history.all();
  std::stable_sort(all.operations.begin(), all.operations.end(),
                   [](const auto& a, const auto& b) { return a.invoked < b.invoked; });
  if (all.operations.empty())
    throw base::CannotStart("the recordings contain no key-value requests");
  return all;
}

}  // namespace ovid::compat
