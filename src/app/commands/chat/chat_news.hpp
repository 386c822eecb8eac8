#pragma once
// What happens in a chat, on its way from the node's thread to the person's.

#include <chrono>
#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "ovid/base/end_cause.hpp"
#include "ovid/base/ids.hpp"
#include "runtime/server/terminal/mailbox.hpp"

namespace ovid::app {

struct Came {
  base::NodeId who;
  bool operator==(const Came&) const = default;
};
struct Left {
  base::NodeId who;
  base::EndCause cause = base::EndCause::Silent;
  bool operator==(const Left&) const = default;
};
struct Said {
  base::NodeId who;
  std::string text;
  bool typed = false;  ///< The text is from this chat's input, not from a peer or a client.
  bool operator==(const Said&) const = default;
};
/// A text of this node, once each of the others has got it or cannot get it any more.
struct Settled {
  std::string text;
  std::vector<base::NodeId> absent{};  ///< they were not there, and have not got it
  std::vector<base::NodeId> unsure{};  ///< they left before they had confirmed it
  bool typed = false;
  bool operator==(const Settled&) const = default;
};
/// Some of the others have not been there for a while.
struct Missed {
  bool operator==(const Missed&) const = default;
};
/// An attempt to connect to a peer has had another outcome than the previous one.
struct Dialed {
  enum class Outcome : std::uint8_t { Pending, Refused, Unreachable, Lost, Connected };
  base::NodeId who;
  Outcome outcome = Outcome::Pending;
  bool operator==(const Dialed&) const = default;
};
/// The node has noticed a problem that may keep peers out, such as another grid or a wrong key.
struct Warned {
  std::string text;
  bool operator==(const Warned&) const = default;
};
using News = std::variant<Came, Left, Said, Settled, Missed, Dialed, Warned>;

struct TimedNews {
  std::chrono::system_clock::time_point at;
  News news;
};

using NewsQueue = Mailbox<TimedNews>;
/// Something that has just happened. News of typed texts is never lost, because Person waits for
/// it.
void post(NewsQueue& queue, News news);

}  // namespace ovid::app
