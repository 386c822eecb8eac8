#include "verify/explore/rounds.hpp"

#include <algorithm>
#include <array>
#include <vector>

#include "verify/explore/application/settling.hpp"
#include "verify/explore/random.hpp"

namespace ovid::explore {
namespace {

constexpr std::size_t kHeldMax = 12;
constexpr int kRoundStepsMax = 40;
constexpr int kIdleRoundsMax = 20;

class Rounds : Random {
 public:
  Rounds(Execution& execution, std::uint64_t seed)
      : Random(seed),
        execution_(execution),
        model_(execution.model()),
        state_(execution.state()),
        group_(model_.agents.size()) {}

  void run(const std::function<bool()>& should_continue) {
    execution_.seed_choices(next());
    execution_.make({Action::Start});
    if (first_ == 0) {  // The agents have just started; deliver their first messages.
      draw_group();
      deliver();
    }
    for (int idle = 0; idle < kIdleRoundsMax && !execution_.violation() && should_continue();) {
      if (is_overloaded(execution_)) return;
      if (chance(0.7)) actor_ = below(model_.agents.size());
      first_ = execution_.next_message();
      idle = trigger() ? 0 : idle + 1;
      if (idle == 0) deliver();
      while (state_.messages.size() > kHeldMax &&
             execution_.make({Action::Lose, state_.messages.front()}))
        continue;
    }
  }

 private:
  const Channel& channel_of(MessageId id) const {
    return model_.channels[execution_.channel_of(id)];
  }
  /// Counts the messages in flight whose id is at least `first`.
  auto messages_since(MessageId first) const {
    return std::ranges::count_if(state_.messages,
                                 [first](MessageId each) { return each >= first; });
  }

  bool trigger() {
    const std::size_t timers = execution_.process(actor_).timers().size();
    const std::vector<Index>& channels = model_.agents[actor_].channels;
    const std::size_t kind = weighted(std::array{
        timers > 0 ? 1.0 : 0, model_.callers.empty() || execution_.are_calls_idle() ? 0 : call_,
        state_.messages.empty() ? 0 : release_, channels.empty() ? 0 : disconnect_, restart_});
    if (kind == 4) return restart(actor_);
    const bool has_acted = (kind == 0 && take_pending(below(timers))) || (kind == 1 && call()) ||
                           (kind == 2 && release()) ||
                           (kind == 3 && execution_.make({Action::Disconnect, any(channels)}));
    draw_group();
    if (messages_since(first_) > 0 && chance(restart_after_send_)) restart(actor_);
    return has_acted;
  }

  bool take_pending(Index position) {
    return execution_.make(
        {execution_.process(actor_).timers()[position].action, actor_, position});
  }

  /// Calls one agent after another, until one of them sends a message.
  bool call() {
    bool has_called = false;
    for (std::size_t tried = 0; tried < model_.agents.size(); ++tried) {
      const std::vector<Index>& callers = model_.agents[actor_].callers;
      has_called |= !callers.empty() && execution_.make({Action::Call, any(callers)});
      if (messages_since(first_) > 0) break;
      actor_ = static_cast<Index>((actor_ + 1) % model_.agents.size());
    }
    return has_called;
  }

  /// Delivers one held message, or all of its channel. Prefers one whose sender has restarted.
  bool release() {
    const std::vector<MessageId> held = state_.messages;
    MessageId chosen = any(held);
    for (int i = 0; i < 3 && !execution_.is_orphan(chosen); ++i) chosen = any(held);
    actor_ = channel_of(chosen).to;
    if (chance(0.3) && execution_.make({Action::Deliver, chosen})) return true;
    bool has_delivered = false;
    for (const MessageId id : held)
      if (execution_.channel_of(id) == execution_.channel_of(chosen))
        has_delivered |= execution_.make({Action::Deliver, id});
    return has_delivered;
  }

  /// Restarts or crashes the agent. A restart holds back all messages in flight and begins a new
  /// round, in which the agent recovers.
  bool restart(Index agent) {
    const MessageId first = execution_.next_message();
    if (state_.left.crashes > 0 && chance(0.3)) return execution_.make({Action::Crash, agent});
    if (!execution_.make({Action::Restart, agent})) return false;
    actor_ = agent;
    first_ = first;
    const bool lost_all_sends = execution_.next_message() > first && messages_since(first) == 0;
    draw_group();
    if (chance(0.9)) group_.assign(group_.size(), true);
    reconnect();
    const std::vector<Timer>& timers = execution_.process(agent).timers();
    if (lost_all_sends)
      execution_.make(
          {Action::Timer, agent,
           static_cast<Index>(std::ranges::min_element(timers, {}, &Timer::due) - timers.begin())});
    return true;
  }

  void draw_group() {
    const std::array<std::size_t, 3> sizes{1, group_.size() / 2 + 1, group_.size()};
    draw_group(actor_, sizes.at(weighted(std::array{30.0, 55.0, 15.0})));
  }

  void draw_group(Index member, std::size_t size) {
    group_.assign(group_.size(), false);
    group_[member] = true;
    while (static_cast<std::size_t>(std::ranges::count(group_, true)) < size)
      group_[below(group_.size())] = true;
  }

  void reconnect() {
    for (const Action action : {Action::Disconnect, Action::Connect})
      for (Index i = 0; i < state_.links.size(); ++i)
        if (state_.links[i] != Link::Up && group_[model_.channels[i].from] &&
            group_[model_.channels[i].to])
          execution_.make({action, i});
  }

  /// Returns this round's oldest message within the group, or one that must arrive before it.
  MessageId next_delivery() const {
    MessageId oldest = kNone;
    for (const MessageId id : state_.messages)
      if (id >= first_ && group_[channel_of(id).from] && group_[channel_of(id).to])
        oldest = std::min(oldest, id);
    if (oldest == kNone || model_.network == sim::Delivery::Unreliable) return oldest;
    return *std::ranges::find(state_.messages, execution_.channel_of(oldest),
                              [this](MessageId each) { return execution_.channel_of(each); });
  }

  void deliver() {
    reconnect();
    for (int step = 0; step < kRoundStepsMax && !chance(early_end_); ++step) {
      const MessageId id = next_delivery();
      const MessageId first_sent = execution_.next_message();
      if (!execution_.make({Action::Deliver, id})) return;
      const Index receiver = channel_of(id).to;
      const auto sent = messages_since(first_sent);
      if (sent > 0 && chance(restart_after_send_ / 8)) {
        restart(receiver);
      } else if (sent > 1 && chance(0.35)) {
        first_ = first_sent;
        draw_group(receiver, group_.size() / 2 + 1);
      }
    }
  }

  Execution& execution_;
  const Model& model_;
  const State& state_;

  // These weights choose what triggers a round; a timer has weight 1.
  const double call_ = log_uniform(0.3, 2);
  const double release_ = chance(0.75) ? log_uniform(0.5, 2) : 0;
  const double restart_ = fault_rate(0.05, 0.5);
  const double disconnect_ = model_.network == sim::Delivery::Ordered ? fault_rate(0.1, 1) : 0;
  // Probabilities.
  const double early_end_ = fault_rate(0.03, 0.4);           // before each delivery
  const double restart_after_send_ = fault_rate(0.25, 0.7);  // after a trigger that sends

  Index actor_ = below(model_.agents.size());
  std::vector<bool> group_;                      // by agent
  MessageId first_ = execution_.next_message();  // older messages are held
};

}  // namespace

void take_rounds(Execution& execution, std::uint64_t seed,
                 const std::function<bool()>& should_continue) {
  Rounds(execution, seed).run(should_continue);
}

}  // namespace ovid::explore
