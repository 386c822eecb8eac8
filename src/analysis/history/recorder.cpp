#include "analysis/history/recorder.hpp"

#include <utility>

#include <fmt/format.h>

#include "analysis/history/checker.hpp"

namespace ovid::history {

std::size_t Recorder::invoke(Operation operation) {
  history_.operations.push_back(std::move(operation));
  return history_.operations.size() - 1;
}

void Recorder::complete(std::size_t id, std::int64_t at, Value read, bool done) {
  Operation& operation = history_.operations.at(id);
  operation.returned = at;
  if (operation.kind == Kind::Get) operation.value = std::move(read);
  if (operation.kind == Kind::Delete || operation.kind == Kind::Cas) operation.done = done;
}

void Recorder::fail(std::size_t id) {
  Operation& operation = history_.operations.at(id);
  operation.kind = Kind::Get;  // a read without a result constrains nothing
  operation.value.reset();
  operation.old.reset();
}

std::optional<std::string> Recorder::violation() const {
  constexpr std::size_t kSearchBytesMax = std::size_t{256} << 20;
  int polls_left = 200;  // one every few milliseconds
  const Outcome outcome = check(history_, [&polls_left](std::size_t bytes) {
    return --polls_left > 0 && bytes < kSearchBytesMax;
  });
  if (outcome.verdict == Verdict::Undecided)
    return "the linearizability check exceeded its search limit";
  if (outcome.verdict != Verdict::NotLinearizable) return std::nullopt;
  std::string text = "the client history is not linearizable:";
  for (const Operation& each : outcome.conflict.operations)
    text += fmt::format(" client {} {}..{}: {};", each.client, each.invoked,
                        each.returned ? std::to_string(*each.returned) : "?", text_of(each));
  text.pop_back();
  return text;
}

}  // namespace ovid::history
