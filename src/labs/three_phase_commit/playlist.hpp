#pragma once
// The playlist: songs and their urls.

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "labs/three_phase_commit/transaction.hpp"

namespace ovid::three_phase_commit {

class Playlist {
 public:
  using Songs = std::map<std::string, std::string, std::less<>>;  // urls by song

  void apply(const Operation& operation);
  std::optional<std::string_view> url_of(std::string_view song) const;
  const Songs& songs() const { return songs_; }
  /// Of all songs and urls.
  std::size_t bytes() const { return bytes_; }
  bool operator==(const Playlist&) const = default;

 private:
  Songs songs_;
  std::size_t bytes_ = 0;
};

}  // namespace ovid::three_phase_commit
