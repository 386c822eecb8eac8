#include "kvs/key_value_store.hpp"

#include <algorithm>
#include <limits>
#include <optional>
#include <stdexcept>
#include <utility>
#include <variant>
#include <vector>

#include <fmt/compile.h>
#include <fmt/format.h>

#include "compat/json/replication/client_request.hpp"
#include "core/base/fields.hpp"
#include "core/base/numbers.hpp"
#include "core/base/words.hpp"
#include "kvs/redis_commands.hpp"
#include "kvs/store_traits.hpp"

namespace ovid::agents {
namespace {

/// After this many bytes of replies to one message, the store pauses until the next turn. Short
/// reads of large values would otherwise exceed what a node queues for its own agents.
constexpr std::size_t kReplyBurstBytes = std::size_t{256} << 10;
constexpr std::size_t kReplyBytesMax = agent::kContentsBytesMax - 32;  // without port and number
constexpr agent::TimerId kTransfersIdle{2};
constexpr std::chrono::seconds kTransferTimeout{10};

}  // namespace

void KeyValueStore::step(const agent::Event& event, agent::Effects& effects) {
  if (const auto* begins = std::get_if<agent::Start>(&event)) start(*begins);
  const auto* timer = std::get_if<agent::Timer>(&event);
  if (timer && timer->id == kTransfersIdle)
    transfers_ = {};
  else if (timer && deferred_)
    serve_lines(*std::exchange(deferred_, std::nullopt), effects);
  const auto* delivery = std::get_if<agent::Delivery>(&event);
  if (!delivery) return;
  if (const auto message = paxos::read_snapshot_message(delivery->contents); message && replica_)
    return transfer(*message, effects);
  const std::uint16_t port = delivery->port.value;
  if (service_ && (port >= agent::kFirstCallPort || !is_numbered_request(delivery->contents)))
    effects.send(agent::Route{{port}}, serve_call(delivery->contents));
  else
    serve_lines(delivery->contents, effects);
}

std::string KeyValueStore::serve_call(std::string_view message) {
  const auto range = take_slot_range(message);
  if (message.starts_with('*'))
    return execute_redis(message,
                         {values_, service_->capacity, range.value_or(agent::SlotRange{})});
  const StoreRequest request = read_typed_request(message);
  if (range && request.verb == Verb::List) {
    KeyListing listing;
    listing.add_table(values_, *range, request.key);
    return listing.part();
  }
  return text_for_people(request.writes() ? write(request, service_) : read(request));
}

void KeyValueStore::serve_lines(std::string_view lines, agent::Effects& effects) {
  std::size_t replied = 0;
  while (!lines.empty()) {
    const auto [line, rest] = base::halves_of(lines, '\n');
    lines = rest;
    if (deferred_) {
      deferred_->append(line) += '\n';
    } else if (replied += serve(line, effects); replied > kReplyBurstBytes) {
      if (service_) return;  // it has no volatile state; the clients repeat the other requests
      deferred_.emplace();
      effects.timer({1}, {}, {});
    }
  }
}

/// What was appended are messages of clients that wrote.
void KeyValueStore::start(const agent::Start& start) {
  if (start.recovered->checkpoint) restore(*start.recovered->checkpoint);
  for (const std::string_view message : start.recovered->appended) {
    if (service_ && KeyTable::is_page(message)) {
      values_.load_page(message);
      continue;
    }
    const auto asked = paxos::read_request(message);
    const StoreRequest request = asked ? read_store_request(asked->text) : StoreRequest();
    if (!request.writes())
      throw std::runtime_error("the store holds a record that kvs did not write");
    done_[asked->client] = {asked->number, write(request, std::nullopt)};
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
  Done& done = done_[asked->client];
  done = {asked->number, write(request, service_)};
  if (service_) return answer(done.answer);
  // Also if nothing changes: the answer must stay the same when the request comes again.
  effects.append(message);
  appended_ += message.size();
  if (appended_ >= std::max(checkpoint_bytes_, values_.bytes())) {
    effects.count_state("store checkpointed");
    effects.checkpoint(checkpoint(values_));
    appended_ = 0;
  }
  return answer(done.answer);
}

std::string KeyValueStore::write(const StoreRequest& request,
                                 const std::optional<Service>& service) {
  if (request.verb == Verb::Begin) return "ok";
  const auto old = values_.find(request.key);
  if (!old && request.verb != Verb::Put) return "none";
  if (request.verb == Verb::Cas && old != request.old) return "differs";
  if (request.verb == Verb::Delete) {
    values_.assign(request.key, std::nullopt);
    return "ok";
  }
  const std::size_t entry = kEntryBytes + request.key.size();
  const std::size_t before = values_.bytes();
  const std::size_t after = before - (old ? entry + old->size() : 0) + entry + request.value.size();
  const std::size_t version1_needs =
      before + request.value.size() + (request.verb == Verb::Put ? entry : 0);
  if (!service) {
    if ((request.version == 1 ? version1_needs : after) > kBytesMax) return std::string(kStoreFull);
  } else if (request.value.size() > kStoredValueBytesMax) {
    return fmt::format("refused the value is longer than {} bytes", kStoredValueBytesMax);
  } else if (after > std::max(before, service->capacity)) {
    return fmt::format("refused the store is full: its capacity is {} bytes", service->capacity);
  }
  values_.assign(request.key, request.value);
  return "ok";
}

std::string KeyValueStore::read(const StoreRequest& request) const {
  if (request.verb == Verb::Invalid) return "refused " + request.value;
  if (request.verb == Verb::List) {
    KeyListing listing;
    listing.add_table(values_, {}, request.key);
    return listing.reply();
  }
  const auto found = values_.find(request.key);
  return found ? std::string("value ").append(*found) : "none";
}

base::Rope KeyValueStore::export_slots(agent::SlotRange slots) const {
  base::Rope pieces;
  if (slots.contains(0)) pieces.push_back(base::Bytes::of(checkpoint({})));
  values_.share_pages(slots, pieces);
  return pieces;
}

void KeyValueStore::import_piece(std::string_view piece, agent::Effects& /*effects*/) {
  KeyTable::is_page(piece) ? values_.load_page(piece) : restore(piece);
}

void KeyValueStore::drop_slots(agent::SlotRange slots, agent::Effects& /*effects*/) {
  if (slots.contains(0)) done_.clear();
  values_.drop(slots);
}

std::string KeyValueStore::checkpoint(const KeyTable& values) const {
  std::vector<std::pair<std::string_view, std::string_view>> entries;
  values.scan({}, 0, [&](KeyTable::Position, std::string_view key, std::string_view value) {
    entries.emplace_back(key, value);
    return true;
  });
  std::sort(entries.begin(), entries.end());
  base::FieldWriter all(',');
  all.string(std::to_string(entries.size()));
  for (const auto& [key, value] : entries) all.string(key).string(value);
  for (const auto& [client, done] : done_)
    all.string(std::to_string(client)).string(std::to_string(done.number)).string(done.answer);
  return all.take() + ',';
}

void KeyValueStore::restore(std::string_view checkpoint) {
  base::FieldReader from(checkpoint, ',');
  for (std::uint64_t left = from.number_in(from.string()); left > 0 && from.ok(); --left) {
    const std::string_view key = from.string();
    values_.assign(key, from.string());
  }
  while (from.more()) {
    Done& done = done_[from.number_in<std::uint16_t>(from.string())];
    done = {from.number_in(from.string()), std::string(from.string())};
  }
  if (!from.ok()) throw std::runtime_error("the store holds a checkpoint that kvs did not write");
}

void KeyValueStore::transfer(paxos::SnapshotMessage message, agent::Effects& effects) {
  using Kind = paxos::SnapshotMessage::Kind;
  // All stores of a group execute the same writes, and each write raises its client's number.
  std::uint64_t version = 0;
  for (const auto& [client, done] : done_) version += done.number;
  std::string last_writes;
  if (message.kind == Kind::Fetch) {
    transfers_.cut(message, version, [this] { return checkpoint(values_); });
  } else if (const auto whole = transfers_.add(message); whole || message.version == version) {
    if (whole) install(*whole, effects);
    for (const auto& [client, done] : done_)
      last_writes += fmt::format("{} {} ", client, done.number);
    message.kind = Kind::Installed;
    message.data = last_writes;
  }
  effects.send(agent::Route{*replica_}, text_of(message));
  effects.timer(kTransfersIdle, kTransferTimeout, kTransferTimeout);
}

/// Ignores a snapshot that the store has overtaken in the meantime.
void KeyValueStore::install(std::string_view checkpoint, agent::Effects& effects) {
  KeyValueStore donor;
  donor.restore(checkpoint);
  const bool is_newer = std::ranges::any_of(donor.done_, [this](const auto& each) {
    return !done_.contains(each.first) || done_.at(each.first).number < each.second.number;
  });
  if (!is_newer) return;
  values_ = std::move(donor.values_);
  done_ = std::move(donor.done_);
  effects.checkpoint(checkpoint);
  appended_ = 0;
}

}  // namespace ovid::agents
