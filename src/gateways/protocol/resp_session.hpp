#pragma once

// One Redis client, without its socket: turns received bytes into calls, and results into replies
// in the order of the commands.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateways/protocol/caller.hpp"
#include "gateways/protocol/connection_commands.hpp"
#include "gateways/protocol/resp_parser.hpp"

namespace ovid::gateways {

class RespSession {
 public:
  /// Borrows `calls` and `server`. `on_output` is called after each result, which may have added to
  /// output() or made can_run() true.
  RespSession(cluster::Calls& calls, const RespServer& server, std::uint64_t id,
              std::function<void()> on_output);

  bool wants_input() const;
  /// Empty: the client has closed its side. Its complete commands are still answered.
  void receive(std::string_view bytes);

  /// Whether the session takes no more input until the client reads its replies.
  bool is_blocked() const;
  /// For a client that will not read before it has written everything: accepts any amount of input
  /// until the next sent(). False if the client is not authenticated; close the connection then.
  bool unblock();

  bool can_run() const;
  /// Starts a bounded number of commands, and may add to output(). Call it inside a turn, after
  /// receive() has got the input that is available and wanted.
  void run();

  std::string_view output() const { return output_.view(); }
  void sent(std::size_t bytes);
  /// The connection can be closed.
  bool finished() const;
  std::size_t buffered_bytes() const;

 private:
  struct Buffer {
    std::string_view view() const { return std::string_view(bytes).substr(consumed); }
    void consume(std::size_t count);

    std::string bytes;
    std::size_t consumed = 0;
  };
  struct OpenCall {
    bool writes = false;
    std::size_t queued = 0;  // the commands of a transaction
    bool resp3 = false;
    std::string followed_by{};  // the gateway's own replies to later commands
  };
  struct Transaction {
    std::string commands{};
    OpenCall call{};
    bool aborted = false;
  };
  /// Clients resend a whole pipeline after CLUSTERDOWN. So that error, and all replies after it,
  /// wait until it is known whether a later write of the pipeline executes.
  struct Withheld {
    std::string replies{};
    std::vector<std::size_t> codes{};  // the offsets of each CLUSTERDOWN
    std::size_t calls_left = 0;        // up to the pipeline's last write; 0: its end is not known
  };

  std::size_t request_limit() const;
  std::size_t unread_limit() const;
  bool has_output_room() const;
  bool can_end_pipeline() const;
  void end_pipeline();
  void release(bool safe_to_resend);
  void dispatch(const std::string& command, const resp::Arguments& args);
  void note_refusals(const resp::Arguments& args);
  void submit(const std::string& command, const resp::Arguments& args, bool writes);
  bool control_transaction(const resp::Arguments& args);
  void enqueue(const std::string& command, bool writes);
  void call(std::string request, OpenCall open);
  void complete(const cluster::Result& result);
  /// Where the reply to the oldest unanswered command goes.
  std::string& answered() { return withheld_ ? withheld_->replies : output_.bytes; }
  void reply(std::string_view encoded);
  /// Replies with an error that also aborts an open transaction.
  void reject(std::string_view error);

  const std::function<void()> on_output_;
  ConnectionCommands connection_;
  RespParser parser_;
  Buffer input_;
  Buffer output_;
  base::Fifo<OpenCall> open_;
  std::size_t held_bytes_ = 0;  // of all `followed_by`
  std::optional<Transaction> transaction_;
  std::optional<Withheld> withheld_;
  // Clients carry on after these refusals, so what relies on the refused command fails too.
  bool select_refused_ = false;  // until SELECT 0
  bool watch_refused_ = false;   // until EXEC, DISCARD or UNWATCH
  bool unblocked_ = false;
  bool starved_ = true;  // the input has no complete command
  bool input_ended_ = false;
  Caller caller_;
};

}  // namespace ovid::gateways
