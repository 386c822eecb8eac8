#include "bench/nng_baseline.hpp"

#ifdef OVID_HAS_NNG
#include <algorithm>
#include <cstdint>
#include <list>
#include <memory>
#include <string>

#include <nng/nng.h>
#include <nng/protocol/pair0/pair.h>

#include "bench/team.hpp"

namespace ovid::bench {
namespace {

class NngPair {
 public:
  NngPair(int port, bool listens) {
    constexpr int kQueueMessages = 128;
    const std::string address = "tcp://127.0.0.1:" + std::to_string(port);
    must(nng_pair0_open(&socket_));
    must(nng_socket_set_size(socket_, NNG_OPT_RECVMAXSZ, 0));
    must(nng_socket_set_int(socket_, NNG_OPT_SENDBUF, kQueueMessages));
    must(nng_socket_set_int(socket_, NNG_OPT_RECVBUF, kQueueMessages));
    must(nng_socket_set_ms(socket_, NNG_OPT_RECONNMINT, 10));
    must(listens ? nng_listen(socket_, address.c_str(), nullptr, 0)
                 : nng_dial(socket_, address.c_str(), nullptr, NNG_FLAG_NONBLOCK));
  }
  ~NngPair() { nng_close(socket_); }
  NngPair(const NngPair&) = delete;
  NngPair& operator=(const NngPair&) = delete;

  /// Copies the text.
  void send(std::string& text) const { must(nng_send(socket_, text.data(), text.size(), 0)); }
  void receive() const {
    nng_msg* message = nullptr;
    must(nng_recvmsg(socket_, &message, 0));
    nng_msg_free(message);
  }

 private:
  static void must(int result) {
    if (result != 0) throw BenchError(std::string("NNG: ") + nng_strerror(result));
  }

  nng_socket socket_{};
};

class NngMember final : public Member {
 public:
  explicit NngMember(const Part& part)
      : part_(part), text_(static_cast<std::size_t>(part.load.bytes), 'x') {
    if (part.self != 0) pairs_.emplace_back(part.port + part.self, true);
  }

  /// Each connection has carried a message when all receivers have got the greeting.
  void meet() override {
    if (part_.self != 0) return pairs_.front().receive();
    std::string greeting = "x";
    for (int peer = 1; peer < part_.load.nodes; ++peer)
      pairs_.emplace_back(part_.port + peer, false).send(greeting);
  }
  void work() override {
    for (std::int64_t left = part_.load.sent_by(part_.self); left > 0; --left)
      for (const NngPair& pair : pairs_) pair.send(text_);
    for (std::int64_t left = part_.load.received_by(part_.self); left > 0; --left)
      pairs_.front().receive();
  }

 private:
  const Part part_;
  std::string text_;
  std::list<NngPair> pairs_;
};

void nng_side(const Channel& parent, int self, int port, int bytes) {
  const NngPair pair(port, self == 1);
  std::string text(static_cast<std::size_t>(bytes), 'x');
  if (self == 1) pair.receive();
  RoundTrips trips;
  do {
    trips.begin();
    pair.send(text);
    pair.receive();
  } while (self == 1 || !trips.end());
  trips.tell(parent);
  parent.hear();
}

}  // namespace

bool has_nng() {
  return true;
}

/// NNG writes each message on its own, so a whole round of small ones would take half a minute.
Rate nng_rate(Load load, Sessions sessions) {
  constexpr std::int64_t kDeliveriesMax = 50'000;
  load.records = std::min(load.records, kDeliveriesMax / (load.nodes - 1));
  return team_rate(load, sessions,
                   [](const Part& part) { return std::make_unique<NngMember>(part); });
}

Latency nng_latency(int bytes, Sessions sessions) {
  return latency(nng_side, bytes, sessions);
}

}  // namespace ovid::bench

#else

namespace ovid::bench {

bool has_nng() {
  return false;
}

Rate nng_rate(Load /*load*/, Sessions /*sessions*/) {
  throw BenchError("built without NNG");
}

Latency nng_latency(int /*bytes*/, Sessions /*sessions*/) {
  throw BenchError("built without NNG");
}

}  // namespace ovid::bench

#endif
