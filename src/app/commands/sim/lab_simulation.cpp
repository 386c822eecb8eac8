#include "app/commands/sim/lab_simulation.hpp"

#include <algorithm>
#include <chrono>
#include <memory>

#include "app/commands/sim/chat_masters.hpp"
#include "app/commands/sim/playlist_masters.hpp"
#include "labs/paxos/lab_node.hpp"
#include "labs/three_phase_commit/process.hpp"

namespace ovid::app {
namespace {

/// The masters of Lab 2 are silent for so long at the end, or for a third of a short run: proposers
/// that hinder each other need some time.
constexpr base::Duration kChatSilentEnd = std::chrono::seconds(10);

void choose_chats(sim::CampaignOptions& campaign) {
  campaign.cast = [crashes = sim::may_crash(campaign.faults)](std::uint64_t seed, const auto&) {
    return chats(crashes, seed);
  };
  campaign.make_agents = [](const sim::Birth&) {
    return node::alone("paxos", std::make_unique<paxos::LabNode>());
  };
  campaign.silent_end = std::min(kChatSilentEnd, campaign.length / 3);
}

}  // namespace

void choose_lab(Lab lab, sim::CampaignOptions& campaign) {
  if (lab == Lab::None) return;
  if (lab == Lab::Paxos) return choose_chats(campaign);
  campaign.cast = [crashes = sim::may_crash(campaign.faults)](std::uint64_t seed, const auto&) {
    return playlists(crashes, seed);
  };
  // A scenario says itself what the masters ask for.
  campaign.make_agents = [](const sim::Birth&) {
    return node::alone("three-phase-commit", std::make_unique<three_phase_commit::Process>());
  };
  campaign.broadcasts_per_s = 0;
  campaign.draw = false;
  campaign.may_last = true;
}

}  // namespace ovid::app
