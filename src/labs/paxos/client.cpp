#include "labs/paxos/client.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "core/base/match.hpp"
#include "core/base/numbers.hpp"

namespace ovid::paxos {
namespace {

using namespace std::chrono_literals;

constexpr agent::Port kFromController{9};
constexpr agent::TimerId kAgain{1};
constexpr agent::TimerId kNextText{2};
/// Until another replica is asked; doubled each time.
constexpr base::Duration kFirstPause = 200ms;
constexpr std::uint32_t kDoublingsMax = 3;
constexpr std::string_view kIssue = "issue ";

}  // namespace

void Client::step(const agent::Event& event, agent::Effects& effects) {
  std::visit(
      base::Match{
          [&](const agent::Start&) {
            if (mode_ == Mode::Script) effects.timer(kNextText, 1s, 1s);
            work(effects);
          },
          [&](const agent::Delivery& e) {
            if (e.port != kFromController) return hear(e.contents, effects);
            if (e.contents.starts_with(kIssue))
              issue(std::string(e.contents.substr(kIssue.size())), effects);
            if (e.contents == "kill") effects.crash(agent::Crash::AtOnce);
          },
          [&](const agent::Timer& e) {
            if (e.id == kNextText) {
              effects.timer(kNextText, 1s, 1s);
              issue(fmt::format("request {}", ++written_), effects);
            } else if (asked_) {
              ++replica_;
              ask(effects);
            }
          },
          [&](const agent::Reach& e) {
            if (e.agents > 0 || !asked_ || e.to.value != replicas_[replica_ % replicas_.size()])
              return;
            ++replica_;
            ask(effects);
          },
          [](const auto&) {},
      },
      event);
}

void Client::issue(std::string text, agent::Effects& effects) {
  texts_.push_back(std::move(text));
  work(effects);
}

/// Begins the next request, at first the one for the number.
void Client::work(agent::Effects& effects) {
  if (asked_ || (number_ && texts_.empty())) return;
  if (number_) ++*number_;
  asked_ = true;
  tries_ = 0;
  conflicts_ = 0;
  ask(effects);
}

void Client::ask(agent::Effects& effects) {
  if (!number_) ++queries_;
  const std::string text = number_ ? fmt::format("{} {} {}", self_, *number_, texts_.front())
                                   : fmt::format("{} 0", self_);
  effects.send(agent::Route{{replicas_[replica_ % replicas_.size()]}}, text);
  const base::Duration pause = kFirstPause * (1U << std::min(tries_++, kDoublingsMax));
  effects.timer(kAgain, pause, pause * 3 / 2);
}

/// "committed <client> <number>", or "last <client> <number>" after its start.
void Client::hear(std::string_view answer, agent::Effects& effects) {
  const std::size_t blank = answer.rfind(' ');
  if (!asked_ || blank == std::string_view::npos) return;
  const auto number = base::numbers::whole<std::uint64_t>(answer.substr(blank + 1));
  const bool is_last = answer.starts_with("last ");
  if (number && is_last && number_ && *number == *number_) {
    // A late reply to a repeated query reads the same, and may count this very request.
    if (++conflicts_ < queries_) return ask(effects);
    // That was another text, asked for before this client was started again.
    ++*number_;
    conflicts_ = 0;
    return ask(effects);
  }
  if (!number || is_last == number_.has_value()) return;
  if (number_ && *number != *number_) return;  // an answer that came twice
  if (number_) {
    effects.note(base::Severity::Info, fmt::format("committed {}: {}", *number, texts_.front()));
    texts_.pop_front();
  }
  number_ = number;
  asked_ = false;
  effects.cancel(kAgain);
  work(effects);
}

}  // namespace ovid::paxos
