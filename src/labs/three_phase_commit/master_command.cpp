#include "labs/three_phase_commit/master_command.hpp"

#include <array>
#include <cstddef>
#include <utility>
#include <vector>

#include "core/base/numbers.hpp"

namespace ovid::three_phase_commit {
namespace {

constexpr std::string_view kBlanks = " \t\r";
constexpr std::string_view kBetweenIds = " \t\r,";

constexpr std::array<std::pair<std::string_view, CrashPoint>, 8> kCrashes{{
    {"crashBeforeVote", CrashPoint::BeforeVote},
    {"crashAfterVote", CrashPoint::AfterVote},
    {"crashAfterAck", CrashPoint::AfterAcknowledge},
    {"crashVoteREQ", CrashPoint::VoteRequest},
    {"crashPartialPreCommit", CrashPoint::Precommit},
    {"crashPretialPreCommit", CrashPoint::Precommit},  // a spelling of one handout
    {"crashPartialCommit", CrashPoint::Commit},
    {"crashPretialCommit", CrashPoint::Commit},
}};

std::vector<std::string_view> split(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> words;
  while (true) {
    const std::size_t begin = text.find_first_not_of(separators);
    if (begin == std::string_view::npos) return words;
    const std::size_t end = std::min(text.find_first_of(separators, begin), text.size());
    words.push_back(text.substr(begin, end - begin));
    text.remove_prefix(end);
  }
}

std::optional<MasterCommand> crash_in(CrashPoint at, std::string_view ids) {
  ArmCrash crash{at};
  if (!has_receivers(at)) return crash;
  for (const std::string_view word : split(ids, kBetweenIds)) {
    const auto id = base::read_integer<std::uint16_t>(word, 0, base::kNodesMax - 1);
    if (!id) return std::nullopt;
    crash.reached.insert({*id});
  }
  return crash;
}

}  // namespace

std::optional<MasterCommand> read_master_command(std::string_view line) {
  const std::vector<std::string_view> words = split(line, kBlanks);
  if (words.empty()) return std::nullopt;
  const std::string_view verb = words[0];
  if (verb == "add" && words.size() > 2)
    return Operation{std::string(words[1]), std::string(words[2])};
  if (verb == "delete" && words.size() > 1) return Operation{std::string(words[1])};
  if (verb == "get" && words.size() > 1) return Get{std::string(words[1])};
  if (verb == "vote" && words.size() > 1 && words[1] == "NO") return VoteNo{};
  if (verb == "crash") return CrashNow{};
  if (verb == "settled") return AskSettled{};
  for (const auto& [name, at] : kCrashes)
    if (verb == name)
      return crash_in(at, line.substr(static_cast<std::size_t>(verb.end() - line.begin())));
  return std::nullopt;
}

}  // namespace ovid::three_phase_commit
