#pragma once

// One Redis client, without its socket: turns received bytes into calls, and results into replies
// in the order of the commands.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "gateways/protocol/caller.hpp"
#include "gateways/protocol/connection_commands.hpp"
#include "gateways/protocol/resp_parser.hpp"

namespace ovid::gateways {

class RespSession {
 public:
  /// Borrows `calls` and `server`. `on_output` is called when a result has added to output().
  RespSession(cluster::Calls& calls, const RespServer& server, std::uint64_t id,
              std::function<void()> on_output);

  bool wants_input() const;
  /// Empty: the client has closed its side. Its complete commands are still answered.
  void receive(std::string_view bytes);

  bool can_run() const;
  /// Starts a bounded number of commands. Call it inside a turn.
  void run();

  std::string_view output() const { return output_.view(); }
  void sent(std::size_t bytes) { output_.consume(bytes); }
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
    bool resp3 = false;
    std::string followed_by{};  // the gateway's own replies to later commands
  };
  struct Transaction {
    std::string commands;
    bool aborted;
  };

  std::size_t request_limit() const;
  void dispatch(const std::string& command, const resp::Arguments& args);
  bool control_transaction(const resp::Arguments& args);
  void enqueue(const std::string& command);
  void call(std::string request);
  void complete(const cluster::Result& result);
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
  // If calls only fail, the commands that were waiting behind them get this reply, instead of
  // timing out one window after another.
  std::string backlog_error_;
  bool succeeded_ = false;  // a call has, since the last run()
  bool starved_ = true;     // the input has no complete command
  bool input_ended_ = false;
  Caller caller_;
};

}  // namespace ovid::gateways
