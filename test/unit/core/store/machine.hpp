#pragma once
// A machine with one folder, in which one process after the other uses a store.

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "core/base/check.hpp"
#include "core/store/log.hpp"
#include "core/store/recovery.hpp"
#include "verify/sim/folder.hpp"
#include "verify/sim/network/seeded_random.hpp"

namespace ovid::store_test {

constexpr store::AgentNumber kFirst{0};
constexpr store::AgentNumber kSecond{1};

inline const store::Identity kIdentity{"lab", 3, 1, "paxos,log"};

/// "checkpoint|a,b", or "a,b" if there is no checkpoint.
inline std::string text_of(const store::AgentValues& values) {
  std::string text;
  if (values.checkpoint) text.append(values.checkpoint->bytes).append("|");
  std::string_view comma;
  for (const store::Value& value : values.appended) {
    text.append(comma).append(value.bytes);
    comma = ",";
  }
  return text;
}

/// Small segments, so that a few values fill one.
class Machine {
 public:
  explicit Machine(store::Settings settings_of = {.segment_bytes = 1024, .ahead_bytes = 256},
                   std::uint64_t seed = 1, std::size_t sector_bytes = 512)
      : settings(settings_of), folder(sector_bytes), random(seed) {}

  /// A process starts: as far as the store can be opened, `log` is there afterwards.
  std::optional<store::Refusal> start(const store::Identity& identity = kIdentity) {
    log.reset();
    values.clear();
    auto opened = store::open(identity, folder.files(), settings, random.next());
    if (auto* const refusal = std::get_if<store::Refusal>(&opened)) return std::move(*refusal);
    auto& [contents, plan, opened_log] = std::get<store::Opened>(opened);
    for (const auto& [agent, kept] : contents.agents) values[agent] = text_of(kept);
    torn = contents.torn.has_value();
    if (carry_out(plan)) log.emplace(std::move(opened_log));
    return {};
  }

  /// Makes everything that is pending durable. False if the disk has failed: the process ends.
  bool sync() {
    if (!log->has_pending()) return true;
    const bool good = carry_out(log->seal());
    if (good)
      log->done();
    else
      log.reset();
    return good;
  }

  void append(std::string_view value, store::AgentNumber agent = kFirst) {
    log->append(agent, value);
  }
  void checkpoint(std::string_view value, store::AgentNumber agent = kFirst) {
    log->checkpoint(agent, value);
  }

  /// The first so many steps only, if a number is given.
  bool carry_out(const store::Plan& plan, std::optional<std::size_t> steps = {}) {
    for (const store::Step& step : plan) {
      if (steps && (*steps)-- == 0) return false;
      if (folder.carry_out(step, random)) return false;
    }
    return true;
  }

  /// What the store's files contain now, without a process that uses them.
  std::string kept(store::AgentNumber agent = kFirst) const {
    const auto read = store::read(folder.files());
    if (const auto* const refusal = std::get_if<store::Refusal>(&read)) return refusal->why;
    const auto& agents = std::get<store::Contents>(read).agents;
    return agents.contains(agent) ? text_of(agents.at(agent)) : "";
  }

  std::vector<store::File> segments() const {
    std::vector<store::File> files = folder.files();
    std::erase_if(files, [](const store::File& file) { return file.name == store::kMarkFile; });
    return files;
  }

  std::string names() const {
    std::string names;
    for (const store::File& file : segments()) names += (names.empty() ? "" : " ") + file.name;
    return names;
  }

  const store::Settings settings;
  sim::Folder folder;
  sim::SeededRandom random;
  std::optional<store::Log> log;
  std::map<store::AgentNumber, std::string> values;  ///< of each agent, when the process started
  bool torn = false;                                 ///< so was the log's end at this start
};

}  // namespace ovid::store_test
