#pragma once

// Carries the calls of an application's workload through real sessions of its HTTP gateway.

#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>

#include "runtime/gateways/http/server.hpp"
#include "verify/sim/service/checkers/http_checker.hpp"
#include "verify/sim/service/clients/recorded_reads.hpp"

namespace ovid::service_sim {

/// It splits and pipelines its requests, and loses connections. A query that has no result yet is
/// repeated on a connection of its own, where it waits. Some queries are repeated as streams, whose
/// readers may stall. Some starts of workflows wait briefly. The caller that owns the client passes
/// on the events of its box.
class HttpClient {
 public:
  /// Borrows `calls`. `on_result` gets one result for each call, in order, and not from within it.
  HttpClient(ServiceRun& run, SimulatedBox& box, cluster::Calls& calls, std::string agent,
             cluster::Calls::OnResult on_result);

  void call(const std::string& text);
  /// Sends bytes and runs the sessions. Call it before the supervisor does the work of a turn.
  void send();
  /// Reads the responses. Call it after that work.
  void receive();
  /// Describes a waiting query or a stream that has missed the latest change of its entity.
  std::optional<std::string> pending() const;

 private:
  struct Request {
    std::optional<entities::Call> call{};  // nullopt for a health check
    bool is_query = false;
    base::Time waits_until{};  // is kNever for a stream, and zero unless the request waits
  };
  struct Connection {
    std::unique_ptr<gateways::StreamSession> session{};
    std::string unsent{};
    std::deque<Request> open{};
    // These describe a connection that waits or streams.
    std::string text{};         // of its call, as the gateway spells it
    std::string notice{};       // that wakes a wait; empty for a stream
    std::size_t next_read = 0;  // It may get no result of an earlier read of that call.
    bool is_streaming = false;  // Its stream has begun.
    std::string latest_event{};
    base::Time stalled_until{};
  };

  bool one_in(std::uint64_t count) const { return run_.random(count) == 0; }
  void enqueue(Connection& connection, Request request, const std::string& bytes);
  void listen_to(const entities::Call& query, bool is_stream);
  void send(Connection& connection);
  void receive(Connection& connection);
  void complete(const Request& request, int status, const std::string& body);
  void check_start(const Request& request, const std::string& body);
  void receive_events(Connection& connection);
  void check_event(Connection& connection, const std::string& event);
  void end_wait(Connection& connection, const Request& request, int status,
                const std::string& body);
  /// Finds the first read that the connection may still get and that `matches`, and passes it.
  bool pass_read(Connection& connection,
                 const std::function<bool(const RecordedReads::Read&)>& matches) const;
  void disconnect_by_chance(Connection& connection);
  void disconnect(Connection& connection);

  ServiceRun& run_;
  SimulatedBox& box_;
  const std::string agent_;
  const entities::Schema& schema_;
  HttpChecker& checker_;
  const cluster::Calls::OnResult on_result_;
  RecordedReads reads_;
  gateways::http::Server server_;
  std::uint64_t connections_ = 0;
  Connection main_;
  std::list<Connection> waiting_;  // each has one query
};

}  // namespace ovid::service_sim
