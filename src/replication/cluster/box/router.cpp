#include "replication/cluster/box/router.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/check.hpp"
#include "core/base/shown.hpp"

namespace ovid::cluster {
namespace {

#ifdef OVID_SANITIZED
constexpr bool kIsSanitized = true;
#else
constexpr bool kIsSanitized = false;
#endif

std::string unknown_agent(const Layout& layout, const std::string& agent) {
  std::vector<std::string> names;
  for (const auto& [name, spec] : layout.spec.agents) names.push_back(name);
  return fmt::format("unknown agent {}; the grid has {}", base::shown(agent),
                     fmt::join(names, ", "));
}

/// Whether this box reaches a majority of the group's voters whose disks are no worse than `disk`.
/// With `needs_leader`, only those count that lead or are connected to a leader.
bool reaches_majority(const Context& box, GroupId group, DiskHealth disk,
                      bool needs_leader = false) {
  const ReplicaStatus* latest = most_advanced(box.up, group);
  if (!latest && !box.latest.groups.contains(group)) return false;
  const std::vector<BoxNumber> voters =
      latest ? boxes_of(latest->voters) : box.latest.groups.at(group).boxes;
  const auto reached = std::ranges::count_if(voters, [&](BoxNumber each) {
    const ReplicaStatus* const replica = status_of(box.up, each, group);
    return box.up.contains(each) && box.up.at(each).disk <= disk &&
           (!needs_leader || (replica != nullptr && (replica->leads || replica->follows)));
  });
  return 2 * reached > std::ssize(voters);
}

/// Whether this box sees all that the group needs to commit. If so, a silent group is only slow.
bool can_commit(const Context& box, GroupId group) {
  return leader_of(box.up, group) && reaches_majority(box, group, DiskHealth::Slow, true);
}

std::string obstacle_to_commit(const Context& box, GroupId group) {
  const std::string name = box.latest.group_name(group);
  if (!reaches_majority(box, group, DiskHealth::Blocked))
    return "box " + box.settings.box + " cannot reach a majority of " + name;
  if (!reaches_majority(box, group, DiskHealth::Slow))
    return "box " + box.settings.box + " reaches too few working disks of " + name;
  if (!leader_of(box.up, group)) return "box " + box.settings.box + " reaches no leader of " + name;
  return name + " is overloaded or slow";
}

std::string unavailability(const Context& box, GroupId group, const std::string& agent,
                           base::Time busy_until) {
  if (box.latest.grid == 0) return "box " + box.settings.box + " has not joined a grid yet";
  if (box.latest.is_restoring(agent)) return agent + " is being restored";
  if (group == 0) return agent + " is unavailable";
  const std::string name = box.latest.group_name(group);
  if (is_lost(box.latest, box.up, group))
    return "a majority of " + name + " has lost its data; see `ovid restore`";
  if (box.now() < busy_until)
    return "box " + box.settings.box + " is too busy to serve " + name +
           " in time; a script or handler may be slow";
  std::string text = obstacle_to_commit(box, group);
  if (box.latest.groups.contains(group))
    for (const std::string& blocked : blocked_boxes(box.up, box.latest.groups.at(group).boxes))
      text += "; the disk of box " + blocked + " is blocked";
  return text;
}

/// Whether the running change may still make the group redirect a call.
bool is_losing_slots(const Layout& layout, GroupId group) {
  if (!layout.change || layout.change->stage != Stage::MoveSlots) return false;
  const GroupPlan& plan = layout.groups.at(group);
  if (layout.is_departing(group)) return layout.change->target.agents.contains(plan.agent);
  return !without(plan.slots, layout.change->goals.at(group).slots).empty();
}

/// The agent whose slots are moving, if the groups that the move needs are working; else empty.
std::string agent_with_moving_slots(const Context& box) {
  const Layout& layout = box.latest;
  if (!layout.move) return {};
  for (const GroupId group : {layout.controller(), layout.move->from, layout.move->to}) {
    const auto leader = leader_of(box.up, group);
    if (!leader || status_of(box.up, *leader, group)->cause != Cause::None ||
        box.up.at(*leader).disk == DiskHealth::Blocked)
      return {};
  }
  return layout.groups.at(layout.move->from).agent;
}

}  // namespace

base::ClientId Router::connect(std::string agent, OnResult on_result, base::Duration timeout) {
  const base::ClientId id{++last_client_};
  clients_.emplace(
      id, Client{std::move(agent), std::make_shared<OnResult>(std::move(on_result)), timeout,
                 std::pmr::deque<RoutedCall>(memory_for(sizeof(RoutedCall)))});
  return id;
}

base::ClientId Router::connect_background(std::string agent, OnResult on_result,
                                          BackgroundQueue queue) {
  const base::ClientId id = connect(std::move(agent), std::move(on_result), kReplyTimeout);
  clients_.at(id).queue = queue;
  return id;
}

/// The pool takes linear time for larger blocks, and would hide dangling views from the sanitizer.
std::pmr::memory_resource* Router::memory_for(std::size_t bytes) {
  return bytes < kPooledBytesMax && !kIsSanitized ? &pool_ : std::pmr::new_delete_resource();
}

void Router::mark_changed(base::ClientId id, Client& client) {
  if (!std::exchange(client.is_changed, true)) changed_.push_back(id);
}

Result shutdown_result(const std::string& box, Outcome outcome) {
  return {outcome, "box " + box + " is shutting down"};
}

bool Router::can_join_reads(const std::string& agent) const {
  // A recording is checked command by command. A simulated run must not depend on being traced.
  if (box_.settings.trace && !box_.settings.observer) return false;
  if (box_.latest.level < agent::kJoinedReadsLevel) return false;
  const Assignment owner = box_.latest.owner(agent, {});
  if (owner.group == 0 || owner.slots != agent::SlotRange{} || owner.moving) return false;
  const Kind* const kind = kind_of(agent);
  return kind && kind->is_store;
}

void Router::call_joined(base::ClientId id, std::string_view request, std::size_t reads) {
  Client& client = clients_.at(id);
  // Naming all slots rules out a large reply, which would take room from other clients' replies.
  const Kind* const store = reads > 1 ? kind_of(client.agent) : nullptr;
  const std::string joined = store ? store->traits.narrow(request, {}) : "";
  if (store) request = joined;
  RoutedCall& call = client.calls.emplace_back(
      std::pmr::string(request, memory_for(request.size())), reads, box_.now());
  if (box_.settings.trace) trace(id, client, client.calls.size() - 1, nullptr);
  if (closed_)
    call.finish(shutdown_result(box_.settings.box, Outcome::NotExecuted));
  else if (request.size() > agent::kContentsBytesMax)
    call.finish({Outcome::NotExecuted,
                 fmt::format("the request exceeds {} bytes", agent::kContentsBytesMax)});
  mark_changed(id, client);
}

base::ClientId Router::listen(std::string agent, OnNotice on_notice) {
  const base::ClientId id{++last_client_};
  listeners_.add(id, std::move(agent), std::move(on_notice));
  return id;
}

void Router::disconnect(base::ClientId client) {
  listeners_.remove(client);
  downloads_.cancel(client);
  if (const auto gone = clients_.extract(client))
    for (const RoutedCall& call : gone.mapped().calls) withdraw(call);
}

void Router::trace(base::ClientId id, const Client& client, std::size_t position,
                   const Result* result) {
  using CallEvent = observe::AgentEvent::Kind;
  if (const Kind* called = kind_of(client.agent);
      called && called->is_internal(client.calls[position].request))
    return;
  const CallEvent kind = !result                               ? CallEvent::Invoke
                         : result->outcome == Outcome::Replied ? CallEvent::Return
                         : result->outcome == Outcome::Unknown ? CallEvent::Abandon
                                                               : CallEvent::Refuse;
  observe::AgentEvent event{
      kind, client.agent, fmt::format("client{}@{}", id.value, box_.settings.box),
      result ? result->text : std::string(client.calls[position].request),
      base::text_hash(fmt::format("{} {}", id.value, client.first + position), box_.incarnation)};
  box_.settings.trace->take({&event, 1}, false);
}

Forwarder* Router::forwarder(GroupId group) {
  const auto found = forwarders_.find(group);
  return found == forwarders_.end() ? nullptr : &found->second;
}

Forwarder::OnResult Router::result_handler() {
  return [this](Ticket ticket, Result result) { complete(ticket, std::move(result)); };
}

Forwarder& Router::ensure_forwarder(GroupId group) {
  if (Forwarder* const existing = forwarder(group)) return *existing;
  return forwarders_.try_emplace(group, box_, group, result_handler(), *memory_for(0))
      .first->second;
}

const Kind* Router::kind_of(const std::string& agent) const {
  const auto spec = box_.latest.spec.agents.find(agent);
  return spec == box_.latest.spec.agents.end() ? nullptr
                                               : box_.settings.find_kind(spec->second.type);
}

void Router::review() {
  listeners_.review();
  for (auto& [group, each] : forwarders_)
    box_.latest.groups.contains(group) ? each.review() : each.close();
  if (std::exchange(reviewed_, box_.latest.version) == box_.latest.version) return;
  const auto is_gone = [&](const auto& each) { return !box_.latest.groups.contains(each.first); };
  std::erase_if(forwarders_, is_gone);
  std::erase_if(joined_reads_, is_gone);
  for (auto& [id, client] : clients_) {
    for (RoutedCall& call : client.calls)
      if (call.held_for() != 0) call.wait();  // Its slots may have moved.
    if (!client.calls.empty()) mark_changed(id, client);
  }
}

base::Time Router::deadline() const {
  base::Time next = base::kNever;
  for (const auto& [group, each] : forwarders_) next = std::min(next, each.deadline());
  return next;
}

bool Router::drained() const {
  return std::ranges::all_of(clients_, [&](const auto& each) {
    const Client& client = each.second;
    return !client.order.has_writes() || !client.order.is_behind(box_.latest.version) ||
           std::ranges::none_of(client.calls, [&](const RoutedCall& call) {
             return call.forwarded() && box_.latest.is_departing(call.forwarded()->group);
           });
  });
}

bool Router::has_calls() const {
  return std::ranges::any_of(clients_, [](const auto& each) { return !each.second.calls.empty(); });
}

void Router::close() {
  closed_ = true;
  downloads_.cancel_all();
  for (auto& [id, client] : clients_)
    for (std::size_t i = 0; i < client.calls.size(); ++i) {
      const RoutedCall& call = client.calls[i];
      if (call.is_finished()) continue;
      complete({id, client.first + i},
               shutdown_result(box_.settings.box,
                               withdraw(call) ? Outcome::Unknown : Outcome::NotExecuted));
    }
}

void Router::flush() {
  listeners_.flush();
  for (const base::ClientId id : std::exchange(changed_, {})) {
    auto found = clients_.find(id);
    if (found != clients_.end()) found->second.is_changed = false;
    // The callback may disconnect any client.
    for (; found != clients_.end() && !found->second.calls.empty() &&
           found->second.calls.front().is_finished();
         found = clients_.find(id)) {
      Client& client = found->second;
      Result result = client.calls.front().take_result();
      if (box_.settings.trace) trace(id, client, 0, &result);
      client.calls.pop_front();
      ++client.first;
      const auto on_result = client.on_result;
      (*on_result)(std::move(result));
    }
    if (found != clients_.end() && !found->second.calls.empty() && box_.latest.grid != 0)
      dispatch(id, found->second);
  }
  for (auto& [group, each] : forwarders_) release_held(group, each.pacer());
  for (auto& [group, each] : forwarders_) each.flush();
}

/// A client's next call goes to the end of the queue, so clients take turns.
void Router::release_held(GroupId group, Pacer& pacer) {
  while (const auto ticket = pacer.release()) {
    const auto found = clients_.find(ticket->first);
    if (found == clients_.end() || ticket->second < found->second.first) continue;
    RoutedCall& call = found->second.at(*ticket);
    if (call.held_for() != group) continue;
    call.wait();
    dispatch(found->first, found->second, group);
  }
}

void Router::dispatch(base::ClientId id, Client& client, GroupId turn) {
  if (client.order.is_behind(box_.latest.version)) return;
  const Kind* kind = kind_of(client.agent);
  for (std::size_t i = 0; i < std::min(client.calls.size(), kClientWindow); ++i) {
    RoutedCall& call = client.calls[i];
    if (call.is_waiting()) {
      try {
        if (kind)
          send({id, client.first + i}, client, *kind, std::exchange(turn, 0));
        else
          call.finish({Outcome::NotExecuted, unknown_agent(box_.latest, client.agent)});
      } catch (const std::exception& error) {
        call.finish(
            {Outcome::NotExecuted, std::string("cannot split the request: ") + error.what()});
      }
      if (call.is_finished()) mark_changed(id, client);
    }
    if (call.is_waiting() || call.held_for() != 0) return;
    if (call.exclusive && !call.is_finished()) return;
  }
}

Assignment Router::next_owner(const Client& client, RoutedCall& call, const Kind& kind) const {
  if (!call.scope) call.scope = scope_of(&kind, call.request);
  if (call.scope->split == agent::Split::Never)
    return box_.latest.owner(client.agent, call.scope->slots);
  if (!call.parts) call.parts = std::make_unique<CallParts>(*call.scope);
  return call.parts->next(box_.latest, client.agent,
                          call.redirected != 0 ? std::optional(call.slots) : std::nullopt);
}

void Router::send(Ticket ticket, Client& client, const Kind& kind, GroupId turn) {
  RoutedCall& call = client.at(ticket);
  const Assignment owner = next_owner(client, call, kind);
  const bool is_part = owner.slots != call.scope->slots;
  // A joined call fails during a move, because most of its reads need not wait if sent singly.
  if ((is_part && !call.parts) || (call.is_joined() && owner.moving))
    return call.finish(
        {Outcome::CrossShard, "the request spans several shards of " + client.agent});
  if (client.fail_fast.is_active(box_.now()) &&
      (!leader_of(box_.up, owner.group) ||
       client.fail_fast.is_stuck(owner.moving ? 0 : owner.group, box_.now()))) {
    if (client.has_pipeline()) client.fail_fast.extend(box_.now());
    return call.finish(
        {Outcome::NotExecuted, unavailability(box_, owner.group, client.agent, busy_until_)});
  }
  // A read behind open writes goes through the log, and a write waits for open reads.
  const bool as_read = call.scope->read_only && !call.needs_log && !client.order.has_writes();
  const bool awaits_reads = !as_read && client.order.has_reads();
  // Opening a session takes a commit, which need not wait for the move.
  if (const auto& move = box_.latest.move;
      owner.moving && !as_read && move && move->from == owner.group)
    ensure_forwarder(move->to).open_session();
  if (owner.moving || call.redirected >= box_.latest.version || awaits_reads) return;
  Forwarder& via = ensure_forwarder(owner.group);
  if (client.queue && turn != owner.group) {
    via.pacer().hold(ticket, *client.queue);
    return call.hold(owner.group);
  }
  // The calls of a group that cannot commit end by FailFast, with the true reason.
  if (!client.queue && !via.admits(as_read) && can_commit(box_, owner.group) &&
      !kind.is_internal(call.request)) {
    box_.count_state("call rejected by an overloaded shard");
    return call.finish({Outcome::NotExecuted, box_.latest.group_name(owner.group) +
                                                  " is overloaded; it has too many open calls"});
  }

  const std::string_view text =
      is_part ? call.parts->narrow(kind, call.request, owner.slots) : call.request;
  call.slots = owner.slots;
  call.exclusive = is_part || (call.slots.end - call.slots.first > 1 &&
                               is_losing_slots(box_.latest, owner.group));
  const std::uint64_t number = via.add(ticket, text, call.slots, as_read);
  if (client.queue) via.pacer().open(number, *client.queue, text.size(), box_.now());
  call.forward({owner.group, number, as_read});
  client.order.add(as_read, box_.latest.version);
}

bool Router::withdraw(const RoutedCall& call) {
  const RoutedCall::Forwarded* const sent = call.forwarded();
  return sent ? forwarders_.at(sent->group).withdraw(sent->number) : call.is_downloading();
}

void Router::complete(Ticket ticket, Result result) {
  Client& client = clients_.at(ticket.first);
  RoutedCall& call = client.at(ticket);
  mark_changed(ticket.first, client);
  if (call.forwarded()) client.order.remove(call.forwarded()->as_read);
  // The reads of a joined call that gets a RESP error are sent again, and are counted then.
  if (call.is_joined() && call.forwarded() && result.outcome == Outcome::Replied &&
      !result.text.starts_with('-'))
    joined_reads_[call.forwarded()->group] += call.members - 1;
  switch (result.outcome) {
    case Outcome::Redirected:
      call.redirected = client.order.routed();
      call.timer.note_moving(box_.now());  // the next owner has had no time to respond
      call.wait();
      return box_.count_state("call redirected");
    case Outcome::NeedsLog:
      return repeat_through_log(client, ticket.second - client.first);
    case Outcome::Parked:
      call.download();
      return downloads_.start(ticket, result);
    case Outcome::Replied:
      client.progress_at = box_.now();
      if (call.scope->split == agent::Split::All && call.slots != call.scope->slots)
        return complete_part(client, call, std::move(result.text));
      break;
    case Outcome::NotExecuted:
    case Outcome::Unknown:
    case Outcome::CrossShard:
      break;
  }
  call.finish(std::move(result));
}

void Router::complete_part(const Client& client, RoutedCall& call, std::string reply) {
  call.parts->add_reply(call.slots, std::move(reply));
  if (!call.parts->is_complete()) return call.wait();
  const Kind* kind = kind_of(client.agent);
  if (!kind) return call.finish({Outcome::Unknown, unknown_agent(box_.latest, client.agent)});
  try {
    call.finish({Outcome::Replied, call.parts->merge(*kind, call.request)});
  } catch (const std::exception& error) {
    call.finish({Outcome::Unknown, std::string("cannot merge the replies: ") + error.what()});
  }
}

/// The client's later reads of that group are repeated too, so that they see no earlier state.
void Router::repeat_through_log(Client& client, std::size_t index) {
  RoutedCall& call = client.calls[index];
  base::check(call.forwarded() != nullptr, "only a group asks for the log");
  const GroupId group = call.forwarded()->group;
  call.needs_log = true;
  call.wait();
  for (std::size_t i = index + 1; i < std::min(client.calls.size(), kClientWindow); ++i) {
    RoutedCall& later = client.calls[i];
    if (!later.forwarded() || later.forwarded()->group != group) continue;
    withdraw(later);
    client.order.remove(later.forwarded()->as_read);
    later.wait();
  }
}

void Router::receive(const Piece& piece) {
  if (const auto client = downloads_.receive(piece)) restart_timers(clients_.at(*client));
}

void Router::restart_timers(Client& client) {
  for (RoutedCall& call : client.calls)
    if (!call.forwarded()) call.timer.restart(box_.now());
}

void Router::expire(Ticket ticket, Client& client, bool is_moving) {
  RoutedCall& call = client.at(ticket);
  if (call.is_finished() || call.is_downloading()) return;
  if (call.held_for() != 0) return restart_timers(client);
  const base::Time now = box_.now();
  if (is_moving && call.is_waiting()) call.timer.note_moving(now);
  const GroupId group = call.forwarded() ? call.forwarded()->group : 0;
  const Forwarder* const via = forwarder(group);
  if (via) client.progress_at = std::max(client.progress_at, via->heard_at());
  // A long poll must not keep a change from ending.
  const bool delays_change =
      via && box_.latest.is_departing(group) && box_.latest.change->stage == Stage::Retire;
  const base::Duration timeout =
      delays_change ? std::min(client.timeout, kReplyTimeout) : client.timeout;

  std::string why;
  const bool is_silent = call.timer.is_stuck(now, via ? via->heard_at() : client.progress_at);
  // Giving up on a slow group would leave outcomes unknown, and make room for more writes to it.
  const bool is_slow = is_silent && via && can_commit(box_, group);
  if (is_slow) client.progress_at = now;  // for the calls that wait behind this one
  const bool is_overdue = call.timer.is_overdue(now, timeout);
  if (is_silent && (!is_slow || is_overdue)) {
    if (client.has_pipeline()) client.fail_fast.extend(now);
    client.fail_fast.mark_stuck(group);
  }
  if (is_silent && !is_slow) {
    why = unavailability(box_, group, client.agent, busy_until_);
  } else if (is_overdue) {
    why = client.agent + (via && via->is_executed(call.forwarded()->number)
                              ? " got the request, but did not reply in time"
                              : " did not reply in time");
  } else if (via && call.timer.is_overdue(now, timeout * 2 / 3) &&
             via->is_queued(call.forwarded()->number)) {
    // If it left the box just before its timeout, its outcome would be unknown.
    why = client.agent + " is too busy with earlier calls";
  } else {
    return;
  }
  if (via) restart_timers(client);  // the calls behind it may be for a healthy shard
  complete(ticket, {withdraw(call) ? Outcome::Unknown : Outcome::NotExecuted, std::move(why)});
}

void Router::tick() {
  if (const auto last = std::exchange(ticked_at_, box_.now());
      last && box_.now() > *last + 4 * kTick)
    busy_until_ = box_.now() + 10 * kTick;
  listeners_.review();
  downloads_.tick();
  for (auto& [group, each] : forwarders_) each.tick();
  const std::string moving = agent_with_moving_slots(box_);
  for (auto& [id, client] : clients_)
    for (std::size_t i = 0; i < client.calls.size(); ++i)
      expire({id, client.first + i}, client, client.agent == moving);
}

}  // namespace ovid::cluster
