#include "platform/disk/writer.hpp"

#include <cerrno>
#include <chrono>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <variant>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "core/store/mark.hpp"

namespace ovid::disk {
namespace {

constexpr mode_t kSegmentMode = 0666;  // less the umask
constexpr std::chrono::seconds kDescriptorWaitMax{10};

/// libzmq accepts connections on its own thread, so a burst of clients can hold every descriptor
/// until the node's loop has disconnected them. The log waits for that instead of failing.
Descriptor open_for_writing(int folder, const std::string& name, int flags) {
  const auto deadline = std::chrono::steady_clock::now() + kDescriptorWaitMax;
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(1))) {
    const int file = openat(folder, name.c_str(), O_WRONLY | O_CLOEXEC | flags, kSegmentMode);
    if (file >= 0 || errno != EMFILE || std::chrono::steady_clock::now() > deadline)
      return Descriptor(file);
  }
}

}  // namespace

void Writer::carry_out(const store::Plan& plan) {
  for (const store::Step& step : plan)
    std::visit([this](const auto& each) { perform(each); }, step);
}

void Writer::perform(const store::CreateFile& step) {
  // A leftover would keep its mode and its owner.
  if (unlinkat(folder_.descriptor(), step.name.c_str(), 0) != 0 && errno != ENOENT) fail(step);
  OpenFile& file = slot_of(step.name);
  file = {step.name, open_for_writing(folder_.descriptor(), step.name, O_CREAT | O_TRUNC)};
  if (!file.descriptor) fail(step);
}

void Writer::perform(const store::WriteBytes& step) {
  const int file = use(step.name, step);
  std::uint64_t at = step.offset;
  const auto write = [&](std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t written = pwrite(file, bytes.data(), bytes.size(), static_cast<off_t>(at));
      if (written <= 0) fail(step);
      bytes.remove_prefix(static_cast<std::size_t>(written));
      at += static_cast<std::uint64_t>(written);
    }
  };
  write(step.bytes);
  if (step.zeros > 0) write(std::string(step.zeros, '\0'));
}

void Writer::perform(const store::SyncFile& step) {
  if (fdatasync(use(step.name, step)) != 0) fail(step);
  // Syncing a deleted file succeeds, but its contents are lost when the process exits.
  if (faccessat(folder_.descriptor(), step.name.c_str(), F_OK, 0) != 0 && errno == ENOENT)
    disk::fail(
        fmt::format("sync {}/{}, which was deleted while in use", folder_.path(), step.name));
}

void Writer::perform(const store::SyncFolder& step) {
  if (fsync(folder_.descriptor()) != 0) fail(step);
}

void Writer::perform(const store::RenameFile& step) {
  const int folder = folder_.descriptor();
  if (renameat(folder, step.from.c_str(), folder, step.to.c_str()) != 0) fail(step);
  OpenFile& from = slot_of(step.from);
  OpenFile& to = slot_of(step.to);
  if (from.name == step.from)
    to = {step.to, std::exchange(from, {}).descriptor};
  else if (to.name == step.to)
    to = {};
}

void Writer::perform(const store::RemoveFile& step) {
  if (unlinkat(folder_.descriptor(), step.name.c_str(), 0) != 0) fail(step);
  if (OpenFile& file = slot_of(step.name); file.name == step.name) file = {};
}

Writer::OpenFile& Writer::slot_of(const std::string& name) {
  return name == store::kMarkFile ? mark_ : last_;
}

int Writer::use(const std::string& name, const store::Step& step) {
  OpenFile& file = slot_of(name);
  if (file.name != name) file = {name, open_for_writing(folder_.descriptor(), name, 0)};
  if (!file.descriptor) fail(step);
  return file.descriptor.number();
}

void Writer::fail(const store::Step& step) const {
  disk::fail(fmt::format("{} in {}", store::text_of(step), folder_.path()));
}

}  // namespace ovid::disk
