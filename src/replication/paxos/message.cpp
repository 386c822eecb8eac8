#include "replication/paxos/message.hpp"

#include "core/base/match.hpp"
#include "replication/paxos/fields.hpp"

namespace ovid::paxos {
namespace {

void write(FieldWriter& to, const PValue& pvalue) {
  to.word(text_of(pvalue.ballot)).number(pvalue.slot).string(pvalue.command);
}

PValue read_pvalue(FieldReader& from) {
  const Ballot ballot = from.ballot();
  const Slot slot = from.number();
  return {ballot, slot, from.command()};
}

Decision read_decision(FieldReader& from) {
  const Slot slot = from.number();
  return {slot, from.command()};
}

P1b read_p1b(FieldReader& from) {
  P1b answer;
  answer.ballot = from.ballot();
  answer.promised = from.ballot();
  answer.next = from.number();
  while (from.more()) answer.accepted.push_back(read_pvalue(from));
  return answer;
}

Told read_told(FieldReader& from) {
  Told answer;
  answer.round = from.number();
  answer.end = from.number();
  while (from.more()) answer.decisions.push_back(read_decision(from));
  return answer;
}

std::optional<Message> read_content(FieldReader& from) {
  const std::string_view kind = from.word();
  if (kind == "p2a") return P2a{read_pvalue(from)};
  if (kind == "decision") return read_decision(from);
  if (kind == "p1b") return read_p1b(from);
  if (kind == "told") return read_told(from);
  if (kind == "request") return Request{from.command()};
  if (kind == "kept") return Kept{from.number()};
  if (kind == "leave-out") return LeaveOut{from.number()};
  if (kind == "p1a" || kind == "p2b" || kind == "heartbeat") {
    const Ballot ballot = from.ballot();
    if (kind == "p1a") return P1a{ballot, from.number()};
    if (kind == "heartbeat") {
      const Slot end = from.number();
      return Heartbeat{ballot, end, from.number()};
    }
    const Ballot promised = from.ballot();
    return P2b{ballot, promised, from.number()};
  }
  if (kind != "ask") return std::nullopt;
  const Slot first = from.number();
  return Ask{first, from.number()};
}

}  // namespace

std::string encode(MemberId from, const Message& message) {
  FieldWriter to;
  to.number(from.value);
  std::visit(base::Match{
                 [&](const P1a& m) { to.word("p1a").word(text_of(m.ballot)).number(m.first); },
                 [&](const P1b& m) {
                   to.word("p1b").word(text_of(m.ballot)).word(text_of(m.promised)).number(m.next);
                   for (const PValue& each : m.accepted) write(to, each);
                 },
                 [&](const P2a& m) { write(to.word("p2a"), m.proposal); },
                 [&](const P2b& m) {
                   to.word("p2b").word(text_of(m.ballot)).word(text_of(m.promised)).number(m.slot);
                 },
                 [&](const Decision& m) { to.word("decision").number(m.slot).string(m.command); },
                 [&](const Ask& m) { to.word("ask").number(m.first).number(m.round); },
                 [&](const Told& m) {
                   to.word("told").number(m.round).number(m.end);
                   for (const Decision& each : m.decisions)
                     to.number(each.slot).string(each.command);
                 },
                 [&](const Request& m) { to.word("request").string(m.command); },
                 [&](const Heartbeat& m) {
                   to.word("heartbeat").word(text_of(m.ballot)).number(m.end).number(m.kept);
                 },
                 [&](const Kept& m) { to.word("kept").number(m.next); },
                 [&](const LeaveOut& m) { to.word("leave-out").number(m.slot); },
             },
             message);
  return to.take();
}

std::optional<Letter> decode(std::string_view text) {
  FieldReader from(text);
  const MemberId sender = from.member();
  auto content = read_content(from);
  if (!content || !from.ok() || from.more()) return std::nullopt;
  return Letter{sender, std::move(*content)};
}

}  // namespace ovid::paxos
