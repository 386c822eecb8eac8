// A user's program for libovid-mesh of release 27731871. It must work unchanged with every later
// release.
//
//   mesh members                                uses every public name, with nodes in one process
//   mesh echo BASE_PORT [SECRET PUBLIC PUBLIC]  is node 0, returns each message and prints events
//   mesh send BASE_PORT                         is node 1, and sends what mesh_peer.py lists

#include <arpa/inet.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <iostream>
#include <type_traits>

#include <ovid/mesh.hpp>

#define EXPECT(...) expect(static_cast<bool>(__VA_ARGS__), #__VA_ARGS__, __LINE__)

namespace {

namespace mesh = ovid::mesh;
using namespace std::chrono_literals;

// The test ends a program that waits for too long.
constexpr mesh::Timeout kLong = 1h;
constexpr std::size_t kMebibyte = std::size_t{1} << 20;

static_assert(mesh::kMessageBytesMax >= kMebibyte);
static_assert(std::is_convertible_v<mesh::Deadlock*, std::runtime_error*>);
static_assert(std::is_constructible_v<mesh::Deadlock, const char*>);
static_assert(std::is_nothrow_move_constructible_v<mesh::Node>);
static_assert(std::is_nothrow_move_assignable_v<mesh::Node>);

void expect(bool holds, const char* text, int line) {
  if (holds) return;
  std::cerr << "mesh.cc:" << line << ": expected " << text << std::endl;
  std::_Exit(1);
}

// Like most users' visitors, this one has no case for an unknown event.
struct Text {
  std::string operator()(const mesh::Message& message) const {
    return std::to_string(message.from) + ": " + message.bytes;
  }
  std::string operator()(const mesh::PeerUp& up) const { return "up " + std::to_string(up.peer); }
  std::string operator()(const mesh::PeerDown& down) const {
    EXPECT(!down.reason.empty());
    return "down " + std::to_string(down.peer) + ", " + std::to_string(down.unconfirmed) +
           " unconfirmed, " + std::to_string(down.skipped) + " skipped";
  }
};

std::string text_of(const mesh::Event& event) {
  return std::visit(Text{}, event);
}

bool is_readable(const mesh::Node& node, int timeout_ms) {
  pollfd item{node.descriptor(), POLLIN, 0};
  return poll(&item, 1, timeout_ms) == 1;
}

bool listens(const char* host, std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  inet_pton(AF_INET, host, &address.sin_addr);
  const int probe = socket(AF_INET, SOCK_STREAM, 0);
  const int result = connect(probe, reinterpret_cast<sockaddr*>(&address), sizeof address);
  close(probe);
  return result == 0;
}

template <typename Error, typename Action>
bool throws(const Action& action) {
  try {
    action();
  } catch (const Error&) {
    return true;
  }
  return false;
}

void use_values() {
  EXPECT(text_of(mesh::Message{1, "a"}) == "1: a");
  EXPECT(text_of(mesh::Message{.from = 1, .bytes = "a"}) == "1: a");
  EXPECT(text_of(mesh::PeerUp{.peer = 2}) == "up 2");
  EXPECT(text_of(mesh::PeerDown{3, "gone", 4, 5}) == "down 3, 4 unconfirmed, 5 skipped");
  const mesh::Options options;
  EXPECT(options.id == 0 && options.nodes == 1 && options.grid.empty());
  EXPECT(options.host == "127.0.0.1" && options.base_port == 3000);
}

void use_errors() {
  EXPECT(throws<std::invalid_argument>([] { mesh::Node node({.base_port = 70000}); }));
  mesh::Node node({.nodes = 2});
  EXPECT(throws<std::runtime_error>([] { mesh::Node second({.nodes = 2}); }));
  EXPECT(throws<std::invalid_argument>([&] { node.send(-7, "a"); }));
  EXPECT(node.send(1, "a") == mesh::Sent::PeerDown && node.broadcast("a") == mesh::Sent::PeerDown);
  EXPECT(node.alive().empty() && !node.receive(0s) && !is_readable(node, 0) && node.flush(0s));
}

void use_sessions() {
  const auto start = [](int id) { return mesh::Node({.id = id, .nodes = 3, .silence = 60s}); };
  mesh::Node first = start(0), second = start(1);
  EXPECT(text_of(first.receive()) == "up 1" && text_of(second.receive()) == "up 0");
  std::optional<mesh::Node> third(start(2));
  EXPECT(text_of(first.receive()) == "up 2" && text_of(second.receive()) == "up 2");
  EXPECT(first.alive() == std::vector<int>{1, 2});

  const std::string binary("\0\n\xff", 3), largest(kMebibyte, 'x');
  EXPECT(first.send(1, binary) == mesh::Sent::Queued);
  EXPECT(first.send(1, largest, kLong) == mesh::Sent::Queued);
  EXPECT(first.broadcast("") == mesh::Sent::Queued);
  EXPECT(first.broadcast("all", 500ms) == mesh::Sent::Queued);
  EXPECT(first.flush(kLong) && is_readable(second, -1));
  for (const std::string& bytes : {binary, largest, std::string(), std::string("all")}) {
    const std::optional<mesh::Event> event = second.receive(kLong);
    EXPECT(event && text_of(*event) == "0: " + bytes);
  }

  third.reset();
  EXPECT(is_readable(first, -1) && first.send(2, "late") == mesh::Sent::PeerDown);
  EXPECT(first.broadcast("rest") == mesh::Sent::Queued);
  EXPECT(text_of(first.receive()) == "down 2, 0 unconfirmed, 1 skipped");
  mesh::Node moved(std::move(first));
  first = std::move(moved);
  EXPECT(first.alive() == std::vector<int>{1});
}

void use_options() {
  const mesh::KeyPair keys[] = {mesh::generate_key_pair(), mesh::generate_key_pair()};
  EXPECT(keys[0].public_key.size() == 40 && keys[0].secret_key != keys[1].secret_key);
  std::atomic<int> lines = 0;
  const auto options = [&](int id) {
    return mesh::Options{.id = id,
                         .nodes = 2,
                         .host = "127.0.0.2",
                         .base_port = 3100,
                         .peers = {{1, "127.0.0.3:3200"}},
                         .bind = id == 0 ? "" : "0.0.0.0",
                         .grid = "Frozen_grid-0.8",
                         .silence = 30s,
                         .silence_max = 60s,
                         .linger = 0ms,
                         .outbox_bytes_max = kMebibyte,
                         .inbox_bytes_max = kMebibyte,
                         .secret_key = keys[id].secret_key,
                         .public_keys = {keys[0].public_key, keys[1].public_key},
                         .feed = id == 0,
                         .log = [&](std::string_view line) { lines += !line.empty(); }};
  };
  {
    mesh::Node sender(options(0)), receiver(options(1));
    EXPECT(text_of(sender.receive()) == "up 1" && text_of(receiver.receive()) == "up 0");
    EXPECT(listens("127.0.0.2", 3100) && listens("127.0.0.4", 3200));
    EXPECT(listens("127.0.0.1", 4100) && !listens("127.0.0.1", 4200));

    // The default limits would admit 24 MiB.
    const std::string bytes(kMebibyte / 4, 'x');
    int queued = 0;
    while (sender.send(1, bytes, 200ms) == mesh::Sent::Queued) EXPECT(++queued < 24);
    while (sender.send(1, bytes, 0s) != mesh::Sent::WouldBlock) EXPECT(++queued < 24);
    for (; queued > 1; --queued) EXPECT(text_of(receiver.receive()) == "0: " + bytes);
    EXPECT(sender.flush(kLong) && is_readable(sender, -1));
  }
  EXPECT(lines > 0);  // The receiver has closed with an unread message.
}

void echo(const mesh::Options& options) {
  mesh::Node node(options);
  for (bool broadcasts = false;; broadcasts = !broadcasts) {
    const mesh::Event event = node.receive();
    if (const auto* message = std::get_if<mesh::Message>(&event))
      broadcasts ? node.broadcast(message->bytes) : node.send(message->from, message->bytes);
    else
      std::cout << text_of(event) << std::endl;
  }
}

void send_all(const mesh::Options& options) {
  mesh::Node node(options);
  EXPECT(text_of(node.receive()) == "up 0");
  std::vector<std::size_t> sizes = {0, 1, 256, 2031, 2032, 2033, 4064, kMebibyte};
  sizes.insert(sizes.end(), 100, 7);
  for (const std::size_t size : sizes) {
    std::string bytes(size, 0);
    for (std::size_t index = 0; index < size; ++index) bytes[index] = static_cast<char>(index);
    node.send(0, bytes);
    if (size < 7) EXPECT(node.flush(kLong));
  }
  EXPECT(node.flush(kLong));
  for (const std::size_t size : sizes)
    EXPECT(std::get<mesh::Message>(node.receive()).bytes.size() == size);
}

}  // namespace

int main(int count, char** arguments) {
  const std::string mode = count > 1 ? arguments[1] : "";
  if (mode == "members") {
    use_values();
    use_errors();
    use_sessions();
    use_options();
    return 0;
  }
  EXPECT(count == 3 || count == 6);
  mesh::Options options;
  options.id = mode == "echo" ? 0 : 1;
  options.nodes = 2;
  options.base_port = std::stoi(arguments[2]);
  options.grid = "frozen";
  options.silence = 10s;
  options.log = [](std::string_view line) { std::cerr << line << std::endl; };
  if (count == 6) {
    options.secret_key = arguments[3];
    options.public_keys = {arguments[4], arguments[5]};
  }
  mode == "echo" ? echo(options) : send_all(options);
}
