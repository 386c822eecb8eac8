#include "services/kvs/key_value_store.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <stdexcept>
#include <utility>
#include <variant>

#include <fmt/compile.h>
#include <fmt/format.h>

#include "core/base/fields.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"
#include "services/replication/client_request.hpp"

namespace ovid::agents {
namespace {

/// After this many bytes of replies to one message, the store pauses until the next turn. Short
/// reads of large values would otherwise exceed what a node queues for its own agents.
constexpr std::size_t kReplyBurstBytes = std::size_t{256} << 10;
constexpr std::size_t kReplyBytesMax = agent::kContentsBytesMax - 32;  // without port and number

}  // namespace

void KeyValueStore::step(const agent::Event& event, agent::Effects& effects) {
  if (const auto* begins = std::get_if<agent::Start>(&event)) start(*begins);
  if (std::holds_alternative<agent::Timer>(event) && deferred_)
    serve_lines(*std::exchange(deferred_, std::nullopt), effects);
  if (const auto* delivery = std::get_if<agent::Delivery>(&event))
    serve_lines(delivery->contents, effects);
}

void KeyValueStore::serve_lines(std::string_view lines, agent::Effects& effects) {
  std::size_t replied = 0;
  while (!lines.empty()) {
    const auto [line, rest] = base::halves_of(lines, '\n');
    lines = rest;
    if (deferred_) {
      deferred_->append(line) += '\n';
    } else if (replied += serve(line, effects); replied > kReplyBurstBytes) {
      deferred_.emplace();
      effects.timer({1}, {}, {});
    }
  }
}

/// What was appended are messages of clients that wrote.
void KeyValueStore::start(const agent::Start& start) {
  if (start.recovered->checkpoint) restore(*start.recovered->checkpoint);
  for (const std::string_view message : start.recovered->appended) {
    const auto asked = paxos::read_request(message);
    const StoreRequest request = asked ? read_store_request(asked->text) : StoreRequest();
    if (!request.writes())
      throw std::runtime_error("the store holds a record that kvs did not write");
    done_[asked->client] = {asked->number, write(request)};
    appended_ += message.size();
  }
}

std::size_t KeyValueStore::serve(std::string_view message, agent::Effects& effects) {
  const auto asked = paxos::read_request(message);
  if (!asked) {
    effects.note(base::Severity::Warning, "malformed client request");
    return 0;
  }
  const auto answer = [&](std::string_view text) {
    if (text.size() > kReplyBytesMax) text = "refused the reply is too long";
    effects.send(agent::Route{{asked->client}},
                 fmt::format(FMT_COMPILE("{} {}"), asked->number, text));
    return text.size();
  };
  const auto last = done_.find(asked->client);
  if (asked->number == 0)
    return answer(std::to_string(last == done_.end() ? 0 : last->second.number));
  if (last != done_.end() && asked->number <= last->second.number) {
    effects.count_state("duplicate write suppressed");
    return asked->number == last->second.number ? answer(last->second.answer) : 0;
  }
  const StoreRequest request = read_store_request(asked->text);
  if (!request.writes()) return answer(read(request));
  // Also if nothing changes: the answer must stay the same when the request comes again.
  effects.append(message);
  appended_ += message.size();
  Done& done = done_[asked->client];
  done = {asked->number, write(request)};
  if (appended_ >= std::max(checkpoint_bytes_, bytes_)) {
    effects.count_state("store checkpointed");
    effects.checkpoint(checkpoint());
    appended_ = 0;
  }
  return answer(done.answer);
}

std::string KeyValueStore::write(const StoreRequest& request) {
  if (request.verb == Verb::Begin) return "ok";
  const auto at = values_.lower_bound(request.key);
  const bool exists = at != values_.end() && at->first == request.key;
  if (!exists && request.verb != Verb::Put) return "none";
  if (request.verb == Verb::Cas && at->second != request.old) return "differs";
  const std::size_t entry = kEntryBytes + request.key.size();
  const std::size_t others = bytes_ - (exists ? entry + at->second.size() : 0);
  if (request.verb == Verb::Delete) {
    bytes_ = others;
    values_.erase(at);
    return "ok";
  }
  const std::size_t after = others + entry + request.value.size();
  const std::size_t version1_needs =
      bytes_ + request.value.size() + (request.verb == Verb::Put ? entry : 0);
  if ((request.version == 1 ? version1_needs : after) > kBytesMax) return std::string(kStoreFull);
  values_.insert_or_assign(at, request.key, request.value);
  bytes_ = after;
  return "ok";
}

std::string KeyValueStore::read(const StoreRequest& request) const {
  if (request.verb == Verb::Invalid) return "refused " + request.value;
  if (request.verb == Verb::List) return list(request.key);
  const auto found = values_.find(request.key);
  return found == values_.end() ? "none" : "value " + found->second;
}

std::string KeyValueStore::list(std::string_view prefix) const {
  std::string answer = "keys";
  for (auto each = values_.lower_bound(prefix);
       each != values_.end() && each->first.starts_with(prefix); ++each) {
    if (answer.size() + each->first.size() > kListBytesMax) return answer + " ...";
    answer += ' ';
    answer += each->first;
  }
  return answer;
}

std::string KeyValueStore::checkpoint() const {
  base::FieldWriter all(',');
  all.string(std::to_string(values_.size()));
  for (const auto& [key, value] : values_) all.string(key).string(value);
  for (const auto& [client, done] : done_)
    all.string(std::to_string(client)).string(std::to_string(done.number)).string(done.answer);
  return all.take() + ',';
}

void KeyValueStore::restore(std::string_view checkpoint) {
  base::FieldReader from(checkpoint, ',');
  for (std::uint64_t left = from.number_in(from.string()); left > 0 && from.ok(); --left) {
    const std::string_view key = from.string();
    const std::string_view value = from.string();
    values_.emplace_hint(values_.end(), key, value);
    bytes_ += kEntryBytes + key.size() + value.size();
  }
  while (from.more()) {
    Done& done = done_[from.number_in<std::uint16_t>(from.string())];
    done = {from.number_in(from.string()), std::string(from.string())};
  }
  if (!from.ok()) throw std::runtime_error("the store holds a checkpoint that kvs did not write");
}

}  // namespace ovid::agents
