#include "drivers/disk/writer.hpp"

#include <cerrno>
#include <string>
#include <string_view>
#include <variant>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

namespace ovid::disk {
namespace {

constexpr mode_t kSegmentMode = 0666;  // less the umask

}  // namespace

void Writer::carry_out(const store::Plan& plan) {
  for (const store::Step& step : plan)
    std::visit([this](const auto& each) { perform(each); }, step);
}

void Writer::perform(const store::CreateFile& step) {
  file_ = Descriptor(openat(folder_.descriptor(), step.name.c_str(),
                            O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, kSegmentMode));
  name_ = step.name;
  if (file_.number() < 0) fail(step);
}

void Writer::perform(const store::WriteBytes& step) {
  use(step.name, step);
  std::uint64_t at = step.offset;
  const auto write = [&](std::string_view bytes) {
    while (!bytes.empty()) {
      const ssize_t written =
          pwrite(file_.number(), bytes.data(), bytes.size(), static_cast<off_t>(at));
      if (written <= 0) fail(step);
      bytes.remove_prefix(static_cast<std::size_t>(written));
      at += static_cast<std::uint64_t>(written);
    }
  };
  write(step.bytes);
  if (step.zeros > 0) write(std::string(step.zeros, '\0'));
}

void Writer::perform(const store::SyncFile& step) {
  use(step.name, step);
  if (fdatasync(file_.number()) != 0) fail(step);
  // Syncing a deleted file succeeds, but its contents are lost when the process exits.
  if (faccessat(folder_.descriptor(), name_.c_str(), F_OK, 0) != 0 && errno == ENOENT)
    disk::fail(fmt::format("sync {}/{}, which was deleted while in use", folder_.path(), name_));
}

void Writer::perform(const store::SyncFolder& step) {
  if (fsync(folder_.descriptor()) != 0) fail(step);
}

void Writer::perform(const store::RenameFile& step) {
  const int folder = folder_.descriptor();
  if (renameat(folder, step.from.c_str(), folder, step.to.c_str()) != 0) fail(step);
  if (name_ == step.from)
    name_ = step.to;
  else if (name_ == step.to)
    name_.clear();
}

void Writer::perform(const store::RemoveFile& step) {
  if (unlinkat(folder_.descriptor(), step.name.c_str(), 0) != 0) fail(step);
  if (name_ == step.name) name_.clear();
}

void Writer::use(const std::string& name, const store::Step& step) {
  if (name_ == name) return;
  file_ = Descriptor(openat(folder_.descriptor(), name.c_str(), O_WRONLY | O_CLOEXEC));
  name_ = name;
  if (file_.number() < 0) fail(step);
}

void Writer::fail(const store::Step& step) const {
  disk::fail(fmt::format("{} in {}", store::text_of(step), folder_.path()));
}

}  // namespace ovid::disk
