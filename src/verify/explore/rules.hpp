#pragma once

// The transition system: which moves a state allows, and what they do. An Execution runs it on live
// agents, and the exhaustive search on the ids of their memoized states (transitions.hpp).

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <deque>
#include <limits>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "replication/cluster/machine/channels.hpp"
#include "verify/explore/application/story_states.hpp"
#include "verify/explore/process.hpp"
#include "verify/explore/schedule.hpp"

namespace ovid::explore {

inline constexpr std::uint32_t kUnbounded = std::numeric_limits<std::uint32_t>::max();

/// The maximum number of moves of each kind in a schedule.
struct Bounds {
  std::uint32_t calls = kUnbounded;
  std::uint32_t timers = kUnbounded;
  std::uint32_t restarts = kUnbounded;
  std::uint32_t disconnects = kUnbounded;
  std::uint32_t crashes = 0;
  std::uint32_t jumps = kUnbounded;  ///< of the clock
};

using MessageId = std::uint32_t;

/// A message between two agents, or a caller's request.
struct Message {
  Index channel = kNone;  ///< kNone for a request
  std::uint16_t port = 0;
  std::string text{};

  auto operator<=>(const Message&) const = default;
};

/// What the sender of a channel knows of its session with the receiver (cluster::Channels). The two
/// sides learn at different times that a session begins or ends.
enum class Link : std::uint8_t {
  Down,
  Invited,  ///< down, but it can join a session that the peer has begun
  Up,
  /// Up, but the peer has left the session. What it sends is lost, unless the peer is Invited.
  Stale,
};

struct State {
  struct Caller {
    std::uint32_t calls = 0;
    std::uint32_t port = 0;      ///< of the call for which it waits; 0 if there is none
    std::uint32_t progress = 0;  ///< in its story, as StoryStates numbers it
  };

  std::vector<std::uint32_t> agents{};  ///< Only Transitions uses this and the next three.
  std::vector<std::uint32_t> parts{};   ///< see application/entity_parts.hpp
  std::uint32_t checks = 0;
  std::uint32_t memory = 0;
  bool started = false;
  bool is_old = false;  ///< The applications still run their previous code, and no check runs.
  Bounds left{};
  base::Duration now{};
  std::vector<Link> links{};  ///< by channel
  std::vector<Caller> callers{};
  /// Ordered network: by channel, then oldest first. Unreliable network: a sorted set, from which a
  /// delivery removes nothing.
  std::vector<MessageId> messages{};
  std::vector<Index> crashed{};  ///< the permanently crashed agents, sorted

  bool has_crashed(Index agent) const { return std::ranges::binary_search(crashed, agent); }
  bool all_links_up() const {
    return links.empty() || (links.front() == Link::Up &&
                             std::memcmp(links.data(), links.data() + 1, links.size() - 1) == 0);
  }
};

struct Move {
  Action action = Action::Start;
  Index subject = 0;  ///< the message, caller, agent or channel
  /// Its position among the agent's timers. For a call, 0 stands for the workload's next request,
  /// and other numbers count Handlers::default_calls() from 1. For a wait, it is the seconds.
  std::uint32_t timer = 0;
  std::uint32_t choices = 0;  ///< in a search, the id of a combination of choices
};

class Rules {
 public:
  Rules(const Rules&) = delete;
  virtual ~Rules() = default;

  const Model& model() const { return model_; }
  const Message& message(MessageId id) const { return messages_[id]; }
  /// Returns message(id).channel, from a denser array.
  Index channel_of(MessageId id) const { return channels_[id]; }
  /// The id that the next message gets.
  MessageId next_message() const { return static_cast<MessageId>(channels_.size()); }
  /// Returns the choices that the agents made in the last move.
  const Choices& choices() const { return choices_; }
  /// Returns the length of a caller's story or workload, or nullopt if a workload seems endless.
  std::optional<std::uint32_t> calls_of(Index caller, bool is_old);

 protected:
  struct Input {
    enum class Kind : std::uint8_t { Start, Message, Timer, Reach, Stop, Upgrade };
    Kind kind = Kind::Start;
    std::uint32_t subject = 0;  ///< the message, the position of the timer, or the route
    std::uint32_t reached = 0;
  };
  /// What a step does outside its agent.
  struct Output {
    struct Send {
      std::vector<MessageId> copies{};  ///< one for each target of the route
      std::int64_t turn = -1;           ///< of agent::OneOf; negative: all copies
    };
    std::vector<Send> sends{};
    std::vector<std::uint32_t> replies{};  ///< the ports of calls
    bool crashed = false;
    std::string reply{};  ///< the text of an application's reply
  };
  /// This pseudo-port marks a line typed at the terminal.
  static constexpr std::uint16_t kTerminalPort = 1;

  Rules(const Model& model, std::uint64_t seed);

  State initial_state(const Bounds& bounds) const;
  /// Appends the enabled moves, except losses and the calls of callers that still await a reply.
  /// With `all_calls`, a default workload offers each of its requests instead of a random one.
  void add_moves(const State& state, std::vector<Move>& moves, bool all_calls = true);
  bool allows(const State& state, const Move& move);
  /// Applies an allowed move. If `request` is given, a call sends it instead of the workload's.
  void apply(State& state, const Move& move, const std::string* request = nullptr);
  /// Returns null if the workload has ended.
  const std::string* request_of(const State& state, const Move& call);
  /// Converts the move to a step of a schedule, with the raw text of its message.
  Step step_of(const State& state, const Move& move);

  Performed perform(Process& process, const Input& input, base::Duration now,
                    Choices& choices) const;
  Output output_of(const Performed& performed);
  /// Stores the message under the next id, and returns that id.
  MessageId store(Message message);

  /// Steps an agent and runs the checks. The output is valid until the next call. It is null after
  /// a violation, and may be null if it is empty.
  virtual const Output* run(State& state, Index agent, const Input& input) = 0;
  /// Returns one of the agent's Process::timers(), or null past the last one.
  virtual const Timer* timer(const State& state, Index agent, std::uint32_t position) const = 0;
  virtual MessageId add_message(Message message) = 0;
  /// Announces that a message has entered the network, or was lost at once.
  virtual void sent(MessageId /*id*/, bool /*lost*/) {}

  const Model& model_;
  const std::uint64_t seed_;
  std::deque<Message> messages_;
  Choices choices_;         ///< The subclass calls begin() before each move.
  bool keeps_time_ = true;  ///< If false, the clock stands still.
  bool follows_ = false;    ///< Model::followed replaces the workloads.

 private:
  Workloads& workloads();
  /// Returns null unless the caller follows a story.
  StoryStates* story_of(Index caller, bool is_old);
  /// Returns what run() has returned, or null if the agent has crashed.
  const Output* step(State& state, Index agent, const Input& input);
  void send(State& state, MessageId id);
  bool may_wait(const State& state, base::Duration time) const;
  void call(State& state, const Move& move, std::string request);
  void upgrade(State& state);
  void start(State& state, bool connected);
  void restart(State& state, Index agent);
  void crash(State& state, Index agent);
  void connect(State& state, Index channel);
  void leave_session(State& state, Index channel);
  /// Warns if these messages would overflow a channel of a real box. The model still delivers them.
  void check_unacknowledged(const std::vector<MessageId>& unacknowledged) const;
  void warn_of_discard(Index channel, cluster::Discard::Limit limit) const;
  void drop_messages(State& state, Index channel) const;
  /// Delivers a Reach event for each route that uses this channel, or for each route with a
  /// reachable target if the channel is kNone.
  void report_reach(State& state, Index agent, Index channel);

  std::map<std::pair<Index, bool>, StoryStates> stories_;  // as story_of() creates them
  std::vector<Index> channels_;                            // by message
  int crashes_ = 0;                                        // in the current move

 protected:
  std::optional<Workloads> workloads_;  ///< created on first use, after the checkers
  bool crashes_forever_ = false;        ///< An agent is in a crash loop within one move.
};

}  // namespace ovid::explore
