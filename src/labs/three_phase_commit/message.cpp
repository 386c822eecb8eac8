#include "labs/three_phase_commit/message.hpp"

#include <array>

#include <fmt/format.h>

#include "core/base/match.hpp"
#include "labs/three_phase_commit/words.hpp"

namespace ovid::three_phase_commit {
namespace {

/// In the order of the alternatives.
constexpr std::array<std::string_view, std::variant_size_v<Message>> kNames{
    "here",      "lead",        "report",  "request", "vote-request", "vote",
    "precommit", "acknowledge", "decide",  "applied", "finished",     "fetch",
    "state",     "songs",       "members", "blocked", "ask",          "idle"};
constexpr std::array<std::string_view, 2> kAnswers{"no", "yes"};
constexpr std::array<std::string_view, 3> kStandings{"fresh", "recovered", "member"};
constexpr std::array<std::string_view, 2> kLed{"alone", "led"};
constexpr std::array<std::string_view, 2> kCurrent{"returned", "current"};
constexpr std::array<std::string_view, 4> kPhases{"started", "uncertain", "committable", "-"};

std::string_view word_of(Standing standing) {
  return kStandings[static_cast<std::size_t>(standing)];
}

std::string fields_of(const Report& report) {
  const std::string text =
      fmt::format("{} {} {} {} ", text_of(report.term), word_of(report.standing),
                  text_of(report.group), text_of(report.last));
  if (!report.pending) return text + std::string(kPhases.back());
  return text + fmt::format("{} {}", kPhases[static_cast<std::size_t>(report.pending->phase)],
                            text_of(report.pending->transaction));
}

std::string fields_of(const Songs& songs) {
  std::string text;
  for (const auto& [song, url] : songs.songs)
    text += fmt::format("{}{} {}", text.empty() ? "" : " ", song, url);
  return text;
}

std::string fields_of(const Message& message) {
  return std::visit(
      base::Match{
          [](const Here& e) {
            return fmt::format("{} {} {}", word_of(e.standing), kLed[e.led ? 1 : 0],
                               text_of(e.last));
          },
          [](const Lead& e) {
            return fmt::format("{} {}", text_of(e.term), kCurrent[e.current ? 1 : 0]);
          },
          [](const Report& e) { return fields_of(e); },
          [](const Request& e) { return text_of(e); },
          [](const VoteRequest& e) { return text_of(e.transaction); },
          [](const Vote& e) {
            return fmt::format("{} {}", text_of(e.id), kAnswers[e.yes ? 1 : 0]);
          },
          [](const Decision& e) { return text_of(e); },
          [](const Finished& e) { return text_of(e.request); },
          [](const Fetch&) { return std::string(); },
          [](const Blocked&) { return std::string(); },
          [](const State& e) { return fmt::format("{} {}", text_of(e.last), e.songs); },
          [](const Songs& e) { return fields_of(e); },
          [](const Members& e) { return text_of(e.group); },
          [](const Ask& e) { return fmt::format("{}", e.question); },
          [](const Idle& e) { return fmt::format("{} {}", e.question, e.decisions); },
          [](const auto& e) { return text_of(e.id); },
      },
      message);
}

template <typename List>
bool second_of(const List& names, Words& words) {
  return words.choice<std::size_t>(names) == 1;
}

Report report_in(Words& words) {
  Report report;
  report.term = words.term();
  report.standing = words.choice<Standing>(kStandings);
  report.group = words.group();
  report.last = words.decision();
  const auto phase = words.choice<std::size_t>(kPhases);
  if (phase + 1 < kPhases.size())
    report.pending = Pending{words.transaction(), static_cast<Phase>(phase)};
  return report;
}

Songs songs_in(Words& words) {
  Songs songs;
  while (words.more()) {
    std::string song(words.word());
    songs.songs.emplace_back(std::move(song), words.word());
  }
  return songs;
}

Message message_in(Words& words) {
  switch (words.choice<std::size_t>(kNames)) {
    case 0:
      return Here{words.choice<Standing>(kStandings), second_of(kLed, words), words.term()};
    case 1: {
      const Term term = words.term();
      return Lead{term, second_of(kCurrent, words)};
    }
    case 2:
      return report_in(words);
    case 3:
      return words.request();
    case 4:
      return VoteRequest{words.transaction()};
    case 5: {
      const TransactionId id = words.transaction_id();
      return Vote{id, second_of(kAnswers, words)};
    }
    case 6:
      return Precommit{words.transaction_id()};
    case 7:
      return Acknowledge{words.transaction_id()};
    case 8:
      return words.decision();
    case 9:
      return Applied{words.transaction_id()};
    case 10:
      return Finished{words.request_id()};
    case 11:
      return Fetch{};
    case 12: {
      const Decision last = words.decision();
      return State{last, words.number()};
    }
    case 13:
      return songs_in(words);
    case 14:
      return Members{words.group()};
    case 15:
      return Blocked{};
    case 16:
      return Ask{words.number()};
    default: {
      const std::uint64_t question = words.number();
      return Idle{question, words.number()};
    }
  }
}

}  // namespace

std::string encode(const Message& message) {
  const std::string fields = fields_of(message);
  return fmt::format("{}{}{}", kNames[message.index()], fields.empty() ? "" : " ", fields);
}

std::optional<Message> decode(std::string_view text) {
  Words words(text);
  Message message = message_in(words);
  if (!words.complete()) return std::nullopt;
  return message;
}

void send(base::NodeId to, const Message& message, agent::Effects& effects) {
  effects.send(agent::Address(to), encode(message));
}

void send(const Processes& to, const Message& message, agent::Effects& effects) {
  const std::string text = encode(message);
  for (const base::NodeId each : to) effects.send(agent::Address(each), text);
}

}  // namespace ovid::three_phase_commit
