#include "labs/paxos/lab_command.hpp"

#include <tuple>

#include "core/base/numbers.hpp"
#include "core/base/words.hpp"

namespace ovid::paxos {
namespace {

template <typename Kind>
std::size_t index_of() {
  return Message(Kind{}).index();
}

LabCommand crash_at(std::size_t kind, std::string_view ids, int nodes) {
  std::vector<MemberId> to;
  while (!ids.empty()) {
    std::string_view word;
    std::tie(word, ids) = base::first_word(ids);
    if (word.empty()) continue;  // two blanks
    const auto id = base::read_integer(word, 0, nodes - 1);
    if (!id) return UnknownLine{};
    to.push_back({static_cast<std::uint16_t>(*id)});
  }
  return CrashAt{kind, std::move(to)};
}

}  // namespace

LabCommand parse_lab_command(std::string_view line, int nodes) {
  const auto [verb, rest] = base::first_word(line);
  if (verb == "msg") {
    const auto [number, text] = base::first_word(rest);
    const auto mid = base::numbers::whole<std::int64_t>(number);
    return mid ? LabCommand(SayMessage{*mid, text}) : UnknownLine{};
  }
  if (verb == "get") return GetLog{};
  if (verb == "crashP1a") return crash_at(index_of<P1a>(), rest, nodes);
  if (verb == "crashP2a") return crash_at(index_of<P2a>(), rest, nodes);
  if (verb == "crashDecision") return crash_at(index_of<Decision>(), rest, nodes);
  if (verb == "crashAfterP1b") return CrashAt{index_of<P1b>()};
  if (verb == "crashAfterP2b") return CrashAt{index_of<P2b>()};
  if (verb == "crash") return CrashNow{};
  if (verb == "settled") return AskSettled{};
  return UnknownLine{};
}

}  // namespace ovid::paxos
