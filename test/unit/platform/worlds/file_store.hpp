#pragma once
// A store for tests: a text file. Each sync appends the new values to it, one on each line, and
// reports this in the next turn. Nothing is written before a sync, so what a node has appended in
// its last turn is lost if it ends itself. The few bytes of a test are written at once: a kill
// leaves no incomplete line.

#include <fstream>
#include <string>
#include <vector>

#include <sys/eventfd.h>
#include <unistd.h>

#include "platform/zeromq/reporting_store.hpp"

namespace ovid::worlds_test {

/// The store of one agent. Values must not contain line feeds.
class FileStore final : public net::ReportingStore {
 public:
  explicit FileStore(std::string path)
      : path_(std::move(path)), descriptor_(eventfd(0, EFD_NONBLOCK)) {
    std::ifstream file(path_);
    for (std::string line; std::getline(file, line);) {
      const std::string value = line.substr(1);
      if (line[0] == '=') checkpoint_ = value;
      if (line[0] == '=')
        appended_.clear();
      else
        appended_.push_back(value);
    }
  }

  ~FileStore() override { close(descriptor_); }
  FileStore(const FileStore&) = delete;
  FileStore& operator=(const FileStore&) = delete;

  node::Recovery recover(agent::AgentId) override {
    node::Recovery recovery;
    if (checkpoint_) recovery.checkpoint = *checkpoint_;
    recovery.appended.assign(appended_.begin(), appended_.end());
    return recovery;
  }
  void append(agent::AgentId, std::string_view value) override {
    (unsynced_ += '+').append(value) += '\n';
  }
  void checkpoint(agent::AgentId, std::string_view value) override {
    (unsynced_ += '=').append(value) += '\n';
  }
  void sync(std::uint64_t number) override {
    std::ofstream(path_, std::ios::app) << unsynced_;
    unsynced_.clear();
    synced_ = number;
    eventfd_write(descriptor_, 1);
  }
  int descriptor() const override { return descriptor_; }
  bool give_stored(node::Node& to) override {
    eventfd_t news = 0;
    if (synced_ == 0 || eventfd_read(descriptor_, &news) != 0) return false;
    to.take(node::Stored{synced_});
    return true;
  }

 private:
  const std::string path_;
  const int descriptor_;
  std::uint64_t synced_ = 0;  // the number of the last sync
  std::optional<std::string> checkpoint_;
  std::vector<std::string> appended_;
  std::string unsynced_;
};

}  // namespace ovid::worlds_test
