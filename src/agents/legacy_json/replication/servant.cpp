#include "agents/legacy_json/replication/servant.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include "core/base/fields.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"
#include "replication/paxos/message.hpp"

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
    const auto& answerable = numbers_[each.request.client].answerable;
    const std::uint64_t number = each.request.number;
    // Only the service decides what is a duplicate: what this process remembers of earlier
    // requests differs between replicas.
    if (!answerable || (number > 0 && number < *answerable && !is_old(each.request))) {
      if (asked_ > 0) break;
      asked_ = 1;
      return text_of(ClientRequest{each.request.client});
    }
    if (!clients.insert(each.request.client).second) break;
    const std::string line =
        number == 0 ? text_of(ClientRequest{each.request.client}) : text_of(each.request);
    if (!message.empty() && message.size() + line.size() >= batch_bytes_) {
      effects.count_state("batch full");
      break;
    }
    ++asked_;
    each.is_done |= is_old(each.request);
    if (each.is_done) continue;
    if (!message.empty()) message += '\n';
    message += line;
  }
  return message;
}

bool Servant::is_old(const ClientRequest& request) const {
  const auto known = numbers_.find(request.client);
  return known != numbers_.end() && request.number > 0 && request.number < known->second.executed;
}

void Servant::drop_done() {
  while (!requests_.empty() && (requests_.front().is_done || is_old(requests_.front().request))) {
    requests_.pop_front();
    asked_ -= std::min<std::size_t>(asked_, 1);
  }
}

void Servant::ask_again(agent::Effects& effects) {
  for (std::size_t i = 0; i < asked_; ++i)
    if (!requests_[i].is_done) numbers_[requests_[i].request.client].answerable.reset();
  asked_ = 0;
  ask(effects);
}

void Servant::restart(std::string_view last_writes) {
  requests_.clear();
  asked_ = 0;
  for (base::FieldReader from(last_writes); from.more();) {
    Numbers& known = numbers_[from.number_in<std::uint16_t>(from.word())];
    known.executed = std::max(known.executed, from.number());
    known.answerable.reset();
  }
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
  Numbers& known = numbers_[client];
  const auto last = *number == 0 ? base::numbers::whole<std::uint64_t>(rest) : std::nullopt;
  if (last) known.answerable = known.executed = std::max(known.executed, *last);
  known.highest = std::max({known.highest, known.executed, *number});
  std::optional<Answer> answer;
  if (*number == found->request.number) {
    // A reply with number 0 may belong to an earlier query and have been overtaken.
    answer = {std::move(found->request),
              last ? "0 " + std::to_string(known.highest) : std::string(text)};
    found->is_done = true;
    if (*number > 0) known.answerable = *number;
  } else if (*number == 0 && asked_ == 1) {
    asked_ = 0;  // now its number is known
  }
  drop_done();
  if (asked_ == 0) ask(effects);
  return answer;
}

}  // namespace ovid::paxos
