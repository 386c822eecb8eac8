#include "app/commands/operate/call_command.hpp"

#include <chrono>
#include <optional>
#include <thread>
#include <utility>
#include <variant>

#include <fmt/format.h>
#include <unistd.h>

#include "agents/entities/call.hpp"
#include "agents/entities/json/numbers.hpp"
#include "agents/entities/requests.hpp"
#include "app/commands/operate/progress.hpp"
#include "core/base/shown.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/invocation.hpp"
#include "platform/zeromq/now.hpp"
#include "runtime/server/service/call_client.hpp"
#include "runtime/server/service/grid_client.hpp"

namespace ovid::app {
namespace {

constexpr int kExitBadRequest = 2;
constexpr int kExitOutcomeUnknown = 3;
constexpr int kExitRefused = 4;
constexpr int kExitNotYet = 5;
constexpr std::chrono::milliseconds kQueryPollInterval{50};

int fail_call(int status, std::string_view verdict, std::string_view reason) {
  print_error(fmt::format("ovid: {}{}{}\n", verdict, reason.empty() ? "" : ": ",
                          base::printable_lines(reason)));
  return status;
}

int report_result(const cluster::Result& result) {
  if (result.outcome == cluster::Outcome::Unknown)
    return fail_call(kExitOutcomeUnknown, "outcome unknown, the request may still take effect",
                     result.text);
  if (result.outcome != cluster::Outcome::Replied)
    return fail_call(1, "request not executed", result.text);
  print_result((isatty(STDOUT_FILENO) != 0 ? base::printable_lines(result.text) : result.text) +
               "\n");
  return 0;
}

int report_reply(const entities::Reply& reply) {
  switch (reply.status) {
    case entities::Status::Ok:
      return report_result({cluster::Outcome::Replied, reply.text});
    case entities::Status::Refused:
      return fail_call(kExitRefused, "refused", reply.text);
    case entities::Status::NotYet:
      return fail_call(kExitNotYet, "no result yet", reply.text);
    case entities::Status::Invalid:
    case entities::Status::NotFound:
    case entities::Status::Conflict:
      return fail_call(kExitBadRequest, "bad request", reply.text);
    case entities::Status::Unavailable:
      return report_result({cluster::Outcome::NotExecuted, reply.text});
    case entities::Status::Failed:
      break;
  }
  return fail_call(1, "the method failed, and changed nothing", reply.text);
}

/// Spells a call with a key as a gateway does. Returns false if that needs the grid's level, and no
/// box has told it.
bool spell_for_level(entities::Call& call, const OperatorOptions& options) {
  if (call.idempotency_key.empty()) return true;
  std::string rounded = entities::with_rounded_numbers(call.arguments);
  if (rounded == call.arguments) return true;
  const Survey survey = GridClient(options.file, options.key).survey();
  if (!survey.layout.spec.agents.contains(options.agent)) return false;
  if (survey.layout.level < agent::kExactNumbersLevel) call.arguments = std::move(rounded);
  return true;
}

std::optional<entities::Reply> reply_in(const cluster::Result& result) {
  if (result.outcome != cluster::Outcome::Replied) return std::nullopt;
  return entities::parse_reply(result.text);
}

/// The start of a workflow replies null at once. A shard's failure is ignored, because a note must
/// not decide the exit status.
void note_if_workflow(CallClient& client, const OperatorOptions& options,
                      const entities::EntityId& entity) {
  const entities::Request visit = entities::Visit{
      .partition = entities::partition_of(entity.key), .type = entity.type, .key = entity.key};
  const auto reply = reply_in(client.call(options.agent, entities::text_of(visit)));
  const auto page = reply ? cluster::decode<entities::Page>(reply->text) : std::nullopt;
  if (!page || page->items.empty() || !page->items[0].workflow) return;
  const std::string result =
      fmt::format("{}/{}", entities::path_of(entity), entities::kWorkflowResultQuery);
  print_error(with_complete_commands(
      fmt::format("note: --wait does not wait for the end of a workflow here; for that, run "
                  "`ovid call FILE {} {} --wait {}`\n",
                  options.agent, shell_word(base::on_one_line(result)), options.wait_seconds),
      options));
}

int call_application(CallClient& client, const OperatorOptions& options, base::Time end) {
  auto parsed = entities::parse_call(options.text +
                                     (options.arguments.empty() ? "" : " " + options.arguments));
  if (const auto* why = std::get_if<std::string>(&parsed))
    return report_reply({entities::Status::Invalid, *why});
  auto& call = std::get<entities::Call>(parsed);
  if (const std::string why = entities::normalize_arguments(call.arguments); !why.empty())
    return report_reply({entities::Status::Invalid, why});
  if (!options.idempotency_key.empty()) call.idempotency_key = options.idempotency_key;
  if (!spell_for_level(call, options))
    return report_result({cluster::Outcome::NotExecuted, "no box has reported the grid's level"});
  for (;; std::this_thread::sleep_for(kQueryPollInterval)) {
    // A read that begins earlier may miss a result that exists when the wait ends.
    const bool is_last = net::now() >= end;
    const cluster::Result result =
        client.call(options.agent, text_of(call), from_seconds(options.timeout_seconds));
    const auto reply = reply_in(result);
    const bool repeats = reply
                             ? reply->status == entities::Status::NotYet && !is_last
                             : result.outcome == cluster::Outcome::NotExecuted && net::now() < end;
    if (repeats) continue;
    const int status = reply ? report_reply(*reply) : report_result(result);
    if (options.wait_seconds > 0 && reply == entities::Reply{entities::Status::Ok, "null"} &&
        call.method != entities::kWorkflowResultQuery)
      note_if_workflow(client, options, call.entity);
    return status;
  }
}

}  // namespace

int run_call(const OperatorOptions& options) {
  CallClient client(options.file, options.key, options.box);
  const base::Time end = net::now() + from_seconds(options.wait_seconds);
  auto kind = client.is_application(options.agent);
  while (std::holds_alternative<std::string>(kind) && net::now() < end) {
    std::this_thread::sleep_for(kQueryPollInterval);
    kind = client.is_application(options.agent);
  }
  if (const auto* error = std::get_if<std::string>(&kind))
    return report_result({cluster::Outcome::NotExecuted, *error});
  if (std::get<bool>(kind)) return call_application(client, options, end);
  if (!options.arguments.empty() || !options.idempotency_key.empty() || options.wait_seconds > 0)
    return fail_call(
        kExitBadRequest, "bad request",
        options.agent +
            " is not an application, so it takes one TEXT, in quotes if it has spaces, "
            "and neither --idempotency-key nor --wait");
  return report_result(
      client.call(options.agent, options.text, from_seconds(options.timeout_seconds)));
}

}  // namespace ovid::app
