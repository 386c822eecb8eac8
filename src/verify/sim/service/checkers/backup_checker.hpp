#pragma once

// Checks backups and restores of key-value stores as operations of the clients' history. A backup
// reads every key at some moment of its command, and a restore writes every key. Of applications,
// it checks only that restores replace their groups.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "analysis/history/operation.hpp"
#include "verify/sim/service/clients/caller.hpp"

namespace ovid::service_sim {

class BackupChecker {
 public:
  using Images = std::vector<cluster::Image>;

  BackupChecker(ServiceRun& run, Callers& callers) : run_(run), callers_(callers) {}

  /// The next moment of the history.
  std::int64_t moment() { return ++callers_.moment; }
  void backed_up(const std::string& store, const Images& images, std::int64_t began);
  /// Before the first request that can begin this restore.
  void restoring(std::uint64_t token, const std::string& store, Images images, bool delete_data);
  /// Notices the restores that have taken effect. Call it in every turn.
  void review();
  /// A majority of one of its groups has been wiped. That lasts until a restore takes effect.
  void lost(const std::string& store) { lost_.insert(store); }
  bool is_lost(const std::string& store) const { return lost_.contains(store); }
  bool has_lost() const { return !lost_.empty(); }

  void stepped(const cluster::Machine& machine, const cluster::Input& input, bool is_read);
  void finish();

 private:
  struct Restore {
    std::string store;
    Images images;
    bool delete_data = false;
    std::int64_t began = 0;
    cluster::GroupId last_old_group = 0;
  };
  struct Group {
    std::string agent{};
    std::uint64_t steps = 0;
    bool is_used = false;
    bool is_replaced = false;
  };

  /// One operation for each key that clients have used, with its value in the images.
  std::vector<history::Operation> contents(const std::string& store, const Images& images,
                                           std::int64_t began);
  void replace(const Restore& restore);

  ServiceRun& run_;
  Callers& callers_;
  std::vector<history::Operation> reads_;  // of all backups
  // Those that have not taken effect, by token and store.
  std::map<std::uint64_t, std::map<std::string, Restore>> restores_;
  std::map<cluster::GroupId, Group> groups_;
  std::set<std::string> lost_;
};

}  // namespace ovid::service_sim
