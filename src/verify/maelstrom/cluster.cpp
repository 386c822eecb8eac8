#include "verify/maelstrom/cluster.hpp"

#include <algorithm>
#include <csignal>

#include <fmt/format.h>
#include <poll.h>

#include "core/base/shown.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::maelstrom {
namespace {

// These limits detect a message storm. A chain is a sequence of messages in which each immediately
// causes the next. A node may well read thousands of keys from a service, so messages to and from
// services weigh only 1 in a chain.
constexpr std::uint32_t kChainMax = 1000;
constexpr std::uint32_t kPeerMessageWeight = 50;
constexpr std::size_t kInFlightMin = 20'000;
constexpr std::size_t kInFlightPerPair = 200;
constexpr std::uint64_t kMessagesMax = 5'000'000;
/// A message that takes this long ends its chain: a slow token may circulate for ever.
constexpr base::Duration kChainLatencyMax = std::chrono::milliseconds(5);

/// Messages that arrive within this time may be read together.
constexpr base::Duration kOverlap = std::chrono::microseconds(200);
/// A race detector takes a reply and the reading of a later request for synchronization, so it sees
/// a race between two handlers only if their messages are read together. One message in four to
/// such a program therefore waits this long for the next.
constexpr base::Duration kRaceOverlap = std::chrono::milliseconds(100);

constexpr base::Duration kLivenessPoll = std::chrono::milliseconds(100);

}  // namespace

Cluster::Cluster(const TestOptions& options, std::uint64_t seed, const Listeners& listeners)
    : options_(options),
      listeners_(listeners),
      random_(seed),
      network_(options.latency, random_.next()),
      services_(random_.next()),
      nodes_(options.nodes.size()) {
  for (const std::string& name : options.nodes) addresses_.emplace(name, addresses_.size());
  for (const char* name : kServiceNames) addresses_.emplace(name, addresses_.size());
}

void Cluster::at(base::Duration time, std::function<void()> action) {
  actions_.emplace(++last_token_, std::move(action));
  agenda_.add(base::Time(time), sim::Event::Kind::Wake, {}, {}, last_token_);
}

void Cluster::step() {
  if (!options_.is_real_time || poll_nodes()) actions_.extract(agenda_.pop().token).mapped()();
}

/// Returns whether the next event is due.
bool Cluster::poll_nodes() {
  const auto real_now = [this] { return base::Time(std::chrono::steady_clock::now() - began_); };
  std::vector<pollfd> pipes;
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    for (const auto pipe : {&exec::Child::output, &exec::Child::errors})
      pipes.push_back({is_running(i) ? (nodes_[i].process->child().*pipe).reader : -1, POLLIN, 0});
  const timespec timeout{
      0, std::clamp<base::Duration>(agenda_.next() - real_now(), {}, kLivenessPoll).count()};
  ppoll(pipes.data(), pipes.size(), &timeout, nullptr);
  agenda_.advance(std::min(real_now(), agenda_.next()));
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    if ((pipes[2 * i].revents | pipes[2 * i + 1].revents) != 0) run(i);
  return agenda_.next() <= agenda_.now();
}

std::string Cluster::add_client(std::function<void(Json)> receive) {
  std::string name = fmt::format("c{}", clients_.size());
  clients_.emplace(addresses_.size(), std::move(receive));
  addresses_.emplace(name, addresses_.size());
  return name;
}

void Cluster::send(Message message) {
  unanswered_[message.source] = member(message.body, "msg_id");
  send(std::move(message), 0);
}

void Cluster::send(Message message, std::uint32_t chain, bool is_stale) {
  const sim::DatagramNetwork::Path path(addresses_.at(message.source),
                                        addresses_.at(message.destination));
  const bool has_client = is_client(path.first) || is_client(path.second);
  const bool has_service = !has_client && std::max(path.first, path.second) >= nodes_.size();
  Envelope envelope{std::move(message), path, traffic_.clients.sent + traffic_.servers.sent,
                    chain + (has_service ? 1 : kPeerMessageWeight), is_stale};
  ++(has_client ? traffic_.clients : traffic_.servers).sent;
  ++in_flight_;
  if (listeners_.message) listeners_.message(envelope.message, false);
  if (listeners_.event) envelope.description = describe(envelope.message.body);
  if (!is_client(path.first)) trace(has_client ? Kind::Reply : Kind::Send, envelope);
  const base::Duration latency = has_client ? base::Duration() : network_.draw_latency();
  const base::Duration arrival = now() + network_.transit_time(path) + latency;
  if (latency >= kChainLatencyMax) envelope.chain = 0;
  if (path.second < nodes_.size()) nodes_[path.second].arrivals.insert(arrival);
  at(arrival, [this, sent = std::move(envelope)]() mutable { arrive(std::move(sent)); });
}

void Cluster::arrive(Envelope envelope) {
  --in_flight_;
  const std::size_t to = envelope.path.second;
  if (to < nodes_.size()) nodes_[to].arrivals.erase(nodes_[to].arrivals.begin());
  if (network_.loses(envelope.path) || (to < nodes_.size() && !nodes_[to].process))
    return trace(Kind::Lose, envelope);
  deliver(std::move(envelope));
}

void Cluster::deliver(Envelope envelope) {
  const auto [from, to] = envelope.path;
  Message& message = envelope.message;
  const bool serves_init =
      is_client(from) ? member(message.body, "type") == "init" : from >= nodes_.size();
  if (to < nodes_.size() && (nodes_[to].is_paused || !(nodes_[to].is_admitted || serves_init)))
    return nodes_[to].waiting.push_back(std::move(envelope));
  ++(is_client(from) || is_client(to) ? traffic_.clients : traffic_.servers).received;
  if (listeners_.message) listeners_.message(message, true);
  if (is_client(to)) return clients_.at(to)(std::move(message.body));
  trace(is_client(from) ? Kind::Call : Kind::Deliver, envelope);
  if (to < nodes_.size()) return feed(to, envelope);
  auto [reply, missed] = services_.answer(message);
  if (reply.is_null()) return;
  if (missed && listeners_.event)
    listeners_.event({Kind::Note, message.destination, "answers",
                      "from an old state; the newest value is " + describe(*missed), 0, now()});
  send({message.destination, message.source, std::move(reply)}, envelope.chain, missed.has_value());
}

/// Passes a message to a node, sometimes batched with the next one. A node runs until it is idle,
/// so two short handlers overlap only if it gets their inputs together.
void Cluster::feed(std::size_t node, const Envelope& envelope) {
  Node& own = nodes_[node];
  std::optional<base::Duration> held_until;
  if (own.input.empty() && !options_.is_real_time) {
    const bool is_next_near = !own.arrivals.empty() && *own.arrivals.begin() <= now() + kOverlap;
    const std::size_t from = envelope.path.first;
    if (is_next_near && !random_.chance(1, 2))
      held_until = *own.arrivals.begin();
    else if (own.process->has_race_detector() && (from < nodes_.size() || is_client(from)) &&
             random_.chance(1, 4))
      held_until = now() + kRaceOverlap;
  }
  own.input += line_of(envelope.message, envelope.id);
  own.chain = std::max(own.chain, envelope.chain);
  if (!held_until) return run(node);
  at(*held_until, [this, node] {  // in case no other message arrives
    if (is_running(node) && !nodes_[node].input.empty()) run(node);
  });
}

void Cluster::run(std::size_t node) try {
  Node& own = nodes_[node];
  const std::string& name = options_.nodes[node];
  const std::string input = std::exchange(own.input, {});
  exec::Process::Output output = own.process->run(now(), input);
  if (listeners_.log && !output.log.empty()) listeners_.log(name, output.log);
  if (input.empty() && !output.lines.empty()) trace(Kind::Input, name, "wakes up");
  if (output.failure) {
    for (const std::string& line : output.lines)
      parse_message(line);  // Report a malformed line first.
    throw exec::ProgramError(*output.failure);
  }
  send_output(output.lines, std::exchange(own.chain, 0));
  if (options_.is_real_time) output.deadline = own.deadline.value_or(now() + kLivenessPoll);
  if (std::exchange(own.deadline, output.deadline) == output.deadline || !own.deadline) return;
  at(*own.deadline, [this, node, deadline = own.deadline] {
    if (nodes_[node].deadline != deadline) return;
    nodes_[node].deadline.reset();
    if (is_running(node)) run(node);
  });
} catch (const exec::ProgramError& error) {
  fail(node, error.what(), error.is_over_limit);
}

void Cluster::send_output(const std::vector<std::string>& lines, std::uint32_t chain) {
  std::vector<Message> messages;
  for (const std::string& line : lines) {
    traffic_.hash =
        base::text_hash(line, traffic_.hash + static_cast<std::uint64_t>(now().count()));
    const Message& message = messages.emplace_back(parse_message(line));
    for (const auto& [word, name] :
         {std::pair("from", &message.source), {"to", &message.destination}})
      if (!addresses_.contains(*name))
        throw exec::ProgramError(fmt::format("sent {} {} the unknown address \"{}\"",
                                             describe(message.body), word, base::shown(*name)));
    if (const auto open = unanswered_.find(message.destination);
        open != unanswered_.end() && open->second == member(message.body, "in_reply_to")) {
      unanswered_.erase(open);
      chain = 0;
    }
  }
  const std::size_t in_flight_max = kInFlightMin + kInFlightPerPair * nodes_.size() * nodes_.size();
  for (Message& each : messages) {
    std::string storm;
    if (chain > kChainMax * kPeerMessageWeight)
      storm = fmt::format("more than {} in a row have each caused the next", kChainMax);
    if (in_flight_ > in_flight_max)
      storm = fmt::format("more than {} are in flight", in_flight_max);
    if (traffic_.servers.sent + traffic_.clients.sent > kMessagesMax)
      storm = fmt::format("more than {} were sent", kMessagesMax);
    if (!storm.empty())
      throw exec::limit_error(
          fmt::format("is in an endless storm of messages: {}, the last being {} to {}", storm,
                      describe(each.body), each.destination));
    send(std::move(each), chain);
  }
}

void Cluster::start(std::size_t node) try {
  Node& own = nodes_[node];
  own.process = std::make_unique<exec::Process>(
      options_.program, own.directory.path(),
      options_.is_real_time ? std::nullopt : std::optional(random_.next()));
  own.is_admitted = own.is_paused = false;
  trace(Kind::Start, options_.nodes[node]);
} catch (const exec::ProgramError& error) {
  fail(node, error.what());
}

void Cluster::admit(std::size_t node) {
  nodes_[node].is_admitted = true;
  release_waiting(node);
}

void Cluster::release_waiting(std::size_t node) {
  for (Envelope& each : std::exchange(nodes_[node].waiting, {})) deliver(std::move(each));
}

void Cluster::set_fault(const Fault& fault, bool is_active) {
  trace(Kind::Fault, {}, (is_active ? "" : "end of ") + fault.text);
  is_active ? network_.cut(fault.cut) : network_.heal(fault.cut);
  for (const std::size_t node : fault.nodes) {
    Node& own = nodes_[node];
    if (!own.process) continue;
    if (fault.kind == Nemesis::Kill) {
      own.process.reset();
      own.waiting.clear();
      own.input.clear();
      trace(Kind::Crash, options_.nodes[node]);
      continue;
    }
    own.is_paused = is_active;
    if (options_.is_real_time) own.process->child().signal(is_active ? SIGSTOP : SIGCONT);
    if (is_active) continue;
    release_waiting(node);
    run(node);
  }
}

void Cluster::fail(std::size_t node, const std::string& what, bool is_over_limit) const {
  throw NodeFailure{options_.nodes[node], what, diagnosis(node), is_over_limit};
}

std::string Cluster::refusals() const {
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    if (const auto& process = nodes_[i].process; process && !process->refusals().empty())
      return options_.nodes[i] + " " + process->refusals();
  return {};
}

void Cluster::trace(Kind kind, const Envelope& envelope) const {
  if (!listeners_.event) return;
  const auto& [source, destination, body] = envelope.message;
  observe::AgentEvent event{kind, destination, source, envelope.description, envelope.id + 1,
                            now()};
  if (envelope.is_stale) event.text += " (stale)";
  if (event.is_consequence()) std::swap(event.agent, event.peer);
  if (kind == Kind::Call || kind == Kind::Reply)
    event.id = base::text_hash(
        event.peer + json_text(member(body, kind == Kind::Call ? "msg_id" : "in_reply_to")));
  listeners_.event(std::move(event));
}

void Cluster::trace(Kind kind, const std::string& agent, const std::string& text) const {
  if (listeners_.event) listeners_.event({kind, agent, {}, text, 0, now()});
}

}  // namespace ovid::maelstrom
