#include "replication/cluster/replica/read_queue.hpp"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <span>

#include "core/base/check.hpp"
#include "replication/cluster/layout/codec.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kReadResultBytes = std::size_t{1} << 20;
/// With the lag of the group's time, no key is served a second after its deadline.
constexpr base::Duration kExpiryDelayMax = std::chrono::milliseconds(500);

}  // namespace

void ReadQueue::add(BoxNumber from, const Reads& reads, std::string_view message) {
  // A box waits only for its latest batch.
  std::erase_if(waiting_, [&](const Waiting& each) { return !each.on_image && each.from == from; });
  if (!reads.calls.empty())
    waiting_.push_back(
        {asked_.round + 1, reads.calls.back().routed, from, reads.batch, std::string(message)});
}

std::size_t ReadQueue::batches() const {
  return static_cast<std::size_t>(
      std::ranges::count_if(waiting_, [](const Waiting& each) { return !each.on_image; }));
}

void ReadQueue::confirm(BoxNumber voter, const Confirm& reply) {
  if (reply.ballot != asked_.ballot || reply.round != asked_.round) return;
  confirming_.insert(voter);
  if (2 * confirming_.size() > applier_.position().voters.size()) confirmed_ = reply.round;
}

void ReadQueue::tick() const {
  if (applier_.executor().instance().is_waiting())
    for (const Waiting& each : waiting_)
      if (!each.on_image) box_.post_results(each.from, ReadResults{asked_.group, each.batch});
  if (confirmed_ == asked_.round) return;
  for (const auto& [box, id] : applier_.position().voters)
    if (!confirming_.contains(box)) box_.post(box, tagged(asked_));
}

void ReadQueue::expect_expiry(const Fire& fire) {
  expiry_ = {fire.serial, box_.now() + kExpiryDelayMax};
}

bool ReadQueue::awaits_timers() const {
  const bool is_overdue = box_.latest.move && box_.now() >= expiry_.overdue_at;
  const std::uint64_t awaited = std::max(timers_awaited_, is_overdue ? expiry_.serial : 0);
  return awaited > 0 &&
         std::ranges::any_of(applier_.machine().state().timers,
                             [&](const auto& each) { return each.second.serial <= awaited; });
}

bool ReadQueue::serve() {
  base::check(asked_.round - confirmed_ <= 1, "at most one round is open");
  if (!waiting_.empty() && waiting_.back().round > asked_.round && confirmed_ == asked_.round) {
    ++asked_.round;
    confirming_.clear();
    confirm(box_.self, asked_);
    for (const auto& [box, id] : applier_.position().voters)
      if (box != box_.self) box_.post(box, tagged(asked_));
  }
  const Machine& machine = applier_.machine();
  while (!waiting_.empty() && waiting_.front().round <= confirmed_) {
    if (applier_.executor().is_ahead()) return false;
    const Phase phase = machine.state().phase;
    if (phase != Phase::Stopped && (phase != Phase::Running || !applier_.warm())) break;
    // A keyed agent of the next version is warm before its switch is applied.
    if (phase == Phase::Running && !applier_.has_logged_version()) break;
    if (waiting_.front().routed > applier_.configured()) break;
    if (machine.state().level < box_.latest.level) break;
    // A group that nobody could lead is replaced once its voters have stored the fence.
    if (box_.latest.groups.at(asked_.group).fenced && !machine.wiring().plan.fenced) break;
    if (awaits_timers()) break;
    if (!waiting_.front().on_image && !answer(waiting_.front())) break;
    const OnImage on_image = std::move(waiting_.front().on_image);
    waiting_.pop_front();
    if (on_image) on_image(applier_.streamed_image());
  }
  return true;
}

void ReadQueue::cancel() {
  for (const Waiting& each : std::exchange(waiting_, {}))
    if (each.on_image) each.on_image(std::nullopt);
}

bool ReadQueue::answer(const Waiting& batch) {
  const auto reads = std::get<Reads>(decode_stored<Message>(batch.message));
  ReadResults done{reads.group, reads.batch};
  std::size_t bytes = 0;
  const base::Duration cost_max = box_.turn_cost + kStepsCostMax;
  done.results.reserve(reads.calls.size());
  applier_.executor().expect_calls(reads.calls);
  for (const Request& call : reads.calls) {
    applier_.executor().instance().prefetch(std::span(reads.calls).subspan(done.results.size()));
    auto result = read(batch.from, call);
    if (!result) break;
    bytes += done.results.emplace_back(call.number, *std::move(result)).second.text.size();
    if (bytes > kReadResultBytes || box_.turn_cost >= cost_max || !applier_.warm()) break;
  }
  applier_.executor().expect_calls({});
  if (done.results.empty()) return false;
  for (auto& [number, result] : done.results) box_.park_if_large(batch.from, result);
  box_.post_results(batch.from, std::move(done));
  return true;
}

std::optional<Result> ReadQueue::read(BoxNumber from, const Request& call) {
  Executor& executor = applier_.executor();
  const Machine& machine = applier_.machine();
  if (auto refusal = machine.refusal(call)) return refusal;
  base::check(applier_.warm() && !executor.is_ahead(), "a read sees only committed steps");
  agent::Port port{agent::kFirstCallPort};
  while (machine.wiring().reserved_ports.contains(port.value)) ++port.value;
  const Input input = agent::Delivery{port, call.text};
  Step step = executor.step_agent(input, machine, true);
  if (step.asked_time) {  // only the log may show what time has caused
    asked_time_ = true;
    box_.count_state("read sent through the log for the time");
    return Result{Outcome::NeedsLog};
  }
  // The log of a paused group would refuse the read. No write can overtake it there.
  if (step.end == Step::End::Postponed)
    return applier_.plan().paused ? std::nullopt : std::optional(Result{Outcome::NeedsLog});
  // A failed query of an application is a normal step, so its traceback is in these notes alone.
  for (const Operation& each : step.operations)
    if (each.kind == Operation::Kind::Note && machine.is_keyed())
      applier_.note(static_cast<base::Severity>(each.id), each.note_text(), each.note_fields());
  std::erase_if(step.operations,
                [](const Operation& each) { return each.kind == Operation::Kind::Note; });
  const bool replies = step.operations.size() == 1 &&
                       step.operations[0].kind == Operation::Kind::Send &&
                       step.operations[0].id == port.value;
  if (step.end != Step::End::Failure && (!replies || step.end != Step::End::Normal))
    step = Step::failed(Cause::Other, "must reply to a read-only call, and do nothing else");
  if (box_.settings.observer) box_.settings.observer->stepped(machine, input, step, true);
  if (Tracer* tracer = executor.tracer())
    tracer->read(machine, executor.instance().agent(), from, input, step);
  failures_.record(FailureStreaks::Source::Read, step);
  ++metrics_.reads;
  if (step.end == Step::End::Normal)
    return Result{Outcome::Replied, std::move(step.operations[0].text)};
  ++metrics_.failed_steps;
  executor.read_failed();
  return Result{Outcome::NotExecuted, applier_.plan().agent + " " + step.failure};
}

}  // namespace ovid::cluster
