#include "runtime/workers/supervision/lifecycle.hpp"

#include <chrono>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"

namespace ovid::workers {
namespace {

constexpr std::chrono::seconds kWorkerExitTimeMax{1};

}  // namespace

void Lifecycle::enter(State state) {
  base::check(state.index() > state_.index(), "a worker only moves towards its end");
  state_ = std::move(state);
}

void Lifecycle::greet() {
  enter(Ready{});
  has_greeted_ = true;
}

void Lifecycle::close(base::Time now) {
  enter(Closed{now + kWorkerExitTimeMax});
}

void Lifecycle::kill(Ending reason) {
  if (!is_killed() && !ending()) enter(Killed{std::move(reason)});
}

void Lifecycle::exit(Ending observed, std::string_view remark) {
  if (const auto* killed = std::get_if<Killed>(&state_)) observed = killed->reason;
  observed.why += remark;
  enter(Ended{std::move(observed)});
}

void Lifecycle::tick(base::Time now) {
  if (now < deadline()) return;
  const auto* starting = std::get_if<Starting>(&state_);
  if (!starting) return kill({Cause::Rejection, "has closed its socket"});
  kill({Cause::Rejection,
        fmt::format("has not started within {} s: it does not answer `hello` on descriptor 3",
                    starting->timeout / std::chrono::seconds(1)),
        true});
}

base::Time Lifecycle::deadline() const {
  if (const auto* starting = std::get_if<Starting>(&state_)) return started_ + starting->timeout;
  const auto* closed = std::get_if<Closed>(&state_);
  return closed ? closed->kill_at : base::kNever;
}

const Lifecycle::Ending* Lifecycle::ending() const {
  const auto* ended = std::get_if<Ended>(&state_);
  return ended ? &ended->ending : nullptr;
}

}  // namespace ovid::workers
