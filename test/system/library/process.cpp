// `mesh_process SCENARIO` does with a static node what programs do with their process. It is node 0
// of 2, for process_test.py.

#include <array>
#include <atomic>
#include <cstdlib>
#include <fstream>
#include <future>
#include <iostream>
#include <optional>
#include <string>
#include <thread>

#include <ovid/mesh.hpp>
#include <sys/wait.h>
#include <unistd.h>

namespace {

using namespace std::chrono_literals;
namespace mesh = ovid::mesh;

constexpr int kChildStatus = 7;
std::optional<mesh::Node> node;

void require(bool condition, const char* what) {
  if (condition) return;
  std::cout << "failed: " << what << std::endl;
  _exit(1);
}

void start_node() {
  node.emplace(mesh::Options{.id = 0, .nodes = 2, .silence = 10s, .log = [](std::string_view line) {
                               std::cerr << line << '\n';
                             }});
  require(node->wait_for_peers(1, 1h), "the peer is up");
}

void deliver(const char* text) {
  require(node->send(1, text) == mesh::Sent::Queued && node->flush(1h), "the peer confirms");
}

void reap(pid_t child) {
  int status = 0;
  require(waitpid(child, &status, 0) == child, "there is a child");
  require(WIFEXITED(status) && WEXITSTATUS(status) == kChildStatus, "the child exits");
}

/// Another thread keeps calling the node, so some children inherit a lock that is held.
void children_exit() {
  std::atomic<bool> stops = false;
  std::thread busy([&stops] {
    while (!stops) node->receive(node->alive().empty() ? 1ms : 0ms);
  });
  for (int i = 0; i < 20; ++i) {
    const pid_t child = fork();
    if (child == 0) {
      if (i % 2 == 1) node->close();
      std::exit(kChildStatus);
    }
    reap(child);
  }
  stops = true;
  busy.join();
  deliver("after the children");
}

void rebind_beside_a_child() {
  std::array<int, 2> lifeline{};
  require(pipe(lifeline.data()) == 0, "there is a pipe");
  const pid_t child = fork();
  if (child == 0) {
    close(lifeline[1]);
    char byte = 0;
    std::exit(read(lifeline[0], &byte, 1) == 0 ? kChildStatus : 1);
  }
  node->close();
  start_node();
  deliver("beside the child");
  close(lifeline[1]);
  reap(child);
  deliver("after the child");
}

bool is_asleep(pid_t thread) {
  std::string stat;
  std::getline(std::ifstream("/proc/self/task/" + std::to_string(thread) + "/stat"), stat);
  return stat.find(") S ") != std::string::npos;
}

void leave_a_thread_in_receive() {
  node->receive();  // the PeerUp
  std::promise<pid_t> started;
  std::future<pid_t> id = started.get_future();
  std::thread([started = std::move(started)]() mutable {
    started.set_value(gettid());
    try {
      node->receive();
      require(false, "no event arrives");
    } catch (const mesh::Closed&) {
    }
  }).detach();
  for (const pid_t thread = id.get(); !is_asleep(thread);) std::this_thread::yield();
}

}  // namespace

int main(int, char** argv) try {
  const std::string scenario = argv[1];
  start_node();
  if (scenario == "children") children_exit();
  if (scenario == "rebind") rebind_beside_a_child();
  if (scenario == "receive") leave_a_thread_in_receive();
} catch (const std::exception& error) {
  require(false, error.what());
}
