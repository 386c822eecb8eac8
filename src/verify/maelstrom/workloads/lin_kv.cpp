#include "verify/maelstrom/workloads/lin_kv.hpp"

#include <algorithm>

#include "analysis/history/checker.hpp"

namespace ovid::maelstrom {
namespace {

/// Each process that ends with an unknown outcome makes the check of its key harder.
constexpr std::size_t kProcessesPerKeyMax = 20;
/// Limits the linearizability search. Counting its polls instead of seconds keeps the verdict
/// independent of the machine.
constexpr int kSearchPollsMax = 5000;
constexpr std::size_t kSearchBytesMax = std::size_t{1} << 30;
constexpr std::size_t kExplainedMax = 20;

class LinKvWorkload final : public Workload {
 public:
  explicit LinKvWorkload(const TestOptions& options) : nodes_(options.nodes.size()) {
    reply_members_["read"] = {"value"};
    timeout = from_seconds(std::max(1.0, options.latency.mean_ms / 100));
    keeps_client_names = true;
    answer_codes = {kKeyDoesNotExist, kPreconditionFailed};
  }

  Json plan(sim::SeededRandom& random) override {
    if (random.chance(1, 3)) return {{"type", "write"}, {"value", random.below(5)}};
    return {{"type", "cas"}, {"from", random.below(5)}, {"to", random.below(5)}};
  }

  /// Each key has two workers for each node, of which the first reads.
  void assign(Operation& operation) override {
    Group& group = groups_[operation.worker / (2 * nodes_)];
    const bool is_first = group.processes.empty();
    group.processes.insert(operation.process);
    if (is_first || group.processes.size() > std::max(kProcessesPerKeyMax, 2 * nodes_))
      group = {next_key_++, {operation.process}};
    if (operation.worker / nodes_ % 2 == 0) operation.request = {{"type", "read"}};
    operation.request["key"] = group.key;
  }

  Json value_of(const Operation& operation, bool is_completion) const override {
    const Json& request = operation.request;
    const Json& source = is_completion && operation.type() == "read" ? operation.reply : request;
    return Json::array({request.at("key"), operation.type() == "cas"
                                               ? Json::array({request.at("from"), request.at("to")})
                                               : member(source, "value")});
  }

  void check(const History& all, Findings& findings) const override {
    const history::Outcome outcome = search(all, false);
    if (outcome.verdict == history::Verdict::Undecided)
      return findings.add(Problem::Undecided,
                          "the history is too hard to check; use fewer operations or clients");
    if (outcome.verdict == history::Verdict::NotLinearizable)
      return findings.add(Problem::NotLinearizable, explain(all, outcome.conflict));
    if (const auto strict = search(all, true); strict.verdict == history::Verdict::NotLinearizable)
      findings.add(Problem::UntrueError,
                   "if the errors 20 and 22 count as reads, " + explain(all, strict.conflict));
  }

 private:
  struct Group {
    std::uint64_t key = 0;
    std::set<std::size_t> processes;
  };

  static std::string explain(const History& all, const history::Conflict& conflict) {
    const auto list = [&](const std::vector<history::Operation>& operations) {
      std::string text;
      for (std::size_t i = 0; i < operations.size(); ++i) {
        if (i == kExplainedMax) return text + "\n  ...";
        const Operation& each = all.at(operations[i].line);
        text += "\n  " + text_of(each) +
                (each.reply.is_null() ? "" : " at " + each.time_text(each.completed));
      }
      return text;
    };
    return "no order explains these operations" + list(conflict.operations) +
           (conflict.bystanders.empty()
                ? "\nand no other write of the key can have come between them"
                : "\nalthough these may have come between them" + list(conflict.bystanders));
  }

  static history::Outcome search(const History& all, bool believes_errors) {
    using history::Kind;
    const auto value = [](const Json& body, const char* name) {
      return member(body, name).is_null() ? history::Value() : json_text(body.at(name));
    };
    history::History converted;
    for (const Operation& each : all) {
      history::Operation operation{.client = static_cast<std::int64_t>(each.process),
                                   .kind = history::kind_named(each.type()).value(),
                                   .key = json_text(each.request.at("key")),
                                   .old = value(each.request, "from"),
                                   .invoked = each.invoked.count()};
      operation.value = operation.kind == Kind::Get
                            ? value(each.reply, "value")
                            : value(each.request, operation.kind == Kind::Cas ? "to" : "value");
      if (each.status != Operation::Status::Info) operation.returned = each.completed.count();
      if (operation.kind == Kind::Cas && operation.returned)
        operation.done = each.status == Operation::Status::Ok;
      const Json& code = member(each.reply, "code");
      if (believes_errors && code == kKeyDoesNotExist)
        operation = {.client = operation.client,
                     .key = operation.key,
                     .invoked = operation.invoked,
                     .returned = operation.returned};
      else if (each.status == Operation::Status::Fail &&
               !(believes_errors && code == kPreconditionFailed && operation.kind == Kind::Cas))
        continue;
      operation.line = static_cast<std::size_t>(&each - all.data());
      if (operation.returned || operation.kind != Kind::Get)
        converted.operations.push_back(std::move(operation));
    }
    int polls = 0;
    return history::check(converted, [&](std::size_t bytes) {
      return bytes < kSearchBytesMax && ++polls < kSearchPollsMax;
    });
  }

  const std::size_t nodes_;
  std::map<std::size_t, Group> groups_;
  std::uint64_t next_key_ = 0;
};

}  // namespace

std::unique_ptr<Workload> make_lin_kv(const TestOptions& options) {
  return std::make_unique<LinKvWorkload>(options);
}

}  // namespace ovid::maelstrom
