// `mesh-ventilator ID NODES`: node 0 hands out 100 jobs, and the other nodes work on them. If a
// worker dies before its result has arrived, another one gets the job. So a job may run twice.

#include <deque>
#include <iostream>
#include <map>
#include <string>
#include <thread>

#include <ovid/mesh.hpp>

namespace mesh = ovid::mesh;

void ventilate(mesh::Node& node) {
  std::deque<int> waiting;
  for (int job = 1; job <= 100; ++job) waiting.push_back(job);
  std::map<int, int> running;  // This maps a worker to its job.
  long sum = 0;
  while (!waiting.empty() || !running.empty()) {
    const mesh::Event event = node.receive();
    if (const auto* result = std::get_if<mesh::Message>(&event)) {
      std::cout << "worker " << result->from << " has done job " << running[result->from] << '\n';
      sum += std::stol(result->bytes);
      running.erase(result->from);
    }
    // A confirmed job has only reached the worker's node, so `unconfirmed` does not matter here.
    const auto* down = std::get_if<mesh::PeerDown>(&event);
    if (down != nullptr && running.contains(down->peer)) {
      std::cout << "worker " << down->peer << " has died with job " << running[down->peer] << '\n';
      waiting.push_front(running.extract(down->peer).mapped());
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

void work(mesh::Node& node) {
  for (mesh::Event event = node.receive();; event = node.receive())
    if (const auto* job = std::get_if<mesh::Message>(&event)) {
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
      node.send(job->from, std::to_string(std::stol(job->bytes) * std::stol(job->bytes)));
    }
}

int main(int argc, char** argv) try {
  if (argc != 3) throw std::invalid_argument("usage: mesh-ventilator ID NODES");
  std::cout << std::unitbuf;
  const int id = std::stoi(argv[1]);
  mesh::Node node({.id = id, .nodes = std::stoi(argv[2])});
  id == 0 ? ventilate(node) : work(node);
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
