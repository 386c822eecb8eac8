#include "verify/sim/service/checkers/backup_checker.hpp"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>

#include "agents/kinds/service_spec.hpp"
#include "agents/kvs/store_operation.hpp"

namespace ovid::service_sim {
namespace {

/// In histories.
constexpr std::int64_t kOperatorClient = 1000;

}  // namespace

std::vector<history::Operation> BackupChecker::contents(const std::string& store,
                                                        const Images& images, std::int64_t began) {
  if (run_.kind_of(run_.id_of(store)).application) return {};  // see EntityChecker
  const std::string suffix = " of " + store;
  std::set<std::string> keys;
  for (const history::Operation& each : callers_.history.history().operations)
    if (each.key.ends_with(suffix)) keys.insert(each.key);
  const cluster::AgentSpec& spec = run_.groups.layout().spec.agents.at(store);
  const cluster::Kind kind = app::cluster_kind(run_.kind_of(run_.id_of(store)));
  const std::int64_t ended = moment();
  std::vector<history::Operation> reads;
  for (const cluster::Image& image : images) {
    cluster::Instance copy({store, 1, spec.logging}, &kind, [](std::string_view) {});
    copy.load(image);
    const cluster::Step start =
        copy.run(cluster::Boot{spec.attributes, image, {1}, image.level}, image.time);
    if (!copy.warm()) {
      run_.fail("a backup of " + store + " does not restore: " + start.failure);
      return {};
    }
    for (const std::string& key : keys) {
      const std::string request = "get " + key.substr(0, key.size() - suffix.size());
      if (!cluster::covers(image.slots, cluster::scope_of(&kind, request).slots)) continue;
      const cluster::Step step = copy.run(agent::Delivery{{agent::kFirstCallPort}, request});
      const std::string& reply = step.operations.at(0).text;
      reads.push_back({.client = kOperatorClient, .key = key, .invoked = began, .returned = ended});
      if (reply != agents::text_for_people("none")) reads.back().value = reply;
    }
  }
  return reads;
}

void BackupChecker::backed_up(const std::string& store, const Images& images, std::int64_t began) {
  for (history::Operation& read : contents(store, images, began)) reads_.push_back(std::move(read));
}

void BackupChecker::restoring(std::uint64_t token, const std::string& store, Images images,
                              bool delete_data) {
  restores_[token].try_emplace(store, Restore{store, std::move(images), delete_data, moment(),
                                              run_.groups.layout().last_group});
}

void BackupChecker::review() {
  const cluster::Layout& layout = run_.groups.layout();
  const auto found = restores_.find(layout.token);
  if (found == restores_.end()) return;
  const std::map<std::string, Restore>& stores = found->second;
  std::set<std::string> waiting;
  for (const auto& [id, plan] : layout.groups)
    if (stores.contains(plan.agent) && id <= stores.at(plan.agent).last_old_group)
      waiting.insert(plan.agent);
  if (waiting.size() == stores.size()) return;
  if (!waiting.empty()) run_.fail("a restore has replaced only some of its agents");
  if (stores.size() > 1) ++run_.coverage.states["several agents restored together"];
  for (const auto& [store, restore] : stores) {
    replace(restore);
    run_.tell(&Plugin::restored, store, found->first, restore.images);
  }
  restores_.erase(found);
}

void BackupChecker::replace(const Restore& restore) {
  const bool was_lost = lost_.erase(restore.store) > 0;
  ++run_.coverage.states[was_lost ? "lost majority restored" : "data replaced by a restore"];
  for (auto& [id, group] : groups_) {
    if (group.agent != restore.store || id > restore.last_old_group) continue;
    if (group.is_used && !group.is_replaced && !restore.delete_data && !was_lost)
      run_.fail("a restore without --delete-data has replaced the data of " + restore.store);
    group.is_replaced = true;
  }
  for (history::Operation& write : contents(restore.store, restore.images, restore.began)) {
    write.kind = write.value ? history::Kind::Put : history::Kind::Delete;
    callers_.history.invoke(std::move(write));
  }
  callers_.restored_at = moment();
}

void BackupChecker::stepped(const cluster::Machine& machine, const cluster::Input& input,
                            bool is_read) {
  const cluster::Wiring& wiring = machine.wiring();
  Group& group = groups_[wiring.group];
  if (is_read || machine.state().steps <= group.steps) return;  // a replica that catches up
  group.agent = wiring.plan.agent;
  group.steps = machine.state().steps;
  const auto* event = std::get_if<agent::Event>(&input);
  if (event && group.is_replaced)
    run_.fail("a group of " + group.agent + " that a restore has replaced still executes \"" +
              cluster::text_of(input) + "\"");
  const auto* call = event ? std::get_if<agent::Delivery>(event) : nullptr;
  const auto passes_pause =
      wiring.plan.paused && call ? wiring.find_kind(wiring.agent.type)->passes_pause : nullptr;
  if (event && wiring.plan.paused && !(passes_pause && passes_pause(call->contents)))
    run_.fail("a paused group of " + group.agent + " executes \"" + cluster::text_of(input) + "\"");
  group.is_used |= event && std::holds_alternative<agent::Delivery>(*event);
}

void BackupChecker::finish() {
  if (reads_.empty() || run_.groups.violation()) return;
  history::Recorder with_backups = callers_.history;
  for (const history::Operation& read : reads_) with_backups.invoke(read);
  if (const auto what = with_backups.violation())
    run_.fail("a backup (client " + std::to_string(kOperatorClient) +
              ") lacks an acknowledged write; " + *what);
}

}  // namespace ovid::service_sim
