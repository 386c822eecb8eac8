#pragma once

// Logging::Keyed. The state is the machine's table, and the log holds the changes to it. So only a
// leader has an agent, which takes its steps before they are decided. That agent is never ahead of
// the state: the leader serves reads from the applied machine at any time.

#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "replication/cluster/replica/executor.hpp"

namespace ovid::cluster {

class KeyedExecutor final : public DirectExecutor {
 public:
  using DirectExecutor::DirectExecutor;

  void begin_batch(const LoggedBatch& batch) override {
    has_own_transcripts_ = batch.code_hash == code().hash;
  }
  bool has_own_transcripts() const override { return has_own_transcripts_; }
  Step step(const Input& /*input*/, base::FieldReader& transcript) override {
    return logged_step(transcript);
  }
  base::PieceStream export_slots(agent::SlotRange slots) const override {
    return machine().table().stream(slots);
  }
  void expect_calls(std::span<const Request> calls) override;
  std::unique_ptr<RunAhead> begin_term() override;

 private:
  void prepare_step(const Input& input, const Machine& machine, bool is_read) override;

  bool has_own_transcripts_ = true;
  std::vector<std::string_view> expected_;      // the texts of the calls
  std::span<const std::string_view> upcoming_;  // those of them that have not been delivered
};

}  // namespace ovid::cluster
