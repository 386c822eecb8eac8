#pragma once
// A store's log on real files.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "core/base/cannot_start.hpp"
#include "core/store/group_commit.hpp"
#include "core/store/identity.hpp"
#include "core/store/recovery.hpp"
#include "platform/disk/folder.hpp"
#include "platform/disk/mapped_store.hpp"
#include "platform/disk/worker.hpp"

namespace ovid::disk {

/// Views of these files, as the log wants them.
std::vector<store::File> views_of(const std::vector<FileBytes>& files);

class DamagedStore : public base::CannotStart {
 public:
  using CannotStart::CannotStart;
};
/// Throws DamagedStore or base::CannotStart.
[[noreturn]] void refuse(const Folder& folder, const store::Refusal& refusal);

/// Used by one thread. Only the constructor and the destructor wait for the disk.
class DurableLog {
 public:
  /// Sees the contents before any file is changed. If it throws, none is.
  using Inspect = std::function<void(const store::Contents&)>;

  /// Reads what earlier processes have left in the folder, which must be locked, and makes that
  /// durable. `salt` is a new random number. Throws DamagedStore, base::CannotStart if the store
  /// is another node's, and std::system_error if the disk fails.
  DurableLog(Folder folder, const store::Identity& identity, std::uint64_t salt,
             const store::Settings& settings = {}, const Inspect& inspect = {});
  /// Waits for what the disk has begun, and syncs the mark.
  ~DurableLog();

  /// What was recovered for this agent, until forget_recovered().
  const store::AgentValues& recovered(store::AgentNumber agent) const {
    return recovered_.values_of(agent);
  }
  /// Frees the memory that recovered values take.
  void forget_recovered();

  void append(store::AgentNumber agent, std::string_view value) { commit_.append(agent, value); }
  void checkpoint(store::AgentNumber agent, std::string_view value) {
    commit_.checkpoint(agent, value);
  }
  /// Begins to make everything up to here durable, see store::GroupCommit.
  void sync(std::uint64_t number);
  /// See store::GroupCommit::read_back.
  std::vector<std::string> read_back(store::AgentNumber agent, std::size_t part);
  /// See store::GroupCommit::purge.
  bool purge(std::uint64_t sync) { return commit_.purge(sync); }

  using Synced = store::GroupCommit::Synced;
  /// One line for people. There is no other news after it.
  using Failed = Worker::Failed;
  using News = std::variant<Synced, Failed>;
  /// Cheap if there is none. Also begins the periodic sync of the mark, so call it in every turn.
  std::optional<News> take_news();
  /// Readable when take_news() has something to do.
  int descriptor() const { return worker_->descriptor(); }

 private:
  store::Log open(const store::Identity& identity, std::uint64_t salt,
                  const store::Settings& settings, const Inspect& inspect);
  void go_on();

  Folder folder_;
  std::optional<MappedStore> mapped_;
  store::Contents recovered_;  // views into it
  store::GroupCommit commit_;
  std::optional<Worker> worker_;  // until the destructor
  bool failed_ = false;
};

}  // namespace ovid::disk
