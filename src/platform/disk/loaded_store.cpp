#include "platform/disk/loaded_store.hpp"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "core/base/cannot_start.hpp"
#include "core/store/recovery.hpp"
#include "platform/disk/durable_log.hpp"
#include "platform/disk/writer.hpp"

namespace ovid::disk {

Folder locked(Folder folder, Access access) {
  if (const auto process = folder.lock(access))
    throw base::CannotStart(in_use(folder.path(), *process));
  return folder;
}

std::vector<FileBytes> read_store_files(const Folder& folder, Unreadable unreadable) {
  std::vector<FileBytes> files;
  if (std::ranges::count(folder.names(), store::kMarkFile) > 0)
    files.push_back(folder.read(store::kMarkFile, unreadable));
  for (const std::string& name : folder.names())
    if (name != store::kMarkFile) files.push_back(folder.read(name, unreadable));
  return files;
}

LoadedStore load_store(const Folder& folder) {
  LoadedStore loaded{folder.path(), read_store_files(folder, Unreadable::Throws)};
  const auto files = views_of(loaded.files);
  if (!store::has_store(files)) return loaded;
  auto contents = store::read(files);
  if (const auto* refusal = std::get_if<store::Refusal>(&contents)) refuse(folder, *refusal);
  loaded.contents = std::get<store::Contents>(std::move(contents));
  return loaded;
}

void compact_store(const Folder& folder, const LoadedStore& found, std::uint64_t salt) {
  auto opened = store::open(found.contents.identity, views_of(found.files), {}, salt);
  auto& [contents, plan, log] = std::get<store::Opened>(opened);  // it was read before
  Writer writer(folder);
  writer.carry_out(plan);
  while (const auto name = log.wanted(store::Gain::Any)) {
    const FileBytes segment = folder.read(*name);
    if (const auto refusal = log.move({segment.name, segment.view()})) refuse(folder, *refusal);
    if (log.wanted(store::Gain::Any)) continue;  // The next segment fits into the same file.
    writer.carry_out(log.seal());
    log.done();
  }
  writer.carry_out({store::write_mark(log.mark(), false), store::SyncFile{store::kMarkFile}});
}

store::Identity peek_identity(const std::string& path) {
  // Most headers fit into the first size, and all into the second.
  constexpr std::size_t kPeekBytes = std::size_t{4} << 10;
  constexpr std::size_t kPeekBytesMax = std::size_t{132} << 10;
  std::error_code error;
  const std::string file = path + "/" + store::file_name(last_segment_in(path, error));
  for (const std::size_t size : {kPeekBytes, kPeekBytesMax}) {
    std::string bytes(size, '\0');
    std::ifstream(file, std::ios::binary).read(bytes.data(), std::ssize(bytes));
    const auto decoded = store::decode_segment(bytes);
    if (const auto* header = std::get_if<store::SegmentHeader>(&decoded)) return header->identity;
  }
  return {};
}

std::uint64_t last_segment_in(const std::string& path, std::error_code& error) {
  std::uint64_t last = 0;
  for (const auto& file : std::filesystem::directory_iterator(path, error))
    last = std::max(last, store::segment_of(file.path().filename().string()).value_or(0));
  return last;
}

}  // namespace ovid::disk
