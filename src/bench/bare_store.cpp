#include "bench/bare_store.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "bench/asker.hpp"
#include "bench/bare_socket.hpp"
#include "bench/keepers.hpp"
#include "bench/loopback.hpp"

namespace ovid::bench {
namespace {

/// The servers that the first one sends values to.
class Followers {
 public:
  Followers(zmq::context_t& context, const std::vector<int>& ports) : kept_(ports.size()) {
    for (const int port : ports) sockets_.push_back(dealer_to(context, port));
    for (zmq::socket_t& each : sockets_) items_.push_back({each.handle(), 0, ZMQ_POLLIN, 0});
  }

  void send(std::string_view values) {
    for (zmq::socket_t& each : sockets_) each.send(zmq::buffer(values), zmq::send_flags::none);
    ++sent_;
  }

  /// Until half of them have kept the last message: with the first server, a majority of all.
  void wait() {
    zmq::message_t answer;
    while (2 * std::ranges::count(kept_, sent_) < std::ssize(kept_)) {
      zmq_poll(items_.data(), static_cast<int>(items_.size()), -1);
      for (std::size_t i = 0; i < items_.size(); ++i) {
        if (items_[i].revents == 0) continue;
        receive(sockets_[i], answer);
        ++kept_[i];
      }
    }
  }

 private:
  std::vector<zmq::socket_t> sockets_;
  std::vector<zmq_pollitem_t> items_;
  std::vector<int> kept_;  // how many messages, by each
  int sent_ = 0;
};

/// `others`: the ports of its followers.
void serve(int port, const std::string& folder, int waiting, const std::vector<int>& others) {
  zmq::context_t context;
  zmq::socket_t router(context, zmq::socket_type::router);
  router.set(zmq::sockopt::sndhwm, 0);  // a ROUTER drops what exceeds it
  net::bind_or_throw(router, {"127.0.0.1", port}, "bench");
  Followers followers(context, others);
  const auto file = allocated_file(folder, kValueBytes * std::size_t{kWarmUp + kCounted});
  zmq::message_t client;
  zmq::message_t request;
  std::string values;
  for (;;) {
    receive(router, client);
    receive(router, request);
    const std::string asker = client.to_string();  // a recv that gets nothing empties its message
    int got = 0;
    values.clear();
    do {
      values += request.to_string_view();
      ++got;
    } while (got < waiting && router.recv(client, zmq::recv_flags::dontwait) &&
             router.recv(request, zmq::recv_flags::dontwait));
    followers.send(values);
    file->keep(values, 1);
    followers.wait();
    for (int i = 0; i < got; ++i) {
      router.send(zmq::buffer(asker), zmq::send_flags::sndmore);
      router.send(zmq::str_buffer("ok"), zmq::send_flags::none);
    }
  }
}

void count_answers(const Channel& parent, int port, int waiting) {
  zmq::context_t context;
  zmq::socket_t server = dealer_to(context, port);
  const std::string value(kValueBytes, 'x');
  const auto send = [&] { server.send(zmq::buffer(value), zmq::send_flags::none); };
  for (int i = 0; i < waiting; ++i) send();
  zmq::message_t answer;
  Clock::time_point began;
  for (int answers = 0; answers < kWarmUp + kCounted; ++answers) {
    receive(server, answer);
    if (answers == kWarmUp) began = Clock::now();
    send();
  }
  parent.say(static_cast<std::int64_t>(kCounted / Seconds(Clock::now() - began).count()));
  parent.hear();
}

void time_answers(const Channel& parent, int port) {
  zmq::context_t context;
  zmq::socket_t server = dealer_to(context, port);
  const std::string value(kValueBytes, 'x');
  zmq::message_t answer;
  RoundTrips trips;
  do {
    trips.begin();
    server.send(zmq::buffer(value), zmq::send_flags::none);
    receive(server, answer);
  } while (!trips.end());
  trips.tell(parent);
  parent.hear();
}

}  // namespace

std::vector<double> plain_syncs(const std::string& folder, int values, int count) {
  const std::string value(kValueBytes, 'x');
  const auto keeper =
      allocated_file(folder, value.size() * static_cast<std::size_t>(values * count));
  std::vector<double> times;
  for (int i = 0; i < count; ++i) {
    const auto before = Clock::now();
    keeper->keep(value, values);
    times.push_back(Seconds(Clock::now() - before).count());
  }
  return times;
}

double bare_store_rate(const std::string& folder, int waiting, Sessions sessions) {
  const int port = free_ports(1);
  std::vector<Child> sides;
  sides.push_back(
      Child::run([=](const Channel& parent) { count_answers(parent, port, waiting); }, sessions));
  sides.push_back(Child::run([=](const Channel&) { serve(port, folder, waiting, {}); }, sessions));
  return static_cast<double>(hear(sides.front(), sides));
}

Latency bare_store_latency(const std::vector<std::string>& folders, Sessions sessions) {
  const int first = free_ports(static_cast<int>(folders.size()));
  std::vector<Child> sides;
  sides.push_back(
      Child::run([=](const Channel& parent) { time_answers(parent, first); }, sessions));
  std::vector<int> others;
  for (std::size_t i = 1; i < folders.size(); ++i) others.push_back(first + static_cast<int>(i));
  for (std::size_t i = 0; i < folders.size(); ++i)
    sides.push_back(Child::run(
        [&](const Channel&) {
          serve(first + static_cast<int>(i), folders[i], 1, i == 0 ? others : std::vector<int>());
        },
        sessions));
  return hear_latency(sides);
}

}  // namespace ovid::bench
