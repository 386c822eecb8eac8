#pragma once
// Brings decided requests to the service beside a replica.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "agents/legacy_json/replication/client_request.hpp"
#include "ovid/agent/effects.hpp"
#include "replication/paxos/values.hpp"

namespace ovid::paxos {

/// The service gets "<client> <number> <text>", a line for each request, and answers each with
/// "<number> <answer>" at the port with the client's number, as a key-value store does
/// (../kvs/numbered_store.hpp). It gets what has come together in one message, and the next one
/// when it has answered all of that, so nothing is lost on the way or overtakes. It carries out
/// each number of a client once, answers the last one again, and says nothing to earlier ones. So
/// it does not matter that a replica begins again with old requests after a crash.
class Servant {
 public:
  static constexpr agent::TimerId kAgain{10};

  struct Answer {
    ClientRequest request;
    std::string text;  ///< "<number> <answer>"
  };

  /// `service` is the virtual id of the service.
  Servant(agent::VirtualId service, std::size_t batch_bytes)
      : service_(service), batch_bytes_(batch_bytes) {}

  void add(Slot slot, ClientRequest request, agent::Effects& effects);
  /// What the service has answered. The request's answer, if that is one.
  std::optional<Answer> hear(std::uint16_t client, std::string_view text, agent::Effects& effects);
  void ask_again(agent::Effects& effects);
  /// The service has installed a snapshot that covers all requests so far. `last_writes` has pairs
  /// of a client and a number.
  void restart(std::string_view last_writes);
  agent::VirtualId service() const { return service_; }

  /// The service has carried out all requests of the slots before this one, and keeps that.
  Slot done_before(Slot next) const { return requests_.empty() ? next : requests_.front().slot; }

 private:
  struct Waiting {
    Slot slot;
    ClientRequest request;
    bool is_done = false;  // answered, or older than the client's last one
  };

  /// Request numbers of one client.
  struct Numbers {
    std::uint64_t executed = 0;  // the highest that the service has reported as its last
    std::uint64_t highest = 0;   // the highest that it has reported or answered
    /// The service answers this number and higher ones; nullopt: it must be asked.
    std::optional<std::uint64_t> answerable;
  };

  void ask(agent::Effects& effects);
  std::string next_message(agent::Effects& effects);
  void drop_done();
  bool is_old(const ClientRequest& request) const;

  const agent::VirtualId service_;
  const std::size_t batch_bytes_;
  std::deque<Waiting> requests_;
  std::size_t asked_ = 0;                     // so many of them, the first ones, are under way
  std::map<std::uint16_t, Numbers> numbers_;  // by client
};

}  // namespace ovid::paxos
