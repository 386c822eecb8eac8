#include "app/commands/inspect/show_command.hpp"

#include <cstddef>
#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <variant>

#include <fmt/format.h>

#include "app/commands/inspect/recorded_run.hpp"
#include "core/base/shown.hpp"
#include "core/record/reader.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"

namespace ovid::app {
namespace {

/// All processes at the same time. Returns the first damage.
std::string print(const record::Run& run) {
  struct Next {
    const record::Process* process;
    record::Reader* reader;
    record::Entry entry;
  };
  std::deque<record::Reader> readers;
  std::multimap<observe::WallTime, Next> next;
  const auto add = [&next](const record::Process& process, record::Reader& reader) {
    auto entry = reader.next();
    while (entry && process.node == record::kNobody &&
           !std::holds_alternative<observe::AgentEvent>(entry->what))
      entry = reader.next();
    if (entry) next.emplace(entry->stamp.wall, Next{&process, &reader, *std::move(entry)});
    return reader.damage();
  };
  std::string damage;
  for (const auto* processes : {&run.processes(), &run.others()})
    for (const record::Process& each : *processes)
      if (const std::string what = add(each, readers.emplace_back(each)); damage.empty())
        damage = what;
  const observe::WallTime beginning = next.empty() ? observe::WallTime() : next.begin()->first;
  while (!next.empty()) {
    const Next first = std::move(next.extract(next.begin()).mapped());
    print_result(line_of(first.process->node, first.entry, beginning, run.names()) + "\n");
    if (const std::string what = add(*first.process, *first.reader); damage.empty()) damage = what;
  }
  return damage;
}

}  // namespace

void declare_show(CLI::App& show, ShowOptions& options) {
  add_texts(show, "file", "FILE", options.paths, "recordings (*.ovr), or their directories")
      .required();
}

int run_show(const ShowOptions& options) {
  const RecordedRun run(options.paths);
  const std::string damage = print(*run);
  if (run->verdict()) print_result("broken: " + base::printable_lines(run->verdict()->why) + "\n");
  if (damage.empty()) return 0;
  print_error(fmt::format("ovid: {}\n", damage));
  return 1;
}

}  // namespace ovid::app
