#pragma once

// What a node announces about itself in the optional second record of a greeting:
//
//   msg <sender> terms *(" " name "=" value)
//
// A reader skips names that it does not know. docs/internals/wire.md lists the names.

#include <bitset>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "core/base/error.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::wire {

/// Terms::message_bytes_max of a node that announces no terms.
inline constexpr std::size_t kUnannouncedMessageBytesMax = std::size_t{1} << 20;
inline constexpr std::chrono::milliseconds kAnnouncedSilenceMax = std::chrono::minutes(1);

struct Terms {
  std::chrono::milliseconds silence{};
  std::uint64_t message_bytes_max = kUnannouncedMessageBytesMax;
  /// The sender's "host:port". Only the members of an open mesh have one, and the next field.
  std::string address{};
  std::bitset<base::kNodesMax> up{};  ///< The peers with which the sender has a session.
  bool is_closing = false;
  /// The number of the sender's last record in the session. It makes the greeting a farewell.
  std::optional<std::uint64_t> last_record{};
  bool operator==(const Terms&) const = default;
};

/// Returns why nodes with these values of `message_bytes_max` cannot connect, if they cannot.
base::Error conflict_of_limits(std::uint64_t own, std::uint64_t peer);

/// Returns the contents of the record.
std::string encode(const Terms& terms);
std::optional<Terms> decode_terms(std::string_view contents);

}  // namespace ovid::wire
