#include "labs/three_phase_commit/agreement.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "core/base/match.hpp"

namespace ovid::three_phase_commit {
namespace {

using Texts = std::vector<std::string>;

Texts texts_in(std::string_view text, char separator = ' ') {
  Texts words;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = std::min(text.find(separator, at), text.size());
    if (end > at) words.emplace_back(text.substr(at, end - at));
    at = end + 1;
  }
  return words;
}

/// From this word on.
std::string rest(const Texts& words, std::size_t first) {
  std::string text;
  for (std::size_t i = first; i < words.size(); ++i) text += (i > first ? " " : "") + words[i];
  return text;
}

/// Of a decision, in `7@3:0`.
std::uint64_t number_of(std::string_view id) {
  std::uint64_t number = 0;
  std::from_chars(id.data(), id.data() + id.size(), number);
  return number;
}

}  // namespace

class Agreement::OfProcess final : public agent::Promises {
 public:
  OfProcess(std::shared_ptr<Agreement> all, base::NodeId node)
      : all_(std::move(all)), node_(node), name_(fmt::format("{}", node.value)) {}
  ~OfProcess() override {
    node().up = false;
    node().ended = ++all_->moment_;
  }

  void event(const agent::Event& event) override {
    got_.clear();
    std::visit(base::Match{
                   [&](const agent::Start& e) { start(*e.recovered); },
                   [&](const agent::Line& e) { hear(e.text); },
                   [&](const agent::Message& e) {
                     if (!e.contents.starts_with("members ") || std::exchange(joined_, true))
                       return;
                     node().member_since = ++all_->moment_;
                   },
                   [](const auto&) {},
               },
               event);
  }
  void effect(const agent::Effect& effect) override {
    crashed_ |= std::holds_alternative<agent::CrashNode>(effect);
    if (crashed_) return;  // what follows has no effect
    std::visit(base::Match{
                   [&](const agent::Append& e) { write(texts_in(e.value)); },
                   [&](const agent::Checkpoint& e) {
                     const Texts words = texts_in(e.value);
                     adopt({words[2], words[3], words[4]});
                   },
                   [&](const agent::Reply& e) { answer(e.text); },
                   [](const auto&) {},
               },
               effect);
  }
  void stepped() override {}

 private:
  Node& node() { return all_->nodes_[node_]; }
  const Decision last() { return node().decisions.empty() ? Decision{} : node().decisions.back(); }
  Songs& songs() { return all_->playlists_[last().id]; }

  /// Everything after the last decision that was recovered is forgotten.
  void start(const agent::Recovered& recovered) {
    Decision last;
    if (recovered.checkpoint) {
      const Texts words = texts_in(*recovered.checkpoint);
      life_ = number_of(words[0]);
      last = {words[2], words[3], words[4]};
    }
    for (const std::string_view each : recovered.appended) {
      const Texts words = texts_in(each);
      if (words[0] == "life") ++life_;
      if (words[0] == "commit" || words[0] == "abort") last = {words[0], words[1], words[2]};
      if (words[0] == "start") pending_ = words[1];
    }
    auto& known = node().decisions;
    while (!known.empty() && known.back() != last) known.pop_back();
    if (known.empty() && last != Decision{} && number_of(last.id) > 0)
      broken(fmt::format("process {} recovers a decision that it has not made", name_));
    node().unanswered = 0;
    node().up = true;
    node().member_since = 0;
  }

  void write(const Texts& words) {
    if (words[0] == "life") {
      ++life_;
    } else if (words[0] == "start") {
      pending_ = words[1];
      Transaction& transaction = all_->transactions_[pending_];
      transaction.participants = texts_in(words[2], ',');
      transaction.operation = rest(words, 4);
      if (all_->asked_[words[3]] != transaction.operation)
        broken(fmt::format("no client requested {} {}", words[3], transaction.operation));
    } else if (words[0] == "yes") {
      all_->transactions_[pending_].agreed.insert(name_);
    } else if (words[0] == "commit" || words[0] == "abort") {
      decide({words[0], words[1], words[2]});
    }
  }

  void decide(const Decision& decision) {
    Songs after = songs();
    const Transaction& transaction = all_->transactions_[decision.id];
    if (decision.outcome == "commit") {
      for (const std::string& each : transaction.participants)
        if (!transaction.agreed.contains(each))
          broken(fmt::format("process {} commits {}, for which {} has not voted YES", name_,
                             decision.id, each));
      const Texts operation = texts_in(transaction.operation);
      after.erase(operation[1]);
      if (operation[0] == "add") after[operation[1]] = operation[2];
    }
    all_->playlists_[decision.id] = std::move(after);
    all_->decided_[decision.request] = decision;
    node().decisions.push_back(decision);
  }

  void adopt(const Decision& decision) {
    if (decision.id == last().id) return;
    if (!all_->playlists_.contains(decision.id))
      broken(fmt::format("process {} adopts a decision that no process made", name_));
    node().decisions.push_back(decision);
  }

  void hear(std::string_view line) {
    const Texts words = texts_in(line);
    if (words.empty()) return;
    if (words[0] == "get") got_ = words[1];
    if (words[0] != "add" && words[0] != "delete") return;
    all_->asked_[fmt::format("{}.{}.{}", name_, life_, ++asked_)] = rest(words, 0);
    ++node().unanswered;
  }

  void answer(const std::string& text) {
    if (text.starts_with("resp ")) return show(text);
    if (!text.starts_with("ack ")) return;
    const std::string request = fmt::format("{}.{}.{}", name_, life_, ++answered_);
    const auto decided = all_->decided_.find(request);
    if (decided == all_->decided_.end() || text != fmt::format("ack {}\n", decided->second.outcome))
      return broken(fmt::format("process {} answers {} to {}, which contradicts the decision",
                                name_, text.substr(0, text.size() - 1), request));
    --node().unanswered;
    if (decided->second.outcome == "abort") all_->refused_.insert(request);
    if (decided->second.outcome == "commit")
      all_->acknowledged_[number_of(decided->second.id)] = decided->second.id;
  }

  void show(const std::string& text) {
    const auto found = songs().find(got_);
    const std::string url = found == songs().end() ? "NONE" : found->second;
    if (text != fmt::format("resp {}\n", url))
      broken(fmt::format("process {} answers {} for {}, which is {}", name_,
                         text.substr(0, text.size() - 1), got_, url));
    const auto newer = all_->acknowledged_.upper_bound(number_of(last().id));
    if (joined_ && newer != all_->acknowledged_.end())
      all_->stale_.push_back(
          {newer->second, fmt::format("process {} does not show {}, which a master has seen", name_,
                                      newer->second)});
  }

  const std::shared_ptr<Agreement> all_;
  const base::NodeId node_;
  const std::string name_;
  std::uint64_t life_ = 0;
  std::uint64_t asked_ = 0;
  std::uint64_t answered_ = 0;
  std::string pending_;
  std::string got_;  // the song of the present step's get
  bool joined_ = false;
  bool crashed_ = false;
};

std::unique_ptr<agent::Promises> Agreement::of(std::shared_ptr<Agreement> all, base::NodeId node) {
  return std::make_unique<OfProcess>(std::move(all), node);
}

std::optional<std::string> Agreement::judge_decisions() const {
  std::map<std::string, std::string> outcomes;   // by transaction
  std::map<std::uint64_t, std::string> commits;  // by number
  std::map<std::string, std::string> requests;   // that were committed, with their transactions
  for (const auto& [process, node] : nodes_)
    for (const Decision& each : node.decisions) {
      if (outcomes.try_emplace(each.id, each.outcome).first->second != each.outcome)
        return fmt::format("{} was committed and aborted, in one case by process {}", each.id,
                           process.value);
      if (each.outcome != "commit") continue;
      // A coordinator may abort a transaction and die before anybody learns of that. Then the
      // request gets another transaction.
      if (requests.try_emplace(each.request, each.id).first->second != each.id)
        return fmt::format("request {} was committed twice", each.request);
      if (refused_.contains(each.request))
        return fmt::format("request {} was committed, and its master was told that it was aborted",
                           each.request);
      const auto& [number, first] = *commits.try_emplace(number_of(each.id), each.id).first;
      if (first != each.id)
        return fmt::format("{} and {} were committed: neither builds on the other", first, each.id);
    }
  for (const Stale& each : stale_)
    if (outcomes.contains(each.id)) return each.text;
  return std::nullopt;
}

bool Agreement::may_be_blocked() const {
  std::uint64_t last_end = 0;
  for (const auto& [process, node] : nodes_)
    if (!node.up) last_end = std::max(last_end, node.ended);
  return last_end > 0 && std::none_of(nodes_.begin(), nodes_.end(), [&](const auto& each) {
           const Node& node = each.second;
           return node.up && node.member_since > 0 && node.member_since < last_end;
         });
}

std::optional<std::string> Agreement::judge() const {
  if (auto what = judge_decisions()) return what;
  if (may_be_blocked()) return std::nullopt;
  const Decision* last = nullptr;
  for (const auto& [process, node] : nodes_) {
    if (!node.up) continue;
    if (node.unanswered > 0)
      return fmt::format("process {} owes its master {} answers", process.value, node.unanswered);
    if (node.decisions.empty()) continue;
    if (last && *last != node.decisions.back())
      return fmt::format("process {} ends with decision {}, another one with {}", process.value,
                         node.decisions.back().id, last->id);
    last = &node.decisions.back();
  }
  return std::nullopt;
}

}  // namespace ovid::three_phase_commit
