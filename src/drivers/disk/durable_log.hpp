#pragma once
// A store's log on real files.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/store/group_commit.hpp"
#include "core/store/identity.hpp"
#include "core/store/recovery.hpp"
#include "drivers/disk/folder.hpp"
#include "drivers/disk/worker.hpp"

namespace ovid::disk {

/// Views of these files, as the log wants them.
std::vector<store::File> views_of(const std::vector<FileBytes>& files);

/// Used by one thread. Nothing but the constructor waits for the disk, and the destructor for what
/// the disk has begun.
class DurableLog {
 public:
  /// Reads what earlier processes have left in the folder, which must be locked, and makes that
  /// durable. `salt` is a new random number. Throws base::CannotStart if the store is another
  /// node's or damaged, and std::system_error if the disk fails.
  DurableLog(Folder folder, const store::Identity& identity, std::uint64_t salt,
             const store::Settings& settings = {});

  /// What was recovered for this agent, until forget_recovered().
  const store::AgentValues& recovered(store::AgentNumber agent) const {
    return recovered_.contents.values_of(agent);
  }
  /// Frees the memory that recovered values take.
  void forget_recovered() { recovered_ = {}; }

  void append(store::AgentNumber agent, std::string_view value) { commit_.append(agent, value); }
  void checkpoint(store::AgentNumber agent, std::string_view value) {
    commit_.checkpoint(agent, value);
  }
  /// Begins to make everything up to here durable, see store::GroupCommit.
  void sync(std::uint64_t number);

  using Synced = store::GroupCommit::Synced;
  /// One line for people. There is no other news after it.
  using Failed = Worker::Failed;
  using News = std::variant<Synced, Failed>;
  /// Costs nothing if there is none.
  std::optional<News> take_news();
  /// Readable when take_news() has something to do.
  int descriptor() const { return worker_.descriptor(); }

 private:
  enum class Activity { Idle, Committing, Removing };
  struct Recovered {
    std::vector<FileBytes> files;
    store::Contents contents;  // views into the files
  };
  store::Log open(const store::Identity& identity, std::uint64_t salt,
                  const store::Settings& settings);
  void go_on();
  void spread_removals(store::Plan& plan);

  Folder folder_;
  Recovered recovered_;
  store::GroupCommit commit_;
  Worker worker_;
  Activity activity_ = Activity::Idle;
  store::Plan removals_;  // postponed
  bool failed_ = false;
};

}  // namespace ovid::disk
