#pragma once
// Tests wait for conditions, not for durations. This file has the function for that, and the
// maximum waiting time.

#include <chrono>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <thread>

namespace ovid::net_test {

using namespace std::chrono_literals;

/// Multiplies the limit of a wait by $OVID_TIMEOUT_MULTIPLIER, and rounds up to whole seconds. It
/// is only for limits that a passing test never reaches. A malformed value ends the program.
inline std::chrono::seconds scaled(std::chrono::seconds limit) {
  const char* const text = std::getenv("OVID_TIMEOUT_MULTIPLIER");
  if (text == nullptr) return limit;
  char* end = nullptr;
  const double multiplier = std::strtod(text, &end);
  if (*end != '\0' || !std::isfinite(multiplier) || multiplier <= 0) {
    std::fprintf(stderr, "OVID_TIMEOUT_MULTIPLIER is '%s'; expected a positive number\n", text);
    std::_Exit(1);
  }
  return std::chrono::ceil<std::chrono::seconds>(limit * multiplier);
}

/// Far longer than any promised time: a test that waits longer has found a bug.
inline const std::chrono::seconds kPatience = scaled(20s);
/// The same in milliseconds, for poll(2) and the options of ZeroMQ.
inline const int kPatienceMs = static_cast<int>(kPatience / 1ms);

/// Waits until the condition holds. Returns false if the maximum time is over first.
template <typename Condition>
bool eventually(Condition&& condition, std::chrono::nanoseconds patience = kPatience) {
  const auto end = std::chrono::steady_clock::now() + patience;
  while (!condition()) {
    if (std::chrono::steady_clock::now() > end) return false;
    std::this_thread::sleep_for(200us);
  }
  return true;
}

}  // namespace ovid::net_test
