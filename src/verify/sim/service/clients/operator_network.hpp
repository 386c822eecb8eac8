#pragma once

// The operator channel of a simulated service. It is apart from the mesh, as in a real grid, so an
// operator also reaches boxes that are cut off from each other. Nobody is woken by it: boxes and
// clients collect what is due in their turns.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "runtime/operator/operator_server.hpp"
#include "verify/sim/service/service_run.hpp"

namespace ovid::service_sim {

class OperatorNetwork {
 public:
  /// The responses to one client. Each request gets exactly one.
  class Inbox {
   public:
    std::optional<app::rpc::Delivery> take(base::Time now);

   private:
    friend class OperatorNetwork;
    std::set<std::uint64_t> open_;
    std::multimap<base::Time, app::rpc::Delivery> arrivals_;  // the first for an id counts
  };

  explicit OperatorNetwork(ServiceRun& run) : run_(run) {}

  /// Without `is_reachable`, the request times out.
  std::uint64_t send(const std::shared_ptr<Inbox>& from, const std::string& box,
                     app::rpc::Command command, base::Duration timeout, bool is_reachable = true);
  /// Whether a request is on its way that could begin a change.
  bool carries_change() const;

  // For the process of a box.
  void listen(const std::string& box) { listeners_[box]; }
  void serve(const std::string& box, app::OperatorServer& server);
  void close(const std::string& box);

  /// One request in so many fails at its client, and reaches its box late. 0: none.
  std::uint64_t stall_one_in = 0;

 private:
  struct Request {
    std::uint64_t id = 0;
    std::string body{};
    bool is_change = false;
  };
  struct Listener {
    std::multimap<base::Time, Request> requests{};
    std::map<std::uint64_t, std::weak_ptr<Inbox>> unanswered{};
  };

  void respond(const std::string& box, std::uint64_t id, const std::string& body);

  ServiceRun& run_;
  std::map<std::string, Listener> listeners_;  // of the boxes that run
  std::uint64_t last_id_ = 0;
};

}  // namespace ovid::service_sim
