#include "verify/sim/service/clients/redis_waiters.hpp"

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "runtime/gateways/protocol/resp_session.hpp"
#include "verify/sim/service/clients/checked_calls.hpp"
#include "verify/sim/service/clients/redis_clients.hpp"

namespace ovid::service_sim {
namespace {

constexpr const char* kJobTaken = "Redis job taken by a blocking pop";
constexpr const char* kMessageReceived = "Redis message received by a subscriber";
constexpr std::string_view kJobQueue = "w:jobs";
constexpr std::string_view kEventStream = "w:events";

/// What the waiting clients of one store share. Jobs and messages are numbered as they are sent.
struct Exchange {
  /// An acknowledged job that no consumer has got, if there are more than pops may have taken.
  std::optional<std::int64_t> lost_job() const {
    std::size_t missing = 0;
    for (auto job = pushed.upper_bound(restored_at); job != pushed.end(); ++job)
      if (!taken.contains(*job) && ++missing > abandoned_pops) return *job;
    return std::nullopt;
  }

  std::int64_t sent = 0;
  std::set<std::int64_t> pushed;    // acknowledged jobs
  std::set<std::int64_t> appended;  // acknowledged entries of the stream
  std::multiset<std::int64_t> taken;
  std::size_t abandoned_pops = 0;                  // whose outcome no consumer knows
  std::map<std::int64_t, std::int64_t> published;  // acknowledged messages: `sent` at that time
  bool is_drained = false;
  std::int64_t restored_at = 0;  // the jobs up to this one may be gone, or return
};

class WaitingClients final : public Client {
 public:
  WaitingClients(ServiceRun& run, SimulatedBox& box, const std::string& agent, Exchange& shared)
      : run_(run),
        box_(box),
        shared_(shared),
        context_(run.new_context(run.id_of(agent))),
        calls_(run, box),
        server_(calls_, {box.name, agent}) {
    for (const auto& [number, acknowledged_at] : shared.published) past_.insert(number);
  }
  WaitingClients(const WaitingClients&) = delete;
  ~WaitingClients() override {
    calls_.detach();
    for (const Connection& consumer : consumers_) abandon(consumer);
  }

  void tick() override {
    is_serving_ = box_.serves(server_.settings.agent);
    server_.begin_turn(run_.world().now());  // a gateway listens before its box has a layout
    if (!is_serving_) return;
    produce();
    for (Connection& consumer : consumers_) consume(consumer);
    subscribe();
    if (has_streams()) follow_stream();
    server_.end_turn();
  }

  std::optional<std::string> pending() const override {
    if (!is_serving_) return std::nullopt;
    if (!shared_.is_drained) return "a job stays in its Redis list although clients wait for it";
    if (const auto job = shared_.lost_job())
      return fmt::format("job {} was acknowledged, but no Redis client has got it", *job);
    if (const auto number = first_missing(shared_.sent + 1))
      return fmt::format("a subscriber is still connected, but lacks message {}", *number);
    for (const std::int64_t entry : shared_.appended)
      if (entry > shared_.restored_at && !entries_.contains(entry))
        return fmt::format("a blocked reader of a stream lacks the acknowledged entry {}", entry);
    return std::nullopt;
  }

 private:
  struct Connection {
    std::optional<gateways::RespSession> session;
    bool is_busy = false;
  };
  enum class Request : std::uint8_t { Push, Publish, Append, Length };

  bool has_streams() const { return calls_.level() >= agent::kStreamsLevel; }

  void send(Connection& connection, const resp::Arguments& command) {
    if (!connection.session) connection.session.emplace(server_, ++connections_, [] {});
    connection.session->receive(resp::command(command));
    connection.is_busy = true;
    while (connection.session->can_run()) connection.session->run();
  }

  static std::string receive(Connection& connection) {
    if (!connection.session) return {};
    while (connection.session->can_run()) connection.session->run();
    std::string output(connection.session->output());
    connection.session->sent(output.size());
    connection.is_busy &= output.empty();
    return output;
  }

  /// Its pop may take a job, or may have.
  void abandon(const Connection& consumer) {
    if (consumer.is_busy && (calls_.has_open_call("BLPOP") || !consumer.session->output().empty()))
      ++shared_.abandoned_pops;
  }

  void produce() {
    const std::string reply = receive(producer_);
    if (request_ == Request::Push && reply.starts_with(':'))
      shared_.pushed.insert({number_ - 1, number_});
    if (request_ == Request::Publish && reply.starts_with(':'))
      shared_.published[number_] = shared_.sent;
    if (request_ == Request::Append && reply.starts_with('$')) shared_.appended.insert(number_);
    if (request_ == Request::Length && reply == ":0\r\n") shared_.is_drained = true;
    if (producer_.is_busy) return;
    if (run_.world().idle()) {
      request_ = Request::Length;
      if (!shared_.is_drained) send(producer_, {"LLEN", kJobQueue});
    } else if (context_.random(2) == 0) {
      request_ = Request::Publish;
      send(producer_, {"PUBLISH", "news", std::to_string(number_ = ++shared_.sent)});
    } else if (context_.random(2) == 0) {
      request_ = Request::Push;
      number_ = shared_.sent += 2;
      send(producer_,
           {"RPUSH", kJobQueue, std::to_string(shared_.sent - 1), std::to_string(shared_.sent)});
    } else if (has_streams() && context_.random(4) == 0) {
      request_ = Request::Append;
      send(producer_, {"XADD", kEventStream, "*", "n", std::to_string(number_ = ++shared_.sent)});
    }
  }

  void follow_stream() {
    if (std::exchange(restore_seen_, shared_.restored_at) != shared_.restored_at) {
      reader_.session.reset();
      reader_.is_busy = false;
      last_id_ = "0";
      entries_.clear();
    }
    std::istringstream reply(receive(reader_));
    std::vector<std::string> words;  // the key, and then each id, field and value
    for (std::string word; reply >> word;)
      if (word.starts_with('$') && reply >> word) words.push_back(word);
    for (std::size_t i = 1; i + 2 < words.size(); i += 3) {
      last_id_ = words[i];
      if (!entries_.insert(std::stoll(words[i + 2])).second)
        run_.fail(fmt::format("a reader of a stream got entry {} twice", words[i + 2]));
    }
    if (!reader_.is_busy) send(reader_, {"XREAD", "BLOCK", "0", "STREAMS", kEventStream, last_id_});
  }

  void consume(Connection& consumer) {
    const std::string reply = receive(consumer);
    std::string_view rest = reply;
    if (resp::Arguments popped; resp::take_command(rest, popped)) {
      ++run_.coverage.states[kJobTaken];
      shared_.taken.insert(resp::parse_integer(popped[1]).value_or(0));
    }
    if (reply.starts_with("-TIMEOUT")) ++shared_.abandoned_pops;
    const bool idle = run_.world().idle();
    if (!idle && context_.random(20) == 0) {
      abandon(consumer);
      consumer.session.reset();
      consumer.is_busy = false;
    }
    if (!consumer.is_busy)
      send(consumer, {"BLPOP", kJobQueue, !idle && context_.random(4) == 0 ? "0.3" : "0"});
  }

  void subscribe() {
    if (subscriber_.session && subscriber_.session->finished()) subscriber_.session.reset();
    if (!subscriber_.session) {
      confirmed_at_.reset();
      past_.merge(std::exchange(received_, {}));
      return send(subscriber_, {"PSUBSCRIBE", "n*"});
    }
    const std::string output = receive(subscriber_);
    std::string_view rest = output;
    if (!confirmed_at_ && !rest.empty()) {
      confirmed_at_ = shared_.sent;
      rest.remove_prefix(rest.find(":1\r\n") + 4);
    }
    for (resp::Arguments message; resp::take_command(rest, message);) {
      ++run_.coverage.states[kMessageReceived];
      const std::int64_t number = resp::parse_integer(message[3]).value_or(0);
      if (past_.contains(number))
        run_.fail(
            fmt::format("a Redis subscriber got message {}, from before it subscribed", number));
      if (!received_.insert(number).second)
        run_.fail(fmt::format("a Redis subscriber got message {} twice", number));
      if (const auto missing = first_missing(number))
        run_.fail(fmt::format("a Redis subscriber got message {} without {}", number, *missing));
    }
  }

  /// Of the messages that were sent after the subscription, and acknowledged before `later` was
  /// sent.
  std::optional<std::int64_t> first_missing(std::int64_t later) const {
    for (const auto& [number, acknowledged_at] : shared_.published)
      if (confirmed_at_ && number > *confirmed_at_ && acknowledged_at < later &&
          !received_.contains(number))
        return number;
    return std::nullopt;
  }

  ServiceRun& run_;
  SimulatedBox& box_;
  Exchange& shared_;
  const app::WorkloadContext context_;
  CheckedCalls calls_;
  gateways::RespServer server_;
  bool is_serving_ = false;
  std::uint64_t connections_ = 0;
  Connection producer_;
  Request request_ = Request::Push;
  std::int64_t number_ = 0;  // of the message or the last job that is being sent
  std::array<Connection, 2> consumers_;
  Connection reader_;
  std::string last_id_ = "0";
  std::set<std::int64_t> entries_;
  std::int64_t restore_seen_ = 0;
  Connection subscriber_;
  std::optional<std::int64_t> confirmed_at_;
  std::set<std::int64_t> received_;
  std::set<std::int64_t> past_;  // acknowledged before this process began, or delivered by it
};

class RedisWaiters final : public Plugin {
 public:
  explicit RedisWaiters(ServiceRun& run) : run_(run) {
    for (const std::string& agent : redis_stores(run)) exchanges_[agent];
    if (exchanges_.empty()) return;
    for (const char* name : {kJobTaken, kMessageReceived}) run.coverage.states[name];
  }

  void started(SimulatedBox& box) override {
    for (auto& [agent, exchange] : exchanges_)
      box.add(std::make_unique<WaitingClients>(run_, box, agent, exchange));
  }

  void restored(const std::string& agent, std::uint64_t /*token*/,
                const std::vector<cluster::Image>& /*images*/) override {
    if (exchanges_.contains(agent)) exchanges_[agent].restored_at = exchanges_[agent].sent;
  }

  void finish() override {
    for (const auto& [agent, exchange] : exchanges_)
      for (const std::int64_t job : exchange.taken)
        if (job > exchange.restored_at && exchange.taken.count(job) > 1)
          return run_.fail(fmt::format("job {} went to two Redis clients", job));
  }

  std::string describe() const override {
    return exchanges_.empty() ? ""
                              : "checked: blocked Redis clients get each job and stream entry "
                                "once, and subscribers each message in order\n";
  }

 private:
  ServiceRun& run_;
  std::map<std::string, Exchange> exchanges_;  // by agent
};

}  // namespace

std::unique_ptr<Plugin> make_redis_waiters(ServiceRun& run) {
  return std::make_unique<RedisWaiters>(run);
}

}  // namespace ovid::service_sim
