#include "agents/legacy_json/replication/replica.hpp"

#include <algorithm>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/base/match.hpp"
#include "core/base/numbers.hpp"
#include "core/wire/master_line.hpp"

namespace ovid::paxos {
namespace {

agent::Route route_to(std::uint16_t id) {
  return {{id}};
}

}  // namespace

class Replica::Doing final : public Outside {
 public:
  Doing(Replica& replica, agent::Effects& effects) : replica_(replica), effects_(effects) {}

  void send(const std::vector<MemberId>& to, const Message& message) override {
    const std::string text = encode({replica_.self_, message});
    for (const MemberId each : to)
      if (!replica_.roster_.is_rejected(each)) effects_.send(route_to(each.value), text);
    replica_.roster_.observe(message, *this);
  }
  void keep(std::string_view record) override { effects_.append(record); }
  void keep_only(std::string_view records) override { effects_.checkpoint(records); }
  void set(Alarm alarm, base::Duration min, base::Duration max) override {
    effects_.timer({static_cast<std::uint32_t>(alarm)}, min, max);
  }
  void apply(Slot slot, const Command& command) override { replica_.apply(slot, command, *this); }

  void count_state(std::string_view name) override { effects_.count_state(name); }
  agent::Effects& effects() { return effects_; }

 private:
  Replica& replica_;
  agent::Effects& effects_;
};

Replica::Replica(const Settings& settings)
    : self_(settings.self),
      member_({settings.self, settings.replicas}, settings.propose, settings.thresholds),
      roster_({settings.self, settings.replicas}, member_) {
  for (const Slot each : settings.skip) member_.plan_to_leave_out(each);
  if (settings.service) servant_.emplace(*settings.service, settings.thresholds.batch_bytes);
  if (servant_ && settings.snapshots)
    compactor_.emplace(self_, settings.retained_bytes, member_, roster_, *servant_);
}

void Replica::step(const agent::Event& event, agent::Effects& effects) {
  if (roster_.lost()) return;
  Doing doing(*this, effects);
  std::visit(base::Match{
                 [&](const agent::Start& e) { start(e, doing); },
                 [&](const agent::Delivery& e) { deliver(e, doing); },
                 [&](const agent::Timer& e) {
                   if (compactor_ && e.id == Compactor::kRetry)
                     compactor_->retry(effects);
                   else if (e.id != Servant::kAgain)
                     member_.ring(static_cast<Alarm>(e.id.value), doing);
                   else if (servant_)
                     servant_->ask_again(effects);
                 },
                 [&](const agent::Reach& e) { reach(e, doing); },
                 [](const auto&) {},
             },
             event);
  if (servant_) member_.release(servant_->done_before(member_.learner().next()));
  if (compactor_) compactor_->truncate(doing);
  if (member_.led_by() == led_by_) return;
  // What was sent to the leader before may be lost.
  led_by_ = member_.led_by();
  for (const auto& [client, request] : asked_) member_.propose(command_of(text_of(request)), doing);
}

void Replica::start(const agent::Start& start, Doing& doing) {
  incarnation_ = start.incarnation;
  if (compactor_) compactor_->start(incarnation_);
  member_.start(*start.recovered, doing);
  roster_.start(incarnation_.value, doing, doing.effects());
}

void Replica::reach(const agent::Reach& reach, Doing& doing) {
  // A reply must not reach the client's next incarnation. One that is still alive asks again.
  asked_.erase(reach.to.value);
  const MemberId other{reach.to.value};
  if (!roster_.is_peer(other)) return;
  roster_.session_changed(other, reach.agents > 0, doing.effects());
  reach.agents > 0 ? member_.up(other, doing) : member_.down(other, doing);
}

void Replica::deliver(const agent::Delivery& message, Doing& doing) {
  if (message.port == kFromClients) return request(message.contents, doing);
  if (message.port == kFromController) return obey(message.contents, doing);
  if (const auto snapshot = read_snapshot_message(message.contents); snapshot && compactor_)
    return message.port == kFromReplicas
               ? compactor_->receive_from_peer(*snapshot, doing, doing.effects())
               : compactor_->receive_from_service(*snapshot, doing, doing.effects());
  if (message.port != kFromReplicas) {
    if (!servant_) return;
    const auto done = servant_->hear(message.port.value, message.contents, doing.effects());
    if (done) answer(done->request, done->text, doing);
    return;
  }
  if (const auto letter = decode(message.contents)) {
    if (!roster_.admit(letter->from, doing.effects())) return;
    roster_.observe(letter->message, doing);
    if (compactor_) compactor_->offer(*letter, doing.effects());
    member_.receive(*letter, doing);
  } else if (!roster_.receive_hello(message.contents, doing, doing.effects())) {
    doing.effects().note(base::Severity::Warning, "dropped a malformed Paxos message");
  }
}

void Replica::request(std::string_view message, Doing& doing) {
  auto request = read_request(message);
  if (!request)
    return doing.effects().note(base::Severity::Warning,
                                "malformed client request: " + wire::excerpt(message));
  const auto refuse = [&](const std::string& why) {
    doing.effects().send(route_to(request->client),
                         fmt::format("{} refused {}", request->number, why));
  };
  if (message.size() > kRequestBytesMax)
    return refuse(fmt::format("the request is longer than {} bytes", kRequestBytesMax));
  if (servant_ && request->text.ends_with('\n')) request->text.pop_back();
  if (servant_ && request->text.find('\n') != std::string::npos)
    return refuse("a request must be a single line");
  if (request->number == 0) {
    // Every incarnation of a client begins with number 0, so the log has many such queries. A
    // unique tag identifies the entry that was decided after this one arrived. Retries share it.
    const auto asked = asked_.find(request->client);
    const bool is_retry = asked != asked_.end() && asked->second.number == 0;
    request->text =
        is_retry ? asked->second.text : fmt::format("{:x}.{}", incarnation_.value, ++queries_);
  }
  const auto last = last_.find(request->client);
  const bool is_done =
      last != last_.end() && request->number > 0 && request->number <= last->second.number;
  const ClientRequest& asked = asked_[request->client] = std::move(*request);
  if (is_done)
    answer(asked, outcome_of(asked), doing);
  else
    member_.propose(command_of(text_of(asked)), doing);
}

void Replica::obey(std::string_view command, Doing& doing) {
  constexpr std::string_view kSkip = "skip ";
  if (command == "dump") return show_log(doing.effects());
  if (command == "kill") return doing.effects().crash(agent::Crash::AtOnce);
  const auto slot =
      base::numbers::whole<Slot>(command.substr(std::min(kSkip.size(), command.size())));
  if (command.starts_with(kSkip) && slot) return member_.leave_out(*slot, doing);
  doing.effects().note(base::Severity::Warning, "unknown command: " + wire::excerpt(command));
}

void Replica::apply(Slot slot, const Command& command, Doing& doing) {
  if (compactor_) compactor_->applied(slot, command);
  if (!servant_ && command == kNoOp) log_ += "hole\n";
  for (ClientRequest& each : requests_of(command)) {
    if (servant_)
      servant_->add(slot, std::move(each), doing.effects());
    else
      commit(each, doing);
  }
}

void Replica::commit(const ClientRequest& request, Doing& doing) {
  ClientRequest& last = last_[request.client];
  if (request.number > last.number) {  // otherwise it has an earlier slot as well
    last = request;
    log_ += fmt::format("{}, {} : '{}'\n", request.client, request.number, request.text);
  }
  if (const auto asked = asked_.find(request.client); asked != asked_.end())
    answer(request, outcome_of(asked->second), doing);
}

std::string Replica::outcome_of(const ClientRequest& request) {
  const ClientRequest& last = last_[request.client];
  const bool is_other = request.number == last.number && request.text != last.text;
  return request.number == 0 || is_other
             ? fmt::format("last {} {}", request.client, last.number)
             : fmt::format("committed {} {}", request.client, request.number);
}

void Replica::answer(const ClientRequest& request, std::string_view text, Doing& doing) {
  const auto asked = asked_.find(request.client);
  if (asked == asked_.end() || asked->second.number != request.number) return;
  if (request.number == 0 && request.text != asked->second.text)
    return doing.count_state("query of an earlier incarnation ignored");
  if (member_.behind()) doing.count_state("answered while catching up");
  doing.effects().send(route_to(request.client), text);
  asked_.erase(asked);
}

void Replica::show_log(agent::Effects& effects) const {
  effects.reply(agent::kTerminal, {base::Bytes::of(std::string(log_))});
}

}  // namespace ovid::paxos
