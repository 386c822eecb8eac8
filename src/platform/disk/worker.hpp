#pragma once
// A thread that waits for the disk, so that nobody else has to.

#include <atomic>
#include <optional>
#include <string>
#include <thread>
#include <variant>

#include "core/store/group_commit.hpp"
#include "platform/disk/folder.hpp"
#include "platform/disk/writer.hpp"

namespace ovid::disk {

/// Does one piece of work at a time. Used by one thread besides its own.
class Worker {
 public:
  /// The folder is borrowed, and used by this thread only. Throws std::system_error if there is no
  /// thread or descriptor left.
  explicit Worker(const Folder& folder);
  /// Waits for the work that was begun, which may take as long as the disk hangs.
  ~Worker();
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  struct PlanDone {};
  /// The work has failed; the text is one line for people.
  struct Failed {
    std::string why;
  };
  using Outcome = std::variant<PlanDone, FileBytes, Failed>;

  /// Only if nothing is being done. A small plan for open files in memory is carried out at once:
  /// to wake the thread would take longer.
  void begin(store::Work wanted);
  /// The outcome of the work, once, as soon as there is one. Costs nothing if there is none.
  std::optional<Outcome> take_outcome() {
    return done_.load(std::memory_order_acquire) ? std::optional(take()) : std::nullopt;
  }
  /// Readable while there is an outcome.
  int descriptor() const { return finished_.number(); }

 private:
  void run();
  void work();
  Outcome outcome_of(const store::Work& work);
  Outcome take();

  const Folder& folder_;
  const bool in_memory_;
  Writer writer_;
  Descriptor wanted_;    // eventfd(2): there is work, or the end
  Descriptor finished_;  // the same in the other direction
  bool busy_ = false;    // from begin() to take_outcome()
  // While there is work and until it is done, these belong to the worker's thread.
  store::Work work_;
  Outcome outcome_;
  std::atomic<bool> done_{false};
  std::atomic<bool> ends_{false};
  std::thread thread_;  // last: it uses the others
};

}  // namespace ovid::disk
