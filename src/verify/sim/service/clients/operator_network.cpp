#include "verify/sim/service/clients/operator_network.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include "verify/sim/faults/schedule.hpp"

namespace ovid::service_sim {
namespace {

constexpr std::uint64_t kOperatorStallMsMax = 600;
constexpr std::uint64_t kImageDelayMsMax = 700;
constexpr const char* kConnectionLost = "connection lost before the reply";

}  // namespace

std::optional<app::rpc::Delivery> OperatorNetwork::Inbox::take(base::Time now) {
  while (!arrivals_.empty() && arrivals_.begin()->first <= now) {
    const auto first = arrivals_.extract(arrivals_.begin());
    if (open_.erase(first.mapped().id) > 0) return std::move(first.mapped());
  }
  return std::nullopt;
}

std::uint64_t OperatorNetwork::send(const std::shared_ptr<Inbox>& from, const std::string& box,
                                    app::rpc::Command command, base::Duration timeout,
                                    bool is_reachable) {
  const std::uint64_t id = ++last_id_;
  base::Time at = run_.world().now();
  const auto fail = [&](base::Time when, const char* error) {
    from->arrivals_.emplace(when, app::rpc::Delivery{.id = id, .box = box, .error = error});
  };
  from->open_.insert(id);
  const auto listener = listeners_.find(box);
  if (listener == listeners_.end()) {
    fail(at, "connection refused");
    return id;
  }
  fail(at + timeout, "no reply in time");
  if (!is_reachable) return id;
  if (stall_one_in > 0 && at < base::Time(sim::quiet_from(run_.scenario.length)) &&
      run_.random(stall_one_in) == 0) {
    fail(at, kConnectionLost);
    at += std::chrono::milliseconds(run_.random(kOperatorStallMsMax));
  }
  // Sends must have time to cross between the images of an application's shards.
  if (const auto* image = std::get_if<app::rpc::BeginBackup>(&command)) {
    const cluster::GroupPlans& groups = run_.groups.layout().groups;
    if (groups.contains(image->group) && groups.at(image->group).logging == cluster::Logging::Keyed)
      at += std::chrono::milliseconds(run_.random(kImageDelayMsMax));
  }
  const bool is_change = std::holds_alternative<app::rpc::Apply>(command) ||
                         std::holds_alternative<app::rpc::Restore>(command) ||
                         std::holds_alternative<app::rpc::Upgrade>(command);
  std::string body = app::rpc::encode({run_.grid.name, box, std::move(command)});
  listener->second.requests.emplace(at, Request{id, std::move(body), is_change});
  listener->second.unanswered[id] = from;
  return id;
}

bool OperatorNetwork::carries_change() const {
  return std::ranges::any_of(listeners_, [](const auto& listener) {
    return std::ranges::any_of(listener.second.requests,
                               [](const auto& request) { return request.second.is_change; });
  });
}

void OperatorNetwork::serve(const std::string& box, app::OperatorServer& server) {
  auto& requests = listeners_.at(box).requests;
  while (!requests.empty() && requests.begin()->first <= run_.world().now()) {
    const Request request = std::move(requests.extract(requests.begin()).mapped());
    server.handle(request.body, {.respond = [this, box, id = request.id](const std::string& body) {
                    respond(box, id, body);
                  }});
  }
}

void OperatorNetwork::respond(const std::string& box, std::uint64_t id, const std::string& body) {
  const auto client = listeners_.at(box).unanswered.extract(id);
  if (!client) return run_.fail("box " + box + " responds twice to an operator's request");
  if (const auto inbox = client.mapped().lock())
    inbox->arrivals_.emplace(run_.world().now(), app::rpc::Delivery{id, box, body});
}

void OperatorNetwork::close(const std::string& box) {
  const auto listener = listeners_.extract(box);
  for (const auto& [id, client] : listener.mapped().unanswered)
    if (const auto inbox = client.lock())
      inbox->arrivals_.emplace(base::Time(),
                               app::rpc::Delivery{.id = id, .box = box, .error = kConnectionLost});
}

}  // namespace ovid::service_sim
