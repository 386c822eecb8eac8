#pragma once

// One Redis client, without its socket: turns received bytes into calls, and results into replies
// in the order of the commands. resp_session.cpp has the flow of both, and resp_dispatch.cpp what
// each command does.
//
// A session moves only forwards through the states of Lifecycle, and may skip any:
//
//   Open -> Closing -> HalfClosed or Draining -> ClientGone -> Dropped
//
// Only begin_closing(), hang_up(), end_input() and drop() change the state. Whether the next
// command may start is independent of it; see Pace.

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "runtime/gateways/protocol/connection_commands.hpp"
#include "runtime/gateways/protocol/gateway_commands.hpp"
#include "runtime/gateways/protocol/joining_caller.hpp"
#include "runtime/gateways/protocol/resp_parser.hpp"
#include "runtime/gateways/protocol/split_command.hpp"

namespace ovid::gateways {

class RespSession final : public StreamSession, private RespClient {
 public:
  /// Borrows `server`. See StreamServer::open.
  RespSession(RespServer& server, std::uint64_t id, std::function<void()> on_output,
              std::string address = {});
  RespSession(const RespSession&) = delete;
  RespSession& operator=(const RespSession&) = delete;
  ~RespSession() override;

  bool wants_input() const override;
  bool can_read_ahead() const override;
  void receive(std::string_view bytes) override;
  void hang_up() override;
  void shut_down() override;
  /// The present pipeline or transaction counts as one request.
  void retire() override;
  bool review_password() override { return connection_.review_password(); }
  bool is_blocked() const override;
  /// Only an authenticated client may write everything before it reads.
  bool unblock() override;
  bool can_run() const override;
  /// A session that is closing waits for the rest of a pipeline if `has_more_input`.
  void run(bool has_more_input) override;
  void run() { run(false); }
  std::string_view output() const override { return output_.view(); }
  void sent(std::size_t bytes) override;
  bool finished() const override;
  std::size_t buffered_bytes() const override;

 private:
  /// Leaves room for the slot range that a shard's part begins with, and a plain envelope.
  static constexpr std::size_t kRequestBytesMax = agent::kContentsBytesMax - 64;

  /// Takes input and executes it.
  struct Open {
    base::Time close_at = base::kNever;  // set while the box is isolated
  };
  /// The box is isolated. The session takes input until the end of the present pipeline.
  struct Closing {};
  /// The client has closed its side, but input is left to read. Blocking commands pop nothing more.
  struct HalfClosed {};
  /// Takes no more input, and answers the commands that it has.
  struct Draining {
    std::string_view reason;  // for blocking commands, which stop waiting
  };
  /// As Draining, for a client that has closed its side.
  struct ClientGone {};
  /// Finished at once, whatever is unanswered.
  struct Dropped {};
  using Lifecycle = std::variant<Open, Closing, HalfClosed, Draining, ClientGone, Dropped>;

  struct Input : StreamBuffer {
    bool is_starved = true;     // it has no complete command
    bool is_unlimited = false;  // see unblock()
  };
  /// What the result of a call is for.
  enum class Purpose : std::uint8_t {
    Reply,
    Part,
    Pop,
    Watch,
    Statistics,
    Select,
    Registration,
    Departure
  };
  struct OpenCall {
    Purpose purpose = Purpose::Reply;
    bool writes = false;
    bool is_lookup = false;
    std::size_t queued = 0;     // the commands of a transaction
    std::string followed_by{};  // the gateway's own replies to later commands
  };
  struct Transaction {
    std::string commands{};
    OpenCall call{};
    bool aborted = false;
    std::map<std::string, std::size_t> scripts{};  // by hash, the first command that has each
  };
  /// Clients resend a whole pipeline after CLUSTERDOWN. So that error, and all replies after it,
  /// wait until it is known whether a later write of the pipeline executes.
  struct Withheld {
    std::string replies{};
    std::vector<std::size_t> codes{};  // the offsets of each CLUSTERDOWN
    std::size_t calls_left = 0;        // up to the pipeline's last write; 0: its end is not known
  };
  struct Watched {
    std::map<std::pair<agents::Database, std::string>, std::uint64_t> tokens{};
    std::size_t bytes = 0;
    bool failed = false;  // clients carry on after an error, so the transaction must fail too
  };
  struct Selection {
    agents::Database current = 0;
    agents::Database queued = 0;  // after the commands of the transaction
    /// Clients carry on after a refused SELECT, so commands on keys fail until one succeeds.
    bool is_refused = false;
  };
  struct Subscribed {
    std::array<std::set<std::string>, 2> names{};  // by Topic
    std::size_t bytes = 0;
    bool is_confirmed = false;  // the client has been told of one of them
  };
  /// While it is not Free, no input is parsed, so the parser keeps the current command.
  enum class Pace : std::uint8_t {
    Free,
    Deferred,   // it starts once no call is open
    Held,       // it starts once the box is no longer isolated, or the grace has ended
    Exclusive,  // it has started, and later commands depend on its result
  };

  void wake(std::size_t streak) override;
  void on_timer() override;
  void push(std::size_t count, std::string_view elements) override;
  void on_registered() override;
  void drop(bool if_confirmed) override;
  void review_isolation() override;
  std::string describe() const override;

  template <typename... States>
  bool is_in() const {
    return (std::holds_alternative<States>(lifecycle_) || ...);
  }
  bool takes_input() const { return is_in<Open, Closing, HalfClosed>(); }
  bool has_hung_up() const { return is_in<HalfClosed, ClientGone>(); }
  void begin_closing();
  /// Closes later, if the box is still isolated then.
  void schedule_closing();
  void end_input(std::string_view reason);
  /// Also ignores the input that has arrived.
  void quit();
  void end_input_if_retired();
  bool can_end_input() const;
  /// Returns whether the box is isolated, but may be about to find its peers, as at its start.
  bool awaits_recovery() const;
  bool is_inside_pipeline() const;

  std::size_t request_limit() const;
  std::size_t unread_limit() const;
  std::size_t unread_bytes() const;
  bool can_parse() const;
  bool can_resume() const;
  bool can_end_pipeline() const;
  void end_pipeline();
  void release(bool safe_to_resend);
  /// Adds the envelope.
  void call(std::string_view commands, OpenCall open, const Watched* watched = nullptr);
  void complete(cluster::Result result);
  void answer(const OpenCall& call, std::string reply);
  /// Where the reply to the oldest unanswered command goes.
  std::string& answered() { return withheld_ ? withheld_->replies : output_.bytes; }
  void reply(std::string_view encoded);
  /// Replies with an error that also aborts an open transaction.
  void reject(std::string_view error);

  void dispatch(const resp::Arguments& args);
  void execute(const GatewayCommand& command, const resp::Arguments& args);
  void turn_away(const GatewayCommand& command, const resp::Arguments& args);
  void queue(const GatewayCommand& command, const resp::Arguments& args);
  void submit(const agents::redis::Command* command, std::string_view text,
              const resp::Arguments& args);
  bool split(const agents::redis::Command& command, const resp::Arguments& args);
  void evaluate(const GatewayCommand& command, const resp::Arguments& args);
  void select(std::string_view index);
  void reset();
  bool refuses_database();
  /// For a command that is refused before it is looked at. `args` may be incomplete.
  void note_refusal(const resp::Arguments& args);

  void enqueue(std::string_view command, bool writes);
  void exec();
  void watch(const resp::Arguments& args);
  std::string record_tokens(std::string reply);

  /// False if the command has been deferred.
  bool run_alone();
  void begin_pop(const agents::redis::Command& command, const resp::Arguments& args);
  void continue_pop();
  /// Whether the command goes on.
  bool keeps_waiting(const std::string& reply);

  std::size_t subscription_count() const {
    return subscribed_.names[0].size() + subscribed_.names[1].size();
  }
  void change_subscriptions(const GatewayCommand& command, const resp::Arguments& args);
  void unsubscribe_all();

  RespServer& server_;
  const std::function<void()> on_output_;
  const std::string address_;
  ConnectionCommands connection_;
  RespParser parser_;
  Lifecycle lifecycle_{Open{}};
  bool is_retired_ = false;
  Input input_;
  StreamBuffer output_;
  Pace pace_ = Pace::Free;
  base::Fifo<OpenCall> open_;
  base::Fifo<SplitCommand> splits_;  // of the open parts
  std::size_t held_bytes_ = 0;       // of all `followed_by`
  std::optional<Transaction> transaction_;
  std::optional<Withheld> withheld_;
  Watched watched_;
  Selection database_;
  std::optional<BlockedPop> pop_;
  Subscribed subscribed_;
  const base::Time connected_at_ = server_.now();
  base::Time active_at_ = connected_at_;
  JoiningCaller caller_;
};

}  // namespace ovid::gateways
