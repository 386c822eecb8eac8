#include "verify/maelstrom/exec_agent.hpp"

#include <algorithm>
#include <bit>
#include <stdexcept>

#include <fmt/format.h>

#include "core/base/shown.hpp"
#include "core/base/words.hpp"
#include "ovid/agent/describe.hpp"
#include "ovid/agent/peers.hpp"
#include "platform/os/executables.hpp"
#include "verify/exec/process.hpp"
#include "verify/maelstrom/workload.hpp"

namespace ovid::maelstrom {
namespace {

using namespace std::chrono_literals;

constexpr agent::TimerId kRunTimer{1}, kInitTimer{2}, kFailTimer{3};
/// In real time, the pipes are read after a delay that grows while they are empty.
constexpr base::Duration kPollMin = 100us, kPollMax = 10ms;
constexpr std::size_t kHeldInputBytesMax = std::size_t{16} << 20;
constexpr int kNotesPerStepMax = 100;
/// This limit applies only in virtual time, where a message storm would never end.
constexpr std::uint64_t kMessagesPerSecondMax = 20'000;

class ExecAgent final : public agent::PeerAgent, public agent::Describing {
 public:
  ExecAgent(const std::string& path, const config::Attributes& attributes,
            std::optional<std::string> directory)
      : PeerAgent(attributes), options_(options_of(attributes)), directory_(std::move(directory)) {
    options_.program = {
        path, attributes.has("args") ? attributes.texts("args") : std::vector<std::string>(),
        /*fails_on_races=*/!directory_};
  }

  std::string describe_message(std::string_view contents) const override {
    const Json value = parse_json(contents);
    return value.is_object() ? describe(value.contains("src") ? member(value, "body") : value)
                             : std::string(contents);
  }
  /// A trace omits the steps of an unnamed timer that have no effect.
  std::string describe_timer(agent::TimerId id) const override {
    return id == kInitTimer ? "init" : "";
  }

 private:
  struct OpenCall {
    agent::Peer caller;
    Json own_id;  // the caller's msg_id; may be null
  };

  void on_start(const agent::Recovered& /*saved*/) override {
    // A late reply to an earlier incarnation must not match.
    init_id_ = last_id_ = 1 + effects().choose(1U << 30);
    effects().timer(kInitTimer, 10s, 10s);
    effects().timer(kRunTimer, {}, {});
    if (options_.workload.empty()) return;
    if (Json setup = make_workload(options_)->setup_request; !setup.is_null())
      held_ = request_line(std::move(setup), ++last_id_);
  }

  void on_timer(agent::TimerId timer) override {
    if (timer == kFailTimer) throw std::runtime_error(failure_);
    if (timer == kInitTimer)
      return fail(
          "did not answer init within 10 s; reply with init_ok and in_reply_to, end the line, and "
          "flush standard output");
    now_ = std::max(now_, deadline_);
    run({});
  }

  void on_message(const agent::Peer& sender, std::string_view contents) override {
    if (sender.id != 0 && id() != 0 && sender.set == instance(1).set)
      return accept(parse_message(contents));
    Json body = parse_json(contents);
    if (!member(body, "type").is_string())
      return send(sender,
                  json_text(error_body(kMalformedRequest,
                                       R"(expected a JSON body such as {"type": "read"})")));
    body.erase(kFinalMember);
    if (sender.is_call()) calls_.erase(std::exchange(ids_[sender.route], last_id_ + 1));
    if (calls_.size() > agent::kFirstCallPort) calls_.erase(calls_.begin());
    calls_[++last_id_] = {sender, member(body, "msg_id")};
    run(request_line(std::move(body), last_id_));
  }

  std::string request_line(Json body, std::uint64_t number) {
    body["msg_id"] = number;
    return line_of({client_, node_, std::move(body)}, ++deliveries_);
  }

  /// Handles a message that is addressed to this node or to its client.
  void accept(Message message) {
    if (message.destination == node_) return run(line_of(message, ++deliveries_));
    const Json& number = member(message.body, "in_reply_to");
    if (number == init_id_ && member(message.body, "type") == "init_ok") {
      is_initialized_ = true;
      return effects().cancel(kInitTimer);
    }
    const auto call = calls_.extract(number.is_number_unsigned() ? number.get<std::uint64_t>() : 0);
    if (!call) return;
    message.body["in_reply_to"] = call.mapped().own_id;
    if (call.mapped().own_id.is_null()) message.body.erase("in_reply_to");
    send(call.mapped().caller, json_text(message.body));
  }

  void run(const std::string& line) try {
    if (!failure_.empty()) return;
    if (held_.size() < kHeldInputBytesMax)
      held_ += line;
    else if (!line.empty() && std::has_single_bit(++discarded_))
      effects().note(base::Severity::Warning,
                     fmt::format("discarded messages, {} so far: at most {} MiB wait for the "
                                 "program; let it reply to init sooner, or send it less",
                                 discarded_, kHeldInputBytesMax >> 20));
    std::string input = is_initialized_ ? std::exchange(held_, {}) : "";
    if (!process_) input = spawn();
    if (!directory_) now_ = std::max(now_, effects().step_time().elapsed);
    const exec::Process::Output output = process_->run(now_, input);
    log(output.log);
    for (const std::string& each : output.lines) route(parse_message(each), each);
    if (output.failure) throw exec::ProgramError(*output.failure);
    poll_ = input.empty() && output.lines.empty() && output.log.empty()
                ? std::min(poll_ * 2, kPollMax)
                : kPollMin;
    base::Duration delay =
        directory_ ? poll_
                   : std::clamp<base::Duration>(output.deadline.value_or(now_ + 1h) - now_, {}, 1h);
    if (is_initialized_ && !held_.empty()) delay = std::min(delay, kPollMin);
    deadline_ = now_ + delay;
    effects().timer(kRunTimer, delay, delay);
  } catch (const exec::ProgramError& error) {
    fail(error.what());
  }

  /// Starts the program, and returns its init request.
  std::string spawn() {
    if (const std::string why = app::obstacle_to_running(options_.program.path); !why.empty())
      throw exec::ProgramError(why);
    process_.emplace(options_.program, directory_ ? *directory_ : scratch_.emplace().path(),
                     directory_ ? std::nullopt : std::optional(init_id_));
    return request_line({{"type", "init"}, {"node_id", node_}, {"node_ids", options_.nodes}},
                        init_id_);
  }

  void log(std::string_view text) {
    for (int count = 0; !text.empty() && count < kNotesPerStepMax;
         text = base::halves_of(text, '\n').second, ++count)
      effects().note(base::Severity::Info,
                     base::truncated(base::halves_of(text, '\n').first, 1000));
  }

  void route(Message message, const std::string& line) {
    if (std::exchange(second_, now_ / 1s) != now_ / 1s) sent_ = 0;
    if (!directory_ && ++sent_ > kMessagesPerSecondMax)
      throw exec::ProgramError(fmt::format(
          "is in an endless storm of messages: more than {} in a second, the last being {}",
          kMessagesPerSecondMax, describe(message.body)));
    const std::string to = message.destination;
    const auto owner =
        std::ranges::find(options_.nodes, to.starts_with('c') ? "n" + to.substr(1) : to);
    if (to == client_) return accept(std::move(message));
    if (to == node_) {
      held_ += line_of(message, ++deliveries_);
    } else if (owner != options_.nodes.end()) {
      send(instance(static_cast<int>(owner - options_.nodes.begin()) + 1), line);
    } else {
      throw exec::ProgramError(
          fmt::format("sent {} to the unknown address \"{}\"; services such as lin-kv exist only "
                      "in `ovid maelstrom test`",
                      describe(message.body), base::shown(to)));
    }
  }

  /// Fails the agent. A real box waits a second first, so that a program that cannot start does not
  /// restart in a tight loop.
  void fail(const std::string& what) {
    if (!failure_.empty()) return;
    failure_ = fmt::format("{} ({}) {}\n{}", options_.program.path, node_, what,
                           process_ ? process_->diagnosis() : "");
    if (!directory_) throw std::runtime_error(failure_);
    effects().timer(kFailTimer, 1s, 1s);
  }

  TestOptions options_;
  const std::optional<std::string> directory_;
  const std::string node_ = fmt::format("n{}", std::max(id() - 1, 0));
  const std::string client_ = "c" + node_.substr(1);
  std::optional<exec::ScratchDirectory> scratch_;
  std::optional<exec::Process> process_;
  std::string failure_;

  bool is_initialized_ = false;
  std::uint64_t discarded_ = 0;
  std::string held_;  // input that waits for init_ok, or for the next step
  base::Duration now_{}, deadline_{}, poll_ = kPollMin;
  std::int64_t second_ = 0;
  std::uint64_t sent_ = 0;  // in that second

  std::uint64_t init_id_ = 0, last_id_ = 0, deliveries_ = 0;
  std::map<std::uint64_t, OpenCall> calls_;        // by the msg_id that the program sees
  std::map<agent::VirtualId, std::uint64_t> ids_;  // the latest on each port
};

}  // namespace

TestOptions options_of(const config::Attributes& attributes) {
  TestOptions options{.workload = attributes.has("workload") ? attributes.text("workload") : "",
                      .nodes = {"n0"}};
  for (const agent::Peer& each : agent::peers_in(attributes))
    if (each.id > 1 && attributes.has(agent::kSetAttribute) &&
        each.set == attributes.text(agent::kSetAttribute))
      options.nodes.push_back(fmt::format("n{}", each.id - 1));
  for (const auto& [name, model] : transactions::model_names())
    if (attributes.has("consistency_model") && attributes.text("consistency_model") == name)
      options.model = model;
  return options;
}

std::unique_ptr<agent::Agent> make_exec_agent(const std::string& path,
                                              const config::Attributes& attributes,
                                              const std::optional<std::string>& directory) {
  return std::make_unique<ExecAgent>(path, attributes, directory);
}

}  // namespace ovid::maelstrom
