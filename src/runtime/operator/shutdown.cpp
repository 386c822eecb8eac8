#include "runtime/operator/shutdown.hpp"

#include <algorithm>
#include <utility>

#include "core/base/check.hpp"
#include "runtime/gateways/protocol/delivery_limits.hpp"

namespace ovid::app {

bool Shutdown::signal(base::Time now) {
  signalled_at_ = std::min(signalled_at_, now);
  return is_overdue(now);
}

void Shutdown::begin_turn(base::Time now) {
  if (state_ == State::Serving && is_signalled()) {
    enter(State::Draining);
    host_.begin_drain();
  }
  if (state_ != State::Draining) return;
  if (host_.drain()) {
    enter(State::HandingOver);
    poll_at_ = {};
    host_.begin_handover();
  } else if (is_overdue(now) && !std::exchange(has_logged_drain_, true)) {
    host_.log(
        "waiting for running tasks or for the workers of a successor before the box stops; "
        "another signal stops it at once");
  }
}

void Shutdown::end_turn(base::Time now) {
  if (state_ == State::HandingOver && host_.may_exit()) {
    enter(State::Delivering);
    exit_at_ = now + kExitDelay;
  }
  if (now < poll_at_) return;
  base::check(state_ == State::HandingOver || state_ == State::Delivering,
              "a shutdown polls only between its drain and its exit");
  poll_at_ = now + gateways::kDeliveryPollInterval;
  const bool is_delivering = host_.is_delivering(now);
  if (now < exit_at_) return;
  host_.stop_reading();
  if (is_delivering && now < exit_at_ + gateways::kDeliveryTimeMax) return;
  if (is_delivering) host_.log(gateways::kUndeliveredWarning);
  enter(State::Stopped);
  poll_at_ = base::kNever;
  host_.stop();
}

void Shutdown::enter(State next) {
  base::check(is_signalled(), "a shutdown has a signal");
  base::check(static_cast<int>(next) == static_cast<int>(state_) + 1, "a shutdown skips no state");
  state_ = next;
}

}  // namespace ovid::app
