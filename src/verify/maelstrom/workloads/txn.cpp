#include "verify/maelstrom/workloads/txn.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "verify/maelstrom/workloads/key_pool.hpp"

namespace ovid::maelstrom {
namespace {

using transactions::Access;

/// After this many reads that could have seen another node's write, at least one should have.
constexpr std::size_t kUnreplicatedReadsMax = 50;
/// A read in a probe counts as this many, because the nodes have had time to converge.
constexpr std::size_t kProbeWeight = 5;
constexpr std::size_t kProbedKeysMax = 16;

template <bool kHasLists>
bool is_transaction(const Json& txn) {
  return (txn.is_array() || txn.is_null()) &&
         std::all_of(txn.begin(), txn.end(), [](const Json& each) {
           if (!each.is_array() || each.size() != 3) return false;
           return each[0] == "r" ? !kHasLists || each[2].is_array() || each[2].is_null()
                                 : each[0] == (kHasLists ? "append" : "w");
         });
}

class TxnWorkload final : public Workload {
 public:
  explicit TxnWorkload(const TestOptions& options) : options_(options), keys_(options) {
    reply_members_["txn"] = {"txn", has_lists_ ? is_transaction<true> : is_transaction<false>};
    keeps_client_names = true;
  }

  Json plan(sim::SeededRandom& random) override {
    Json txn = Json::array();
    for (auto left = 1 + random.below(static_cast<std::uint64_t>(options_.transaction_length_max));
         left > 0; --left) {
      if (random.chance(1, 2)) {
        txn.push_back({"r", keys_.draw_key(random), nullptr});
      } else {
        const auto [key, value] = keys_.draw_write(random);
        txn.push_back({has_lists_ ? "append" : "w", key, first_value + value});
      }
    }
    return {{"type", "txn"}, {"txn", txn}};
  }

  Json value_of(const Operation& operation, bool is_completion) const override {
    Json txn = Workload::value_of(operation, is_completion);
    for (Json& each : txn) each[0] = ":" + each[0].get<std::string>();
    return txn;
  }

  /// Reads the keys whose last write was made elsewhere, unless the history is conclusive.
  std::vector<Json> probes(const History& history, const std::string& node) const override {
    const std::optional<std::size_t> missed = missed_writes(history);
    if (!missed || *missed > kUnreplicatedReadsMax) return {};
    std::vector<Json> requests;
    std::set<Json> keys;
    std::size_t reads = 0;
    for (auto each = history.rbegin(); each != history.rend(); ++each)
      for (const Json& access : each->request.at("txn")) {
        if (!each->is_ok("txn") || access[0] == "r" || !keys.insert(access[1]).second ||
            !is_elsewhere(*each, node) || reads == kProbedKeysMax)
          continue;
        if (reads++ % static_cast<std::size_t>(options_.transaction_length_max) == 0)
          requests.push_back({{"type", "txn"}, {"txn", Json::array()}});
        requests.back()["txn"].push_back({"r", access[1], nullptr});
      }
    return requests;
  }

  void check(const History& history, Findings& findings) const override try {
    std::vector<transactions::Transaction> all;
    all.reserve(history.size());
    for (const Operation& each : history)
      if (each.role != Operation::Role::Probe) all.push_back(transaction_of(each, findings));
    Json types = Json::array();
    const auto is_forbidden = [this](const transactions::Anomaly& each) {
      return each.forbidden_from <= options_.model && (has_lists_ || each.name != "garbage-read");
    };
    for (const transactions::Anomaly& each : transactions::find_anomalies(all, is_forbidden)) {
      if (is_forbidden(each)) {
        types.push_back(":" + each.name);
        findings.add({each.name, base::Finding::Severity::Error, each.name, each.explanation});
      } else if (each.name == "garbage-read") {
        findings.add({each.name, base::Finding::Severity::Warning, each.name, each.explanation});
      }
    }
    findings.statistics["anomaly-types"] = edn_text(types);
    if (missed_writes(history) > kUnreplicatedReadsMax)
      findings.add(Problem::InvisibleWrites,
                   options_.nodes.size() > 1 ? "no node ever read what another had written"
                                             : "no transaction ever read what another had written");
  } catch (const std::length_error& error) {
    findings.add(Problem::Undecided, error.what());
  }

 private:
  transactions::Transaction transaction_of(const Operation& operation, Findings& findings) const {
    constexpr std::array kOutcomes{transactions::Outcome::Committed, transactions::Outcome::Aborted,
                                   transactions::Outcome::Unknown};
    transactions::Transaction made{operation.node + ", " + operation.time_text(operation.invoked),
                                   {},
                                   kOutcomes.at(static_cast<std::size_t>(operation.status)),
                                   operation.invoked.count(),
                                   operation.completed.count()};
    Json txn = (operation.is_ok("txn") ? operation.reply : operation.request).at("txn");
    for (Json& each : txn) {
      const bool reads = each[0] == "r";
      Access& access = made.accesses.emplace_back(Access{reads        ? Access::Kind::Read
                                                         : has_lists_ ? Access::Kind::Append
                                                                      : Access::Kind::Write,
                                                         json_text(each[1]),
                                                         {},
                                                         reads && has_lists_});
      if (access.is_list)
        for (const Json& item : each[2]) access.values.push_back(json_text(item));
      else if (!reads || !each[2].is_null())
        access.values.push_back(json_text(each[2]));
      if (reads) each[2] = nullptr;
    }
    if (txn != operation.request.at("txn"))
      findings.add(Problem::AlteredTransaction,
                   "a reply differs from its request in more than its reads", {&operation});
    return made;
  }

  /// With a single node, any other transaction stands in for another node.
  bool is_elsewhere(const Operation& writer, const std::string& node) const {
    return writer.node != node || options_.nodes.size() == 1;
  }

  /// The weak models allow nodes that never talk to each other, or store nothing at all. This
  /// counts the reads that should have seen a write from elsewhere, or returns nullopt if any read
  /// has. Under a nemesis, only the probes should have.
  std::optional<std::size_t> missed_writes(const History& history) const {
    std::map<std::string, std::map<std::string, const Operation*>> writers;  // by key and value
    std::size_t missed = 0;
    Findings ignored;
    for (const Operation& each : history) {
      if (!each.is_ok("txn")) continue;
      const std::size_t weight = each.role == Operation::Role::Probe ? kProbeWeight
                                 : options_.nemeses.empty()          ? 1
                                                                     : 0;
      const transactions::Transaction transaction = transaction_of(each, ignored);
      for (const Access& access : transaction.accesses) {
        if (access.kind != Access::Kind::Read) {
          writers[access.key][access.values[0]] = &each;
          continue;
        }
        bool had_chance = false;
        for (const auto& [value, writer] : writers[access.key]) {
          if (writer == &each || !is_elsewhere(*writer, each.node)) continue;
          if (std::ranges::count(access.values, value) > 0) return std::nullopt;
          had_chance |= writer->completed + std::chrono::seconds(1) < each.invoked;
        }
        missed += had_chance ? weight : 0;
      }
    }
    return missed;
  }

  const TestOptions& options_;
  const bool has_lists_ = options_.workload == "txn-list-append";
  KeyPool keys_;
};

}  // namespace

std::unique_ptr<Workload> make_txn(const TestOptions& options) {
  return std::make_unique<TxnWorkload>(options);
}

}  // namespace ovid::maelstrom
