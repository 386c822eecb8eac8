#include "labs/three_phase_commit/playlist.hpp"

namespace ovid::three_phase_commit {

void Playlist::apply(const Operation& operation) {
  if (const auto old = songs_.find(operation.song); old != songs_.end()) {
    bytes_ -= old->first.size() + old->second.size();
    songs_.erase(old);
  }
  if (!operation.url) return;
  songs_.emplace(operation.song, *operation.url);
  bytes_ += operation.song.size() + operation.url->size();
}

std::optional<std::string_view> Playlist::url_of(std::string_view song) const {
  const auto found = songs_.find(song);
  if (found == songs_.end()) return std::nullopt;
  return found->second;
}

}  // namespace ovid::three_phase_commit
