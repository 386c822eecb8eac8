#include "platform/disk/tape.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/base/little_endian.hpp"
#include "core/record/format.hpp"
#include "platform/disk/mapped_write.hpp"

namespace ovid::disk {
namespace {

char* map(int file, std::size_t bytes) {
  void* const memory = mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (memory == MAP_FAILED) fail("map a recording into memory");
  return static_cast<char*>(memory);
}

/// Writes it in one piece, and in the order of the program: a process that is killed has done
/// everything before some instruction, and nothing after it.
template <typename T>
void publish(char* to, T value) {
  std::atomic_ref(*reinterpret_cast<T*>(to)).store(value, std::memory_order_release);
  std::atomic_signal_fence(std::memory_order_seq_cst);
}

std::uint64_t word_of(const char* from) {
  std::uint64_t word = 0;
  std::memcpy(&word, from, sizeof word);
  return word;
}

[[noreturn]] void fail_mapped_write() {
  errno = EIO;  // SIGBUS does not carry the cause
  fail("write the recording (disk full, or file truncated)");
}

}  // namespace

Tape::Tape(Descriptor file, std::size_t segments_max)
    : file_(std::move(file)),
      bytes_max_(segments_max * kSegmentBytes),
      memory_(map(file_.number(), bytes_max_)) {}

Tape::~Tape() {
  const bool can_shrink = !failed_ && end_ == reserved_ && end_ > 0 && try_mapped_write([this] {
    base::put(memory_ + begin_ + record::kSizeAt, static_cast<std::uint32_t>(at_ - begin_));
  });
  munmap(memory_, bytes_max_);
  if (can_shrink && ftruncate(file_.number(), static_cast<off_t>(at_)) != 0) {
    // The file stays longer than it need be.
  }
}

void Tape::begin_segment(std::string_view beginning) {
  if (failed_) fail_mapped_write();
  const std::size_t begin = end_ == bytes_max_ ? 0 : end_;
  if (begin == reserved_) {
    // Usually detects a full disk while the previous segment can still be closed.
    int error = EINTR;
    while (error == EINTR)
      error = posix_fallocate(file_.number(), static_cast<off_t>(begin), kSegmentBytes);
    if (error != 0) {
      errno = error;
      fail("reserve space for the recording");
    }
    reserved_ += kSegmentBytes;
  }
  char* const to = memory_ + begin;
#ifdef MADV_POPULATE_WRITE
  // One call instead of a page fault for each 4 KiB. Older kernels refuse it, which does no harm.
  madvise(to, kSegmentBytes, MADV_POPULATE_WRITE);
#endif
  failed_ = !try_mapped_write([&] {
    // What was there before is no segment any more.
    publish(to + record::kNumberAt, std::uint64_t{0});
    publish(to, word_of(beginning.data()));
    beginning.copy(to + record::kHeaderAt, beginning.size(), record::kHeaderAt);
    to[beginning.size()] = '\0';  // no entry yet
    publish(to + record::kNumberAt, word_of(beginning.data() + record::kNumberAt));
  });
  if (failed_) fail_mapped_write();
  begin_ = begin;
  at_ = begin + beginning.size();
  end_ = begin + kSegmentBytes;
}

bool Tape::append(std::string_view entry) {
  return put(entry, kLastEntryBytes);
}

void Tape::append_last(std::string_view entry) {
  put(entry, 0);
}

/// Unless fewer than `left` bytes would be left.
bool Tape::put(std::string_view entry, std::size_t left) {
  if (at_ + entry.size() + left >= end_) return false;
  char* const to = memory_ + at_;
  const bool written = try_mapped_write([&] {
    entry.copy(to + 1, entry.size(), 1);
    to[entry.size()] = '\0';  // the end, for now
    publish(to, entry.front());
  });
  if (written) at_ += entry.size();
  failed_ = failed_ || !written;
  return written;
}

}  // namespace ovid::disk
