#include "services/replication/servant.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"
#include "services/paxos/message.hpp"

namespace ovid::paxos {
namespace {

using namespace std::chrono_literals;

constexpr base::Duration kServiceMin = 100ms;
constexpr base::Duration kServiceMax = 200ms;

}  // namespace

void Servant::add(Slot slot, ClientRequest request, agent::Effects& effects) {
  requests_.push_back({slot, std::move(request)});
  if (asked_ == 0) ask(effects);
}

void Servant::ask(agent::Effects& effects) {
  const std::string message = next_message(effects);
  if (asked_ == 0) return effects.cancel(kAgain);
  effects.send(agent::Route{service_}, message);
  effects.timer(kAgain, kServiceMin, kServiceMax);
}

/// The next requests, one of each client, so that every answer belongs to one of them. If the
/// service may know the first one already, only the question which was the last of its client.
std::string Servant::next_message(agent::Effects& effects) {
  std::string message;
  std::set<std::uint16_t> clients;
  drop_done();
  for (Waiting& each : requests_) {
    if (!last_.contains(each.request.client)) {
      if (asked_ > 0) break;
      asked_ = 1;
      return text_of(ClientRequest{each.request.client});
    }
    if (!clients.insert(each.request.client).second) break;
    if (message.size() > batch_bytes_) {
      effects.count_state("batch full");
      break;
    }
    ++asked_;
    each.is_done |= is_old(each.request);
    if (each.is_done) continue;
    if (!message.empty()) message += '\n';
    message += text_of(each.request);
  }
  return message;
}

bool Servant::is_old(const ClientRequest& request) const {
  const auto last = last_.find(request.client);
  return last != last_.end() && request.number > 0 && request.number < last->second;
}

void Servant::drop_done() {
  while (!requests_.empty() && (requests_.front().is_done || is_old(requests_.front().request))) {
    requests_.pop_front();
    asked_ -= std::min<std::size_t>(asked_, 1);
  }
}

void Servant::ask_again(agent::Effects& effects) {
  for (std::size_t i = 0; i < asked_; ++i)
    if (!requests_[i].is_done) last_.erase(requests_[i].request.client);
  asked_ = 0;
  ask(effects);
}

std::optional<Servant::Answer> Servant::hear(std::uint16_t client, std::string_view text,
                                             agent::Effects& effects) {
  const auto [count, rest] = base::first_word(text);
  const auto number = base::numbers::whole<std::uint64_t>(count);
  const auto end = requests_.begin() + static_cast<std::ptrdiff_t>(asked_);
  const auto found = std::find_if(requests_.begin(), end, [client](const Waiting& each) {
    return !each.is_done && each.request.client == client;
  });
  if (found == end || !number) return std::nullopt;
  if (const auto last = base::numbers::whole<std::uint64_t>(rest); *number == 0 && last)
    last_[client] = *last;
  std::optional<Answer> answer;
  if (*number == found->request.number) {
    answer = {std::move(found->request), std::string(text)};
    found->is_done = true;
    if (*number > 0) last_[client] = *number;
  } else if (*number == 0 && asked_ == 1) {
    asked_ = 0;  // now its number is known
  }
  drop_done();
  if (asked_ == 0) ask(effects);
  return answer;
}

}  // namespace ovid::paxos
