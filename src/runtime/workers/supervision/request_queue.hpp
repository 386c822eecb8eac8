#pragma once

// Keeps one worker process alive for requests that it takes in order, and decides what its death or
// its silence costs them. A worker keeps nothing, so a request that loses its process is repeated
// in the next one. Only the first open request can be running, so only that one is ever blamed.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "runtime/workers/supervision/restarts.hpp"

namespace ovid::workers {

/// Used on one thread. It knows a request only by an id, which its owner chooses.
class RequestQueue {
 public:
  using Id = std::uint64_t;
  struct Failure {
    enum class Kind : std::uint8_t {
      Timeout,   ///< The request has exceeded its deadline.
      Deaths,    ///< The request keeps ending its process.
      Obstacle,  ///< No process can start, which is not the request's fault.
    };
    Kind kind;
    std::string text;
  };
  struct Owner {
    /// May throw std::runtime_error.
    std::function<std::unique_ptr<HandlerProcess>(base::Time)> launch;
    /// Gives the request to the process. Its reply must lead to answered().
    std::function<void(Id, HandlerProcess&)> send;
    /// Gets a request that has left the queue without a reply. It may withdraw others.
    std::function<void(Id, const Failure&)> fail;
    WorkerLog log;
  };

  explicit RequestQueue(Owner owner);

  /// There must be no obstacle. The deadline counts from when the process has answered all earlier
  /// requests.
  void add(Id id, base::Duration deadline);
  /// Removes a request, unless the process has it. Returns whether it has been removed.
  bool withdraw(Id id);
  /// Returns for how long the request was the first one.
  base::Duration answered(Id id, base::Time now);

  /// Starts, follows and kills processes, and then dispatches.
  void work(base::Time now);
  /// Sends the requests that the process can take.
  void dispatch(base::Time now);
  base::Time deadline() const;

  bool empty() const { return requests_.empty(); }
  bool is_ready() const { return process_ && process_->lifecycle().is_ready(); }
  Id first() const { return requests_.front().id; }
  /// Returns the process, which may be null, or not ready.
  HandlerProcess* process() const { return process_.get(); }
  /// Returns since when the process has been busy with the first request, or else kNever.
  base::Time busy_since() const { return sent_ > 0 ? began_ : base::kNever; }
  const Restarts& restarts() const { return restarts_; }

 private:
  struct Request {
    Id id;
    base::Duration deadline;
    int crashes = 0;
    int interruptions = 0;
  };

  bool can_send() const;
  void lose_process();
  /// Takes the requests back from a process that will not answer them.
  void recall();
  void fail_first(const Failure& failure);

  const Owner owner_;
  Restarts restarts_;
  std::unique_ptr<HandlerProcess> process_;
  std::deque<Request> requests_;
  std::size_t sent_ = 0;   // The process has so many of the first requests.
  base::Time began_{};     // with the first of them
  bool has_sent_ = false;  // to this process
  base::Time worked_at_{};
};

}  // namespace ovid::workers
