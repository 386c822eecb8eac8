#pragma once
// A virtual disk with a simulated node's store. The log and the order in which it goes to the disk
// are those of real nodes (store/group_commit.hpp); only the files are virtual (folder.hpp). A sync
// takes time.

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/node/store.hpp"
#include "core/store/group_commit.hpp"
#include "core/store/recovery.hpp"
#include "ovid/base/time.hpp"
#include "verify/sim/folder.hpp"
#include "verify/sim/network/agenda.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::sim {

/// How long a sync takes.
struct SyncTime {
  base::Duration min{};
  base::Duration max = std::chrono::milliseconds(2);
};

/// Outlives the processes that write to it. Borrows the clock and the random source. Nodes whose
/// agents keep nothing cost nothing, and draw no random number.
class Disk final : public node::Store {
 public:
  Disk(const Agenda& agenda, SeededRandom& random, base::NodeId node = {})
      : agenda_(agenda), random_(random), identity_{"", 0, node.value, ""} {}

  /// Puts the store on a volume, with the sizes of a real node's files. Call it before open().
  void mount(Volume& volume) {
    folder_.mount(volume);
    settings_ = {};
  }

  /// A process starts. Why it cannot, if the store is damaged or the disk fails.
  std::optional<std::string> open();

  node::Recovery recover(agent::AgentId agent) override;
  std::vector<std::string> read_back(agent::AgentId agent, std::size_t part) override;
  bool purge(std::uint64_t sync) override { return commit().purge(sync); }
  void append(agent::AgentId agent, std::string_view value) override;
  void checkpoint(agent::AgentId agent, std::string_view value) override;
  void sync(std::uint64_t number) override;

  /// From the next sync on.
  void takes(const SyncTime& time) { time_ = time; }
  /// Each takes at least so long.
  void slow_by(base::Duration least) { least_ = least; }
  /// When the plan under way is over; kNever if there is none.
  base::Time done_at() const { return plan_.empty() ? base::kNever : done_at_; }
  struct Done {
    std::uint64_t number = 0;  ///< of the sync
    std::size_t values = 0;    ///< how many it has made durable
    std::string failure{};     ///< if it has failed instead: why. The rest means nothing then
  };
  /// The process learns that a sync is over; nullopt if there is no news.
  std::optional<Done> report();

  /// Number of values that are not reported as durable.
  std::size_t unsynced() const { return commit_ ? commit_->unsynced() : 0; }
  /// The process ends, at any moment of the sync under way. Returns how many of the unsynced
  /// values, the first ones, the next process will find, unless the machine crashes before.
  std::size_t crash();
  /// The same for a process that ends itself.
  void end() { crash(); }

  /// The machine crashes; the process has ended.
  void lose_power() {
    folder_.crash(random_);
    last_file_.clear();
  }
  /// Removes all files; the process has ended.
  void wipe() {
    folder_.wipe();
    last_file_.clear();
  }
  /// What goes wrong from now on.
  void set_fault(DiskFault fault) { folder_.set_fault(fault); }
  /// The next process that starts reads one sector with wrong bytes. Later ones do not: somebody
  /// has repaired the disk.
  void damage() { damaged_ = true; }
  /// The log loses its tail, with at least one transaction that was reported as durable. The
  /// process has ended, without a power failure.
  void cut_log();
  /// Whether the last file has such a tail.
  bool can_cut_log() const;
  std::vector<store::File> files() const { return folder_.files(); }
  /// Copies the files, also those of a running process.
  void take_copy() { copy_ = folder_.copy(); }
  /// The copy becomes the disk, and the disk the copy. The process has ended.
  void exchange_with_copy();
  /// What a process would recover; nothing if the store is damaged.
  std::optional<std::string> checkpoint_of(agent::AgentId agent, bool of_copy) const;

 private:
  /// Copies, because recovered values are used while the files change.
  using Files = std::vector<std::pair<std::string, std::string>>;

  store::GroupCommit& commit();
  void damage(Files& files);
  std::optional<std::string> go_on();
  std::optional<std::string> read(const std::string& name);
  void begin(store::Plan plan);
  base::Duration time_of_plan();
  /// Why one of the first so many steps has failed, if one has.
  std::optional<std::string> carry_out(const store::Plan& plan, std::size_t steps);
  void forget_process();

  const Agenda& agenda_;
  SeededRandom& random_;
  const store::Identity identity_;
  // So small that a simulated node fills many segments.
  store::Settings settings_{.segment_bytes = 2048, .ahead_bytes = 512};
  SyncTime time_;
  base::Duration least_{};
  Folder folder_{512};
  Folder copy_{512};
  bool damaged_ = false;
  bool tampered_ = false;  // the log was cut or exchanged since the store last opened
  /// Damage of the last transaction alone looks like the torn end of a crash, and is allowed to
  /// lose it. So only what comes before it is ever damaged: this is where it begins in the last
  /// file.
  std::uint64_t last_transaction_at_ = 0;
  std::string last_file_;  // of that transaction; empty unless the last process has appended it

  // The process.
  std::optional<store::GroupCommit> commit_;
  store::Plan making_;              // what is still to be done before the log's first plan
  Files files_;                     // until the first sync
  store::Contents recovered_;       // views into them
  store::Plan plan_;                // empty: none is under way
  std::size_t readable_after_ = 0;  // so many of its steps
  base::Time done_at_{};
};

}  // namespace ovid::sim
