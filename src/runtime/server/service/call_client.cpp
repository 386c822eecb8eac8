#include "runtime/server/service/call_client.hpp"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "agents/entities/call.hpp"
#include "platform/zeromq/now.hpp"
#include "runtime/operator/applications.hpp"
#include "runtime/server/service/grid_client.hpp"

namespace ovid::app {
namespace {

constexpr std::chrono::milliseconds kChooseBoxTimeout{2500};
constexpr std::chrono::milliseconds kChooseBoxInterval{25};
constexpr std::chrono::milliseconds kChosenBoxLifetime{100};
/// A box may take 2.5 s to report a failure, so a later retry could exceed the limit of 3 s.
constexpr std::chrono::milliseconds kCallRetryWindow{300};
constexpr std::chrono::milliseconds kCallPingInterval{200};

}  // namespace

CallClient::CallClient(const std::string& service_file, const std::string& key_file,
                       std::string only_box)
    : grid_(std::make_unique<GridClient>(service_file, key_file)), only_box_(std::move(only_box)) {
  if (!only_box_.empty()) grid_->box(only_box_);
}

CallClient::~CallClient() = default;

cluster::Result CallClient::call(const std::string& agent, const std::string& request,
                                 base::Duration timeout) {
  using cluster::Outcome;
  if (request.size() > agent::kContentsBytesMax)
    return {Outcome::NotExecuted,
            fmt::format("the request exceeds {} bytes", agent::kContentsBytesMax)};
  const base::Time began = net::now();
  for (std::size_t attempt = 0;; ++attempt) {
    if (net::now() >= box_valid_until_)
      if (std::string error = choose_box(agent, began + kChooseBoxTimeout); !error.empty())
        return {Outcome::NotExecuted, std::move(error)};
    cluster::Result result = call_box(agent, fit_to_level(agent, request), timeout);
    box_valid_until_ =
        result.outcome == Outcome::Replied ? net::now() + kChosenBoxLifetime : base::Time{};
    if (result.outcome != Outcome::NotExecuted || attempt == 2 ||
        net::now() > began + kCallRetryWindow)
      return result;
  }
}

std::variant<bool, std::string> CallClient::is_application(const std::string& agent) {
  for (const auto& [id, plan] : grid_->service().agents)
    if (plan.name == agent && plan.type.find(':') == std::string::npos) return false;
  if (std::string error = choose_box(agent, net::now() + kChooseBoxTimeout); !error.empty())
    return error;
  const auto [reply, error] = grid_->ask(box_, rpc::Status{}, kStatusTimeout);
  if (!reply) return fmt::format("box {}: {}", box_, error);
  box_valid_until_ = net::now() + kChosenBoxLifetime;
  return app::is_application(reply->layout, agent);
}

std::string CallClient::fit_to_level(const std::string& agent, const std::string& request) {
  if (has_tracing_ || request.find(entities::kTraceOption) == std::string::npos) return request;
  auto parsed = entities::parse_call(request);
  auto* const traced = std::get_if<entities::Call>(&parsed);
  if (!traced) return request;
  const auto [reply, error] = grid_->ask(box_, rpc::Status{}, kStatusTimeout);
  has_tracing_ = reply && reply->layout.level >= agent::kTracingLevel;
  if (has_tracing_ || (reply && !app::is_application(reply->layout, agent))) return request;
  traced->trace = {};
  return text_of(*traced);
}

/// Probes all boxes concurrently until one can reach the agent, so that no request is entrusted to
/// a box that is stalled or cut off. Returns the error, if any.
std::string CallClient::choose_box(const std::string& agent, base::Time deadline) {
  const bool is_in_file = std::ranges::any_of(
      grid_->service().agents, [&](const auto& each) { return each.second.name == agent; });
  std::map<std::string, std::uint64_t> open;
  BoxErrors errors;
  std::string obstacle = "no box is reachable";
  while (net::now() < deadline) {
    for (const auto& [box, member] : grid_->boxes())
      if ((only_box_.empty() || box == only_box_) && open[box] == 0) {
        open[box] = grid_->send(box, rpc::Probe{agent}, kChooseBoxTimeout);
        errors.emplace(box, "no reply");
      }
    const base::Time next_round = net::now() + kChooseBoxInterval;
    while (const auto response = grid_->receive(next_round)) {
      if (open[response->box] != response->id) continue;
      open[response->box] = 0;
      const auto [reply, error] = rpc::decode<rpc::Probe>(*response);
      errors[response->box] = error;
      if (!reply) continue;
      box_ = response->box;
      obstacle = reply->obstacle;
      if (obstacle.empty() || (reply->unknown_agent && !is_in_file)) return obstacle;
    }
  }
  std::erase_if(errors, [](const auto& each) { return each.second.empty(); });
  return errors.empty() ? obstacle : fmt::format("{} ({})", obstacle, summarize(errors));
}

/// Pings the box while it waits, to distinguish a slow agent from a stalled box.
cluster::Result CallClient::call_box(const std::string& agent, const std::string& request,
                                     base::Duration timeout) {
  using std::chrono::milliseconds;
  const milliseconds limit = std::clamp(std::chrono::ceil<milliseconds>(timeout), milliseconds(1),
                                        milliseconds(rpc::Call::kTimeoutMsMax));
  const std::uint64_t id =
      grid_->send(box_, rpc::Call{agent, request, static_cast<std::uint32_t>(limit.count())},
                  limit + kRequestTimeout);
  for (std::uint64_t ping = 0;;) {
    const auto response = grid_->receive(net::now() + kCallPingInterval);
    if (!response) {
      if (ping == 0) ping = grid_->send(box_, rpc::Probe{agent}, kStatusTimeout);
    } else if (response->id == id) {
      auto [reply, error] = rpc::decode<rpc::Call>(*response);
      if (reply) return *std::move(reply);
      const bool unknown =
          response->error.empty() ? error == rpc::kMalformedReply : response->maybe_executed;
      return {unknown ? cluster::Outcome::Unknown : cluster::Outcome::NotExecuted,
              fmt::format("box {}: {}", box_, error)};
    } else if (response->id == ping) {
      if (!response->error.empty())
        return {cluster::Outcome::Unknown, fmt::format("box {} has stopped responding", box_)};
      ping = 0;
    }
  }
}

}  // namespace ovid::app
