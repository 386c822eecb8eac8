#include "core/link/negotiation.hpp"

#include <algorithm>

namespace ovid::link {

base::Error conflict_between(const wire::Terms& own, const std::optional<wire::Terms>& peer) {
  if (own.address.empty() != (!peer || peer->address.empty()))
    return base::Error("only one of the two nodes has seeds");
  return wire::conflict_of_limits(
      own.message_bytes_max, peer ? peer->message_bytes_max : wire::kUnannouncedMessageBytesMax);
}

bool Negotiation::greeted(const wire::Envelope& envelope, const std::optional<wire::Terms>& terms) {
  if (greeter_.incarnation != envelope.from_incarnation) greeter_ = {envelope.from_incarnation};
  greeter_.reads_terms = terms || (envelope.silent & wire::kTermsMark) != 0;
  if (greeter_.reads_terms && !terms) return true;
  greeter_.conflict = conflict_between(*own_.terms, terms).text_or_empty();
  greeter_.silence.reset();
  if (terms && greeter_.conflict.empty()) greeter_.silence = terms->silence;
  return greeter_.conflict.empty();
}

/// All members of an open mesh read terms, and only the terms introduce a newcomer to them.
bool Negotiation::should_send_terms(base::Incarnation peer) const {
  return !own_.terms->address.empty() || (peer == greeter_.incarnation && greeter_.reads_terms);
}

bool Negotiation::may_echo(base::Incarnation peer) const {
  return peer != greeter_.incarnation || !greeter_.reads_terms || greeter_.silence;
}

void Negotiation::session_began(base::Incarnation peer) {
  peer_silence_ = peer == greeter_.incarnation ? greeter_.silence : std::nullopt;
  is_due_ = true;
  is_leaving_ = false;
  agree();
}

bool Negotiation::agree() {
  const base::Duration before = agreed_.silence;
  agreed_ = own_;
  agreed_.silence = std::max(own_.silence, peer_silence_.value_or(own_.unannounced_silence));
  agreed_.ping = agreed_.silence / 2;
  return agreed_.silence < before;
}

Negotiation::Due Negotiation::due() const {
  if (!is_due_ || !peer_reads_terms()) return Due::Nothing;
  return is_leaving_ ? Due::Farewell : Due::Terms;
}

}  // namespace ovid::link
