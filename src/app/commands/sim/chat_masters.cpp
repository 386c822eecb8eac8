#include "app/commands/sim/chat_masters.hpp"

#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "labs/paxos/chat_history.hpp"
#include "labs/paxos/lab_node.hpp"
#include "verify/sim/network/seeded_random.hpp"
#include "verify/sim/service/clients/scripted.hpp"
#include "verify/sim/service/judged.hpp"

namespace ovid::app {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kChatPauseMax = 200ms;
/// A master's message is one of the last so many of its node with this chance, sent again.
constexpr std::uint64_t kAgainOneIn = 10;
constexpr std::uint64_t kGetOneIn = 6;
constexpr std::uint64_t kCrashOneIn = 60;

/// What a master says to one process of a node. Nobody else uses the same message ids.
class ChatMaster {
 public:
  ChatMaster(const sim::Birth& birth, bool crashes, std::uint64_t seed)
      : crashes_(crashes),
        first_(1'000'000 * birth.node.value + 10'000 * birth.life),
        random_(seed ^ (std::uint64_t{birth.node.value} << 32) ^
                static_cast<std::uint64_t>(birth.life)) {}

  std::string next() {
    if (random_.chance(1, kGetOneIn)) return "get";
    if (crashes_ && random_.chance(1, kCrashOneIn)) return crash();
    if (count_ == 0 || !random_.chance(1, kAgainOneIn)) ++count_;
    return fmt::format("msg {0} t{0}", first_ + count_);
  }

 private:
  std::string crash() {
    const std::vector<std::string> verbs{"crashP1a",      "crashP2a",      "crashDecision",
                                         "crashAfterP1b", "crashAfterP2b", "crash"};
    const std::size_t verb = random_.below(verbs.size());
    std::string line = verbs[verb];
    for (int id = 0; verb < 3 && id < 2; ++id)
      if (random_.chance(1, 2)) line += fmt::format(" {}", id);
    return line;
  }

  const bool crashes_;
  const int first_;
  int count_ = 0;
  sim::SeededRandom random_;
};

}  // namespace

sim::Cast chats(bool crashes, std::uint64_t seed) {
  const auto history = std::make_shared<paxos::ChatHistory>();
  return {
      [=](const sim::Birth& birth) {
        const auto promises = std::make_shared<paxos::ChatPromises>(history);
        const auto master = std::make_shared<ChatMaster>(birth, crashes, seed);
        auto node = std::make_unique<box::Judged>(std::make_unique<paxos::LabNode>(),
                                                  config::PhysicalId{birth.node.value}, promises);
        return node::alone(
            "paxos",
            std::make_unique<box::Scripted>(
                std::move(node), [master] { return master->next(); }, kChatPauseMax, birth.control,
                [] { return "get"; }),  // so that the end of all logs can be compared
            std::make_unique<box::Judgement>(promises));
      },
      [history] { return history->judge(); }, true};
}

}  // namespace ovid::app
