// `mesh_member OPTION=VALUE...` runs a node, prints its events, and broadcasts each line of its
// standard input. It also compiles with release 0.8.0.

#include <array>
#include <iostream>
#include <string>

#include <ovid/mesh.hpp>
#include <poll.h>
#include <unistd.h>

namespace {

using namespace std::chrono_literals;
namespace mesh = ovid::mesh;

void set(auto& options, const std::string& name, const std::string& value) {
  if (name == "id") options.id = std::stoi(value);
  if (name == "nodes") options.nodes = std::stoi(value);
  if (name == "host") options.host = value;
  if (name == "base_port") options.base_port = std::stoi(value);
  if (name == "bind") options.bind = value;
  if (name.starts_with("peer")) options.peers[std::stoi(name.substr(4))] = value;
  if constexpr (requires { options.seeds; })
    if (name == "seed") options.seeds.push_back(value);
}

void show(const mesh::Event& event) {
  if (const auto* message = std::get_if<mesh::Message>(&event))
    std::cout << "from " << message->from << ' ' << message->bytes << std::endl;
  if (const auto* up = std::get_if<mesh::PeerUp>(&event))
    std::cout << "up " << up->peer << std::endl;
  if (const auto* down = std::get_if<mesh::PeerDown>(&event))
    std::cout << "down " << down->peer << ' ' << down->reason << std::endl;
}

}  // namespace

int main(int argc, char** argv) try {
  mesh::Options options{.log = [](std::string_view line) { std::cerr << line << '\n'; }};
  for (int i = 1; i < argc; ++i) {
    const std::string argument = argv[i];
    set(options, argument.substr(0, argument.find('=')), argument.substr(argument.find('=') + 1));
  }
  mesh::Node node(options);
  std::cout << "started" << std::endl;
  setvbuf(stdin, nullptr, _IONBF, 0);  // A line in a buffer would not wake poll().
  for (std::string line;;) {
    std::array<pollfd, 2> sources{{{node.descriptor(), POLLIN, 0}, {STDIN_FILENO, POLLIN, 0}}};
    poll(sources.data(), sources.size(), -1);
    while (const auto event = node.receive(0s)) show(*event);
    if (sources[1].revents == 0) continue;
    if (!std::getline(std::cin, line)) return 0;
    node.broadcast(line);
  }
} catch (const std::exception& error) {
  std::cout << "error: " << error.what() << std::endl;
  return 1;
}
