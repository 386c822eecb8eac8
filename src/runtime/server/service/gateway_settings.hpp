#pragma once

// Decides the settings of a member's gateways from the applied files and its local file.

#include <filesystem>
#include <set>
#include <string>
#include <vector>

#include "ovid/config/configuration.hpp"
#include "replication/cluster/layout/report.hpp"
#include "runtime/gateways/protocol/sentinel.hpp"

namespace ovid::app {

/// In a pod, secrets have no directories, so the local file has other names for the same files.
void use_flat_names(config::Gateway& gateway, const config::Gateway& own);

/// Merges the files of a change, oldest first. A gateway stays with its agent until the new one is
/// among the grid's `agents`.
std::vector<config::Gateway> applied_gateways(const std::vector<config::Configuration>& applied,
                                              const std::set<std::string>& agents);

/// Why the boxes of a grid at this level may be unable to read a file; empty if they all can.
/// `parsed` is empty if this box cannot.
std::string file_objection(const std::vector<config::Configuration>& parsed, agent::Level level);

/// The leader is that of the first shard. A gateway on all interfaces has the host of its box.
gateways::Sentinel::View sentinel_view(const config::Gateway& gateway,
                                       const config::Configuration& file,
                                       const cluster::Layout& layout, const cluster::Reports& up);

/// What the local file may change. It supplies a password or keys for a gateway that has none. Its
/// listen address wins, so that a box can move, unless that address was once applied: then the file
/// is merely out of date.
class LocalGatewaySettings {
 public:
  /// Remembers the applied addresses in the directory of the box, on a best-effort basis.
  LocalGatewaySettings(std::string box, const std::filesystem::path& directory, bool trust_keys);

  /// Returns a warning for each address or password that then differs from the applied one.
  std::vector<std::string> overlay(std::vector<config::Gateway>& gateways,
                                   const config::Configuration& local);

 private:
  std::string history_entry(const config::Gateway& gateway) const;

  const std::string box_;
  const std::filesystem::path history_path_;
  const bool trust_keys_;
  std::set<std::string> history_;
};

}  // namespace ovid::app
