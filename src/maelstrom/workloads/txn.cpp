#include "maelstrom/workloads/txn.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "maelstrom/workloads/key_pool.hpp"

namespace ovid::maelstrom {
namespace {

using transactions::Access;

/// After this many reads that could have seen another node's write, at least one should have.
constexpr int kUnreplicatedReadsMax = 50;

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

  void check(const History& history, Findings& findings) const override try {
    std::vector<transactions::Transaction> all;
    all.reserve(history.size());
    for (const Operation& each : history) all.push_back(transaction_of(each, findings));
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
    check_replication(history, all, findings);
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

  /// The weak models allow nodes that never talk to each other, or store nothing at all.
  void check_replication(const History& history, const std::vector<transactions::Transaction>& all,
                         Findings& findings) const {
    std::map<std::string, std::map<std::string, const Operation*>> writers;  // by key and value
    int chances = 0;
    for (std::size_t i = 0; i < all.size(); ++i)
      for (const Access& access : all[i].accesses) {
        if (!history[i].is_ok("txn")) break;
        if (access.kind != Access::Kind::Read) writers[access.key][access.values[0]] = &history[i];
        if (access.kind != Access::Kind::Read) continue;
        bool had_chance = false;
        for (const auto& [value, writer] : writers[access.key]) {
          if (writer == &history[i] ||
              (writer->node == history[i].node && options_.nodes.size() > 1))
            continue;
          if (std::ranges::count(access.values, value) > 0) return;
          had_chance |= writer->completed + std::chrono::seconds(1) < history[i].invoked;
        }
        chances += had_chance ? 1 : 0;
      }
    if (chances > kUnreplicatedReadsMax && options_.nemeses.empty())
      findings.add(Problem::InvisibleWrites,
                   options_.nodes.size() > 1 ? "no node ever read what another had written"
                                             : "no transaction ever read what another had written");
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
