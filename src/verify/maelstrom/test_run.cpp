#include "verify/maelstrom/test_run.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "verify/sim/shrinker.hpp"

namespace ovid::maelstrom {
namespace {

using Role = Operation::Role;
using Status = Operation::Status;

constexpr base::Duration kInitTimeout = std::chrono::seconds(10);
constexpr base::Duration kPeerHold = std::chrono::milliseconds(500);

class TestRun {
 public:
  TestRun(const TestOptions& options, std::uint64_t seed, const sim::Reduction& reduction,
          const Listeners& listeners)
      : options_(options),
        seed_(seed),
        reduction_(reduction),
        cluster_(options, seed ^ (reduction.variant << 40), listeners) {}

  TestResult run() && {
    try {
      set_up();
      run_workload();
      run_final_reads();
      run_probes();
      workload_->check(result_.history, result_.workload_findings);
      result_.findings = result_.workload_findings;
      check_progress(options_, *workload_, result_.history, result_.findings);
      if (usage().calls.empty() && reduction_ == sim::Reduction())
        result_.findings.add(Problem::NoOperations,
                             "--rate and --time-limit allowed none, so nothing was tested");
    } catch (const NodeFailure& failure) {
      result_.failure = failure;
      result_.findings.add(
          {"node-failure", base::Finding::Severity::Error, failure.node + " " + failure.what});
    }
    if (!stray_reply_.empty() && !result_.failure)
      result_.findings.add(Problem::StrayReply, stray_reply_);
    if (const auto& all = result_.findings.problems;
        !all.empty() && (options_.is_strict || all[0].severity != base::Finding::Severity::Warning))
      result_.verdict.violation = all[0].text;
    result_.traffic = cluster_.traffic();
    if (result_.hint.empty()) result_.hint = cluster_.refusals();
    result_.verdict.trace_hash = result_.traffic.hash;
    result_.verdict.coverage.operations = counted_operations(result_.history).size();
    for (const base::Finding& each : result_.findings.problems)
      if (each.severity == base::Finding::Severity::Warning)
        result_.verdict.coverage.warnings[base::warning(each.kind, each.text)] = 1;
    return std::move(result_);
  }

 private:
  /// clients_ holds one for each worker, followed by one for the setup of each node.
  struct Client {
    std::size_t node = 0;
    std::size_t process = 0;
    std::string name{};
    std::uint64_t last_id = 0;
    std::optional<Operation> open{};
    std::size_t position = 0;  // the index of `open` in the history
    bool is_busy = false;      // also between the parts of an operation
  };

  sim::Usage& usage() { return result_.verdict.coverage.usage; }
  void run_until(base::Duration time) {
    bool is_due = false;
    cluster_.at(time, [&] { is_due = true; });
    while (!is_due) cluster_.step();
  }
  void await_clients() {
    while (std::ranges::any_of(clients_, &Client::is_busy)) cluster_.step();
  }

  void set_up() {
    const std::size_t nodes = options_.nodes.size();
    for (std::size_t i = 0; i < options_.workers; ++i) clients_.push_back({i % nodes, i});
    for (std::size_t i = 0; i < nodes; ++i) clients_.push_back({i});
    for (std::size_t i = 0; i < nodes; ++i) cluster_.start(i);
    sim::SeededRandom random(seed_ ^ 0x696e6974);
    for (std::size_t i = 0; i < nodes; ++i) {  // programs seed generators with the millisecond
      run_until(cluster_.now() +
                random.between(std::chrono::milliseconds(1), std::chrono::milliseconds(5)));
      initialize(i);
    }
    await_clients();
    for (std::size_t i = 0; i < nodes && !workload_->setup_request.is_null(); ++i)
      invoke(options_.workers + i, workload_->setup_request, Role::Setup);
    await_clients();
    for (std::size_t i = 0; i < options_.workers; ++i) assign_new_name(i);
    began_ = cluster_.now();
  }

  /// Some programs fail on a peer's message before their init_ok, but others wait for one.
  void initialize(std::size_t node) {
    assign_new_name(options_.workers + node);
    cluster_.at(cluster_.now() + (options_.is_real_time ? kInitTimeout / 2 : kPeerHold),
                [this, node, name = clients_[options_.workers + node].name] {
                  if (awaits(options_.workers + node, name, 1)) cluster_.admit(node);
                });
    invoke(options_.workers + node,
           {{"type", "init"}, {"node_id", options_.nodes[node]}, {"node_ids", options_.nodes}},
           Role::Setup);
  }

  void run_workload() {
    const base::Duration limit = from_seconds(options_.seconds);
    const std::vector<Fault> faults = plan_faults(options_, seed_);
    for (std::size_t i = 0; i < faults.size(); ++i) schedule(i, faults[i]);
    sim::SeededRandom random(seed_ ^ 0x63616c6c73);
    std::size_t slot = 0;
    for (base::Duration at{}; options_.rate > 0 && at < limit;
         at += random.between({}, from_seconds(2 / options_.rate)), ++slot) {
      Json request = workload_->plan(random);
      const std::uint64_t random_number = random.next();
      if (reduction_.omits(at, at)) continue;
      run_until(began_ + reduction_.actual(at));
      if (const auto worker = worker_for(slot, random_number)) {
        usage().calls.push_back({{slot, *worker}, cluster_.now() - began_});
        invoke(*worker, std::move(request), Role::Planned);
      }
    }
    run_until(began_ + reduction_.actual(limit));
    await_clients();
  }

  /// Picks a random free worker. A reduced run may use only the worker of the original run.
  std::optional<std::size_t> worker_for(std::size_t slot, std::uint64_t random_number) const {
    std::vector<std::size_t> free;
    for (std::size_t i = 0; i < options_.workers; ++i)
      if (!clients_[i].is_busy) free.push_back(i);
    if (const auto& kept = reduction_.calls) {
      const auto found = std::ranges::lower_bound(*kept, slot, {}, &sim::CallId::slot);
      std::erase_if(free, [&](std::size_t each) {
        return found == kept->end() || *found != sim::CallId{slot, each};
      });
    }
    return free.empty() ? std::nullopt : std::optional(free[random_number % free.size()]);
  }

  void schedule(std::size_t number, Fault fault) {
    const auto& kept = reduction_.message_faults;
    if ((kept && !std::ranges::binary_search(*kept, number)) ||
        reduction_.omits(fault.at, fault.end))
      return;
    fault.at = began_ + reduction_.actual(fault.at);
    fault.end = began_ + reduction_.actual(fault.end);
    cluster_.at(fault.at, [this, number, fault] {
      result_.faults.push_back(fault);
      usage().message_faults.push_back({number, fault.at - began_, fault.end - began_});
      ++active_faults_;
      cluster_.set_fault(fault, true);
    });
    cluster_.at(fault.end, [this, fault] {
      --active_faults_;
      cluster_.set_fault(fault, false);
      if (fault.kind != Nemesis::Kill) return;
      for (const std::size_t node : fault.nodes) {
        cluster_.start(node);
        initialize(node);
      }
    });
  }

  /// The workers begin at a random one, because the last read of a set decides its verdict.
  void run_final_reads() {
    if (workload_->final_request.is_null()) return;
    run_until(cluster_.now() + kConvergenceDelay);
    const std::size_t first = sim::SeededRandom(seed_).below(options_.workers);
    for (std::size_t i = 0; i < options_.workers; ++i)
      invoke((first + i) % options_.workers, workload_->final_request, Role::Final);
    await_clients();
  }

  /// The probes take turns, so that they cannot conflict.
  void run_probes() {
    std::vector<std::pair<std::size_t, Json>> probes;
    for (std::size_t i = 0; i < std::min(options_.workers, options_.nodes.size()); ++i)
      for (Json& request : workload_->probes(result_.history, options_.nodes[i]))
        probes.emplace_back(i, std::move(request));
    if (!probes.empty()) run_until(cluster_.now() + kConvergenceDelay);
    for (auto& [worker, request] : probes) {
      invoke(worker, std::move(request), Role::Probe);
      await_clients();
    }
  }

  void assign_new_name(std::size_t client) {
    clients_[client].last_id = 0;
    const auto name = std::make_shared<std::string>();
    clients_[client].name = *name = cluster_.add_client([this, client, name](Json body) {
      const Json id = member(body, "in_reply_to");
      if (!id.is_number_integer() && stray_reply_.empty())
        stray_reply_ = fmt::format("{} got {} without an integer in_reply_to, and ignored it",
                                   *name, describe(body));
      if (*name == clients_[client].name && stray_reply_.empty() &&
          (id < 1 || id > clients_[client].last_id))
        stray_reply_ = fmt::format("{} got {} with in_reply_to {}, but its request has msg_id {}",
                                   *name, describe(body), json_text(id), clients_[client].last_id);
      if (awaits(client, *name, id)) complete(client, std::move(body));
    });
  }

  bool awaits(std::size_t client, const std::string& name, const Json& id) const {
    return clients_[client].open && clients_[client].name == name && id.is_number_integer() &&
           id == clients_[client].last_id;
  }

  void invoke(std::size_t client, Json request, Role role) {
    Client& own = clients_[client];
    own.is_busy = true;
    Operation& operation =
        own.open.emplace(Operation{std::move(request), role, client, own.process,
                                   options_.nodes[own.node], cluster_.now(), cluster_.now()});
    if (role != Role::Setup) {
      operation.may_meet_fault = active_faults_ > 0;
      workload_->assign(operation);
      own.position = result_.history.size();
      result_.history.push_back(operation);
    }
    Json body = operation.request;
    body["msg_id"] = ++own.last_id;
    cluster_.send({own.name, operation.node, std::move(body)});
    set_timeout(client, role == Role::Setup ? kInitTimeout : workload_->timeout);
  }

  void set_timeout(std::size_t client, base::Duration timeout) {
    cluster_.at(cluster_.now() + timeout, [this, client, timeout, name = clients_[client].name,
                                           id = clients_[client].last_id] {
      if (!awaits(client, name, id)) return;
      const bool is_node_down =
          client >= options_.workers && !cluster_.is_running(clients_[client].node);
      is_node_down ? set_timeout(client, timeout) : complete(client, {});
    });
  }

  void complete(std::size_t client, Json reply) {
    Client& own = clients_[client];
    Operation operation = *std::exchange(own.open, std::nullopt);
    own.is_busy = false;
    operation.completed = cluster_.now();
    operation.reply = std::move(reply);
    workload_->classify(operation);
    if (operation.role == Role::Setup) return complete_setup(own.node, operation);
    if (operation.reply.is_null() && result_.faults.empty() && result_.hint.empty())
      result_.hint =
          fmt::format("before any fault, {}\n{}", text_of(operation), cluster_.diagnosis(own.node));
    if (operation.status == Status::Info) own.process += options_.workers;
    if (operation.status == Status::Info && !workload_->keeps_client_names) assign_new_name(client);
    if (const auto next = workload_->completed(operation)) {
      own.is_busy = true;
      const Role role = operation.role == Role::Final ? Role::Final : Role::FollowUp;
      cluster_.at(cluster_.now() + next->delay,
                  [this, client, next, role] { invoke(client, next->request, role); });
    }
    result_.history[own.position] = std::move(operation);
  }

  void complete_setup(std::size_t node, const Operation& operation) {
    const std::string type = operation.type();
    if (operation.status == Status::Ok) return cluster_.admit(node);
    if (!operation.reply.is_null())
      cluster_.fail(node, fmt::format("answered {} with {}; {}", type, describe(operation.reply),
                                      workload_->expected_reply(type)));
    cluster_.fail(
        node, fmt::format("did not answer {} within 10 s; {}", type,
                          stray_reply_.empty()
                              ? "reply with " + type +
                                    "_ok and in_reply_to, end the line, and flush standard output"
                              : stray_reply_));
  }

  const TestOptions& options_;
  const std::uint64_t seed_;
  const sim::Reduction& reduction_;
  const std::unique_ptr<Workload> workload_ = make_workload(options_);
  Cluster cluster_;
  std::vector<Client> clients_;
  base::Duration began_{};
  int active_faults_ = 0;
  std::string stray_reply_;
  TestResult result_;
};

}  // namespace

TestResult run_test(const TestOptions& options, std::uint64_t seed, const sim::Reduction& reduction,
                    const Listeners& listeners) {
  return TestRun(options, seed, reduction, listeners).run();
}

std::optional<sim::Reduction> shrink_test(const TestOptions& options, std::uint64_t seed,
                                          const TestResult& failed,
                                          const std::function<bool()>& should_continue) {
  const base::Finding& finding = failed.findings.problems.at(0);
  // Any short run would fail in these ways, so shrinking would explain nothing.
  if (failed.history.empty() || is(finding, Problem::NoProgress) ||
      is(finding, Problem::RareSuccess) || is(finding, Problem::NoOperations) ||
      (is(finding, Problem::Unavailable) && options.availability < 1) ||
      finding.severity == base::Finding::Severity::Unknown)
    return std::nullopt;
  const auto reproduces = [&](const TestResult& result) {
    if (failed.failure)
      return result.failure && sim::is_same_check(result.failure->what, failed.failure->what);
    return std::ranges::count(result.findings.problems, finding.kind, &base::Finding::kind) > 0;
  };
  const auto run = [&](const sim::Candidate& candidate, std::optional<base::Duration> /*stop_at*/) {
    const TestResult result = run_test(options, seed, candidate.reduction);
    return sim::Attempt{reproduces(result), result.verdict.coverage.usage};
  };
  return sim::shrink({.whole = {.reduction = {.plain = true}},
                      .failure = {true, failed.verdict.coverage.usage},
                      .length = from_seconds(options.seconds) + sim::kRecovery,
                      .seed = seed,
                      .run = run,
                      .should_continue = should_continue})
      .reduction;
}

}  // namespace ovid::maelstrom
