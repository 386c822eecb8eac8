// `mesh-ventilator ID`: node 0 hands out 100 jobs, and is the seed through which the workers join.
// A worker has any id from 1 to 999. It may start at any time, leaves on Ctrl-C or SIGTERM, and
// exits when node 0 is done. If a worker goes down before its result has arrived, another one gets
// the job. So a job may run twice.
//
// With `mesh-ventilator ID NODES`, the mesh is fixed, and the workers stay for the next node 0.

#include <array>
#include <csignal>
#include <deque>
#include <iostream>
#include <map>
#include <string>
#include <thread>

#include <ovid/mesh.hpp>
#include <poll.h>
#include <sys/signalfd.h>

using namespace std::chrono_literals;
namespace mesh = ovid::mesh;

void ventilate(mesh::Node& node) {
  std::deque<int> waiting;
  for (int job = 1; job <= 100; ++job) waiting.push_back(job);
  std::map<int, int> running;  // The job of each worker.
  long sum = 0;
  while (!waiting.empty() || !running.empty()) {
    const mesh::Event event = node.receive();
    if (const auto* up = std::get_if<mesh::PeerUp>(&event))
      std::cout << "worker " << up->peer << " has joined\n";
    if (const auto* result = std::get_if<mesh::Message>(&event)) {
      std::cout << "worker " << result->from << " has done job " << running[result->from] << '\n';
      sum += std::stol(result->bytes);
      running.erase(result->from);
    }
    // A confirmed job has only reached the worker's node, so `unconfirmed` does not matter here.
    if (const auto* down = std::get_if<mesh::PeerDown>(&event)) {
      std::cout << "worker " << down->peer << (down->clean() ? " has left" : " has died");
      if (const auto job = running.extract(down->peer)) {
        std::cout << " with job " << job.mapped();
        waiting.push_front(job.mapped());
      }
      std::cout << '\n';
    }
    for (const int worker : node.alive()) {
      if (waiting.empty() || running.contains(worker)) continue;
      if (node.send(worker, std::to_string(waiting.front())) != mesh::Sent::Queued) continue;
      running[worker] = waiting.front();
      waiting.pop_front();
    }
  }
  std::cout << "the sum of the squares is " << sum << '\n';
}

// Returns a descriptor that becomes readable on Ctrl-C or SIGTERM.
int catch_stop_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
  return signalfd(-1, &signals, SFD_CLOEXEC);
}

void work(mesh::Node& node, bool stays) {
  std::array<pollfd, 2> sources{
      {{catch_stop_signals(), POLLIN, 0}, {node.descriptor(), POLLIN, 0}}};
  while (poll(sources.data(), sources.size(), -1) < 0 || sources[0].revents == 0) {
    const auto event = node.receive(0s);
    if (!event) continue;
    if (const auto* job = std::get_if<mesh::Message>(&*event)) {
      std::this_thread::sleep_for(100ms);
      node.send(job->from, std::to_string(std::stol(job->bytes) * std::stol(job->bytes)));
    }
    // If node 0 has died instead, the worker waits for its restart.
    const auto* down = std::get_if<mesh::PeerDown>(&*event);
    if (down != nullptr && down->peer == 0 && down->clean() && !stays) return;
  }
}

int main(int argc, char** argv) try {
  if (argc != 2 && argc != 3) throw std::invalid_argument("usage: mesh-ventilator ID [NODES]");
  std::cout << std::unitbuf;
  const bool is_fixed = argc == 3;
  mesh::Options options{.id = std::stoi(argv[1])};
  if (is_fixed)
    options.nodes = std::stoi(argv[2]);
  else
    options.seeds = {"127.0.0.1:3000"};
  mesh::Node node(options);  // Its destructor tells the peers that this exit is clean.
  options.id == 0 ? ventilate(node) : work(node, is_fixed);
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
