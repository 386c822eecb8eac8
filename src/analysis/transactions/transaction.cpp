#include "analysis/transactions/transaction.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "analysis/history/parse_error.hpp"
#include "analysis/history/reading.hpp"
#include "core/base/shown.hpp"

namespace ovid::transactions {
namespace {

using history::Edn;

/// The names of the micro-operations, in the order of Access::Kind.
constexpr std::array<std::string_view, 3> kFunctions{"r", "w", "append"};
constexpr std::ptrdiff_t kShownElementsMax = 24;

/// Interprets the operations of a Jepsen history as transactions.
class TransactionReader final : public history::JepsenEvents {
 public:
  TransactionReader() : JepsenEvents(Processes::Any) {}

  std::vector<Transaction> all;

 private:
  [[noreturn]] void fail(const std::string& why) const {
    throw history::ParseError(line(), base::truncated(why, 200));
  }

  std::string scalar(const Edn& value) const {
    if (value.kind > Edn::Kind::Text)
      fail("expected a number, keyword or string, not a collection");
    return value.kind == Edn::Kind::Text ? '"' + value.text + '"' : value.text;
  }

  void invoke(const Edn& event, const std::string& process) override {
    all.push_back({fmt::format("process {}, line {}", process, line()), accesses_of(event),
                   Outcome::Unknown, time()});
    for (const Access& each : all.back().accesses)
      if (each.kind != Access::Kind::Read && !written_.emplace(each.key, each.values[0]).second)
        fail(fmt::format("{} is written to key {} twice; values must be unique", each.values[0],
                         each.key));
  }

  void complete(const Edn& event, std::size_t number, Completion completion) override {
    Transaction& transaction = all[number];
    transaction.completed = time();
    if (completion == Completion::Fail) transaction.outcome = Outcome::Aborted;
    if (completion != Completion::Ok) return;
    transaction.outcome = Outcome::Committed;
    const auto agree = [](const Access& one, const Access& other) {
      return one.kind == other.kind && one.key == other.key &&
             (one.kind == Access::Kind::Read || one.values == other.values);
    };
    const auto invoked = std::exchange(transaction.accesses, accesses_of(event));
    if (!std::ranges::equal(invoked, transaction.accesses, agree))
      fail("the transaction differs from its invocation in " + transaction.origin);
  }

  std::vector<Access> accesses_of(const Edn& event) {
    const Edn& list = field(event, ":value");
    if (list.kind != Edn::Kind::List) fail("expected a :value such as [[:r 1 nil] [:append 1 2]]");
    std::vector<Access> accesses;
    for (const Edn& each : list.items) {
      const auto* function =
          each.items.size() == 3
              ? std::ranges::find(kFunctions, history::keyword_name(each.items[0]))
              : kFunctions.end();
      if (function == kFunctions.end())
        fail("expected [:r KEY VALUE], [:w KEY VALUE] or [:append KEY VALUE]");
      Access& access = accesses.emplace_back(
          Access{static_cast<Access::Kind>(function - kFunctions.begin()), scalar(each.items[1])});
      const Edn& value = each.items[2];
      if (value.is("nil") && access.kind != Access::Kind::Read) fail("nil cannot be written");
      if (value.is("nil")) continue;
      access.is_list = access.kind == Access::Kind::Read && value.kind == Edn::Kind::List;
      if (!access.is_list) access.values.push_back(scalar(value));
      for (const Edn& item : value.items) access.values.push_back(scalar(item));
      const bool is_list = access.is_list || access.kind == Access::Kind::Append;
      if (is_list_.emplace(access.key, is_list).first->second != is_list)
        fail("key " + access.key + " is used as a list and as a register");
    }
    return accesses;
  }

  std::set<std::pair<std::string, std::string>> written_;
  std::map<std::string, bool> is_list_;  // by key
};

}  // namespace

std::string text_of(const Transaction& transaction) {
  std::vector<std::string> parts;
  for (const auto& [kind, key, values, is_list] : transaction.accesses) {
    const auto first = values.end() - std::min(std::ssize(values), kShownElementsMax);
    std::string value = fmt::format("{}{}", first == values.begin() ? "" : "... ",
                                    fmt::join(first, values.end(), " "));
    if (is_list) value = fmt::format("[{}]", value);
    if (value.empty()) value = transaction.outcome == Outcome::Committed ? "nil" : "?";
    parts.push_back(
        fmt::format("[{} {} {}]", kFunctions.at(static_cast<std::size_t>(kind)), key, value));
  }
  return fmt::format("{}", fmt::join(parts, " "));
}

std::vector<Transaction> read_history(std::string_view text) {
  TransactionReader reader;
  history::read_events(text, reader);
  if (reader.all.empty()) throw history::ParseError(1, "the history has no transactions");
  return std::move(reader.all);
}

}  // namespace ovid::transactions
