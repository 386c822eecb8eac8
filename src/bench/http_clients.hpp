#pragma once
// Closed-loop and open-loop load generators for HTTP/1.1 servers on loopback whose replies have a
// Content-Length, and a reader of many event streams. None retries a measured request.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "bench/commit_load.hpp"

namespace ovid::bench {

struct HttpCall {
  std::string target;
  std::string body{};      ///< the JSON of a POST; empty: a GET
  std::string expected{};  ///< the reply's body, apart from trailing whitespace; empty: any
  std::string idempotency_key{};
  std::string after_conflict{};  ///< a target whose GET has the reply after a 409; empty: an error
};

/// Returns the calls of the next job, which one client makes in order; none if the run is over.
using HttpJobs = std::function<std::vector<HttpCall>()>;

/// Runs the jobs on `clients` connections, which are spread evenly over `ports`, and adds each job
/// to `times`. Throws BenchError at the first reply that is not the expected success.
void run_http_jobs(const std::vector<int>& ports, int clients, const HttpJobs& jobs,
                   CommitTimes& times);

/// Repeats the call while a server starts. Throws BenchError if it still fails after kPatience.
void repeat_until_success(int port, const HttpCall& call);

/// Sends calls at a given rate, and opens a further connection whenever all others are busy.
class OpenLoop {
 public:
  struct Reply {
    Clock::time_point sent;
    Seconds latency;
    bool is_rejection;  ///< It has the status 503, and not 200.
  };

  OpenLoop(std::vector<int> ports, std::function<HttpCall(std::int64_t number)> call);

  /// Returns the replies that arrive meanwhile. Throws BenchError if one has another status.
  std::vector<Reply> run(double calls_per_s, Seconds length);
  /// Makes one call besides those of the rate.
  void send(const HttpCall& call);

 private:
  struct Connection {
    Descriptor socket;
    std::size_t server;
    std::string input{};
    Clock::time_point sent{};
  };

  const std::vector<int> ports_;
  const std::function<HttpCall(std::int64_t)> call_;
  const Descriptor epoll_;
  std::vector<Connection> connections_;
  std::vector<std::vector<std::size_t>> idle_;  // by server
  std::int64_t calls_ = 0;
};

/// Connections that stream queries, as server-sent events in chunks. A stream that ends,
/// or that has any other result than the expected one, is a BenchError.
class HttpStreams {
 public:
  /// Spreads the streams evenly over `ports`, and returns once each has the result `first`.
  HttpStreams(const std::vector<int>& ports, int count,
              const std::function<std::string(std::size_t stream)>& target,
              const std::string& first);

  /// Makes the call, and returns the time until the last stream has `call.expected` as its result.
  Seconds change(int port, const HttpCall& call);

 private:
  struct Stream {
    Descriptor socket;
    bool has_head = false;
    std::string input{};  ///< received bytes that are not a whole head or chunk yet
    std::string text{};   ///< the content of chunks that is not a whole line yet
    std::string result{};
  };

  /// Reads until `count` more streams have the result.
  void await(int count, const std::string& result);
  /// Reads from the socket, which must be readable. True if the result has arrived with that.
  static bool receive(Stream& stream, const std::string& result);

  const Descriptor epoll_;
  std::vector<Stream> streams_;
};

}  // namespace ovid::bench
