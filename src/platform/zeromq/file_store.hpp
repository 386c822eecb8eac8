#pragma once
// The store of a real node, in files.

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "platform/disk/durable_log.hpp"
#include "platform/zeromq/reporting_store.hpp"

namespace ovid::net {

class FileStore final : public ReportingStore {
 public:
  /// Call before the node starts. The log belongs to this node.
  void attach(disk::DurableLog& log) { log_ = &log; }

  node::Recovery recover(agent::AgentId agent) override;
  std::vector<std::string> read_back(agent::AgentId agent, std::size_t part) override;
  bool purge(std::uint64_t sync) override { return log_->purge(sync); }
  void append(agent::AgentId agent, std::string_view value) override;
  void checkpoint(agent::AgentId agent, std::string_view value) override;
  void sync(std::uint64_t number) override;

  int descriptor() const override { return log_->descriptor(); }
  bool give_stored(node::Node& to) override;

 private:
  disk::DurableLog* log_ = nullptr;  // borrowed
};

}  // namespace ovid::net
