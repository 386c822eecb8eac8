#include "dispenser.hpp"

#include <cstdlib>
#include <string_view>

#include <ovid/agent/recorder.hpp>

using namespace ovid::agent;

/// Sends one request and returns the reply.
std::string ask(Dispenser& dispenser) {
  Recorder done;
  dispenser.step(Delivery{Port{7}, "please"}, done);
  for (const Effect& effect : done.take())
    if (const auto* answer = std::get_if<Send>(&effect)) return answer->contents;
  return "no answer";
}

/// A dispenser that has recovered this checkpoint.
Dispenser started_with(std::optional<std::string_view> saved) {
  Dispenser dispenser;
  Recorder done;
  dispenser.step(Start{.self = {}, .nodes = 1, .recovered = Recovered{.checkpoint = saved}}, done);
  return dispenser;
}

int main() {
  Dispenser first = started_with(std::nullopt);
  Dispenser later = started_with("41");
  const bool right = ask(first) == "1" && ask(first) == "2" && ask(later) == "42";
  return right ? EXIT_SUCCESS : EXIT_FAILURE;
}
