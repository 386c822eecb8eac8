#include "platform/os/clocks.hpp"

#include <chrono>

#include "platform/zeromq/now.hpp"

namespace ovid::app {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kWallEvery = 1s;
/// The clocks are read one after the other. If the process loses the processor in between, they are
/// read again, so that events of several nodes of a machine can be compared.
constexpr base::Duration kTogether = 5us;
constexpr int kTriesMax = 10;

}  // namespace

observe::Moment Clocks::operator()() {
  const base::Time now = net::now();
  if (read_at_ == base::Time::min() || now - read_at_ >= kWallEvery) {
    int tries = 0;
    do {
      read_at_ = net::now();
      wall_ = std::chrono::system_clock::now();
    } while (net::now() - read_at_ > kTogether && ++tries < kTriesMax);
  }
  return {now, wall_ + (now - read_at_)};
}

}  // namespace ovid::app
