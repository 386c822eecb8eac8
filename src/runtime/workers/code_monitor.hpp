#pragma once

// Notices that a box no longer runs the code that it would load if it started now.

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ovid/app/agent_kinds.hpp"
#include "platform/os/file_stamp.hpp"
#include "platform/zeromq/source.hpp"
#include "replication/cluster/layout/layout.hpp"

namespace ovid::workers {

/// Compares files with what they once contained. It reads only those whose stamps have changed, and
/// those in small parts.
class FileComparison {
 public:
  static constexpr std::size_t kBlockBytes = std::size_t{256} << 10;

  explicit FileComparison(const std::string& contents);

  /// Goes on comparing with the file at this path. It subtracts the bytes that it reads from
  /// `budget`, and returns false if that did not suffice.
  bool advance(const std::string& path, std::size_t& budget);
  /// A file counts as equal until a difference is found.
  bool differs() const { return differs_; }

 private:
  std::uint64_t size_;
  std::vector<std::uint64_t> hashes_;    // of each block
  std::optional<app::FileStamp> stamp_;  // to which the next two fields refer
  std::size_t equal_blocks_ = 0;
  bool differs_ = false;
};

/// Used on the loop's thread. It borrows the kinds.
class CodeMonitor final : public net::Source {
 public:
  CodeMonitor(const app::AgentKinds& kinds, const std::string& service_file);

  /// Monitors the code of the agents that may be placed on this box. Call it about once a second.
  void follow(const cluster::Spec& spec, const std::string& box);
  /// Looks at the files now. Large ones that have changed take further turns of the loop.
  void compare();
  /// Returns a warning for each agent whose files were found to differ.
  std::vector<std::string> warnings() const;

 private:
  Wait wait(bool /*accepts_input*/) override { return {.deadline = continue_at_}; }
  void read(const Turn& turn) override;

  const app::AgentKinds& kinds_;
  const std::filesystem::path service_file_;
  const std::filesystem::path release_;  // the directory of the code that runs
  bool is_superseded_ = false;           // A starting box would run another release.
  std::map<std::string, std::map<std::string, FileComparison>> files_;  // by type and path
  std::map<std::string, std::string> types_;                            // by agent
  base::Time continue_at_ = base::kNever;
};

}  // namespace ovid::workers
