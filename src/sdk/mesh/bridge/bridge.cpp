#include "sdk/mesh/bridge/bridge.hpp"

#include <chrono>
#include <map>
#include <memory>
#include <stdexcept>
#include <utility>

#include "core/agent/platform.hpp"
#include "core/base/match.hpp"
#include "core/link/link_manager.hpp"

namespace ovid::mesh {
namespace {

constexpr agent::TimerId kDeadline{0};
/// Node::status() lags behind the links by this time, or until their next turn.
constexpr base::Duration kStatusInterval = std::chrono::milliseconds(100);

static_assert(kMessageBytesMax == wire::kUnannouncedMessageBytesMax);

base::NodeId node_id(int id) {
  return {static_cast<std::uint16_t>(id)};
}

/// `silence` is the program's choice, or zero.
void scale(link::Config& links, int nodes_here, base::Duration silence) {
  links.scale(nodes_here);
  if (silence == base::Duration{}) return;
  links.silence = silence;
  links.ping = silence / 2;
}

class Bridge final : public agent::Agent {
 public:
  Bridge(base::Duration silence, WithQueues with_queues, std::optional<OpenMesh> open)
      : silence_(silence), with_queues_(std::move(with_queues)), open_(std::move(open)) {}

  void attach(agent::Platform& platform) { platform_ = &platform; }
  void attach(link::LinkManager& links) {
    links_ = &links;
    links.filter_greetings([this](base::NodeId from, const wire::Terms& terms) {
      if (open_ && !open_->membership.greeted(platform_->now(), from.value, terms)) return false;
      terms.is_closing ? closing_.insert(from) : closing_.erase(from);
      return true;
    });
  }

  void step(const agent::Event& event, agent::Effects& effects) override {
    std::visit(base::Match{
                   [this](const agent::Message& message) { collect(message); },
                   [this](const agent::PeerUp& up) { peer_up(up.peer); },
                   [this](const agent::PeerDown& down) { peer_down(down); },
                   [&](const agent::Timer& timer) {
                     if (timer.id == agent::kTurnEnd) end_turn(effects);
                   },
                   [](const auto&) {},
               },
               event);
  }

 private:
  void collect(const agent::Message& message) {
    const int from = message.from.node.value;
    if (Parts& parts = links_->parts(message.from.node); !parts.empty())
      return arrived_.push_back({from, Batch(std::exchange(parts, {}))});
    if (arrived_.empty() || arrived_.back().from != from ||
        !arrived_.back().batch.has_room(message.contents.size()))
      arrived_.push_back({from});
    arrived_.back().batch.push(message.contents);
  }

  void peer_up(base::NodeId peer) {
    if (open_) open_->membership.peer_up(peer.value);
    acknowledged_before_[peer.value] = links_->state(peer).ledger.acknowledged;
    update([&](Queues& queues) {
      queues.peer_up(peer.value);
      refresh_status(queues, peer);
    });
  }

  void peer_down(const agent::PeerDown& down) {
    if (open_) open_->membership.peer_down(platform_->now(), down.peer.value);
    const char* reason = base::text_of(down.cause);
    if (closing_.contains(down.peer)) reason = "incomplete close";
    if (links_->state(down.peer).departure == observe::Departure::Farewell) reason = kClosed;
    closing_.erase(down.peer);
    update([&](Queues& queues) { queues.peer_down(down.peer.value, reason); });
  }

  void refresh_status(Queues& queues, base::NodeId peer) const {
    const link::PeerState state = links_->state(peer);
    queues.set_link(peer.value, {.round_trip = state.round_trip,
                                 .records_acknowledged = state.last_acknowledged,
                                 .reads_terms = state.reads_terms,
                                 .is_handshaking = state.is_handshaking,
                                 .has_conflict = state.has_conflict,
                                 .failure = state.session ? "" : links_->failure(peer)});
  }

  /// Gives the queues all messages and confirmations so far, and then applies the change.
  template <typename Change>
  void update(const Change& change) {
    with_queues_([this, &change](Queues& queues) {
      for (Incoming& each : arrived_) queues.deliver(std::move(each));
      for (const int id : queues.alive()) {
        if (queues.unconfirmed(id) == 0) continue;
        const link::Ledger ledger = links_->state(node_id(id)).ledger;
        queues.confirm(id, ledger.acknowledged - acknowledged_before_.at(id));
      }
      change(queues);
    });
    arrived_.clear();
  }

  void end_turn(agent::Effects& effects) {
    const base::Time now = platform_->now();
    Membership::Turn members = open_ ? open_->membership.end_turn(now) : Membership::Turn{};
    if (open_) carry_out(now, members);
    Queues::Turn turn;
    update([&](Queues& queues) {
      turn = queues.exchange(now);
      if (members.members) queues.set_addresses(std::move(*members.members));
      if (!members.warnings.empty()) queues.set_join_problem(members.warnings.back());
      if (now < refresh_at_ && queues.phase() == Queues::Phase::Open) return;
      refresh_at_ = now + kStatusInterval;
      for (const base::NodeId peer : links_->peers()) refresh_status(queues, peer);
    });
    carry_out(now, turn);
    const base::Time deadline = std::min(turn.deadline, members.deadline);
    if (std::exchange(deadline_, deadline) != deadline && deadline != base::kNever)
      effects.timer(kDeadline, deadline - now, deadline - now);
  }

  void carry_out(base::Time now, const Membership::Turn& turn) {
    if (!turn.failure.empty()) throw std::runtime_error(turn.failure);
    open_->carry_out(turn);
    if (!turn.announcement) return;
    link::Config config = links_->config();
    config.terms->up = turn.announcement->up;
    scale(config, turn.announcement->nodes_here, silence_);
    links_->reconfigure(now, config);
  }

  void carry_out(base::Time now, Queues::Turn& turn) {
    for (const auto& [id, held] : turn.confirmations) links_->confirm(node_id(id), held);
    for (Outgoing& each : turn.outgoing) {
      receivers_.clear();
      for (const int id : each.to) receivers_.insert(node_id(id));
      links_->send(receivers_, std::move(each.records));
    }
    links_->hurry(turn.hurries);
    if (turn.closes) links_->close(now);
    if (turn.closes && open_) open_->membership.close();
    for (const int id : turn.farewells) links_->say_farewell(node_id(id));
    for (const auto& [id, pause] : turn.disconnects) links_->disconnect(node_id(id), now + pause);
  }

  const base::Duration silence_;
  const WithQueues with_queues_;
  const std::optional<OpenMesh> open_;
  agent::Platform* platform_ = nullptr;
  link::LinkManager* links_ = nullptr;
  std::vector<Incoming> arrived_;
  std::map<int, std::uint64_t> acknowledged_before_;  // Each ledger's count as its session began.
  base::NodeSet closing_;    // The peers whose last terms said that they are closing.
  base::NodeSet receivers_;  // A buffer for the receivers of one batch.
  base::Time refresh_at_{};
  base::Time deadline_ = base::kNever;
};

}  // namespace

link::Config links_of(const Options& options, int nodes_here, const std::string& address) {
  const bool is_open = !options.seeds.empty();
  link::Config links{.self = node_id(options.id), .nodes = id_count(options), .grid = options.grid};
  // A peer without terms scales its timeouts by the size of the grid.
  scale(links, is_open ? 1 : links.nodes, options.silence);
  links.unannounced_silence = links.silence;
  scale(links, nodes_here, options.silence);
  links.silence_max = options.silence_max;
  // The queues stop a sender first, so the links never end a session for their own limit.
  links.unacked_bytes_max =
      options.outbox_bytes_max + 2 * cost_of(std::max(options.message_bytes_max, kMessageBytesMax));
  links.dynamic = is_open;
  links.terms = {.message_bytes_max = options.message_bytes_max, .address = is_open ? address : ""};
  links.awaits_confirmation = true;
  return links;
}

std::vector<node::Hosted> make_bridge(const Options& options, WithQueues with_queues,
                                      std::optional<OpenMesh> open) {
  auto made = std::make_unique<Bridge>(options.silence, std::move(with_queues), std::move(open));
  const auto attach = [bridge = made.get()](auto& part) { bridge->attach(part); };
  std::vector<node::Hosted> hosted = node::alone("mesh", std::move(made));
  hosted.front().attach = attach;
  hosted.front().attach_links = attach;
  return hosted;
}

}  // namespace ovid::mesh
