#include "bench/keepers.hpp"

#include <cerrno>

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "bench/child.hpp"
#include "bench/sqlite_keeper.hpp"
#include "platform/disk/durable_log.hpp"

namespace ovid::bench {
namespace {

void must(bool holds, const char* what) {
  if (!holds) fail(what);
}

/// As a node does it: append, sync, and wait for reports in a poll. While the disk is busy, the
/// next values gather.
class Store final : public Keeper {
 public:
  explicit Store(const std::string& folder)
      : log_(disk::Folder(folder), {.grid = "bench", .nodes = 1, .agents = "bench"}, 1) {}

  void keep(std::string_view value, int copies) override {
    for (int i = 0; i < copies; ++i) log_.append({0}, value);
    log_.sync(++begun_);
    wait_for(begun_ - 1);
  }
  void settle() override { wait_for(begun_); }

 private:
  void wait_for(std::uint64_t sync) {
    while (done_ < sync) {
      pollfd news{log_.descriptor(), POLLIN, 0};
      must(poll(&news, 1, -1) == 1, "poll");
      const auto taken = log_.take_news();
      if (!taken) continue;
      if (const auto* failed = std::get_if<disk::DurableLog::Failed>(&*taken))
        throw BenchError(failed->why);
      done_ = std::get<disk::DurableLog::Synced>(*taken).number;
    }
  }

  disk::DurableLog log_;
  std::uint64_t begun_ = 0;
  std::uint64_t done_ = 0;
};

/// The plain loop: all copies in one write, and fdatasync.
class PlainFile final : public Keeper {
 public:
  PlainFile(const std::string& folder, std::size_t allocated)
      : file_(open((folder + "/values").c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600)) {
    must(static_cast<bool>(file_), "open");
    if (allocated == 0) return;
    errno = posix_fallocate(file_.number(), 0, static_cast<off_t>(allocated));
    must(errno == 0 && fsync(file_.number()) == 0, "allocate");
  }

  void keep(std::string_view value, int copies) override {
    bytes_.clear();
    for (int i = 0; i < copies; ++i) bytes_ += value;
    const ssize_t written = write(file_.number(), bytes_.data(), bytes_.size());
    must(written == static_cast<ssize_t>(bytes_.size()), "write");
    must(fdatasync(file_.number()) == 0, "fdatasync");
  }

 private:
  Descriptor file_;
  std::string bytes_;
};

}  // namespace

std::unique_ptr<Keeper> allocated_file(const std::string& folder, std::size_t bytes) {
  return std::make_unique<PlainFile>(folder, bytes);
}

std::vector<KeeperKind> keepers() {
  std::vector<KeeperKind> kinds{
      {kOvidStore,
       [](const std::string& folder, std::size_t) { return std::make_unique<Store>(folder); }},
      {"growing file", [](const std::string& folder,
                          std::size_t) { return std::make_unique<PlainFile>(folder, 0); }},
      {kAllocatedFile, allocated_file}};
  if (has_sqlite())
    kinds.push_back(
        {kSqlite, [](const std::string& folder, std::size_t) { return sqlite_keeper(folder); }});
  return kinds;
}

}  // namespace ovid::bench
