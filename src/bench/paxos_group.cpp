#include "bench/paxos_group.hpp"

#include <algorithm>
#include <array>
#include <fstream>
#include <memory>
#include <optional>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "bench/asker.hpp"
#include "bench/boxes.hpp"
#include "bench/loopback.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::bench {
namespace {

constexpr int kReplicas = 3;
/// Virtual ids, and the ports at which answers to them arrive.
constexpr int kFirstClient = 1000;
/// Physical ids.
constexpr int kClientsAgent = 100;
constexpr int kFirstService = 200;
constexpr base::Duration kAgain = std::chrono::milliseconds(200);
/// Who is there first leads: a replica that starts waits less than this before it tries.
constexpr std::chrono::milliseconds kAhead{450};

/// All clients of a run. Each has one request at a time, of a key that nobody has written.
class Clients final : public agent::Agent {
 public:
  Clients(const Channel& parent, const CommitPlan& plan)
      : load_(parent, plan),
        numbers_(static_cast<std::size_t>(plan.clients)),
        value_(kValueBytes, 'x') {}

  void step(const agent::Event& event, agent::Effects& effects) override {
    if (std::holds_alternative<agent::Start>(event) || std::holds_alternative<agent::Timer>(event))
      return ask_again(effects);
    if (const auto* reach = std::get_if<agent::Reach>(&event)) notice(*reach, effects);
    const auto* answer = std::get_if<agent::Delivery>(&event);
    if (!answer) return;
    const int client = answer->port.value - kFirstClient;
    std::uint64_t& number = numbers_.at(static_cast<std::size_t>(client));
    if (!is_answer(answer->contents, number)) return;
    if (!load_.answered(client)) return;
    ++number;
    answered_ = true;
    load_.asks(client);
    ask(client, effects);
  }

 private:
  /// Begins when all replicas are there. If the one that is asked is lost, the next one is asked.
  void notice(const agent::Reach& reach, agent::Effects& effects) {
    there_[reach.to.value - 1U] = reach.agents > 0;
    const bool all = std::ranges::all_of(there_, [](bool each) { return each; });
    if (!asked_ && !all) return;
    if (asked_ && there_[*asked_]) return;
    const auto found = std::ranges::find(there_, true);
    if (found == there_.end()) return;  // all are silent: a later Reach says who returns first
    const bool is_first = !asked_;
    asked_ = found - there_.begin();
    for (int client = 0; client < static_cast<int>(numbers_.size()); ++client) {
      if (is_first) load_.asks(client);
      ask(client, effects);
    }
  }

  /// A change of leaders may lose requests, and clients repeat them then.
  void ask_again(agent::Effects& effects) {
    if (asked_ && !std::exchange(answered_, false))
      for (int client = 0; client < static_cast<int>(numbers_.size()); ++client)
        ask(client, effects);
    effects.timer(agent::TimerId{1}, kAgain, kAgain);
  }

  /// "committed <client> <number>" and "last <client> 0" from a list, "<number> ok" from a store.
  static bool is_answer(std::string_view text, std::uint64_t number) {
    const auto first = base::numbers::whole<std::uint64_t>(base::first_word(text).first);
    return (first
                ? *first
                : base::numbers::whole<std::uint64_t>(text.substr(text.rfind(' ') + 1))) == number;
  }

  void ask(int client, agent::Effects& effects) {
    const int id = kFirstClient + client;
    const std::uint64_t number = numbers_[static_cast<std::size_t>(client)];
    effects.send(agent::Route{{static_cast<std::uint16_t>(*asked_ + 1)}},
                 number == 0 ? fmt::format("{} 0", id)
                             : fmt::format("{0} {1} put k{0}_{1} {2}", id, number, value_));
  }

  CommitLoad load_;
  std::vector<std::uint64_t> numbers_;  // by client: its present request
  const std::string value_;
  std::array<bool, kReplicas> there_{};
  std::optional<std::ptrdiff_t> asked_;  // the replica
  bool answered_ = false;                // since the last timer
};

/// `format` for each id from `first` on, with commas between them.
template <typename Write>
std::string each(int first, int count, Write write) {
  std::string all;
  for (int id = first; id < first + count; ++id) all += (id == first ? "" : ", ") + write(id);
  return all;
}

std::string configuration(int port, Replicated what, int clients) {
  const auto number = [](int id) { return fmt::format("{}", id); };
  const std::string replicas = each(1, kReplicas, number);
  const std::string to_replicas =
      each(1, kReplicas, [](int id) { return fmt::format(R"("{0}": {{"{0}": 1}})", id); });
  const std::string to_clients = each(kFirstClient, clients, [](int id) {
    return fmt::format(R"("{0}": {{"{1}": {0}}})", id, kClientsAgent);
  });
  std::string text = fmt::format(R"({{"{}": {{"type": "clients", "box": "{}", "routes": {{{}}}}})",
                                 kClientsAgent, box_at(port), each(1, kReplicas, [](int id) {
                                   return fmt::format(R"("{0}": {{"{0}": 2}})", id);
                                 }));
  for (int id = 1; id <= kReplicas; ++id) {
    const int service = kFirstService + id;
    const std::string box = box_at(port + id);
    const bool has_store = what == Replicated::Store;
    text += fmt::format(
        R"(,
"{}": {{"type": "paxos_replica", "box": "{}",
  "attrs": {{"myid": {}, "replicas": [{}], "clients": [{}]{}}}, "routes": {{{}, {}{}}}}})",
        id, box, id, replicas, each(kFirstClient, clients, number),
        has_store ? fmt::format(R"(, "service": [{}])", service) : "", to_replicas, to_clients,
        has_store ? fmt::format(R"(, "{0}": {{"{0}": 1}})", service) : "");
    if (has_store)
      text += fmt::format(R"(,
"{}": {{"type": "kvs", "box": "{}", "routes": {{{}}}}})",
                          service, box, each(kFirstClient, clients, [id](int client) {
                            return fmt::format(R"("{0}": {{"{1}": {0}}})", client, id);
                          }));
  }
  return text + "}";
}

}  // namespace

PaxosGroup::PaxosGroup(std::string folder, Replicated what, const CommitPlan& plan,
                       Sessions sessions)
    : plan_(plan) {
  const int port = free_ports(kReplicas + 1);
  const std::string file = folder + "/boxes.json";
  std::ofstream(file) << configuration(port, what, plan.clients);
  const auto start = [&](int box) {
    return Child::run(
        [&](const Channel& parent) {
          std::vector<agent::VirtualId> replicas;
          for (std::uint16_t id = 1; id <= kReplicas; ++id) replicas.push_back({id});
          const app::AgentKind clients{.type = {.name = "clients", .destinations = replicas},
                                       .make = [&](const config::Attributes&) {
                                         return std::make_unique<Clients>(parent, plan);
                                       }};
          run_box(file, box_at(port + box), folder,
                  {app::kind_of_ovid("paxos_replica"), app::kind_of_ovid("kvs"), clients});
        },
        sessions);
  };
  leader_.emplace(start(1));
  std::this_thread::sleep_for(kAhead);
  processes_.push_back(start(0));
  for (int id = 2; id <= kReplicas; ++id) processes_.push_back(start(id));
}

Commits PaxosGroup::commits() const {
  const Commits commits = hear_commits(processes_.front(), processes_);
  if (const auto how = leader_->ended()) throw BenchError("the leader exited: " + *how);
  return commits;
}

Commits PaxosGroup::commits_without_leader(int signal) {
  std::this_thread::sleep_for(std::chrono::milliseconds(plan_.length) / 2);
  leader_->send_signal(signal);
  return hear_commits(processes_.front(), processes_);
}

}  // namespace ovid::bench
