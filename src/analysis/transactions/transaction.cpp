#include "analysis/transactions/transaction.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "analysis/history/edn.hpp"
#include "analysis/history/parse_error.hpp"
#include "core/base/shown.hpp"

namespace ovid::transactions {
namespace {

using history::Edn;

/// In the order of Access::Kind.
constexpr std::array<std::string_view, 3> kFunctions{":r", ":w", ":append"};
constexpr std::ptrdiff_t kShownElementsMax = 24;

class HistoryReader {
 public:
  void read(const Edn& event, std::size_t line) {
    line_ = line;
    const std::string process = scalar(field(event, ":process"));
    if (process == ":nemesis") return;
    const std::string type = scalar(field(event, ":type"));
    if (type == ":invoke") return invoke(process, event);
    if (type != ":ok" && type != ":fail" && type != ":info") fail("unknown :type " + type);
    const auto open = open_.extract(process);
    if (!open) fail("process " + process + " completes a transaction that it has not invoked");
    Transaction& transaction = all[open.mapped()];
    transaction.completed = ++time_;
    if (type == ":fail") transaction.outcome = Outcome::Aborted;
    if (type != ":ok") return;
    transaction.outcome = Outcome::Committed;
    const auto agree = [](const Access& one, const Access& other) {
      return one.kind == other.kind && one.key == other.key &&
             (one.kind == Access::Kind::Read || one.values == other.values);
    };
    const auto invoked = std::exchange(transaction.accesses, accesses_of(event));
    if (!std::ranges::equal(invoked, transaction.accesses, agree))
      fail("the transaction differs from its invocation in " + transaction.origin);
  }

  std::vector<Transaction> all;

 private:
  [[noreturn]] void fail(const std::string& why) const {
    throw history::ParseError(line_, base::truncated(why, 200));
  }

  const Edn& field(const Edn& event, const std::string& name) const {
    if (!event.at(name)) fail("expected a map with " + name);
    return *event.at(name);
  }

  std::string scalar(const Edn& value) const {
    if (value.kind > Edn::Kind::Text)
      fail("expected a number, keyword or string, not a collection");
    return value.kind == Edn::Kind::Text ? '"' + value.text + '"' : value.text;
  }

  void invoke(const std::string& process, const Edn& event) {
    if (!open_.emplace(process, all.size()).second)
      fail("process " + process + " invokes a transaction before its last one has completed");
    all.push_back({fmt::format("process {}, line {}", process, line_), accesses_of(event),
                   Outcome::Unknown, ++time_});
    for (const Access& each : all.back().accesses)
      if (each.kind != Access::Kind::Read && !written_.emplace(each.key, each.values[0]).second)
        fail(fmt::format("{} is written to key {} twice; values must be unique", each.values[0],
                         each.key));
  }

  std::vector<Access> accesses_of(const Edn& event) {
    const Edn& list = field(event, ":value");
    if (list.kind != Edn::Kind::List) fail("expected a :value such as [[:r 1 nil] [:append 1 2]]");
    std::vector<Access> accesses;
    for (const Edn& each : list.items) {
      const auto* function = each.items.size() == 3
                                 ? std::ranges::find(kFunctions, each.items[0].text)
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

  std::size_t line_ = 0;
  std::int64_t time_ = 0;
  std::map<std::string, std::size_t> open_;  // by process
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
    parts.push_back(fmt::format(
        "[{} {} {}]", kFunctions.at(static_cast<std::size_t>(kind)).substr(1), key, value));
  }
  return fmt::format("{}", fmt::join(parts, " "));
}

std::vector<Transaction> read_history(std::string_view edn) {
  history::EdnReader text(edn);
  HistoryReader reader;
  const char end = text.accept('[') ? ']' : text.accept('(') ? ')' : '\0';
  while (end != '\0' ? !text.accept(end) : text.more()) {
    const std::size_t line = text.line();
    reader.read(text.next(), line);
  }
  if (text.more()) throw history::ParseError(text.line(), "unexpected text after the history");
  if (reader.all.empty()) throw history::ParseError(1, "the history has no transactions");
  return std::move(reader.all);
}

}  // namespace ovid::transactions
