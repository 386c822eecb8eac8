#include "bench/transactions.hpp"

#include <chrono>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "bench/grid.hpp"
#include "bench/statistics.hpp"

namespace ovid::bench {
namespace {

constexpr int kProcesses = 3;
constexpr int kBefore = 200;  // without being counted
constexpr int kTransactions = 1000;
constexpr std::chrono::milliseconds kBetween{10};

/// An answer to this question. In between, a process may say that it is the coordinator.
std::string answer_to(Client& client, std::string_view question) {
  std::string answer = client.ask(question);
  while (answer.starts_with("coordinator")) answer = client.hear();
  return answer;
}

}  // namespace

double transaction_us(const std::string& program, const std::string& folder, Sessions sessions) {
  const auto options = [&](const Seat&) {
    return std::vector<std::string>{"--agent", "three-phase-commit", "--data", folder};
  };
  Grid grid(nodes_of(program, sessions, options), kProcesses);
  // Of processes that start together, the first one leads.
  Client& coordinator = grid.client(0);
  const auto end = Clock::now() + kPatience;
  while (answer_to(coordinator, "settled") != "settled 0,1,2") {
    if (Clock::now() > end) throw BenchError("timed out waiting for the three nodes to connect");
    std::this_thread::sleep_for(kBetween);
  }
  std::vector<double> times;
  for (int i = 0; i < kBefore + kTransactions; ++i) {
    const auto began = Clock::now();
    const std::string answer = answer_to(coordinator, fmt::format("add song{} url", i));
    if (answer != "ack commit") throw BenchError("unexpected reply to a transaction: " + answer);
    if (i >= kBefore) times.push_back(Seconds(Clock::now() - began).count());
  }
  return 1e6 * median(times);
}

}  // namespace ovid::bench
