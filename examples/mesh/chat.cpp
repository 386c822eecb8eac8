// A chat on libovid-mesh: `mesh-chat ID NODES`. Its peers may also be `ovid-labs chat ID NODES`.

#include <array>
#include <iostream>
#include <string>

#include <ovid/mesh.hpp>
#include <poll.h>
#include <unistd.h>

using namespace std::chrono_literals;
namespace mesh = ovid::mesh;

void show(const mesh::Event& event) {
  if (const auto* message = std::get_if<mesh::Message>(&event))
    std::cout << message->from << ": " << message->bytes << std::endl;
  if (const auto* up = std::get_if<mesh::PeerUp>(&event))
    std::cout << up->peer << " has joined" << std::endl;
  if (const auto* down = std::get_if<mesh::PeerDown>(&event))
    std::cout << down->peer << " has left (" << down->reason << "), and may have missed "
              << down->unconfirmed + down->skipped << " of your lines" << std::endl;
}

int main(int argc, char** argv) try {
  if (argc != 3) throw std::invalid_argument("usage: mesh-chat ID NODES");
  mesh::Node node({.id = std::stoi(argv[1]), .nodes = std::stoi(argv[2])});
  setvbuf(stdin, nullptr, _IONBF, 0);  // A line in a buffer would not wake poll().
  for (std::string line;;) {
    const int input = node.alive().empty() ? -1 : STDIN_FILENO;  // Lines wait for a listener.
    std::array<pollfd, 2> sources{{{node.descriptor(), POLLIN, 0}, {input, POLLIN, 0}}};
    poll(sources.data(), sources.size(), -1);
    while (const auto event = node.receive(0s)) show(*event);
    if (sources[1].revents == 0) continue;
    if (!std::getline(std::cin, line)) return node.flush(10s) ? 0 : 1;
    if (node.broadcast(line) != mesh::Sent::Queued) std::cout << "not sent: " << line << std::endl;
  }
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
