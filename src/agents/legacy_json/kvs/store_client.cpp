#include "agents/legacy_json/kvs/store_client.hpp"

#include <algorithm>
#include <chrono>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "agents/kvs/store_request.hpp"
#include "agents/legacy_json/kvs/store_notes.hpp"
#include "core/base/match.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::agents {
namespace {

constexpr agent::VirtualId kAsker{1};
constexpr agent::Port kFromAsker{1};

constexpr agent::TimerId kRetry{1};
/// Until a request is sent again: longer than a slow disk usually takes, and doubled each time.
constexpr std::chrono::milliseconds kFirstPause{200};
constexpr std::uint32_t kDoublingsMax = 4;
constexpr std::uint64_t kNumbersInLife = 1'000'000;

constexpr std::size_t kWireRequestBytesMax = agent::kContentsBytesMax - 512;

std::uint64_t next_block(std::uint64_t number) {
  return (number / kNumbersInLife + 1) * kNumbersInLife;
}

void note(const StoreNote& what, agent::Effects& effects) {
  effects.note(base::Severity::Debug, text_of(what));
}

}  // namespace

void StoreClient::step(const agent::Event& event, agent::Effects& effects) {
  std::visit(base::Match{
                 [&](const agent::Delivery& e) {
                   if (e.port != kFromAsker) return hear(e.contents, effects);
                   requests_.emplace_back(e.contents);
                   work(effects);
                 },
                 [&](const agent::Timer&) {
                   if (!asked_) return;
                   ++server_;
                   ask(effects);
                 },
                 [&](const agent::Reach& e) {
                   if (e.to == kStore) reachable_ = e.agents;
                   // Whoever came back may not have got the last one.
                   if (e.to == kStore && e.agents > 0 && asked_) ask(effects);
                   if (e.to == kAsker && e.agents == 0) forget_asker();
                 },
                 [](const auto&) {},
             },
             event);
}

/// Who asks again after that must not get answers to what was asked before. What has begun is
/// carried out all the same.
void StoreClient::forget_asker() {
  requests_.resize(asked_ ? 1 : 0);
  asker_left_ = asked_;
}

/// "<number> <answer>"; after a restart "0 <number of the last request>".
void StoreClient::hear(std::string_view answer, agent::Effects& effects) {
  const auto [word, text] = base::first_word(answer);
  const auto number = base::numbers::whole<std::uint64_t>(word);
  if (!asked_ || !number) return;
  if (!number_) {
    const auto last = base::numbers::whole<std::uint64_t>(text);
    if (*number != 0 || !last) return;
    number_ = next_block(*last);
    tries_ = 0;
    return ask(effects);
  }
  if (*number != *number_) return;  // to an earlier try of an earlier request
  if (std::exchange(begun_, true)) {
    note({StoreNote::What::Told, *number_, text}, effects);
    if (text == kStoreFull) {
      // Version 2 also fits if it only replaces a value (store_request.hpp).
      StoreRequest again = read_store_request(sent_);
      if (std::exchange(again.version, 2) == 1 && issue(again, effects)) return;
    }
    if (!std::exchange(asker_left_, false))
      effects.send(agent::Route{kAsker}, text_for_people(text));
    requests_.pop_front();
  }
  asked_ = false;
  effects.cancel(kRetry);
  work(effects);
}

void StoreClient::work(agent::Effects& effects) {
  while (!asked_ && !requests_.empty()) {
    const StoreRequest request = read_typed_request(requests_.front());
    // A request takes up to two numbers, and the next incarnation may claim the next block.
    if (begun_ && *number_ + 2 >= next_block(*number_)) {
      number_ = next_block(*number_);
      begun_ = false;
    }
    if (request.verb != Verb::Invalid && issue(request, effects)) return;
    effects.send(agent::Route{kAsker},
                 request.verb == Verb::Invalid
                     ? request.value
                     : fmt::format("the request is longer than {} bytes", kWireRequestBytesMax));
    requests_.pop_front();
  }
}

/// Sends the request, or what has to precede it. False if it is too long.
bool StoreClient::issue(const StoreRequest& request, agent::Effects& effects) {
  sent_ = text_of(request);
  if (sent_.size() > kWireRequestBytesMax) return false;
  if (begun_) note({StoreNote::What::Asks, ++*number_, sent_}, effects);
  asked_ = true;
  tries_ = 0;
  ask(effects);
  return true;
}

void StoreClient::ask(agent::Effects& effects) {
  const std::string text =
      number_ ? fmt::format("{} {} {}", id_, *number_, begun_ ? std::string_view(sent_) : kBegin)
              : fmt::format("{} 0", id_);
  effects.send(agent::OneOf{kStore, server_}, text);
  const base::Duration round = kFirstPause * (1U << std::min(tries_++, kDoublingsMax));
  const auto pause = std::max<base::Duration>(kFirstPause, round / std::max(1, reachable_));
  effects.timer(kRetry, pause, pause * 3 / 2);
}

}  // namespace ovid::agents
