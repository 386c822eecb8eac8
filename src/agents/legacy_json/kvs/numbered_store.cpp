#include "agents/legacy_json/kvs/numbered_store.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>
#include <variant>

#include <fmt/compile.h>
#include <fmt/format.h>

#include "agents/legacy_json/replication/client_request.hpp"
#include "core/base/fields.hpp"
#include "core/base/words.hpp"

namespace ovid::agents {
namespace {

constexpr std::size_t kJsonCapacity = std::size_t{32} << 20;
/// After this many bytes of replies to one message, the store pauses until the next turn. Short
/// reads of large values would otherwise exceed what a node queues for its own agents.
constexpr std::size_t kReplyBurstBytes = std::size_t{256} << 10;
constexpr std::size_t kReplyBytesMax = agent::kContentsBytesMax - 32;  // without port and number
constexpr agent::TimerId kTransfersIdle{2};
constexpr std::chrono::seconds kTransferTimeout{10};

}  // namespace

void NumberedStore::step(const agent::Event& event, agent::Effects& effects) {
  if (const auto* begins = std::get_if<agent::Start>(&event)) {
    start(*begins->recovered);
    return resume(*begins, effects);
  }
  const auto* delivery = std::get_if<agent::Delivery>(&event);
  if (in_service_ && (!delivery || delivery->port.value >= agent::kFirstCallPort ||
                      !is_numbered_request(delivery->contents)))
    return KeyValueStore::step(event, effects);
  const auto* timer = std::get_if<agent::Timer>(&event);
  if (timer && timer->id == kTransfersIdle)
    transfers_ = {};
  else if (timer && deferred_)
    serve_lines(*std::exchange(deferred_, std::nullopt), effects);
  if (!delivery) return;
  if (const auto message = paxos::read_snapshot_message(delivery->contents); message && replica_)
    return transfer(*message, effects);
  serve_lines(delivery->contents, effects);
}

void NumberedStore::serve_lines(std::string_view lines, agent::Effects& effects) {
  std::size_t replied = 0;
  while (!lines.empty()) {
    const auto [line, rest] = base::halves_of(lines, '\n');
    lines = rest;
    if (deferred_) {
      deferred_->append(line) += '\n';
    } else if (replied += serve(line, effects); replied > kReplyBurstBytes) {
      if (in_service_) return;  // it has no volatile state; the clients repeat the other requests
      deferred_.emplace();
      effects.timer({1}, {}, {});
    }
  }
}

void NumberedStore::start(const agent::Recovered& recovered) {
  if (recovered.checkpoint) restore(*recovered.checkpoint);
  for (const std::string_view message : recovered.appended) load_appended(message);
}

void NumberedStore::load_piece(std::string_view piece) {
  // A checkpoint begins with a length and a colon, and a record with a client's id and a space.
  const std::size_t digits = piece.find_first_not_of("0123456789");
  digits < piece.size() && piece[digits] == ':' ? restore(piece) : load_appended(piece);
}

void NumberedStore::load_appended(std::string_view message) {
  if (in_service_ && Keyspace::is_piece(message)) return keyspace_.restore(message);
  const auto asked = paxos::read_request(message);
  const StoreRequest request = asked ? read_store_request(asked->text) : StoreRequest();
  if (!request.writes())
    throw std::runtime_error("the store holds a record that kvs did not write");
  done_[asked->client] = {asked->number, execute(request, true)};
  appended_ += message.size();
}

std::size_t NumberedStore::serve(std::string_view message, agent::Effects& effects) {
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
  if (!request.writes()) return answer(execute(request, !in_service_));
  Done& done = done_[asked->client];
  done = {asked->number, execute(request, !in_service_)};
  if (in_service_) return answer(done.answer);
  // Also if nothing changes: the answer must stay the same when the request comes again.
  effects.append(message);
  appended_ += message.size();
  if (appended_ >= std::max(checkpoint_bytes_, keyspace_.bytes())) {
    effects.count_state("store checkpointed");
    effects.checkpoint(checkpoint(keyspace_.table(0)));
    appended_ = 0;
  }
  return answer(done.answer);
}

std::string NumberedStore::execute(const StoreRequest& request, bool under_json_limits) {
  Transaction transaction(
      keyspace_,
      {.capacity = under_json_limits ? kJsonCapacity : capacity_,
       .value_bytes_max = under_json_limits ? agent::kContentsBytesMax : kStoredValueBytesMax});
  // Version 1 needs room for the new value beside the one that it replaces.
  if (under_json_limits && request.version == 1 && request.verb != Verb::Delete)
    transaction.reserve(request.value.size() + (request.verb == Verb::Put
                                                    ? KeyTable::kEntryBytes + request.key.size()
                                                    : 0));
  std::string reply = execute_request(request, transaction);
  if (under_json_limits && request.writes() && reply.starts_with("refused")) reply = kStoreFull;
  return reply;
}

base::PieceStream NumberedStore::stream_slots(agent::SlotRange slots) const {
  base::PieceStream pieces;
  if (slots.contains(0)) pieces.append(base::Rope{base::Bytes::of(checkpoint({}))});
  pieces.append(KeyValueStore::stream_slots(slots));
  return pieces;
}

void NumberedStore::swap_state(Streaming& other) {
  KeyValueStore::swap_state(other);
  done_.swap(dynamic_cast<NumberedStore&>(other).done_);
}

void NumberedStore::import_piece(std::string_view piece, agent::Effects& effects) {
  Keyspace::is_piece(piece) ? KeyValueStore::import_piece(piece, effects) : restore(piece);
}

void NumberedStore::drop_slots(agent::SlotRange slots, agent::Effects& effects) {
  if (slots.contains(0)) done_.clear();
  KeyValueStore::drop_slots(slots, effects);
}

std::string NumberedStore::checkpoint(const KeyTable& values) const {
  std::vector<std::pair<std::string_view, std::string_view>> entries;
  values.scan({}, 0, [&](KeyTable::Position, std::string_view key, const Value& value) {
    entries.emplace_back(key, value.string);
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

void NumberedStore::restore(std::string_view checkpoint) {
  base::FieldReader from(checkpoint, ',');
  for (std::uint64_t left = from.number_in(from.string()); left > 0 && from.ok(); --left) {
    const std::string_view key = from.string();
    keyspace_.table(0).assign(key, {.string = from.string()});
  }
  while (from.more()) {
    Done& done = done_[from.number_in<std::uint16_t>(from.string())];
    done = {from.number_in(from.string()), std::string(from.string())};
  }
  if (!from.ok()) throw std::runtime_error("the store holds a checkpoint that kvs did not write");
}

void NumberedStore::transfer(paxos::SnapshotMessage message, agent::Effects& effects) {
  using Kind = paxos::SnapshotMessage::Kind;
  // All stores of a group execute the same writes, and each write raises its client's number.
  std::uint64_t version = 0;
  for (const auto& [client, done] : done_) version += done.number;
  std::string last_writes;
  if (message.kind == Kind::Fetch) {
    transfers_.cut(message, version, [this] { return checkpoint(keyspace_.table(0)); });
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
void NumberedStore::install(std::string_view checkpoint, agent::Effects& effects) {
  NumberedStore donor;
  donor.restore(checkpoint);
  const bool is_newer = std::ranges::any_of(donor.done_, [this](const auto& each) {
    return !done_.contains(each.first) || done_.at(each.first).number < each.second.number;
  });
  if (!is_newer) return;
  keyspace_ = std::move(donor.keyspace_);
  done_ = std::move(donor.done_);
  effects.checkpoint(checkpoint);
  appended_ = 0;
}

}  // namespace ovid::agents
