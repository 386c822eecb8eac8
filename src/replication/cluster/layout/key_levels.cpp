#include "replication/cluster/layout/key_levels.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include <fmt/format.h>

#include "replication/cluster/layout/layout.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/cluster/layout/relay.hpp"

namespace ovid::cluster {
namespace {

struct KeyLevel {
  agent::Level level;
  FileKey::Section section;
  std::string_view name;
  std::string_view shown{};  ///< An error says this instead of the name.
  /// If one of these two is set, only such a value needs the level.
  std::optional<FileKey::Value> value{};
  std::string_view text{};

  bool covers(const FileKey& key) const {
    return section == key.section && name == key.name && (!value || *value == key.value) &&
           (text.empty() || text == key.text);
  }
};

/// Every level has the keys that are not listed.
constexpr auto kKeyLevels = [] {
  using enum FileKey::Section;
  return std::to_array<KeyLevel>({
      {agent::kMaxVersionLevel, Agent, "max_version"},
      {agent::kGatewayTlsLevel, Gateway, "tls_cert_file", "TLS"},
      {agent::kGatewayTlsLevel, Gateway, "announce", {}, FileKey::Value::FilledTable},
      {agent::kKeyedLevel, Application, "type", "an application"},
      {agent::kKeyedLevel, Gateway, "protocol", "HTTP", {}, "http"},
      {agent::kHandlerTimeLevel, Application, kHandlerTimeAttribute},
      {agent::kDrainLevel, Application, kDrainTimeAttribute},
      {agent::kDeploySettingsLevel, Top, "secrets"},
      {agent::kDeploySettingsLevel, Top, "environment"},
      {agent::kDeploySettingsLevel, Top, "deploy"},
      {agent::kDeploySettingsLevel, Gateway, "not_yet_status"},
      {agent::kDeploySettingsLevel, Gateway, "password_file", "a list as `password_file`",
       FileKey::Value::List},
      {agent::kMarginLevel, Application, kMarginAttribute},
      {agent::kHistoryLevel, Application, kHistoryAttribute},
      {agent::kPlacementLevel, Box, "zone"},
      {agent::kPlacementLevel, Agent, "leader_zone"},
  });
}();

std::string subject_of(const FileKey& key, const KeyLevel& row) {
  std::string subject = row.shown.empty() ? fmt::format("`{}`", key.name) : std::string(row.shown);
  if (key.section == FileKey::Section::Top) return subject;
  if (key.section == FileKey::Section::Box) return fmt::format("box {}: {}", key.owner, subject);
  return fmt::format("{} {}: {}", key.section == FileKey::Section::Gateway ? "gateway" : "agent",
                     key.owner, subject);
}

}  // namespace

std::vector<FileKey> keys_of_agents(const Spec& spec) {
  std::vector<FileKey> keys;
  for (const auto& [name, agent] : spec.agents) {
    if (agent.logging != Logging::Keyed) continue;
    keys.push_back({FileKey::Section::Application, name, "type"});
    for (const auto& [attribute, value] : agent.attributes.all())
      keys.push_back({FileKey::Section::Application, name, attribute});
  }
  for (const auto& [name, version] : spec.max_versions)
    keys.push_back({FileKey::Section::Agent, name, "max_version"});
  for (const auto& [name, zone] : spec.leader_zones)
    keys.push_back({FileKey::Section::Agent, name, "leader_zone"});
  return keys;
}

agent::Level level_for(const std::vector<FileKey>& keys) {
  agent::Level level = agent::kFirstLevel;
  for (const FileKey& key : keys)
    for (const KeyLevel& row : kKeyLevels)
      if (row.covers(key)) level = std::max(level, row.level);
  return level;
}

base::Error level_objection(const std::string& subject, agent::Level needed, agent::Level level) {
  if (level >= needed) return {};
  return base::Error(
      fmt::format("{} needs level {}, but the grid is at level {}; run `ovid upgrade` first",
                  subject, needed, level));
}

std::vector<std::string> level_objections(const std::vector<FileKey>& keys, agent::Level level) {
  std::vector<std::string> found;
  for (const FileKey& key : keys)
    for (const KeyLevel& row : kKeyLevels)
      if (row.covers(key) && level < row.level)
        found.push_back(level_objection(subject_of(key, row), row.level, level).text());
  return found;
}

}  // namespace ovid::cluster
