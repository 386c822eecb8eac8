#include "app/commands/sim/playlist_masters.hpp"

#include <array>
#include <memory>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "labs/three_phase_commit/agreement.hpp"
#include "labs/three_phase_commit/process.hpp"
#include "verify/sim/network/seeded_random.hpp"
#include "verify/sim/service/clients/scripted.hpp"
#include "verify/sim/service/judged.hpp"

namespace ovid::app {
namespace {

using namespace std::chrono_literals;

/// Between two lines of a master. It waits for an answer up to 20 times as long.
constexpr base::Duration kLinePauseMax = 15ms;

/// The master of one process of Lab 1.
class PlaylistMaster {
 public:
  PlaylistMaster(const sim::Birth& birth, bool crashes, std::uint64_t seed)
      : crashes_(crashes),
        first_(birth.life == 1),
        random_(seed ^ (std::uint64_t{birth.node.value} << 32) ^
                static_cast<std::uint64_t>(birth.life) << 48) {}

  std::string next() {
    const std::string song(1, static_cast<char>('a' + random_.below(4)));
    // At first there is no crash: who has never met anybody begins anew, by the lab's rules.
    constexpr std::uint64_t kHarmless = 80;
    constexpr std::uint64_t kCrashes = 86;
    constexpr int kFirstLines = 20;
    const bool is_harmless = first_ && ++lines_ < kFirstLines;
    const std::uint64_t choice = random_.below(is_harmless ? kHarmless : crashes_ ? 100 : kCrashes);
    if (choice < 40) return fmt::format("add {} {}", song, random_.below(10'000));
    if (choice < 50) return "delete " + song;
    if (choice < kHarmless) return "get " + song;
    if (choice < 84) return "vote NO";
    if (choice < kCrashes) return "settled";
    if (choice < 88) return "crash";
    return armed_crash();
  }

 private:
  std::string armed_crash() {
    constexpr std::array kCrashes{"crashBeforeVote", "crashAfterVote",        "crashAfterAck",
                                  "crashVoteREQ",    "crashPartialPreCommit", "crashPartialCommit"};
    std::string line = kCrashes[random_.below(kCrashes.size())];
    for (int id = 0; id < 5; ++id)
      if (random_.chance(1, 3)) line += fmt::format(" {}", id);
    return line;
  }

  const bool crashes_;
  const bool first_;
  int lines_ = 0;
  sim::SeededRandom random_;
};

}  // namespace

sim::Cast playlists(bool crashes, std::uint64_t seed) {
  const auto all = std::make_shared<three_phase_commit::Agreement>();
  return {[all, crashes, seed](const sim::Birth& birth) {
            const auto master = std::make_shared<PlaylistMaster>(birth, crashes, seed);
            const std::shared_ptr<agent::Promises> promises =
                three_phase_commit::Agreement::of(all, birth.node);
            auto process =
                std::make_unique<box::Judged>(std::make_unique<three_phase_commit::Process>(),
                                              config::PhysicalId{birth.node.value}, promises);
            return node::alone("three-phase-commit",
                               std::make_unique<box::Scripted>(
                                   std::move(process), [master] { return master->next(); },
                                   kLinePauseMax, birth.control),
                               std::make_unique<box::Judgement>(promises));
          },
          [all] { return all->judge(); }};
}

}  // namespace ovid::app
