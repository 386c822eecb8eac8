#include "verify/sim/host.hpp"

#include <algorithm>
#include <utility>

#include "core/agent/observed.hpp"
#include "core/base/shown.hpp"
#include "core/store/rolled_back.hpp"

namespace ovid::sim {
namespace {

using namespace std::chrono_literals;
using Condition = Processes::Condition;

/// Time from an event to the turn that handles it. What arrives meanwhile is handled in the same
/// turn.
constexpr base::Duration kWakeUp = 20us;
constexpr int kPacketsPerTurn = 64;
/// Number of messages that are loaded into the processor's caches, with their links, before they
/// are read.
constexpr std::size_t kMessagesAhead = 3;
/// Maximum time after a stop in which no message is read: a real loop may run before its I/O thread
/// has read what waited in the kernel.
constexpr base::Duration kNotReadMax = 1ms;
constexpr int kLinesPerTurn = 256;
/// The length field before the text of a body's first record (wire/body.hpp).
constexpr std::size_t kLengthBytes = 4;

/// As in observe::SocketEvent; null if monitors have no such event.
const char* monitor_word(Report report) {
  switch (report) {
    case Report::Connected:
      return "handshake_succeeded";
    case Report::Disconnected:
      return "disconnected";
    case Report::Refused:
    case Report::Unreachable:
      return "closed";
    case Report::Writable:
      return nullptr;
  }
  return nullptr;
}

}  // namespace

/// Stands between node and agent. Shows each step to the observer and to the agent's promises.
class Host::Observed final : public agent::Observed {
 public:
  Observed(Host& host, agent::AgentId id, node::Hosted& hosted)
      : agent::Observed(std::move(hosted.agent)),
        host_(host),
        id_(id),
        uses_platform_(hosted.attach),
        promises_(std::move(hosted.promises)) {}

  void step(const agent::Event& event, agent::Effects& effects) override try {
    agent::Observed::step(event, effects);
  } catch (const store::RolledBack&) {
    host_.refused_rollback_ = true;
    throw;
  }

 private:
  bool begins(const agent::Event& event) override {
    if (host_.killed()) return false;
    const auto* timer = std::get_if<agent::Timer>(&event);
    if (!uses_platform_ || !timer || timer->id != agent::kTurnEnd)
      host_.observer_.event(host_, id_, event);
    if (promises_) promises_->event(event);
    crashed_ = false;
    return true;
  }
  bool does(const agent::Effect& effect) override {
    if (host_.killed()) return false;
    if (!crashed_) {  // effects after a crash are ignored
      host_.observer_.effect(host_, id_, effect);
      if (promises_) promises_->effect(effect);
    }
    crashed_ = crashed_ || std::holds_alternative<agent::CrashNode>(effect);
    return true;
  }
  void ended() override {
    if (!promises_ || host_.killed()) return;
    promises_->stepped();
    if (const auto& broken = promises_->violation())
      host_.observer_.promise_broken(host_, id_, *broken);
  }

  Host& host_;
  const agent::AgentId id_;
  const bool uses_platform_;
  const std::unique_ptr<agent::Promises> promises_;
  bool crashed_ = false;  // in this step
};

Host::Host(const link::Config& config, MakeAgents make_agents, Agenda& agenda, Network& network,
           SeededRandom& random, Observer& observer)
    : config_(config),
      make_agents_(std::move(make_agents)),
      agenda_(agenda),
      network_(network),
      random_(random),
      observer_(observer),
      clock_(random.between(1s, 1000000s)),
      disk_(agenda, random, config.self),
      end_(config.self, network) {
  stream_.give(*this, observer.kinds());
}

Host::~Host() = default;

void Host::start() {
  ++life_;
  condition_ = Condition::Running;
  crashed_ = false;
  kill_point_.reset();
  unfinished_.reset();
  wake_at_ = base::kNever;
  failure_.clear();
  refused_rollback_ = false;
  disk_failed_ = false;
  client_ = 1;
  lines_.push_back({{client_}, Connects{}});
  if (auto why = disk_.open()) {
    disk_fails(*why);
    return end_process();
  }
  std::vector<node::Hosted> agents = make_agents_({id(), life_});
  keeps_values_ = std::any_of(agents.begin(), agents.end(),
                              [](const node::Hosted& each) { return each.agent->needs_store(); });
  for (std::size_t i = 0; i < agents.size(); ++i) {
    const agent::AgentId agent{static_cast<std::uint16_t>(i)};
    agents[i].agent = std::make_unique<Observed>(*this, agent, agents[i]);
  }
  // Built here, because only this class can convert itself to its private bases.
  const node::Services services{*this, *this, random_, stream_, this};
  node_ =
      std::make_unique<node::Node>(config_, std::move(agents), node::through(between_, services));
  node_->start(clock_.local(agenda_.now()));
  if (crashed_) return end_process();
  wake(agenda_.now());
}

void Host::kill() {
  disk_.crash();
  end_process();
}

void Host::end_process() {
  condition_ = Condition::Gone;
  node_.reset();
  end_.clear();
  lines_.clear();
  replies_.clear();
  network_.gone(id());
}

void Host::stop() {
  condition_ = Condition::Stopped;
}

void Host::proceed() {
  condition_ = Condition::Running;
  wake_at_ = base::kNever;
  not_read_until_ = agenda_.now() + random_.between(0s, kNotReadMax);
  network_.continued(id());
  wake(agenda_.now());
}

void Host::line(std::string text) {
  lines_.push_back({{client_}, std::move(text)});
  wake(agenda_.now());
}

void Host::change_client() {
  if (condition_ == Condition::Gone) return;
  lines_.push_back({{client_}, Disconnects{}});
  lines_.push_back({{++client_}, Connects{}});
  wake(agenda_.now());
}

void Host::report(base::NodeId peer, Report what) {
  end_.add(peer, what);
  wake(agenda_.now());
}

void Host::wake(base::Time at) {
  if (condition_ != Condition::Running || at == base::kNever) return;
  at = std::max(at, agenda_.now() + kWakeUp);
  if (at >= wake_at_) return;
  if (service_.late_max > 0s) at += random_.between(0s, service_.late_max);
  if (at >= wake_at_) return;
  wake_at_ = at;
  agenda_.add(at, Event::Kind::Wake, id());
}

void Host::turn() {
  wake_at_ = base::kNever;
  node_->turn(clock_.local(agenda_.now()), *this);
  if (killed()) observer_.killed_inside_turn(*this, *unfinished_);
  if (crashed_ || killed()) return end_process();
  wake(clock_.world(node_->deadline()));
  wake(disk_.done_at());
  if (!lines_.empty() && node_->accepts_lines()) wake(agenda_.now());
}

void Host::expect_turn() const {
  if (condition_ != Condition::Running) return;
  for (std::size_t others = 0; others < kMessagesAhead; ++others) expect_message(others);
}

void Host::expect_message(std::size_t others) const {
  const auto sender = network_.sender_ahead(id(), others);
  if (!sender) return;
  network_.expect_packet(*sender, id());
  node_->expect(*sender);
}

void Host::pass(Moment moment) {
  if (killed() || !kill_point_ || kill_point_->moment != moment || --kill_point_->count > 0) return;
  const bool late = agenda_.now() >= kill_point_->until;
  kill_point_.reset();
  if (late) return;
  const std::size_t unsynced = disk_.unsynced();
  unfinished_ = Unfinished{.moment = moment, .unsynced = unsynced, .kept = disk_.crash()};
}

bool Host::give_stored(node::Node& to) {
  const auto done = disk_.report();
  if (!done) return false;
  if (!done->failure.empty()) {
    disk_fails(done->failure);
    to.take(node::StoreFailed{done->failure});
    return true;
  }
  observer_.synced(*this, done->values);
  to.take(node::Stored{done->number});
  pass(Moment::Synced);
  return true;
}

void Host::disk_fails(const std::string& why) {
  disk_failed_ = true;
  observer_.disk_failed(*this, why);
}

void Host::give_reports(link::Receiver& to) {
  while (!killed()) {
    const auto report = end_.next_report();
    if (!report) return;
    if (stream_.wants<observe::SocketEvent>()) tell_socket_event(report->first, report->second);
    end_.give_report(to);
  }
}

/// What the monitor of a real socket would report.
void Host::tell_socket_event(base::NodeId peer, Report what) {
  const char* const name = monitor_word(what);
  if (!name) return;
  observe::SocketEvent event;
  event.socket = observe::SocketRole::Peer;
  event.what = name;
  event.peer_known_by = observe::PeerKnownBy::OwnDialer;
  event.peer = peer;
  if (const link::PeerState state = node_->peer(peer); state.session) {
    event.incarnation = *state.incarnation;
    event.epoch = state.session->peer;
  }
  stream_.tell(std::move(event));
}

void Host::give_messages(link::Receiver& to) {
  if (agenda_.now() < not_read_until_) return wake(not_read_until_);
  const bool slow = service_.slow_by > 0s;
  if (slow && agenda_.now() < taken_at_ + service_.slow_by)
    return wake(taken_at_ + service_.slow_by);
  for (int budget = slow ? 1 : kPacketsPerTurn; budget > 0 && !killed(); --budget) {
    const auto packet = network_.take(id());
    if (!packet) return;
    expect_message(kMessagesAhead - 1);
    taken_at_ = agenda_.now();
    observer_.packet(*this, *packet);
    to.frames({{packet->envelope.data(), packet->envelope.size()}, packet->body.view()});
  }
  wake(slow ? taken_at_ + service_.slow_by : agenda_.now());
}

void Host::give_lines(node::Node& to) {
  for (int i = 0; i < kLinesPerTurn && !lines_.empty() && to.accepts_lines(); ++i) {
    if (killed()) return;
    const FromClient said = std::move(lines_.front());
    lines_.pop_front();
    if (const auto* text = std::get_if<std::string>(&said.what)) {
      to.take(node::Said{said.client, *text});
      continue;
    }
    if (std::holds_alternative<Connects>(said.what)) {
      to.take(node::Came{said.client});
      continue;
    }
    to.take(node::Left{said.client, {0}});
  }
}

void Host::connect(base::NodeId peer, const link::AttemptLimits& limits) {
  if (!killed()) end_.connect(peer, limits);
}

bool Host::send(base::NodeId peer, const wire::Envelope& envelope, const base::Bytes& body) {
  const bool records = !envelope.greeting && body.view().substr(kLengthBytes).starts_with("msg");
  pass_after_records();
  if (killed()) {
    unfinished_->messages += records ? 1 : 0;
    return false;
  }
  if (!end_.send(peer, envelope, body)) return false;
  if (records) {
    observer_.leaves(*this);
    records_sent_ = true;
  }
  return true;
}

/// Called later than in the send that took the records: the link tells observers only after that
/// call that they were sent.
void Host::pass_after_records() {
  if (std::exchange(records_sent_, false)) pass(Moment::RecordsSent);
}

void Host::reply(base::ClientId, base::Rope text) {
  replies_.push_back(std::move(text));
}

void Host::send_replies() {
  pass_after_records();
  if (!replies_.empty()) pass(Moment::BeforeReplies);
  if (killed()) {
    unfinished_->replies = replies_.size();
    return;
  }
  for (const base::Rope& text : std::exchange(replies_, {})) {
    observer_.leaves(*this);
    observer_.reply(*this, text);
  }
}

/// Values appended in this turn are lost. (After a crash "when sent" they are durable.)
void Host::crash() {
  if (killed()) return;
  observer_.ends(*this);
  disk_.end();
  crashed_ = true;
}

void Host::fail(const std::string& why) {
  if (killed()) return;
  if (!disk_failed_) failure_ = why;
  crash();
}

void Host::append(agent::AgentId agent, std::string_view value) {
  if (killed()) return;
  if (agent.value >= agent::kFirstStream)
    observer_.effect(*this, agent, agent::Append{base::shown(value)});
  disk_.append(agent, value);
  pass(Moment::Stored);
}

void Host::checkpoint(agent::AgentId agent, std::string_view value) {
  if (killed()) return;
  if (agent.value >= agent::kFirstStream)
    observer_.effect(*this, agent, agent::Checkpoint{base::shown(value)});
  disk_.checkpoint(agent, value);
  pass(Moment::Stored);
}

void Host::sync(std::uint64_t number) {
  pass(Moment::BeforeSync);
  if (killed()) return;
  disk_.sync(number);
  observer_.sync_begins(*this);
}

}  // namespace ovid::sim
