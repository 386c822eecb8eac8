#include "verify/sim/service/checkers/http_checker.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "agents/entities/records.hpp"
#include "agents/entities/requests.hpp"
#include "core/base/shown.hpp"
#include "runtime/gateways/http/parser.hpp"

namespace ovid::service_sim {
namespace {

/// Changes are awaited for this long after the workload, since timers may go on making them.
constexpr base::Duration kLateChangesMax = std::chrono::seconds(10);

}  // namespace

HttpChecker::HttpChecker(ServiceRun& run) : run_(run) {
  for (const config::Configuration& file : run.scenario.files)
    for (const config::Gateway& gateway : file.gateways)
      if (const auto& application = run.kind_of(run.id_of(gateway.to)).application;
          application && gateway.protocol == "http" && gateways::http::is_supported())
        applications_.emplace(gateway.to, Application{application->schema()});
  if (applications_.empty()) return;
  for (const char* name : {kDisconnected, kWaitAnswered, kStreamChanged}) run.coverage.states[name];
}

void HttpChecker::posted(const std::string& agent, const entities::Call& call) {
  ++applications_.at(agent).posts[text_of(call)].may_execute;
}

void HttpChecker::answered(const std::string& agent, const entities::Call& call, int status,
                           const std::string& body) {
  const std::string text = text_of(call);
  if (status == 200 && !applications_.at(agent).posts[text].results.contains(body))
    run_.fail(fmt::format("{}: the HTTP client of {} got the result {}, which no shard committed",
                          agent, base::shown(text), base::shown(body)));
  if (status != 200 && status != gateways::http::kOutcomeUnknown.status) settle(agent, text);
}

void HttpChecker::settle(const std::string& agent, const std::string& text) {
  if (--applications_.at(agent).posts[text].may_execute < 0)
    run_.fail(fmt::format("{}: {} succeeded more often than its HTTP statuses allow", agent,
                          base::shown(text)));
}

bool HttpChecker::has_changed(const std::string& agent, const entities::Call& call,
                              std::string_view notice, std::uint64_t since) const {
  const Application& application = applications_.at(agent);
  const entities::EntityId entity{application.schema.type_named(call.entity.type)->stored_name,
                                  call.entity.key};
  const bool awaits_end = notice == entities::end_notice_of(entity);
  const auto& moments = awaits_end ? application.notified_at : application.changed_at;
  const auto found =
      moments.find(awaits_end ? std::string(notice) : prefix_of(entities::Space::Entity, entity));
  return application.restored_at > since || (found != moments.end() && found->second > since);
}

void HttpChecker::stepped(SimulatedBox& /*box*/, const cluster::Machine& machine,
                          const cluster::Input& input, const cluster::Step& step, bool is_read) {
  using Kind = cluster::Operation::Kind;
  const std::string& agent = machine.wiring().plan.agent;
  const auto* event = std::get_if<agent::Event>(&input);
  if (is_read || !event || !covers(agent)) return;
  std::uint64_t& seen = steps_[machine.wiring().group];
  if (machine.state().steps <= seen) return;
  seen = machine.state().steps;
  if (const auto* call = std::get_if<agent::Delivery>(event))
    follow_call(agent, std::string(call->contents), step);
  if (run_.world().now() > base::Time(run_.scenario.length + kLateChangesMax)) return;
  Application& application = applications_.at(agent);
  auto& changed_at = application.changed_at;
  for (const cluster::Operation& each : step.operations) {
    if (each.kind == Kind::Put) changed_at[each.text.substr(0, each.id)] = ++moment_;
    if (each.kind == Kind::Erase) changed_at[each.text] = ++moment_;
    if (each.is_notice()) application.notified_at[each.text] = ++moment_;
  }
}

void HttpChecker::follow_call(const std::string& agent, const std::string& text,
                              const cluster::Step& step) {
  using cluster::Operation;
  const auto sent = std::ranges::find(step.operations, Operation::Kind::Send, &Operation::kind);
  if (text.starts_with(entities::kRequestMark) || sent == step.operations.end()) return;
  const auto reply = entities::parse_reply(sent->text);
  if (!reply || reply->status != entities::Status::Ok) return;
  Application& application = applications_.at(agent);
  const auto resolved =
      event_of(std::get<entities::Call>(entities::parse_call(text)), application.schema);
  const auto* event = std::get_if<entities::Event>(&resolved);
  if (!event || event->cause == entities::Event::Cause::Query) return;
  application.posts[text].results.insert(reply->text);
  settle(agent, text);
}

void HttpChecker::restored(const std::string& agent, std::uint64_t /*token*/,
                           const std::vector<cluster::Image>& /*images*/) {
  if (covers(agent)) applications_.at(agent).restored_at = ++moment_;
}

std::string HttpChecker::describe() const {
  if (applications_.empty()) return {};
  return "checked: HTTP statuses match what took effect; waiting queries miss no change\n";
}

}  // namespace ovid::service_sim
