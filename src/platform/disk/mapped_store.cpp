#include "platform/disk/mapped_store.hpp"

#include <chrono>
#include <string>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/store/codec.hpp"
#include "core/store/mark.hpp"

namespace ovid::disk {

void MappedStore::Unmap::operator()(char* address) const {
  munmap(address, size);
}

MappedStore::MappedStore(const Folder& folder) {
  constexpr std::size_t kResidentBytesMax = std::size_t{4} << 20;
  std::size_t total = 0;
  for (const std::string& name : folder.names()) {
    store::File& file = files_.emplace_back(store::File{name, {}});
    if (name == store::kMarkFile) {
      mark_ = folder.read(name);
      file.bytes = mark_.view();
    } else if (store::segment_of(name)) {
      const Mapping& mapping = mappings_.emplace_back(map(folder, name));
      file.bytes = {mapping.get(), mapping.get_deleter().size};
      total += file.bytes.size();
    }
  }
  if (total > kResidentBytesMax) thread_ = std::thread([this] { release_pages(); });
}

MappedStore::~MappedStore() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    ends_ = true;
  }
  ended_.notify_one();
  thread_.join();
}

MappedStore::Mapping MappedStore::map(const Folder& folder, const std::string& name) {
  const std::string path = folder.path() + "/" + name;
  const Descriptor file(openat(folder.descriptor(), name.c_str(), O_RDONLY | O_CLOEXEC));
  if (!file) fail("open " + path);
  std::string buffer(std::size_t{64} << 10, '\0');
  std::size_t size = 0;
  while (const ssize_t got = ::read(file.number(), buffer.data(), buffer.size())) {
    if (got < 0) fail(fmt::format("read {} at byte {}", path, size));
    size += static_cast<std::size_t>(got);
  }
  if (size == 0) return Mapping(nullptr, Unmap{0});
  void* const address = mmap(nullptr, size, PROT_READ, MAP_PRIVATE, file.number(), 0);
  if (address == MAP_FAILED) fail("map " + path);
  return Mapping(static_cast<char*>(address), Unmap{size});
}

/// A round takes longer for a larger store, and so does the pause.
void MappedStore::release_pages() {
  using Clock = std::chrono::steady_clock;
  constexpr Clock::duration kPauseMin = std::chrono::milliseconds(1);
  constexpr Clock::duration kPausePerSegment = std::chrono::microseconds(50);
  const Clock::duration pause = kPauseMin + std::ssize(mappings_) * kPausePerSegment;
  std::unique_lock lock(mutex_);
  while (!ended_.wait_for(lock, pause, [this] { return ends_; }))
    for (const Mapping& each : mappings_)
      madvise(each.get(), each.get_deleter().size, MADV_DONTNEED);
}

}  // namespace ovid::disk
