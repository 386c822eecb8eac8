#include "verify/maelstrom/workload.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "verify/maelstrom/workloads/basic.hpp"
#include "verify/maelstrom/workloads/counter.hpp"
#include "verify/maelstrom/workloads/kafka.hpp"
#include "verify/maelstrom/workloads/lin_kv.hpp"
#include "verify/maelstrom/workloads/set.hpp"
#include "verify/maelstrom/workloads/txn.hpp"

namespace ovid::maelstrom {
namespace {

constexpr std::array kDefiniteErrors{1, 10, 11, 12, 14, 20, 21, 22, 30};
constexpr std::size_t kRefusalsPerAnswerMax = 20;

struct NamedWorkload {
  const char* name;
  std::unique_ptr<Workload> (*make)(const TestOptions& options);
};
constexpr std::array<NamedWorkload, 10> kWorkloads{{{"echo", make_echo},
                                                    {"unique-ids", make_unique_ids},
                                                    {"broadcast", make_set},
                                                    {"g-set", make_set},
                                                    {"g-counter", make_counter},
                                                    {"pn-counter", make_counter},
                                                    {"lin-kv", make_lin_kv},
                                                    {"kafka", make_kafka},
                                                    {"txn-rw-register", make_txn},
                                                    {"txn-list-append", make_txn}}};

/// How the operations of one type have ended.
struct Outcomes {
  void add(const Operation& operation, const Workload& workload) {
    if (!first) first = &operation;
    const bool is_ok = operation.status == Operation::Status::Ok;
    const std::vector<int>& codes = workload.answer_codes;
    has_succeeded |= is_ok;
    if (is_ok || std::count(codes.begin(), codes.end(), member(operation.reply, "code")) > 0)
      ++answers;
    else if (!operation.may_meet_fault)
      refusals.push_back(&operation);
  }

  const Operation* first = nullptr;
  bool has_succeeded = false;
  std::size_t answers = 0;
  std::vector<const Operation*> refusals;  // the errors and timeouts that no fault excuses
};

void check_availability(const TestOptions& options, const History& history, Findings& findings) {
  const Operation* first_failure = nullptr;
  double count = 0, successes = 0;
  for (const auto& [first, last] : counted_operations(history)) {
    ++count;
    if (last->status == Operation::Status::Ok)
      ++successes;
    else if (!first_failure)
      first_failure = last;
  }
  if (successes < options.availability * count)
    findings.add(Problem::Unavailable,
                 fmt::format("only {} of {} operations succeeded", successes, count),
                 {first_failure});
}

}  // namespace

std::vector<CountedOperation> counted_operations(const History& history) {
  std::vector<CountedOperation> all;
  std::map<std::size_t, std::size_t> latest;  // the position in `all`, by worker
  for (const Operation& each : history) {
    if (each.role == Operation::Role::FollowUp) {
      all[latest.at(each.worker)].last = &each;
    } else if (each.role != Operation::Role::Probe) {
      latest[each.worker] = all.size();
      all.push_back({&each, &each});
    }
  }
  return all;
}

std::string Operation::time_text(base::Duration time) const {
  return counts_steps ? fmt::format("step {:.0f}", base::in_ms(time))
                      : fmt::format("t={:.3f}", base::in_ms(time) / 1000);
}

std::string text_of(const Operation& operation) {
  return fmt::format("{} {} {} -> {}{}", operation.time_text(operation.invoked), operation.node,
                     describe(operation.request), operation.is_malformed ? "malformed " : "",
                     operation.reply.is_null() ? "no reply" : describe(operation.reply));
}

const char* text_of(Operation::Status status) {
  return std::array{"ok", "fail", "info"}.at(static_cast<std::size_t>(status));
}

void Workload::classify(Operation& operation) const {
  const Json& reply = operation.reply;
  if (reply.is_null()) return;
  if (member(reply, "type") == "error") {
    const Json& code = member(reply, "code");
    operation.is_malformed = !code.is_number_integer();
    if (has_definite_errors_ &&
        std::count(kDefiniteErrors.begin(), kDefiniteErrors.end(), code) > 0)
      operation.status = Operation::Status::Fail;
    return;
  }
  const std::string type = operation.type();
  bool is_valid = member(reply, "type") == type + "_ok";
  std::size_t members =
      1 + reply.count("in_reply_to") + (member(reply, "msg_id").is_number_integer() ? 1 : 0);
  if (reply_members_.contains(type)) {
    const ReplyMember& own = reply_members_.at(type);
    is_valid &= reply.contains(own.name) && (!own.is_valid || own.is_valid(reply.at(own.name)));
    ++members;
  }
  operation.is_malformed = !is_valid || (reply.size() != members && type != "init");
  if (!operation.is_malformed) operation.status = Operation::Status::Ok;
}

std::string Workload::expected_reply(const std::string& type) const {
  return fmt::format(
      "expected the type {}_ok, in_reply_to, {}and nothing else but an integer msg_id", type,
      reply_members_.contains(type) ? "a valid member " + reply_members_.at(type).name + ", " : "");
}

Json Workload::value_of(const Operation& operation, bool is_completion) const {
  if (is_completion && reply_members_.contains(operation.type()))
    return operation.reply.at(reply_members_.at(operation.type()).name);
  Json members = operation.request;
  members.erase("type");
  return members.empty() ? Json() : members.size() == 1 ? members.front() : members;
}

void check_progress(const TestOptions& options, const Workload& workload, const History& history,
                    Findings& findings) {
  std::map<std::string, Outcomes> by_type;
  for (const Operation& each : history) {
    if (each.role == Operation::Role::Probe) continue;
    by_type[each.type()].add(each, workload);
    if (each.is_malformed)
      findings.add(Problem::MalformedReply, workload.expected_reply(each.type()), {&each});
    if (each.role == Operation::Role::Final && each.status != Operation::Status::Ok)
      findings.add(Problem::FailedFinalRead, "there was no fault at that time", {&each});
  }
  // Under optimistic concurrency control, each success may abort every other worker.
  const std::size_t refusals_per_answer = std::max(kRefusalsPerAnswerMax, 2 * options.workers);
  for (const auto& [type, each] : by_type) {
    if (!each.has_succeeded)
      findings.add(Problem::NoProgress, fmt::format("no {} succeeded", type), {each.first});
    else if (each.refusals.size() > refusals_per_answer * each.answers)
      findings.add(Problem::RareSuccess,
                   fmt::format("only {} {} succeeded, and {} did not although there was no fault",
                               each.answers, type, each.refusals.size()),
                   {each.refusals.front()});
  }
  check_availability(options, history, findings);
}

std::vector<std::string> workload_names() {
  std::vector<std::string> names(kWorkloads.size());
  std::ranges::transform(kWorkloads, names.begin(), &NamedWorkload::name);
  return names;
}

std::unique_ptr<Workload> make_workload(const TestOptions& options) {
  return std::ranges::find(kWorkloads, options.workload, &NamedWorkload::name)->make(options);
}

}  // namespace ovid::maelstrom
