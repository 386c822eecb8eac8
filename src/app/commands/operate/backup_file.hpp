#pragma once

// The format of a backup:
//
//   file   = "ovid-backup 2" LF header *chunk end
//   record = length SP checksum LF bytes            two numbers of 8 hexadecimal digits
//
// The header record is a BackupHeader, chunks are those of image_chunks.hpp, and the end record is
// empty. Each checksum also covers the previous one, so missing or reordered records are detected.
// Version 1 differs in that its records are of level 1, and its chunks are not numbered.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "platform/disk/descriptor.hpp"
#include "replication/cluster/layout/settings.hpp"
#include "runtime/operator/salvage/report.hpp"

namespace ovid::app {

/// Of the line before each record.
inline constexpr std::size_t kBackupPrefixBytes = 18;
/// That line. Advances the running checksum.
std::string backup_prefix(std::string_view record, std::uint32_t& checksum);

struct BackupHeader {
  std::string service{};
  std::string agent{};
  std::string type{};
  std::string taken_at{};  ///< RFC 3339

  static auto fields(auto& self) {
    return std::tie(self.service, self.agent, self.type, self.taken_at);
  }
};

/// Writes PATH.partial, which replaces PATH on commit() and is otherwise deleted. Throws
/// std::system_error or base::CannotStart.
class BackupWriter {
 public:
  explicit BackupWriter(std::string path);
  ~BackupWriter();
  BackupWriter(const BackupWriter&) = delete;
  BackupWriter& operator=(const BackupWriter&) = delete;

  /// Discards what was written before.
  void begin(const BackupHeader& header);
  void append(std::string_view record);
  void commit();

 private:
  void claim(const disk::Descriptor& file) const;
  void write(std::string_view bytes);

  const std::string path_;
  const std::string partial_path_;
  disk::Descriptor file_;
  std::uint32_t checksum_ = 0;
};

class BackupReader;

struct Backup {
  BackupHeader header{};
  std::vector<cluster::Image> images{};
  bool is_salvaged = false;  ///< from a damaged source
  salvage::Report report{};
  std::vector<cluster::Image> partial_imports{};  ///< see salvage::SalvagedAgent
  /// If this is set, the values of `images` are still in the file.
  std::shared_ptr<BackupReader> reader{};

  /// Returns one of `images` with its values. Throws like BackupWriter if the file has changed.
  cluster::Image load(cluster::Image image, const std::function<void()>& on_progress = {}) const;
  /// Returns the size of all values.
  std::uint64_t bytes() const;
};

/// Verifies the whole file and shows progress. With `streams`, the values stay in the file, unless
/// that is a pipe. Throws like BackupWriter.
Backup read_backup(const std::string& path, bool streams);

}  // namespace ovid::app
