#include "labs/three_phase_commit/words.hpp"

#include <array>
#include <utility>

#include <fmt/format.h>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::three_phase_commit {
namespace {

constexpr std::string_view kNobody = "-";
constexpr std::array<std::string_view, 2> kOperations{"add", "delete"};
constexpr std::array<std::string_view, 2> kOutcomes{"abort", "commit"};

}  // namespace

std::string text_of(const Processes& processes) {
  std::string text;
  for (const base::NodeId each : processes)
    text += fmt::format("{}{}", text.empty() ? "" : ",", each.value);
  return text.empty() ? std::string(kNobody) : text;
}

std::string text_of(const Group& group) {
  return fmt::format("{}/{}", group.number, text_of(group.live));
}

std::string text_of(const Term& term) {
  return fmt::format("{}:{}", term.number, term.coordinator.value);
}

std::string text_of(const TransactionId& id) {
  return fmt::format("{}@{}", id.number, text_of(id.term));
}

std::string text_of(const RequestId& id) {
  return fmt::format("{}.{}.{}", id.origin.value, id.life, id.number);
}

std::string text_of(const Operation& operation) {
  if (!operation.url) return "delete " + operation.song;
  return fmt::format("add {} {}", operation.song, *operation.url);
}

std::string text_of(const Request& request) {
  return fmt::format("{} {}", text_of(request.id), text_of(request.operation));
}

std::string text_of(const Transaction& transaction) {
  return fmt::format("{} {} {}", text_of(transaction.id), text_of(transaction.participants),
                     text_of(transaction.request));
}

std::string text_of(const Decision& decision) {
  return fmt::format("{} {} {}", kOutcomes[static_cast<std::size_t>(decision.outcome)],
                     text_of(decision.id), text_of(decision.request));
}

base::NodeId Words::process_in(std::string_view text) {
  const std::uint64_t id = number_in(text);
  if (id >= base::kNodesMax) fail();
  return {static_cast<std::uint16_t>(id)};
}

Term Words::term_in(std::string_view text) {
  const auto [number, coordinator] = base::halves_of(text, ':');
  return {number_in(number), process_in(coordinator)};
}

Processes Words::processes_in(std::string_view text) {
  Processes all;
  if (text == kNobody) return all;
  while (ok() && !text.empty()) {
    const auto [first, rest] = base::halves_of(text, ',');
    all.insert(process_in(first));
    text = rest;
  }
  return all;
}

Processes Words::processes() {
  return processes_in(word());
}

Group Words::group() {
  const auto [number, live] = base::halves_of(word(), '/');
  return {number_in(number), processes_in(live)};
}

Term Words::term() {
  return term_in(word());
}

TransactionId Words::transaction_id() {
  const auto [number, term] = base::halves_of(word(), '@');
  return {number_in(number), term_in(term)};
}

RequestId Words::request_id() {
  const auto [origin, rest] = base::halves_of(word(), '.');
  const auto [life, number] = base::halves_of(rest, '.');
  return {process_in(origin), number_in(life), number_in(number)};
}

Operation Words::operation() {
  const bool adds = choice<std::size_t>(kOperations) == 0;
  Operation operation{std::string(word())};
  if (adds) operation.url = word();
  return operation;
}

Request Words::request() {
  const RequestId id = request_id();
  return {id, operation()};
}

Transaction Words::transaction() {
  const TransactionId id = transaction_id();
  Processes participants = processes();
  return {id, std::move(participants), request()};
}

Decision Words::decision() {
  const auto outcome = choice<Outcome>(kOutcomes);
  const TransactionId id = transaction_id();
  return {id, request_id(), outcome};
}

}  // namespace ovid::three_phase_commit
