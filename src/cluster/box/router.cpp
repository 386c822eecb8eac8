#include "cluster/box/router.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/check.hpp"
#include "core/base/shown.hpp"

namespace ovid::cluster {
namespace {

constexpr base::Duration kProgressTimeout = std::chrono::milliseconds(2300);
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

std::string unavailability(const Context& box, GroupId group, const std::string& agent) {
  if (box.latest.grid == 0) return "box " + box.settings.box + " has not joined a grid yet";
  if (box.latest.is_restoring(agent)) return agent + " is being restored";
  if (group == 0) return agent + " is unavailable";
  const std::string name = box.latest.group_name(group);
  if (is_lost(box.latest, box.up, group))
    return "a majority of " + name + " has lost its data; see `ovid restore`";
  std::string text = "box " + box.settings.box + " cannot reach a majority of " + name;
  if (box.latest.groups.contains(group))
    for (const std::string& blocked : blocked_boxes(box.up, box.latest.groups.at(group).boxes))
      text += "; the disk of box " + blocked + " is blocked";
  return text;
}

std::string shutdown_text(const Context& box) {
  return "box " + box.settings.box + " is shutting down";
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
  clients_.emplace(id, Client{std::move(agent), std::make_shared<OnResult>(std::move(on_result)),
                              timeout, std::pmr::deque<Call>(memory_for(sizeof(Call)))});
  return id;
}

/// The pool takes linear time for larger blocks, and would hide dangling views from the sanitizer.
std::pmr::memory_resource* Router::memory_for(std::size_t bytes) {
  return bytes < kPooledBytesMax && !kIsSanitized ? &pool_ : std::pmr::new_delete_resource();
}

void Router::mark_changed(base::ClientId id, Client& client) {
  if (!std::exchange(client.is_changed, true)) changed_.push_back(id);
}

void Router::call(base::ClientId id, std::string_view request) {
  Client& client = clients_.at(id);
  Call& call = client.calls.emplace_back(
      Call{std::pmr::string(request, memory_for(request.size())), box_.now()});
  if (box_.settings.trace) trace(id, client, client.calls.size() - 1, nullptr);
  if (call.request.size() > agent::kContentsBytesMax)
    call.result = {Outcome::NotExecuted,
                   fmt::format("the request exceeds {} bytes", agent::kContentsBytesMax)};
  if (closed_) call.result = {Outcome::NotExecuted, shutdown_text(box_)};
  mark_changed(id, client);
}

base::ClientId Router::listen(std::string agent, OnNotice on_notice) {
  const base::ClientId id{++last_client_};
  listeners_.add(id, std::move(agent), std::move(on_notice));
  return id;
}

void Router::disconnect(base::ClientId client) {
  listeners_.remove(client);
  std::erase_if(downloads_, [&](const auto& each) { return each.second.ticket.first == client; });
  if (const auto gone = clients_.extract(client))
    for (const Call& call : gone.mapped().calls)
      if (call.group != 0) forwarders_.at(call.group).withdraw(call.number);
}

void Router::trace(base::ClientId id, const Client& client, std::size_t position,
                   const Result* result) {
  using CallEvent = observe::AgentEvent::Kind;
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

Forwarder& Router::ensure_forwarder(GroupId group) {
  const auto on_result = [this](Forwarder::Ticket done, Result result) {
    complete(done, std::move(result));
  };
  return forwarders_.try_emplace(group, box_, group, on_result, *memory_for(0)).first->second;
}

const Kind* Router::kind_of(const Client& client) const {
  const auto spec = box_.latest.spec.agents.find(client.agent);
  return spec == box_.latest.spec.agents.end() ? nullptr
                                               : box_.settings.find_kind(spec->second.type);
}

void Router::review() {
  listeners_.review();
  for (auto& [group, each] : forwarders_)
    box_.latest.groups.contains(group) ? each.review() : each.close();
  if (std::exchange(reviewed_, box_.latest.version) == box_.latest.version) return;
  std::erase_if(forwarders_,
                [&](const auto& each) { return !box_.latest.groups.contains(each.first); });
  for (auto& [id, client] : clients_)
    if (!client.calls.empty()) mark_changed(id, client);
}

base::Time Router::deadline() const {
  base::Time next = base::kNever;
  for (const auto& [group, each] : forwarders_) next = std::min(next, each.deadline());
  return next;
}

bool Router::drained() const {
  return std::ranges::all_of(clients_, [&](const auto& each) {
    const Client& client = each.second;
    return client.writes == 0 || client.routed == box_.latest.version ||
           std::ranges::none_of(client.calls, [&](const Call& call) {
             return call.group != 0 && box_.latest.is_departing(call.group);
           });
  });
}

bool Router::has_calls() const {
  return std::ranges::any_of(clients_, [](const auto& each) { return !each.second.calls.empty(); });
}

void Router::close() {
  closed_ = true;
  downloads_.clear();
  for (auto& [id, client] : clients_)
    for (std::size_t i = 0; i < client.calls.size(); ++i) {
      const Call& call = client.calls[i];
      if (call.result) continue;
      const bool is_sent =
          call.pulling || (call.group != 0 && forwarders_.at(call.group).withdraw(call.number));
      complete({id, client.first + i},
               {is_sent ? Outcome::Unknown : Outcome::NotExecuted, shutdown_text(box_)});
    }
}

void Router::flush() {
  listeners_.flush();
  for (const base::ClientId id : std::exchange(changed_, {})) {
    auto found = clients_.find(id);
    if (found != clients_.end()) found->second.is_changed = false;
    // The callback may disconnect any client.
    for (; found != clients_.end() && !found->second.calls.empty() &&
           found->second.calls.front().result;
         found = clients_.find(id)) {
      Client& client = found->second;
      Result result = *std::move(client.calls.front().result);
      if (box_.settings.trace) trace(id, client, 0, &result);
      client.calls.pop_front();
      ++client.first;
      const auto on_result = client.on_result;
      (*on_result)(std::move(result));
    }
    if (found != clients_.end() && !found->second.calls.empty() && box_.latest.grid != 0)
      dispatch(id, found->second);
  }
  for (auto& [group, each] : forwarders_) each.flush();
}

/// A shard that redirects a call for one slot also redirects the later ones of the same layout that
/// touch this slot. So order is kept if a client's calls use a new layout only once all earlier
/// ones are back, and if none follows a call for several slots that may be redirected.
void Router::dispatch(base::ClientId id, Client& client) {
  if (client.reads + client.writes > 0 && client.routed != box_.latest.version) return;
  const Kind* kind = kind_of(client);
  for (std::size_t i = 0; i < std::min(client.calls.size(), kClientWindow); ++i) {
    Call& call = client.calls[i];
    if (call.result) continue;
    try {
      if (!kind)
        finish(call, {Outcome::NotExecuted, unknown_agent(box_.latest, client.agent)});
      else if (call.group == 0 && !call.pulling && !send({id, client.first + i}, client, *kind))
        return;
    } catch (const std::exception& error) {
      finish(call,
             {Outcome::NotExecuted, std::string("cannot split the request: ") + error.what()});
    }
    if (call.result)
      mark_changed(id, client);
    else if (call.exclusive)
      return;
  }
}

/// Slots move in ascending order, and a part that a move catches up with is redirected. So a call
/// for all slots begins above the moving ones, and after a redirect further above them.
Assignment Router::next_part(const std::string& agent, const Call& call) const {
  const Layout& layout = box_.latest;
  const agent::Split split = call.scope->split;
  if (split == agent::Split::Never) return layout.owner(agent, call.scope->slots);
  const SlotSet left = without({call.scope->slots}, call.parts->done);
  if (!layout.move || layout.groups.at(layout.move->from).agent != agent)
    return layout.owner(agent, left.front());
  const SlotSet served = without(left, {layout.move->slots});
  const bool is_cursor = split == agent::Split::First;
  if (served.empty() || (is_cursor && served.front().first != left.front().first))
    return layout.owner(agent, left.front());  // it waits
  Assignment part = layout.owner(agent, is_cursor ? served.front() : served.back());
  const agent::SlotRange moving = layout.move->slots;
  if (!is_cursor && call.redirected != 0 && overlap(call.slots, moving) &&
      part.slots.first == moving.end) {
    const int moved = moving.end - call.slots.first;  // during the last attempt
    part.slots.first =
        static_cast<std::uint16_t>(std::min(moving.end + 2 * moved, part.slots.end - 1));
  }
  return part;
}

bool Router::send(Forwarder::Ticket ticket, Client& client, const Kind& kind) {
  Call& call = client.calls[ticket.second - client.first];
  if (!call.scope) call.scope = scope_of(&kind, call.request);
  const agent::Scope& scope = *call.scope;
  if (scope.split != agent::Split::Never && !call.parts) call.parts = std::make_unique<Parts>();
  const Assignment owner = next_part(client.agent, call);
  if (owner.slots != scope.slots && scope.split == agent::Split::Never) {
    finish(call, {Outcome::CrossShard, "the request spans several shards of " + client.agent});
    return true;
  }
  // Otherwise each window of a long pipeline would wait for its own timeout.
  if (box_.now() < client.failing_until &&
      (!leader_of(box_.up, owner.group) ||
       box_.now() < client.stuck_until[owner.moving ? 0 : owner.group])) {
    if (client.calls.size() > 1) client.failing_until = box_.now() + kTick;
    finish(call, {Outcome::NotExecuted, unavailability(box_, owner.group, client.agent)});
    return true;
  }
  // A read behind open writes goes through the log, and a write waits for open reads.
  call.as_read = scope.read_only && !call.needs_log && client.writes == 0;
  // Opening a session takes a commit, which need not wait for the move.
  if (const auto& move = box_.latest.move;
      owner.moving && !call.as_read && move && move->from == owner.group)
    ensure_forwarder(move->to).open_session();
  if (owner.moving || call.redirected >= box_.latest.version || (!call.as_read && client.reads > 0))
    return false;

  const bool is_part = owner.slots != scope.slots;
  if (is_part) call.parts->current = kind.traits.narrow(call.request, owner.slots);
  call.slots = owner.slots;
  call.exclusive = is_part || (call.slots.end - call.slots.first > 1 &&
                               is_losing_slots(box_.latest, owner.group));
  Forwarder& via = ensure_forwarder(owner.group);
  call.group = owner.group;
  call.number = via.add(ticket, is_part ? std::string_view(call.parts->current) : call.request,
                        call.slots, call.as_read);
  base::check(client.reads + client.writes == 0 || client.routed == box_.latest.version,
              "the open calls of a client share one layout");
  ++(call.as_read ? client.reads : client.writes);
  base::check(client.reads == 0 || client.writes == 0, "reads and writes do not overtake");
  client.routed = box_.latest.version;
  return true;
}

void Router::complete(Forwarder::Ticket ticket, Result result) {
  Client& client = clients_.at(ticket.first);
  Call& call = client.calls[ticket.second - client.first];
  mark_changed(ticket.first, client);
  const GroupId group = std::exchange(call.group, 0);
  if (group != 0) --(call.as_read ? client.reads : client.writes);
  base::check(!call.result && client.reads >= 0 && client.writes >= 0, "a call ends once");
  if (result.outcome == Outcome::Redirected) {
    call.redirected = client.routed;
    return box_.count_state("call redirected");
  }
  if (result.outcome == Outcome::NeedsLog)
    return repeat_through_log(client, ticket.second - client.first, group);
  call.pulling = result.outcome == Outcome::Parked;
  if (call.pulling) {
    const Pull first = decode<Pull>(result.text).value_or(Pull{});
    downloads_.emplace(first.id, Download{ticket, first.box, box_.now()});
    return box_.post(first.box, tagged(first));
  }
  if (result.outcome == Outcome::Replied) client.progress_at = box_.now();
  if (result.outcome != Outcome::Replied || call.slots == call.scope->slots ||
      call.scope->split != agent::Split::All)
    return finish(call, std::move(result));
  Parts& parts = *call.parts;
  parts.replies[call.slots.first] = std::move(result.text);
  parts.done = with(parts.done, call.slots);
  const Kind* kind = kind_of(client);
  if (!covers(parts.done, call.scope->slots)) return;
  if (!kind) return finish(call, {Outcome::Unknown, unknown_agent(box_.latest, client.agent)});
  std::vector<std::string> replies;
  for (auto& [first, reply] : parts.replies) replies.push_back(std::move(reply));
  try {
    finish(call, {Outcome::Replied, kind->traits.merge(call.request, replies)});
  } catch (const std::exception& error) {
    finish(call, {Outcome::Unknown, std::string("cannot merge the replies: ") + error.what()});
  }
}

/// The client's later reads of that group are repeated too, so that they see no earlier state.
void Router::repeat_through_log(Client& client, std::size_t index, GroupId group) {
  client.calls[index].needs_log = true;
  for (std::size_t i = index + 1; i < std::min(client.calls.size(), kClientWindow); ++i) {
    Call& later = client.calls[i];
    if (later.group != group) continue;
    forwarders_.at(group).withdraw(later.number);
    later.group = 0;
    --client.reads;
  }
}

void Router::receive(const Piece& piece) {
  const auto found = downloads_.find(piece.id);
  if (found == downloads_.end()) return;
  Download& download = found->second;
  download.text += piece.bytes;
  download.heard_at = box_.now();
  // The calls that wait behind this one are not stuck.
  for (Call& call : clients_.at(download.ticket.first).calls)
    if (call.group == 0) call.started = box_.now();
  if (piece.last || piece.bytes.empty()) return end_download(piece.id, piece.last);
  box_.post(download.box, tagged(Pull{download.box, piece.id, download.text.size()}));
}

void Router::end_download(std::uint64_t id, bool is_complete) {
  Download download = std::move(downloads_.extract(id).mapped());
  complete(download.ticket, is_complete
                                ? Result{Outcome::Replied, std::move(download.text)}
                                : Result{Outcome::Unknown, "the reply was lost in transit"});
}

void Router::finish(Call& call, Result result) {
  const bool reads = call.scope && call.scope->read_only;
  if (result.outcome == Outcome::NotExecuted && call.parts && !call.parts->replies.empty())
    result.outcome = Outcome::Unknown;
  if (result.outcome == Outcome::Unknown && reads) result.outcome = Outcome::NotExecuted;
  call.result = std::move(result);
}

void Router::expire(Forwarder::Ticket ticket, Client& client, bool is_moving) {
  Call& call = client.calls[ticket.second - client.first];
  if (call.result || call.pulling) return;
  if (is_moving && call.group == 0) call.moving_at = box_.now();
  Forwarder* const via = forwarder(call.group);
  if (via) client.progress_at = std::max(client.progress_at, via->heard_at());
  const bool is_stuck = box_.now() > std::max({call.started, call.moving_at,
                                               via ? via->heard_at() : client.progress_at}) +
                                         kProgressTimeout;
  // A long poll must not keep a change from ending.
  const bool delays_change =
      via && box_.latest.is_departing(call.group) && box_.latest.change->stage == Stage::Retire;
  const base::Duration timeout =
      delays_change ? std::min(client.timeout, kReplyTimeout) : client.timeout;
  if (!is_stuck && box_.now() <= call.started + timeout) return;
  if (is_stuck && client.calls.size() > 1) client.failing_until = box_.now() + kTick;
  const std::string why = is_stuck
                              ? unavailability(box_, call.group, client.agent)
                              : client.agent + (via && via->is_executed(call.number)
                                                    ? " got the request, but did not reply in time"
                                                    : " did not reply in time");
  if (is_stuck) client.stuck_until[call.group] = client.failing_until;
  // The calls that have waited behind this one may be for a healthy shard.
  for (Call& later : client.calls)
    if (via && later.group == 0) later.started = box_.now();
  complete(ticket,
           {via && via->withdraw(call.number) ? Outcome::Unknown : Outcome::NotExecuted, why});
}

void Router::tick() {
  listeners_.review();
  for (auto next = downloads_.begin(); next != downloads_.end();) {
    const auto& [id, download] = *next++;
    if (box_.now() > download.heard_at + kProgressTimeout) end_download(id, false);
  }
  for (auto& [group, each] : forwarders_) each.tick();
  const std::string moving = agent_with_moving_slots(box_);
  for (auto& [id, client] : clients_)
    for (std::size_t i = 0; i < client.calls.size(); ++i)
      expire({id, client.first + i}, client, client.agent == moving);
}

}  // namespace ovid::cluster
