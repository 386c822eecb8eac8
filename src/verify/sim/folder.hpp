#pragma once
// One folder on a virtual disk: the files of a simulated node's store. It carries out the steps of
// store/steps.hpp, and loses in a crash what a real disk may lose.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/store/contents.hpp"
#include "core/store/steps.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::sim {

/// What goes wrong from now on.
enum class DiskFault {
  None,
  Full,   ///< files cannot grow; a write ends where it would have to
  Error,  ///< writes are accepted, and syncs fail
};

class Folder;

/// A file system of finite size. It outlives the folders that share it, and they do not move.
struct Volume {
  std::uint64_t capacity = 0;  ///< Another program takes space by lowering it.
  std::vector<const Folder*> folders{};

  std::uint64_t used_bytes() const;
  std::uint64_t free_bytes() const;
};

/// Outlives the processes that write to it. What a process has written can be read at once, also by
/// the next process; it is on the disk only after a sync.
class Folder {
 public:
  /// Sectors of 512 or 4,096 bytes; a crash can leave one half-written.
  explicit Folder(std::size_t sector_bytes) : sector_bytes_(sector_bytes) {}

  void set_fault(DiskFault fault) { fault_ = fault; }
  /// From now on, a write ends where the volume is full.
  void mount(Volume& volume);
  std::uint64_t free_bytes() const;
  /// Why the step has failed, if it has: the text that the operating system would give. After a
  /// failed sync, any part of what it should have written is on the disk; any part of the rest can
  /// still be read, until the machine crashes, and no later sync will write it.
  std::optional<std::string_view> carry_out(const store::Step& step, SeededRandom& random);

  /// What a process can read, sorted by name. The views are valid until the next call.
  std::vector<store::File> files() const;

  /// The machine crashes. What was not synced, bytes and names, is lost: wholly, or any part of it.
  void crash(SeededRandom& random);
  /// Removes all files, durably.
  void wipe();

  /// What a process can read now, as durable files that share nothing with these.
  Folder copy() const;
  /// Each folder keeps its fault and its volume.
  void exchange_files(Folder& other);
  void sync_all();
  /// The file loses everything from this offset on, durably.
  void truncate(std::string_view file, std::size_t size);

  /// This sector reads back with other bytes from now on.
  void damage(std::string_view file, std::uint64_t offset, SeededRandom& random);

 private:
  struct Contents {
    std::string readable;
    std::string on_disk;
    /// Offsets and ends of what is readable and is to be written by the next sync.
    std::vector<std::pair<std::size_t, std::size_t>> unsynced{};
  };
  using Names = std::map<std::string, std::shared_ptr<Contents>, std::less<>>;
  /// A file that gets a name, and a name that goes; either may be missing.
  struct NameChange {
    std::string set;
    std::shared_ptr<Contents> file;
    std::string removed;
  };

  bool write(const store::WriteBytes& write);
  bool sync(Contents& file, SeededRandom& random) const;
  void rename(NameChange change);
  /// Writes some of the unsynced sectors to the disk, also parts of sectors.
  void write_some(Contents& file, SeededRandom& random) const;
  static void apply(const NameChange& change, Names& names);

  std::size_t sector_bytes_;
  DiskFault fault_ = DiskFault::None;
  const Volume* volume_ = nullptr;  // Null for unlimited space.
  Names names_;
  Names names_on_disk_;
  std::vector<NameChange> unsynced_names_;
};

}  // namespace ovid::sim
