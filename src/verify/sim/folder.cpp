#include "verify/sim/folder.hpp"

#include <algorithm>
#include <limits>

#include "core/base/check.hpp"
#include "core/base/match.hpp"

namespace ovid::sim {

namespace {

constexpr std::string_view kFull = "No space left on device";
constexpr std::string_view kError = "Input/output error";

/// How much of something that was not synced a crash leaves: all, nothing, or each part with a
/// chance of one half.
class Survival {
 public:
  explicit Survival(SeededRandom& random) : random_(random), of_four_(random.below(5)) {}
  bool operator()() { return random_.chance(of_four_ == 1 || of_four_ == 3 ? 2 : of_four_, 4); }

 private:
  SeededRandom& random_;
  std::uint64_t of_four_;
};

void copy_range(const std::string& from, std::string& to, std::size_t begin, std::size_t end) {
  if (to.size() < end) to.resize(end);
  std::copy(from.begin() + static_cast<std::ptrdiff_t>(begin),
            from.begin() + static_cast<std::ptrdiff_t>(end),
            to.begin() + static_cast<std::ptrdiff_t>(begin));
}

}  // namespace

std::uint64_t Volume::used_bytes() const {
  std::uint64_t bytes = 0;
  for (const Folder* folder : folders)
    for (const store::File& file : folder->files()) bytes += file.bytes.size();
  return bytes;
}

std::uint64_t Volume::free_bytes() const {
  return capacity - std::min(capacity, used_bytes());
}

void Folder::mount(Volume& volume) {
  volume_ = &volume;
  volume.folders.push_back(this);
}

std::uint64_t Folder::free_bytes() const {
  return volume_ ? volume_->free_bytes() : std::numeric_limits<std::uint64_t>::max();
}

std::optional<std::string_view> Folder::carry_out(const store::Step& step, SeededRandom& random) {
  const auto failed = [](bool good, std::string_view why) {
    return good ? std::nullopt : std::optional(why);
  };
  return std::visit(
      base::Match{[&](const store::CreateFile& create) {
                    rename({create.name, std::make_shared<Contents>(), {}});
                    return failed(true, {});
                  },
                  [&](const store::WriteBytes& bytes) { return failed(write(bytes), kFull); },
                  [&](const store::SyncFile& file) {
                    return failed(sync(*names_.at(file.name), random), kError);
                  },
                  [&](const store::SyncFolder&) {
                    if (fault_ == DiskFault::Error) return failed(false, kError);
                    names_on_disk_ = names_;
                    unsynced_names_.clear();
                    return failed(true, {});
                  },
                  [&](const store::RenameFile& file) {
                    rename({file.to, names_.at(file.from), file.from});
                    return failed(true, {});
                  },
                  [&](const store::RemoveFile& file) {
                    base::check(names_.contains(file.name), "a file that is removed is there");
                    rename({{}, {}, file.name});
                    return failed(true, {});
                  }},
      step);
}

std::vector<store::File> Folder::files() const {
  std::vector<store::File> files;
  for (const auto& [name, file] : names_) files.push_back({name, file->readable});
  return files;
}

void Folder::crash(SeededRandom& random) {
  if (names_.empty() && names_on_disk_.empty()) return;
  Survival survives(random);
  for (const NameChange& change : unsynced_names_)
    if (survives()) apply(change, names_on_disk_);
  unsynced_names_.clear();
  names_ = names_on_disk_;
  for (const auto& [name, file] : names_) {
    write_some(*file, random);
    file->readable = file->on_disk;
  }
}

void Folder::wipe() {
  names_.clear();
  names_on_disk_.clear();
  unsynced_names_.clear();
}

Folder Folder::copy() const {
  Folder other(sector_bytes_);
  for (const auto& [name, file] : names_)
    other.names_[name] = std::make_shared<Contents>(Contents{file->readable, file->readable});
  other.names_on_disk_ = other.names_;
  return other;
}

void Folder::exchange_files(Folder& other) {
  std::swap(*this, other);
  std::swap(fault_, other.fault_);
  std::swap(volume_, other.volume_);
}

void Folder::sync_all() {
  Folder durable = copy();
  exchange_files(durable);
}

void Folder::truncate(std::string_view file, std::size_t size) {
  Contents& cut = *names_.find(file)->second;
  cut.readable.resize(std::min(size, cut.readable.size()));
  cut = {cut.readable, cut.readable};
}

void Folder::damage(std::string_view file, std::uint64_t offset, SeededRandom& random) {
  Contents& damaged = *names_.find(file)->second;
  const std::size_t begin = offset / sector_bytes_ * sector_bytes_;
  for (std::string* const bytes : {&damaged.readable, &damaged.on_disk})
    for (std::size_t i = begin; i < std::min(begin + sector_bytes_, bytes->size()); ++i)
      (*bytes)[i] = static_cast<char>(random.next());
}

bool Folder::write(const store::WriteBytes& write) {
  Contents& file = *names_.at(write.name);
  base::check(write.offset <= file.readable.size(), "no write leaves a hole");
  const std::size_t wanted = write.offset + write.bytes.size() + write.zeros;
  const std::size_t room = fault_ == DiskFault::Full ? 0 : std::min(free_bytes(), wanted);
  const std::size_t end = std::min(wanted, file.readable.size() + room);
  if (file.readable.size() < end) file.readable.resize(end);
  const std::size_t bytes = std::min(write.bytes.size(), end - write.offset);
  const auto begin = file.readable.begin() + static_cast<std::ptrdiff_t>(write.offset);
  std::copy_n(write.bytes.begin(), bytes, begin);
  std::fill(begin + static_cast<std::ptrdiff_t>(bytes),
            file.readable.begin() + static_cast<std::ptrdiff_t>(end), '\0');
  file.unsynced.emplace_back(write.offset, end);
  return end == wanted;
}

bool Folder::sync(Contents& file, SeededRandom& random) const {
  if (fault_ != DiskFault::Error) {
    for (const auto& [begin, end] : file.unsynced)
      copy_range(file.readable, file.on_disk, begin, end);
    file.unsynced.clear();
    return true;
  }
  const auto unsynced = file.unsynced;
  write_some(file, random);
  // The operating system may have forgotten what it could not write, or not.
  Survival survives(random);
  std::string readable = file.on_disk;
  readable.resize(file.readable.size());
  for (const auto& [begin, end] : unsynced)
    for (std::size_t at = begin; at < end; at += sector_bytes_)
      if (survives()) copy_range(file.readable, readable, at, std::min(at + sector_bytes_, end));
  file.readable = std::move(readable);
  return false;
}

void Folder::write_some(Contents& file, SeededRandom& random) const {
  Survival survives(random);
  for (const auto& [begin, end] : std::exchange(file.unsynced, {})) {
    for (std::size_t at = begin; at < end;) {
      const std::size_t next = std::min((at / sector_bytes_ + 1) * sector_bytes_, end);
      const bool torn = random.chance(1, 16);
      if (survives())
        copy_range(file.readable, file.on_disk, at, torn ? at + random.below(next - at) : next);
      at = next;
    }
  }
}

void Folder::rename(NameChange change) {
  apply(change, names_);
  unsynced_names_.push_back(std::move(change));
}

void Folder::apply(const NameChange& change, Names& names) {
  if (const auto found = names.find(change.removed); found != names.end()) names.erase(found);
  if (change.file) names[change.set] = change.file;
}

}  // namespace ovid::sim
