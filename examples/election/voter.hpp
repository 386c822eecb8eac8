#pragma once
// Leader election by majority vote, as in Raft. A call returns the leader that the voter knows.

#include <chrono>
#include <cstdint>
#include <set>
#include <sstream>
#include <string>
#include <string_view>

#include <ovid/agent/peers.hpp>

/// Messages are "campaign TERM", "vote TERM" and "heartbeat TERM".
class Voter final : public ovid::agent::PeerAgent {
 public:
  using PeerAgent::PeerAgent;
  bool needs_store() const override { return true; }

 private:
  void on_start(const ovid::agent::Recovered& saved) override {
    if (saved.checkpoint) std::istringstream(std::string(*saved.checkpoint)) >> term_ >> voted_for_;
    wait_for_leader();
  }

  void on_timer(ovid::agent::TimerId) override {
    if (leader_ == id()) return lead();
    enter(term_ + 1);
    vote_for(id());
    broadcast(message("campaign"));
  }

  void on_message(const ovid::agent::Peer& sender, std::string_view contents) override {
    if (sender.is_call()) return send(sender, leader_ ? instance(leader_).name() : "none");
    std::string verb;
    std::uint64_t term = 0;
    std::istringstream(std::string(contents)) >> verb >> term;
    if (term > term_) enter(term);
    if (term < term_) return;

    if (verb == "campaign" && (voted_for_ == 0 || voted_for_ == sender.id)) {
      vote_for(sender.id);
      send(sender, message("vote"));
    } else if (verb == "vote" && leader_ == 0) {
      votes_.insert(sender.id);
      if (votes_.size() >= majority()) lead();
    } else if (verb == "heartbeat") {
      leader_ = sender.id;
      wait_for_leader();
    }
  }

  void enter(std::uint64_t term) {
    term_ = term;
    voted_for_ = leader_ = 0;
    votes_.clear();
    wait_for_leader();
  }

  void vote_for(int candidate) {
    voted_for_ = candidate;
    effects().checkpoint(std::to_string(term_) + " " + std::to_string(candidate));
  }

  void lead() {
    leader_ = id();
    send(peers(), message("heartbeat"));
    effects().timer({}, kHeartbeat, kHeartbeat);
  }

  void wait_for_leader() { effects().timer({}, 3 * kHeartbeat, 6 * kHeartbeat); }
  std::string message(const std::string& verb) const { return verb + " " + std::to_string(term_); }

  static constexpr std::chrono::milliseconds kHeartbeat{200};
  std::uint64_t term_ = 0;  // durable with each vote
  int voted_for_ = 0;       // 0: nobody
  int leader_ = 0;
  std::set<int> votes_;
};
