// Writes recordings for tests of `ovid draw`: samples FOLDER small | broken | million

#include <chrono>
#include <cstdlib>
#include <fstream>
#include <string>
#include <string_view>
#include <variant>

#include "../../unit/analysis/view/story.hpp"

#include "core/record/writer.hpp"

using namespace std::chrono_literals;

namespace ovid::test {
namespace {

/// Three nodes; node 1 crashes and comes back.
Story small() {
  Story story(3);
  for (int node = 0; node < 3; ++node) story.start(node, node * 5ms);
  story.meet(0, 1, 20ms);
  story.meet(0, 2, 30ms);
  story.meet(1, 2, 40ms);
  story.broadcast(0, 300ms, "hello", 200us);
  story.broadcast(2, 500ms, "good morning", 150us);
  story.tell(0, 700ms, observe::AgentNote{"paxos", base::Severity::Info, "ballot=3.1 state=leads"});
  story.crash(1, 900ms);
  story.broadcast(0, 1200ms, "where is 1?", 200us);
  story.start(1, 2000ms);
  story.meet(0, 1, 2010ms);
  story.meet(1, 2, 2020ms);
  story.broadcast(1, 2300ms, "I am back", 180us);
  for (int node = 0; node < 3; ++node) story.stop(node, 2500ms + node * 1ms);
  return story;
}

/// A little more than a million events: seven nodes broadcast in turn, and crash now and then.
Story million() {
  constexpr int kNodes = 7;
  constexpr int kBroadcasts = 33000;  // 32 events each, if nobody is missing
  constexpr int kBetweenCrashes = 7000;
  Story story(kNodes);
  story.jitter(300us);
  for (int node = 0; node < kNodes; ++node) story.start(node, 1ms);
  for (int a = 0; a < kNodes; ++a)
    for (int b = a + 1; b < kNodes; ++b) story.meet(a, b, 10ms);
  base::Duration now = 20ms;
  for (int i = 1; i <= kBroadcasts; ++i) {
    now += 100us + (i / 100 % 10) * 50us;
    story.broadcast(i % kNodes, now, "message " + std::to_string(i), 60us);
    if (i % kBetweenCrashes != 0) continue;
    const int node = i / kBetweenCrashes;
    now += 2ms;  // everything has arrived
    story.crash(node, now);
    now += 50ms;
    story.start(node, now);
    now += 10ms;
    for (int peer = 0; peer < kNodes; ++peer)
      if (peer != node) story.meet(node, peer, now);
    now += 10ms;
  }
  return story;
}

/// A file for each process: 0.ovr, 1.ovr ...
void write(const Story& story, const std::string& folder) {
  int number = 0;
  for (const view::Process& process : story.run().processes) {
    std::ofstream file(folder + "/" + std::to_string(number++) + ".ovr", std::ios::binary);
    record::Writer writer(process.node, story.nodes(),
                          [&file](std::string_view bytes) { file << bytes; });
    for (const view::Told& each : process.events)
      if (const auto* event = std::get_if<observe::Event>(&each.what))
        writer.write(each.stamp, *event);
    if (!std::holds_alternative<view::Crashed>(process.events.back().what)) writer.close();
    writer.finish();
  }
}

/// As a simulation does that ends with a broken promise.
void write_broken(const std::string& folder) {
  std::ofstream file(folder + "/broken.ovr", std::ios::binary);
  record::Writer writer(record::kNobody, 0, [&file](std::string_view bytes) { file << bytes; });
  writer.write_broken(observe::WallTime() + 1250ms, "node 2 has not received \"where is 1?\"");
  writer.finish();
}

}  // namespace
}  // namespace ovid::test

int main(int argc, char** argv) {
  if (argc != 3) return EXIT_FAILURE;
  const std::string_view sample = argv[2];
  ovid::test::write(sample == "million" ? ovid::test::million() : ovid::test::small(), argv[1]);
  if (sample == "broken") ovid::test::write_broken(argv[1]);
  return EXIT_SUCCESS;
}
