#pragma once
// A recording (record/format.hpp) in a file of bounded size, written through a shared mapping: what
// was written belongs to the kernel at once, so it is in the file even if the next instruction is
// never executed. It is not synced: if the machine fails, the last seconds are lost.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "platform/disk/folder.hpp"

namespace ovid::disk {

/// Used by one thread.
class Tape {
 public:
  static constexpr std::uint32_t kSegmentBytes = std::uint32_t{256} << 10;

  /// An empty file, which may have so many segments. Throws std::system_error.
  Tape(Descriptor file, std::size_t segments_max);
  /// Gives back the space that was reserved and not used.
  ~Tape();
  Tape(const Tape&) = delete;
  Tape& operator=(const Tape&) = delete;

  /// Begins a segment of kSegmentBytes, in place of the oldest if there are as many as may be.
  /// Throws std::system_error if the disk is full, or if any write has failed.
  void begin_segment(std::string_view beginning);
  /// False if the segment has no room for the entry, none has begun, or the write failed.
  bool append(std::string_view entry);
  /// There is always room for it, but not for two.
  void append_last(std::string_view entry);

 private:
  static constexpr std::size_t kLastEntryBytes = 64;  // at most

  bool put(std::string_view entry, std::size_t left);

  const Descriptor file_;
  const std::size_t bytes_max_;
  char* const memory_;        // bytes_max_ of address space; the file has the first ones only
  std::size_t reserved_ = 0;  // bytes of the file
  std::size_t begin_ = 0;     // of the present segment
  std::size_t at_ = 0;        // where its next entry goes
  std::size_t end_ = 0;       // of its space; 0: there is none yet
  bool failed_ = false;       // a write through the mapping has failed
};

}  // namespace ovid::disk
