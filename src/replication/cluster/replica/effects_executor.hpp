#pragma once

// Logging::Effects. The leader's agent takes its steps before they are decided, and the log holds
// their transcripts. Those count on every replica; a follower's agent takes the same steps only to
// keep its volatile state.

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "replication/cluster/replica/executor.hpp"

namespace ovid::cluster {

class EffectsExecutor final : public DirectExecutor {
 public:
  using DirectExecutor::DirectExecutor;

  void begin_batch(const LoggedBatch& batch) override;
  Step step(const Input& input, base::FieldReader& transcript) override;
  std::unique_ptr<RunAhead> begin_term() override;
  bool is_ahead() const override { return !ahead_.empty(); }
  bool has_own_transcripts() const override { return !follows_other_code_; }
  std::string divergence() const override { return divergence_; }
  std::string warning() const override { return warning_; }
  void ran_ahead(std::uint64_t part) override { ahead_.push_back(part); }

 private:
  /// Records and logs how this copy has differed at the input, unless an earlier step did so too.
  void report_difference(std::string& first, base::Severity severity, const Input& input,
                         const std::string& how);

  std::deque<std::uint64_t> ahead_;  // the last parts of batches that the agent has run early
  bool runs_agent_ = false;          // in the current batch
  bool follows_other_code_ = false;  // other code has taken the steps of the current batch
  std::string divergence_;
  std::string warning_;
};

/// A leader's machine after all the batches that it has proposed. Owned by the Term, which the
/// executor outlives.
class RunAhead {
 public:
  struct Transcript {
    std::string steps{};
    base::Duration cost{};
    bool is_complete = true;  ///< see Machine::apply
    bool is_postponed = false;
  };

  explicit RunAhead(Executor& executor) : executor_(executor), machine_(executor.machine()) {}

  const Machine& machine() const { return machine_; }
  /// `waited` is added to the cost of the first step.
  Transcript run(const Entry& entry, base::Duration waited);
  /// The entries since the last call make up the batch that ends with this part.
  void proposed(std::uint64_t part) { executor_.ran_ahead(part); }

 private:
  Executor& executor_;
  Machine machine_;
};

}  // namespace ovid::cluster
