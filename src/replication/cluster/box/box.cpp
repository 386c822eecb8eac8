#include "replication/cluster/box/box.hpp"

#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>

#include "core/base/match.hpp"
#include "replication/cluster/layout/agent_versions.hpp"
#include "replication/cluster/layout/codec.hpp"
#include "replication/cluster/layout/controller.hpp"
#include "replication/cluster/layout/planner.hpp"
#include "replication/cluster/layout/scripts.hpp"
#include "replication/cluster/layout/upgrade.hpp"

namespace ovid::cluster {
namespace {

constexpr agent::TimerId kWake{1};
/// Agents of one box that talk without end must not starve the node.
constexpr int kRoundsPerTurn = 16;
/// Boxes that start together have met by then.
constexpr int kQuietTicks = 5;

}  // namespace

Box::Box(Settings given, DiskSpace space)
    : Context(std::move(given)),
      fingerprint_(fingerprint_of(settings.spec)),
      peers_(*this, up_,
             [this](BoxNumber to, std::string_view text) {
               effects_->send(agent::Address{{to}, place_}, text);
             }),
      room_(*this, std::move(space)) {
  latest_.spec = settings.spec;
}

void Box::step(const agent::Event& event, agent::Effects& effects) {
  effects_ = &effects;
  std::visit(base::Match{
                 [&](const agent::Start& e) { start(e); },
                 [&](const agent::Message& e) { receive(e.from.node.value, e.contents); },
                 [&](const agent::PeerUp& e) {
                   peers_.up(e.peer.value);
                   generations_->up(e.peer.value);
                   needs_report_ = true;
                 },
                 [&](const agent::PeerDown& e) {
                   peers_.down(e.peer.value);
                   generations_->down(e.peer.value);
                   transfers.disconnect(e.peer.value);
                   if (settings.observer) settings.observer->disconnected(e.peer.value);
                   clocks.disconnect(e.peer.value);
                   router_.review();  // now, because the peer may be back within this turn
                   needs_review_ = true;
                 },
                 [&](const agent::Timer& e) {
                   if (e.id == kWake) {
                     wake_at_ = base::kNever;
                   } else {
                     end_turn();
                     peers_.flush();
                   }
                 },
                 [&](const agent::Line& e) {
                   if (e.client == agent::kTerminal)
                     typed_.push_back(tagged(TerminalInput{e.text}));
                 },
                 [&](const agent::ClientGone& e) {
                   if (e.client == agent::kTerminal) typed_.push_back(tagged(TerminalInput{}));
                 },
                 [](const auto&) {},
             },
             event);
}

void Box::start(const agent::Start& start) {
  self = start.self.node.value;
  place_ = start.self.agent;
  incarnation = start.incarnation.value;
  if (settings.open_death_record) quarantine.open(settings.open_death_record());
  Layout stored = read_layout(*platform, settings.levels);
  require_scripts(stored, settings);
  script_obstacles_ = script_obstacles(stored.grid == 0 ? latest : stored, settings);
  generations_.emplace(static_cast<Context&>(*this), stored);
  if (stored.grid == 0) return;
  if (const std::string missing = missing_type(stored.spec); !missing.empty())
    throw std::runtime_error(missing);
  latest_ = std::move(stored);
  update_pledge();  // an older program may have stored the layout
  warn_of_file();
  replicas_.recover();
  replicas_.update(latest.version, generations_->store());
}

std::string Box::missing_type(const Spec& spec) const {
  for (const auto& [name, agent] : spec.agents)
    if (!settings.find_kind(agent.type))
      return fmt::format(
          "the program of box {} has no type {}, which agent {} needs; restart the box "
          "with this file, and a program that has the type",
          settings.box, agent.type, name);
  return {};
}

std::string Box::removed_route(const Report& own) const {
  for (const auto& [group, status] : own.replicas) {
    const std::string& agent = latest.groups.at(group).agent;
    if (agent == kController || is_dropped(latest, *latest.change, agent)) continue;
    const Kind& kind = *settings.find_kind(latest.spec.agents.at(agent).type);
    if (kind.version != status.code.logged || !missing_route(latest.spec, agent, kind).empty())
      continue;
    if (const std::string why = missing_route(latest.change->target, agent, kind); !why.empty())
      return fmt::format("{} on {}: {}, which the file removes", agent, settings.box, why);
  }
  return {};
}

/// It is durable before the next report that claims it, like the identity and the layout.
void Box::update_pledge() {
  const bool pledges = latest.is_upgrading() && latest.change->level <= settings.levels.max;
  generations_->set_pledge(pledges ? latest.change->level : Level{0});
}

void Box::warn_of_file() {
  if (fingerprint_of(latest.change ? latest.change->target : latest.spec) == fingerprint_) return;
  perform(agent::Note{base::Severity::Warning,
                      fmt::format("the file differs from revision {} of the grid; following the "
                                  "grid. To change it: ovid apply FILE",
                                  latest.revision)});
}

void Box::post(BoxNumber to, std::string message) {
  if (to == self)
    local_.emplace_back(std::move(message));
  else
    peers_.post(to, std::move(message));
}

void Box::post_results(BoxNumber to, Message&& results) {
  if (to == self)
    local_.emplace_back(std::move(results));
  else
    Context::post_results(to, std::move(results));
}

void Box::perform(agent::Effect effect) {
  // The node ignores what is sent after a crash.
  if (std::holds_alternative<agent::CrashNode>(effect)) peers_.flush();
  agent::perform(std::move(effect), *effects_);
}

void Box::post_durably(BoxNumber to, std::string message) {
  held_.push_back({{}, to, std::move(message)});
  held_.back().writes.arm(*platform);
}

void Box::receive(BoxNumber from, std::string_view text) {
  if (generations_->rolled_back()) return;
  auto message = decode<Message>(text);
  if (!message) return warn_of_malformed(from);
  if (from != self && !peers_.is_compatible(from, *message)) return;
  if (const auto* chunk = std::get_if<Chunk>(&*message)) {
    transfers.receive(from, *chunk, now());
    // The chunk is dropped below, so its transfer must fail even if the peer is up again soon.
    if (from != self && !up.contains(from)) transfers.disconnect(from);
    if (settings.observer) settings.observer->received(from, *chunk);
  }
  if (const auto* fetch = std::get_if<Fetch>(&*message)) {
    transfers.record_request(from, now());
    if (!up.contains(from) || !replicas_.find(fetch->group)) return post(from, refusal_of(*fetch));
  }
  if (auto* report = std::get_if<Report>(&*message)) {
    peers_.complete(from, *report);
    peers_.hear(from, std::move(*report));
    needs_review_ = true;
  } else if (auto* configure = std::get_if<Configure>(&*message)) {
    const Layout& next = configure->layout;
    if (latest.grid == 0 ? next.box_name(self) == settings.box : next.grid == latest.grid)
      adopt(std::move(configure->layout));
  } else if (const auto* delta = std::get_if<LayoutDelta>(&*message)) {
    const std::string* whole = peers_.expand(from, *delta);
    if (!whole) return warn_of_malformed(from);
    if (delta->version > latest.version) receive(from, *whole);
  } else if (std::holds_alternative<ProgressRequest>(*message)) {
    peers_.release_progress(from);
    needs_report_ = true;
  } else if (const auto* fragment = std::get_if<Fragment>(&*message)) {
    if (const auto whole = peers_.join(from, *fragment)) receive(from, *whole);
  } else if (const auto* sightings = std::get_if<Sightings>(&*message)) {
    generations_->receive(from, *sightings);
  } else if (const auto* pull = std::get_if<Pull>(&*message)) {
    if (up.contains(from)) post(from, parked.serve(*pull, now()));
  } else if (from == self || up.contains(from)) {
    receive_for_group(from, *std::move(message), text);
  }
}

void Box::warn_of_malformed(BoxNumber from) {
  perform(agent::Note{base::Severity::Warning,
                      "dropped a malformed message from box " + latest.box_name(from)});
}

void Box::receive_for_group(BoxNumber from, Message message, std::string_view text) {
  std::visit(base::Match{
                 [&](Requests& requests) {
                   if (Term* term = replicas_.term(requests.group); term && requests.box == from)
                     term->receive(requests, text);
                 },
                 [&](Withdrawal& withdrawal) {
                   if (Term* term = replicas_.term(withdrawal.group))
                     term->receive(from, withdrawal);
                 },
                 [&](ClockProbe& probe) { clocks.receive(from, probe); },
                 [&](Reads& reads) {
                   if (Term* term = replicas_.term(reads.group))
                     term->reads().add(from, reads, text);
                 },
                 [&](Packet& packet) {
                   if (Term* term = replicas_.term(packet.group)) term->receive(packet, text);
                 },
                 [&](Listen& listen) {
                   if (Term* term = replicas_.term(listen.group)) term->receive(from, listen);
                 },
                 [&](Notices& notices) { router_.receive(notices); },
                 [&](ReleaseResults& release) { purger_.receive(release); },
                 [&](Piece& piece) { router_.receive(piece); },
                 [&](auto& other) {
                   if constexpr (requires { other.results; }) {
                     if (Forwarder* forwarder = router_.forwarder(other.group))
                       forwarder->receive(std::move(other));
                   } else if constexpr (requires { other.group; }) {
                     generations_->record_activity(other.group);
                     if (Replica* replica = replicas_.find(other.group))
                       replica->receive(from, other);
                   }
                 },
             },
             message);
}

void Box::receive_local() {
  for (; !local_.empty(); local_.pop_front()) {
    if (const auto* text = std::get_if<std::string>(&local_.front()))
      receive(self, *text);
    else
      receive_for_group(self, std::get<Message>(std::move(local_.front())), {});
  }
}

void Box::adopt(Layout next) {
  if (next.version <= latest.version) return;
  require_level("the grid", next.level, settings.levels);
  if (const std::string missing = missing_type(next.spec); !missing.empty())
    throw std::runtime_error(missing);
  require_scripts(next, settings);
  script_obstacles_ = script_obstacles(next, settings);
  const Version before = std::exchange(latest_, std::move(next)).version;
  platform->replace(kLayoutStream, encode(latest));
  update_pledge();
  layout_written_.arm(*platform);
  if (before == 0) warn_of_file();
  peers_.review();
  generations_->review();
  if (fallback_written_.passed()) peers_.spread_layout();  // before any call that it routes
  replicas_.update(before, generations_->store());
  relays_.retire();
  for (auto& [group, replica] : replicas_.all())
    if (Term* term = replica.term()) term->configure(latest);
  router_.review();
  needs_review_ = needs_report_ = true;
}

/// A turn has three phases, each of which ends once its steps have cost kStepsCostMax: receiving,
/// the rounds of work(), and backlogs.
void Box::end_turn() {
  const StoreStamp* stamp = generations_->stamp();
  if (!stamp) {  // the sync brings another turn
    if (!stopping) return;
    router_.close();
    router_.flush();
    may_exit_ = true;
    return;
  }
  if (now() >= tick_at_) tick();
  purger_.work();
  purger_.check_invariants();
  turn_cost = {};
  bool has_work = true;
  for (int round = 0; has_work && round < kRoundsPerTurn && turn_cost < kStepsCostMax; ++round)
    has_work = work(*stamp);
  turn_cost = {};
  if (replicas_.apply_backlogs()) has_work = needs_review_ = true;
  turn_cost = {};
  if (stopping) continue_shutdown();
  generations_->persist();
  base::Time next =
      has_work ? now()
               : std::min({tick_at_, shutdown_until_, router_.deadline(), relays_.deadline()});
  for (const auto& [group, replica] : replicas_.all()) next = std::min(next, replica.deadline());
  if (next >= wake_at_) return;
  wake_at_ = std::max(next, now());
  effects_->timer(kWake, wake_at_ - now(), wake_at_ - now());
}

bool Box::drain() {
  draining_since_ = std::min(draining_since_, now());
  if (!relays_.needs_box(now() - draining_since_)) return true;
  needs_report_ |= !std::exchange(draining, true);
  return false;
}

void Box::shut_down(std::function<bool()> has_requests) {
  if (std::exchange(stopping, true)) return;
  has_requests_ = std::move(has_requests);
  shutdown_until_ = now() + kShutdownTimeout;
  needs_report_ = true;
}

void Box::continue_shutdown() {
  if (!applied_at_shutdown_.is_armed()) {
    for (auto& [group, replica] : replicas_.all()) replica.write_decisions();
    applied_at_shutdown_.arm(*platform);
  }
  if (shutdown_until_ != base::kNever) {
    const bool is_synced = applied_at_shutdown_.passed();
    const bool is_drained = is_synced && !router_.has_calls() && parked.empty() &&
                            !(has_requests_ && has_requests_()) &&
                            std::ranges::all_of(replicas_.all(), [](const auto& each) {
                              return each.second.is_handed_over();
                            });
    if (!is_drained && now() < shutdown_until_) return;
    if (!is_drained) count_state("shutdown timed out");
    if (!is_synced)
      perform(agent::Note{base::Severity::Warning,
                          "the disk is too slow for the shutdown, so this box's directory may "
                          "lack its latest log entries"});
    shutdown_until_ = base::kNever;
    router_.close();
  }
  router_.flush();
  may_exit_ = true;
  for (auto& [group, replica] : replicas_.all()) may_exit_ &= replica.prepare_exit();
}

bool Box::work(const StoreStamp& stamp) {
  if (fallback_layout_) {
    platform->replace(kLayoutStream, encode(latest));
    fallback_written_.arm(*platform);
    adopt(*std::exchange(fallback_layout_, std::nullopt));
  }
  if (!fallback_written_.passed()) return false;
  const auto can_release = [&] { return !held_.empty() && held_.front().writes.passed(); };
  for (; can_release(); held_.pop_front()) post(held_.front().to, std::move(held_.front().message));
  router_.flush();
  receive_local();
  if (const Replica* replica = replicas_.find(latest.controller()))
    if (const Layout* decided = replica->layout(); decided && decided->version > latest.version)
      adopt(*decided);
  // A change waits neither for a box that is down, nor for a disk that is blocked.
  const bool has_layout = layout_written_.passed() || disk_.health() == DiskHealth::Blocked;
  if (drained_ < latest.version && has_layout && router_.drained()) {
    drained_ = latest.version;
    needs_report_ = true;
  }
  if (needs_report_) publish(stamp);
  generations_->send();
  if (needs_review_) review();
  if (!typed_.empty()) feed_terminal();
  for (auto& [group, replica] : replicas_.all()) needs_report_ |= replica.turn();
  needs_report_ |= relays_.work();
  for (const auto& [peer, fetch] : transfers.take_requests(now())) {
    post(peer, tagged(fetch));
    if (settings.observer) settings.observer->requested(peer, fetch);
  }
  router_.flush();
  return needs_report_ || fallback_layout_ || !local_.empty() || router_.has_work() ||
         can_release();
}

void Box::watch_disk() {
  const DiskHealth before = disk_.health();
  disk_.tick(platform->written(), platform->durable());
  if (disk_.needs_probe()) platform->replace(kProbeStream, {});
  if (disk_.health() == before) return;
  count_state("disk changed its health");
  perform(agent::Note{disk_.health() > before ? base::Severity::Warning : base::Severity::Info,
                      text_of(disk_.health())});
}

/// Leaders need the clocks of their voters, and a replica that bids its round trips to them.
/// The controller's leader compares all for `ovid status`.
void Box::read_peer_clocks() {
  Voters boxes;
  for (auto& [group, replica] : replicas_.all())
    if (const ReplicaStatus* own = status_of(up, self, group); own && (replica.term() || own->bid))
      boxes.insert(own->voters.begin(), own->voters.end());
  if (replicas_.term(latest.controller()))
    for (const auto& [box, report] : up) boxes.try_emplace(box);
  clocks.begin_round(boxes);
}

void Box::tick() {
  tick_at_ = now() + kTick;
  generations_->tick();
  router_.tick();
  transfers.expire(now());
  parked.expire(now());
  watch_disk();
  room_.tick();
  purger_.tick();
  read_peer_clocks();
  for (auto& [group, replica] : replicas_.all()) replica.tick();
  needs_report_ = true;
  if (latest.grid != 0 || ++ticks_ <= kQuietTicks) return;
  const std::string obstacle = peers_.founding_obstacle(fingerprint_);
  if (std::exchange(obstacle_, obstacle) != obstacle && !obstacle.empty())
    perform(agent::Note{base::Severity::Warning, obstacle});
}

void Box::publish(const StoreStamp& stamp) {
  Report own{settings.box, latest.grid, latest.version, drained_, fingerprint_, stamp};
  for (auto& [group, replica] : replicas_.all()) own.replicas[group] = replica.report();
  relays_.complete(own);
  own.script_obstacles = script_obstacles_;
  if (latest.change) own.objection = missing_type(latest.change->target);
  if (latest.change && own.objection.empty()) own.objection = removed_route(own);
  if (latest.change && own.objection.empty() && !script_obstacles_.empty())
    own.objection = script_objection(latest, *latest.change, {{self, own}});
  own.levels = settings.levels;
  own.release = settings.release;
  own.level = latest.grid != 0 ? latest.level : Level{0};
  own.pledged = generations_->pledge() != 0 && layout_written_.passed();
  own.disk = disk_.health();
  own.stopping = stopping;
  own.draining = draining;
  own.too_old = peers_.too_old();
  if (replicas_.term(latest.controller())) own.clock_offsets = clocks.offsets();
  peers_.publish(own);
  needs_report_ = false;
  needs_review_ = true;
}

void Box::review() {
  needs_review_ = false;
  peers_.spread_layout();
  backlogged = backlogged_agents(latest, up);
  relays_.review();
  for (auto& [group, replica] : replicas_.all()) replica.review();
  router_.review();
  if (Term* term = replicas_.term(latest.controller()))
    if (const auto next = advance(latest, up, settings.tuning.move_bytes)) term->configure(*next);

  // One box founds the grid, and only if no box at all knows one.
  if (latest.grid != 0 || latest.spec.boxes.begin()->first != settings.box ||
      !peers_.founding_obstacle(fingerprint_).empty())
    return;
  fallback_layout_ = initial_layout(settings.spec);
  fallback_layout_->grid = next_nonzero();
  fallback_layout_->level = common_level(up);
  for (auto& [group, plan] : fallback_layout_->groups)
    found_group(plan, fallback_layout_->version, up);
  for (const auto& [name, agent] : settings.spec.agents)
    decide_scripts(*fallback_layout_, name, up);
}

void Box::feed_terminal() {
  for (auto& [group, replica] : replicas_.all()) {
    const auto spec = latest.spec.agents.find(latest.groups.at(group).agent);
    if (spec == latest.spec.agents.end() || !settings.find_kind(spec->second.type)->interactive)
      continue;
    if (latest.groups.at(group).fenced || latest.groups.at(group).paused) return;
    for (; replica.term() && !typed_.empty(); typed_.pop_front())
      replica.term()->propose(std::move(typed_.front()));
    return;
  }
}

Reports Box::refreshed_reports() {
  Reports all = up;
  if (const auto own = all.find(self); own != all.end()) {
    for (auto& [group, status] : own->second.replicas)
      if (Replica* replica = replicas_.find(group)) status = replica->report();
    relays_.complete(own->second);
  }
  return all;
}

void Box::request_progress() {
  if (latest.level < agent::kDeltaLevel) return;
  for (const auto& [box, report] : up)
    if (box != self) post(box, tagged(ProgressRequest{}));
}

std::map<GroupId, GroupMetrics> Box::metrics() const {
  std::map<GroupId, GroupMetrics> all;
  for (const auto& [group, replica] : replicas_.all()) all[group] = replica.metrics();
  return all;
}

}  // namespace ovid::cluster
