#pragma once

// A workload generates the clients' requests and checks their replies. Each family of workloads has
// a file in workloads/.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "verify/maelstrom/findings.hpp"
#include "verify/maelstrom/message.hpp"
#include "verify/maelstrom/options.hpp"

namespace ovid::maelstrom {

/// The nodes get this long to converge before the final reads.
inline constexpr base::Duration kConvergenceDelay = std::chrono::seconds(10);

struct Operation {
  /// As in Jepsen, Ok means that the operation took effect, Fail that it never will, and Info that
  /// its outcome is unknown.
  enum class Status : std::uint8_t { Ok, Fail, Info };
  enum class Role : std::uint8_t {
    Planned,
    Final,     ///< after the faults have healed
    FollowUp,  ///< part of its worker's previous operation
    Probe,     ///< Maelstrom would not make it, so it is not counted, and can only cause a warning
    Setup,     ///< init or topology; in no history
  };

  Json request{};
  Role role = Role::Planned;
  std::size_t worker = 0;
  std::size_t process = 0;  ///< A worker becomes a new process after each Info.
  std::string node{};
  base::Duration invoked{};
  base::Duration completed{};
  Status status = Status::Info;
  Json reply{};  ///< null after a timeout
  bool is_malformed = false;
  bool may_meet_fault = false;  ///< A fault may have been active when it was invoked.
  bool counts_steps = false;    ///< Its times count steps, one per millisecond.

  std::string type() const { return request.at("type").get<std::string>(); }
  std::string time_text(base::Duration time) const;
  bool is_ok(const char* of_type) const {
    return status == Status::Ok && request.at("type") == of_type;
  }
};
/// A history lists its operations in the order of invocation.
using History = std::vector<Operation>;

/// An operation as Maelstrom counts it. A poll and its commit are one, which has the type of the
/// first part and the status of the last.
struct CountedOperation {
  const Operation* first;
  const Operation* last;
};
std::vector<CountedOperation> counted_operations(const History& history);

/// "t=1.250 n0 read() -> read_ok(value=3)"
std::string text_of(const Operation& operation);
/// "ok", "fail" or "info".
const char* text_of(Operation::Status status);

class Workload {
 public:
  /// A further request of the same worker.
  struct FollowUp {
    Json request;
    base::Duration delay{};
  };

  virtual ~Workload() = default;

  /// Generates the next request of the plan, even if a reduced run will omit it.
  virtual Json plan(sim::SeededRandom& random) = 0;
  /// Adapts a request to the worker that is about to make it.
  virtual void assign(Operation& /*operation*/) {}
  virtual std::optional<FollowUp> completed(const Operation& /*operation*/) { return std::nullopt; }
  /// Returns further requests for a node if the history leaves open whether the nodes do any work.
  /// They are made after the nodes have had time to converge.
  virtual std::vector<Json> probes(const History& /*history*/, const std::string& /*node*/) const {
    return {};
  }
  virtual void check(const History& history, Findings& findings) const = 0;
  /// Returns the :value in history.edn of the operation's invocation or successful completion.
  virtual Json value_of(const Operation& operation, bool is_completion) const;

  /// Sets the operation's status by its reply.
  void classify(Operation& operation) const;
  std::string expected_reply(const std::string& type) const;

  Json setup_request;  ///< to each node; may be null
  Json final_request;  ///< of each worker; may be null
  base::Duration timeout = std::chrono::seconds(5);
  bool keeps_client_names = false;  ///< If false, each process is a new client.
  std::vector<int> answer_codes;  ///< the errors that report the state, instead of refusing service
  /// Values that must be unique count up from here, so that several plans can share a history.
  std::int64_t first_value = 0;

 protected:
  struct ReplyMember {
    std::string name;
    bool (*is_valid)(const Json& value) = nullptr;  ///< null: anything
  };

  /// Maps a request's type to the member that its reply must have. Other replies need none.
  std::map<std::string, ReplyMember> reply_members_;
  bool has_definite_errors_ = true;
};

/// Runs the checks that Maelstrom applies to every workload, such as progress and availability.
void check_progress(const TestOptions& options, const Workload& workload, const History& history,
                    Findings& findings);

std::vector<std::string> workload_names();
/// Creates the workload that the options name. It borrows the options.
std::unique_ptr<Workload> make_workload(const TestOptions& options);

}  // namespace ovid::maelstrom
