#include "verify/sim/service/clients/redis_workers.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agents/kvs/transaction.hpp"
#include "runtime/gateways/protocol/resp_session.hpp"
#include "verify/sim/service/clients/checked_calls.hpp"
#include "verify/sim/service/clients/redis_clients.hpp"

namespace ovid::service_sim {
namespace {

constexpr const char* kJobDelivered = "job delivered by a consumer group";
constexpr const char* kJobClaimed = "pending job claimed by a worker";
constexpr std::string_view kGroupStream = "g:jobs";
constexpr std::string_view kGroupName = "workers";

/// What the workers of one store know. Jobs and moments are numbered by one counter.
struct JobLedger {
  /// A restore may lose the jobs that were sent before it, or return them to any earlier state.
  bool is_checked(std::int64_t job) const { return job > restored_at; }
  std::optional<std::int64_t> first_undone() const {
    for (auto job = added.upper_bound(restored_at); job != added.end(); ++job)
      if (!done.contains(*job)) return *job;
    return std::nullopt;
  }

  std::int64_t moment = 0;
  std::int64_t restored_at = 0;
  std::set<std::int64_t> added;                       // XADD has returned an id
  std::set<std::int64_t> delivered;                   // as a new entry
  std::set<std::int64_t> done;                        // a worker has got it, and not abandoned it
  std::map<std::int64_t, std::int64_t> acknowledged;  // when XACK returned 1
};

/// Has one request open at a time.
class GroupWorker final : public Client {
 public:
  GroupWorker(ServiceRun& run, SimulatedBox& box, const std::string& agent, JobLedger& ledger)
      : run_(run),
        box_(box),
        ledger_(ledger),
        context_(run.new_context(run.id_of(agent))),
        calls_(run, box),
        server_(calls_, {box.name, agent}) {}
  GroupWorker(const GroupWorker&) = delete;
  ~GroupWorker() override { calls_.detach(); }

  void tick() override {
    is_serving_ = box_.serves(server_.settings.agent) && calls_.level() >= agent::kStreamsLevel;
    server_.begin_turn(run_.world().now());
    if (!is_serving_) return;
    if (session_) read_reply();
    if (!request_) send_next();
    server_.end_turn();
  }

  std::optional<std::string> pending() const override {
    const auto job = is_serving_ ? ledger_.first_undone() : std::nullopt;
    if (!job) return std::nullopt;
    return fmt::format("job {} is in a stream, but its consumer group never delivers it", *job);
  }

 private:
  enum class Request : std::uint8_t { CreateGroup, Add, Read, Claim, Acknowledge };

  void send(Request request, const resp::Arguments& command) {
    if (!session_) session_.emplace(server_, ++connections_, [] {});
    request_ = request;
    session_->receive(resp::command(command));
    while (session_->can_run()) session_->run();
  }

  void send_next() {
    const bool is_idle = run_.world().idle();
    if (is_idle && !ledger_.first_undone()) return;
    // After a restore, the id of an earlier job could be given to another one.
    std::erase_if(held_, [this](const auto& each) { return !ledger_.is_checked(each.first); });
    sent_at_ = ++ledger_.moment;
    may_be_full_ = calls_.level() < agent::kFullStoreJobsLevel;
    const std::uint64_t choice = context_.random(is_idle ? 3 : 5);
    if (!has_group_)
      send(Request::CreateGroup, {"XGROUP", "CREATE", kGroupStream, kGroupName, "0", "MKSTREAM"});
    else if (!held_.empty())
      send(Request::Acknowledge, {"XACK", kGroupStream, kGroupName, held_.begin()->second});
    else if (choice == 0)
      send(Request::Claim,
           {"XAUTOCLAIM", kGroupStream, kGroupName, box_.name, is_idle ? "0" : "300", "0"});
    else if (choice <= 2)
      send(Request::Read, {"XREADGROUP", "GROUP", kGroupName, box_.name, "BLOCK", "300", "STREAMS",
                           kGroupStream, ">"});
    else
      send(Request::Add, {"XADD", kGroupStream, "NOMKSTREAM", "*", "n", std::to_string(sent_at_)});
  }

  void read_reply() {
    while (session_->can_run()) session_->run();
    const std::string reply(session_->output());
    session_->sent(reply.size());
    if (request_ && !reply.empty()) handle(*std::exchange(request_, std::nullopt), reply);
    if (session_->finished() || (!run_.world().idle() && context_.random(30) == 0)) {
      session_.reset();
      request_.reset();
    }
  }

  void handle(Request request, const std::string& reply) {
    if (reply.starts_with("-NOGROUP") || reply == resp::kNull) has_group_ = false;
    switch (request) {
      case Request::CreateGroup:
        has_group_ = reply == resp::kOk || reply.starts_with("-BUSYGROUP");
        return;
      case Request::Add:
        if (reply.starts_with('$') && reply != resp::kNull) ledger_.added.insert(sent_at_);
        return;
      case Request::Read:
      case Request::Claim:
        if (reply.starts_with("-OOM") && !may_be_full_)
          run_.fail("a worker cannot take a job from a full store");
        if (reply.starts_with('*')) take_jobs(reply, request == Request::Read);
        return;
      case Request::Acknowledge:
        const std::int64_t job = held_.extract(held_.begin()).key();
        if (reply == ":1\r\n" && !ledger_.acknowledged.emplace(job, ++ledger_.moment).second &&
            ledger_.is_checked(job))
          run_.fail(fmt::format("a consumer group has acknowledged job {} twice", job));
        return;
    }
  }

  void take_jobs(const std::string& reply, bool are_new) {
    std::istringstream lines(reply);
    std::vector<std::string> words;  // the key or the cursor, and then each id, field and value
    for (std::string word; lines >> word;)
      if (word.starts_with('$') && lines >> word) words.push_back(word);
    for (std::size_t i = 1; i + 2 < words.size(); i += 3) {
      const std::int64_t job = std::stoll(words[i + 2]);
      ++run_.coverage.states[are_new ? kJobDelivered : kJobClaimed];
      if (are_new && !ledger_.delivered.insert(job).second && ledger_.is_checked(job))
        run_.fail(fmt::format("a consumer group has delivered job {} twice as a new one", job));
      if (const auto acknowledged = ledger_.acknowledged.find(job);
          acknowledged != ledger_.acknowledged.end() && acknowledged->second < sent_at_ &&
          ledger_.is_checked(job))
        run_.fail(fmt::format("a consumer group has delivered job {} after its XACK", job));
      if (!run_.world().idle() && context_.random(4) == 0) continue;
      ledger_.done.insert(job);
      if (!run_.world().idle()) held_[job] = words[i];
    }
  }

  ServiceRun& run_;
  SimulatedBox& box_;
  JobLedger& ledger_;
  const app::WorkloadContext context_;
  CheckedCalls calls_;
  gateways::RespServer server_;
  std::optional<gateways::RespSession> session_;
  std::uint64_t connections_ = 0;
  bool is_serving_ = false;
  bool has_group_ = false;
  std::map<std::int64_t, std::string> held_;  // the ids of the jobs that it has yet to acknowledge
  // The open request.
  std::optional<Request> request_;
  std::int64_t sent_at_ = 0;  // for Add, also the job
  bool may_be_full_ = false;  // its level lets a full store refuse a worker
};

class RedisWorkers final : public Plugin {
 public:
  explicit RedisWorkers(ServiceRun& run) : run_(run) {
    for (const std::string& agent : redis_stores(run)) ledgers_[agent];
    if (ledgers_.empty()) return;
    for (const char* name : {kJobDelivered, kJobClaimed}) run.coverage.states[name];
  }

  void started(SimulatedBox& box) override {
    if (run_.seed % 3 != 1) return;  // the other seeds keep their time for the other clients
    for (auto& [agent, ledger] : ledgers_)
      box.add(std::make_unique<GroupWorker>(run_, box, agent, ledger));
  }

  void restored(const std::string& agent, std::uint64_t /*token*/,
                const std::vector<cluster::Image>& /*images*/) override {
    if (ledgers_.contains(agent)) ledgers_[agent].restored_at = ledgers_[agent].moment;
  }

  std::string describe() const override {
    return ledgers_.empty() ? ""
                            : "checked: a consumer group delivers each job, once as a new one, and "
                              "never after its acknowledgement\n";
  }

 private:
  ServiceRun& run_;
  std::map<std::string, JobLedger> ledgers_;  // by agent
};

}  // namespace

std::unique_ptr<Plugin> make_redis_workers(ServiceRun& run) {
  return std::make_unique<RedisWorkers>(run);
}

}  // namespace ovid::service_sim
