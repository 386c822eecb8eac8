#include "platform/disk/writer.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <optional>
#include <random>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <variant>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "core/store/codec.hpp"
#include "core/store/mark.hpp"
#include "platform/disk/open_file.hpp"
#include "platform/disk/reserve_file.hpp"

namespace ovid::disk {
namespace {

/// The compactions of other boxes can fill a shared disk for a moment.
constexpr std::chrono::seconds kFullDiskTimeout{3};
constexpr unsigned kFullDiskPauseMsMax = 100;

bool write_all(int file, std::string_view bytes, std::uint64_t at) {
  while (!bytes.empty()) {
    const ssize_t written = pwrite(file, bytes.data(), bytes.size(), static_cast<off_t>(at));
    if (written <= 0) return false;
    bytes.remove_prefix(static_cast<std::size_t>(written));
    at += static_cast<std::uint64_t>(written);
  }
  return true;
}

}  // namespace

void Writer::carry_out(const store::Plan& plan) {
  for (const store::Step& step : plan)
    std::visit([this](const auto& each) { perform(each); }, step);
}

bool Writer::opens_file(const store::Plan& plan) const {
  const auto is_closed = [this](const auto* step) {
    return step && step->name != mark_.name && step->name != last_.name;
  };
  return std::ranges::any_of(plan, [&](const store::Step& step) {
    return std::holds_alternative<store::CreateFile>(step) ||
           is_closed(std::get_if<store::WriteBytes>(&step)) ||
           is_closed(std::get_if<store::SyncFile>(&step));
  });
}

void Writer::perform(const store::CreateFile& step) {
  // A leftover would keep its mode and its owner.
  if (unlinkat(folder_.descriptor(), step.name.c_str(), 0) != 0 && errno != ENOENT) fail(step);
  OpenFile& file = slot_of(step.name);
  file = {step.name, open_file(folder_.descriptor(), step.name, O_WRONLY | O_CREAT | O_TRUNC)};
  if (!file.descriptor) fail(step);
}

void Writer::perform(const store::WriteBytes& step) {
  const int file = use(step.name, step);
  const std::string zeros(step.zeros, '\0');
  std::optional<std::chrono::steady_clock::time_point> full_since;
  // A write that lacks space has damaged nothing, so it may be repeated, unlike a sync.
  while (!write_all(file, step.bytes, step.offset) ||
         !write_all(file, zeros, step.offset + step.bytes.size())) {
    if (errno != ENOSPC && errno != EDQUOT) fail(step);
    // Otherwise two boxes could each hold half of the space that either of them needs.
    if (store::segment_of_new(step.name) && ftruncate(file, static_cast<off_t>(step.offset)) != 0)
      fail(step);
    if (remove_reserve(folder_)) continue;
    const auto now = std::chrono::steady_clock::now();
    if (!full_since) full_since = now;
    if (now > *full_since + kFullDiskTimeout) fail(step);
    std::this_thread::sleep_for(
        std::chrono::milliseconds(std::random_device()() % kFullDiskPauseMsMax));
  }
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
  if (file.name != name) file = {name, open_file(folder_.descriptor(), name, O_WRONLY)};
  if (!file.descriptor) fail(step);
  return file.descriptor.number();
}

void Writer::fail(const store::Step& step) const {
  disk::fail(fmt::format("{} in {}", store::text_of(step), folder_.path()));
}

}  // namespace ovid::disk
