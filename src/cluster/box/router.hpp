#pragma once

// Routes the calls of a box's clients to shards. A call goes to another shard only after the first
// has committed its refusal, so it executes at most once although sessions do not move with slots.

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

#include "cluster/box/forwarder.hpp"
#include "cluster/box/listeners.hpp"

namespace ovid::cluster {

class Router final : public Calls {
 public:
  explicit Router(Context& box) : box_(box) {}

  base::ClientId connect(std::string agent, OnResult on_result, base::Duration timeout) override;
  void call(base::ClientId client, std::string_view request) override;
  base::ClientId listen(std::string agent, OnNotice on_notice) override;
  void disconnect(base::ClientId client) override;
  bool refuses_scripts(const std::string& agent) const override {
    return box_.latest.scripts_off.contains(agent);
  }

  void receive(const Notices& notices) { listeners_.receive(notices); }
  void receive(const Piece& piece);

  /// Null if no call has gone to the group.
  Forwarder* forwarder(GroupId group);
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
  /// Fails the open calls and all later ones, because the box is about to exit.
  void close();

 private:
  static constexpr std::size_t kPooledBytesMax = 1024;

  /// Of a call that spans shards, which get their parts one after the other.
  struct Parts {
    std::string current{};
    SlotSet done{};
    std::map<std::uint16_t, std::string> replies{};  // by first slot
  };
  struct Call {
    std::pmr::string request;
    base::Time started;
    base::Time moving_at{};  // when it last waited while a move was making progress
    std::optional<agent::Scope> scope{};
    Version redirected = 0;  // wait for a later layout
    bool needs_log = false;  // although it is read-only
    std::optional<Result> result{};
    // While a forwarder has it:
    GroupId group = 0;
    std::uint64_t number = 0;
    bool as_read = false;
    agent::SlotRange slots{};
    bool exclusive = false;          // later calls wait for its result
    bool pulling = false;            // its reply, which is parked
    std::unique_ptr<Parts> parts{};  // unless its scope has Split::Never
  };
  struct Client {
    std::string agent;
    std::shared_ptr<OnResult> on_result;
    base::Duration timeout;
    std::pmr::deque<Call> calls;
    std::uint64_t first = 0;  // the position of calls.front()
    bool is_changed = false;  // listed in changed_
    int reads = 0;            // that forwarders have; either reads or writes
    int writes = 0;
    Version routed = 0;  // of all those
    base::Time progress_at{};
    base::Time failing_until{};  // until then, calls do not wait for an election
    // Nor for a group on which one has timed out although it has a leader. 0: for moving slots.
    std::map<GroupId, base::Time> stuck_until{};
  };
  struct Download {
    Forwarder::Ticket ticket;
    BoxNumber box;
    base::Time heard_at;
    std::string text{};
  };

  /// The call at this position begins, or has this result.
  void trace(base::ClientId id, const Client& client, std::size_t position, const Result* result);
  std::pmr::memory_resource* memory_for(std::size_t bytes);
  void mark_changed(base::ClientId id, Client& client);
  Forwarder& ensure_forwarder(GroupId group);
  const Kind* kind_of(const Client& client) const;
  void dispatch(base::ClientId id, Client& client);
  Assignment next_part(const std::string& agent, const Call& call) const;
  /// False if the call has to wait.
  bool send(Forwarder::Ticket ticket, Client& client, const Kind& kind);
  void complete(Forwarder::Ticket ticket, Result result);
  void end_download(std::uint64_t id, bool is_complete);
  void repeat_through_log(Client& client, std::size_t index, GroupId group);
  static void finish(Call& call, Result result);
  void expire(Forwarder::Ticket ticket, Client& client, bool is_moving);

  Context& box_;
  // For open calls. They come and go by the hundred, and malloc would scatter them over the gaps in
  // the agents' state, at the cost of several cache misses each.
  std::pmr::unsynchronized_pool_resource pool_{{.largest_required_pool_block = kPooledBytesMax}};
  std::map<base::ClientId, Client> clients_;
  std::vector<base::ClientId> changed_;
  std::map<GroupId, Forwarder> forwarders_;
  std::map<std::uint64_t, Download> downloads_;  // by the id of the parked reply
  Listeners listeners_{box_};
  std::uint64_t last_client_ = 0;
  Version reviewed_ = 0;
  bool closed_ = false;
};

}  // namespace ovid::cluster
