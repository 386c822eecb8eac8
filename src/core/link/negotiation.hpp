#pragma once

// The terms (wire/terms.hpp) of one link. They add a step to the handshake:
//
//   1. Every greeting says with a mark that its sender reads terms.
//   2. A node sends its terms to a peer whose greeting had the mark. It echoes that peer's offer
//      only once it has the peer's terms, and they fit its own. So both sides have accepted the
//      terms when a session begins.
//   3. Within the session, a node repeats its terms on each connection and after each change. The
//      farewell is the last of these greetings.

#include <cstdint>
#include <optional>
#include <string>

#include "core/base/error.hpp"
#include "core/link/config.hpp"
#include "core/wire/envelope.hpp"
#include "core/wire/terms.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/time.hpp"

namespace ovid::link {

/// Returns why a node with `own` cannot have a session with a peer, if it cannot.
base::Error conflict_between(const wire::Terms& own, const std::optional<wire::Terms>& peer);

/// A link owns one if its node has Config::terms.
class Negotiation {
 public:
  explicit Negotiation(const Config& own) : own_(own), agreed_(own) {}

  /// Notes a greeting. Returns false if its terms conflict with this node's.
  bool greeted(const wire::Envelope& envelope, const std::optional<wire::Terms>& terms);
  /// No process listens at the peer's port, and the next one may be of another release.
  void forget_peer() { greeter_ = {}; }
  /// The conflict with the last greeting, if it had one.
  const std::string& conflict() const { return greeter_.conflict; }
  bool should_send_terms(base::Incarnation peer) const;
  bool may_echo(base::Incarnation peer) const;

  void session_began(base::Incarnation peer);
  /// Whether the peer of the present or last session reads terms.
  bool peer_reads_terms() const { return peer_silence_.has_value(); }
  void peer_announced(base::Duration silence) { peer_silence_ = silence; }
  /// The node's configuration, with the timeouts that both sides use in the session.
  const Config& agreed() const { return agreed_; }
  /// Updates agreed() after a change on either side. Returns whether the timeout got shorter.
  bool agree();

  /// What the next greeting within the session has to say. Each step includes the earlier ones.
  enum class Due : std::uint8_t { Nothing, Terms, Farewell };
  Due due() const;
  void repeat() { is_due_ = true; }
  void say_farewell() { is_due_ = is_leaving_ = true; }
  void mark_sent() { is_due_ = false; }

 private:
  struct Greeter {
    base::Incarnation incarnation{};
    bool reads_terms = false;
    std::optional<base::Duration> silence{};  // From its terms, if they fit.
    std::string conflict{};
  };

  const Config& own_;
  Greeter greeter_;  // The process that has greeted last.
  Config agreed_;
  std::optional<base::Duration> peer_silence_;
  bool is_due_ = false;
  bool is_leaving_ = false;
};

}  // namespace ovid::link
