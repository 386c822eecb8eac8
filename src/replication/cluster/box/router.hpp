#pragma once

// Routes the calls of a box's clients to shards. A call goes to another shard only after the first
// has committed its refusal, so it executes at most once although sessions do not move with slots.
//
// routed_call.hpp lists the states of a call. The router moves calls between them, and leaves the
// rules to CallOrder, CallParts (splitting), ReplyDownloads (large replies), Pacer (background
// calls), LoadShedder (overload), and CallTimer and FailFast (timeouts).

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <memory_resource>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "replication/cluster/box/call_order.hpp"
#include "replication/cluster/box/forwarder.hpp"
#include "replication/cluster/box/listeners.hpp"
#include "replication/cluster/box/reply_downloads.hpp"
#include "replication/cluster/box/routed_call.hpp"

namespace ovid::cluster {

/// Returns the result of a call that the shutdown of this box has cut short.
Result shutdown_result(const std::string& box, Outcome outcome);

class Router final : public Calls {
 public:
  explicit Router(Context& box) : box_(box) {}

  base::ClientId connect(std::string agent, OnResult on_result, base::Duration timeout) override;
  base::ClientId connect_background(std::string agent, OnResult on_result,
                                    BackgroundQueue queue) override;
  bool has_forwarded(base::ClientId client) const override {
    const auto& calls = clients_.at(client).calls;
    return !calls.empty() && calls.back().forwarded() != nullptr;
  }
  void call(base::ClientId client, std::string_view request) override {
    call_joined(client, request, 1);
  }
  bool can_join_reads(const std::string& agent) const override;
  void call_joined(base::ClientId client, std::string_view request, std::size_t reads) override;
  base::ClientId listen(std::string agent, OnNotice on_notice) override;
  void watch(base::ClientId listener, std::uint16_t slot) override {
    listeners_.watch(listener, slot);
  }
  void unwatch(base::ClientId listener, std::uint16_t slot) override {
    listeners_.unwatch(listener, slot);
  }
  void disconnect(base::ClientId client) override;
  Level level() const override { return box_.latest.level; }
  bool refuses_scripts(const std::string& agent) const override {
    return box_.latest.scripts_off.contains(agent);
  }

  void receive(const Notices& notices) { listeners_.receive(notices); }
  void receive(const Piece& piece);

  /// Null if no call has gone to the group.
  Forwarder* forwarder(GroupId group);
  /// The layout must have the group.
  Forwarder& ensure_forwarder(GroupId group);
  /// After reports or the layout have changed.
  void review();
  void tick();
  /// Delivers results, and sends what may be sent.
  void flush();
  base::Time deadline() const;
  bool has_work() const { return !changed_.empty(); }
  /// Whether no departing group has a call that an earlier layout has routed.
  bool drained() const;
  bool has_calls() const;
  /// See Supervisor::joined_reads.
  const std::map<GroupId, std::uint64_t>& joined_reads() const { return joined_reads_; }
  /// Fails the open calls and all later ones, because the box is about to exit.
  void close();

 private:
  static constexpr std::size_t kPooledBytesMax = 1024;

  using Ticket = Forwarder::Ticket;
  struct Client {
    RoutedCall& at(Ticket ticket) { return calls[ticket.second - first]; }
    bool has_pipeline() const { return calls.size() > 1 || calls.front().is_joined(); }

    std::string agent;
    std::shared_ptr<OnResult> on_result;
    base::Duration timeout;
    std::pmr::deque<RoutedCall> calls;  // only the first kClientWindow are forwarded
    std::uint64_t first = 0;            // the position of calls.front()
    bool is_changed = false;            // listed in changed_
    CallOrder order{};
    base::Time progress_at{};  // when a group last responded to it
    FailFast fail_fast{};
    std::optional<BackgroundQueue> queue{};
  };

  /// The call at this position begins, or has this result.
  void trace(base::ClientId id, const Client& client, std::size_t position, const Result* result);
  std::pmr::memory_resource* memory_for(std::size_t bytes);
  void mark_changed(base::ClientId id, Client& client);
  Forwarder::OnResult result_handler();
  const Kind* kind_of(const std::string& agent) const;

  /// With `turn`, the first waiting call may go to that group without being held.
  void dispatch(base::ClientId id, Client& client, GroupId turn = 0);
  void release_held(GroupId group, Pacer& pacer);
  Assignment next_owner(const Client& client, RoutedCall& call, const Kind& kind) const;
  /// Forwards, holds or finishes a waiting call, or leaves it waiting.
  void send(Ticket ticket, Client& client, const Kind& kind, GroupId turn);
  /// Whether the call may take effect all the same.
  bool withdraw(const RoutedCall& call);

  /// Ends the present attempt of a call, which need not end the call.
  void complete(Ticket ticket, Result result);
  void complete_part(const Client& client, RoutedCall& call, std::string reply);
  void repeat_through_log(Client& client, std::size_t index);
  void expire(Ticket ticket, Client& client, bool is_moving);
  /// For the calls that are held up by another one, and so are not stuck themselves.
  void restart_timers(Client& client);

  Context& box_;
  // For open calls. They come and go by the hundred, and malloc would scatter them over the gaps in
  // the agents' state, at the cost of several cache misses each.
  std::pmr::unsynchronized_pool_resource pool_{{.largest_required_pool_block = kPooledBytesMax}};
  std::map<base::ClientId, Client> clients_;
  std::vector<base::ClientId> changed_;
  std::map<GroupId, Forwarder> forwarders_;
  std::map<GroupId, std::uint64_t> joined_reads_;
  ReplyDownloads downloads_{box_, result_handler()};
  Listeners listeners_{box_};
  std::uint64_t last_client_ = 0;
  Version reviewed_ = 0;
  std::optional<base::Time> ticked_at_;
  base::Time busy_until_{};  // after a late tick, the silence of others says nothing about them
  bool closed_ = false;
};

}  // namespace ovid::cluster
