#pragma once

// Why a step has failed, or what is wrong with an agent or a replica. Code branches on the cause;
// the text beside it is for people.

#include <cstdint>
#include <string>
#include <string_view>

namespace ovid::cluster {

enum class Cause : std::uint8_t {
  None,
  Other,        ///< nothing depends on which, such as an exception or non-determinism
  HeldBack,     ///< the box has refused to run the agent; see Quarantine
  CannotStart,  ///< the agent's Start has failed or was refused
  Switching,    ///< the agent is stopped between two versions
};

struct Problem {
  Cause cause = Cause::None;
  std::string text{};
};

// How the texts of these causes begin. Data and peers of levels 1 and 2 have only the text, so
// these never change.
inline constexpr const char* kHeldBack = "is held back on box ";
inline constexpr const char* kCannotStart = "cannot start: ";
inline constexpr const char* kSwitching = "is switching to version ";

/// The cause of a decoded record. A program of level 1 or 2 writes only the text.
inline Cause decoded_cause(Cause written, std::string_view text) {
  if (written != Cause::None || text.empty()) return written;
  if (text.starts_with(kHeldBack)) return Cause::HeldBack;
  if (text.starts_with(kCannotStart)) return Cause::CannotStart;
  if (text.starts_with(kSwitching)) return Cause::Switching;
  return Cause::Other;
}

}  // namespace ovid::cluster
