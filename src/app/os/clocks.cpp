#include "app/os/clocks.hpp"

#include <chrono>

namespace ovid::app {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kWallEvery = 1s;
/// The clocks are read one after the other. If the process loses the processor in between, they are
/// read again, so that events of several nodes of a machine can be compared.
constexpr base::Duration kTogether = 5us;
constexpr int kTriesMax = 10;

base::Time steady() {
  return base::Time(std::chrono::steady_clock::now().time_since_epoch());
}

}  // namespace

observe::Moment Clocks::operator()() {
  const base::Time now = steady();
  if (read_at_ == base::Time::min() || now - read_at_ >= kWallEvery) {
    int tries = 0;
    do {
      read_at_ = steady();
      wall_ = std::chrono::system_clock::now();
    } while (steady() - read_at_ > kTogether && ++tries < kTriesMax);
  }
  return {now, wall_ + (now - read_at_)};
}

}  // namespace ovid::app
