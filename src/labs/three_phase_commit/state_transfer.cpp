#include "labs/three_phase_commit/state_transfer.hpp"

#include <cstddef>
#include <utility>

namespace ovid::three_phase_commit {
namespace {

/// A message is sent when it has so many bytes of songs. One song more fits into it in any case.
constexpr std::size_t kSongsBytes = std::size_t{32} << 10;

}  // namespace

void send_state(const Journal& journal, base::NodeId to, agent::Effects& effects) {
  const Playlist::Songs& all = journal.playlist().songs();
  send(to, State{journal.last(), all.size()}, effects);
  Songs part;
  std::size_t bytes = 0;
  for (const auto& [song, url] : all) {
    if (bytes + song.size() + url.size() > kSongsBytes && !part.songs.empty()) {
      send(to, std::exchange(part, {}), effects);
      bytes = 0;
    }
    part.songs.emplace_back(song, url);
    bytes += song.size() + url.size();
  }
  if (!part.songs.empty()) send(to, part, effects);
}

void IncomingState::begin(const State& state) {
  state_ = state;
  playlist_ = {};
}

void IncomingState::add(const Songs& songs) {
  for (const auto& [song, url] : songs.songs) playlist_.apply({song, url});
}

bool IncomingState::finish(Journal& journal, agent::Effects& effects) {
  if (!state_ || playlist_.songs().size() < state_->songs) return false;
  journal.adopt(state_->last, std::exchange(playlist_, {}), effects);
  state_.reset();
  return true;
}

}  // namespace ovid::three_phase_commit
