#include "analysis/view/run.hpp"

#include <utility>

#include <fmt/format.h>

#include "core/base/counted.hpp"
#include "core/base/match.hpp"
#include "core/base/shown.hpp"
#include "core/observe/text.hpp"
#include "core/record/reader.hpp"

namespace ovid::view {
namespace {

std::string text(const record::Unknown& unknown) {
  std::string line;
  for (const auto& [name, value] : unknown.fields)
    line += fmt::format("{}{}={}", line.empty() ? "" : " ", name, value);
  return base::on_one_line(line);
}

std::string text(const record::Missing& missing) {
  if (missing.count == 0) return fmt::format("possibly dropped under load: {}", missing.kind);
  return fmt::format("{} of kind {} {} not recorded", base::counted(missing.count, "event"),
                     missing.kind, missing.count == 1 ? "was" : "were");
}

Process read(const record::Process& recorded, Run& run) {
  Process process{recorded.node, {}};
  bool closed = false;
  record::Reader reader(recorded);
  while (auto entry = reader.next())
    std::visit(base::Match{
                   [&](record::Closed&) { closed = true; },
                   [&](record::Broken&) {},  // told by the run
                   [&](record::Inputs&) {},
                   [&](observe::AgentEvent&) {},  // see sequence.hpp
                   [&](auto& what) {
                     process.events.push_back({entry->stamp, std::move(what)});
                   },
               },
               entry->what);
  if (!reader.damage().empty())
    run.damage.push_back(reader.damage());
  else if (!closed && !recorded.runs && !process.events.empty())
    process.events.push_back({process.events.back().stamp, Crashed{}});
  return process;
}

}  // namespace

std::string_view name_of(const Told& told) {
  return std::visit(base::Match{
                        [](const observe::Event& e) { return observe::name_of(e); },
                        [](const record::Unknown& e) { return std::string_view(e.kind); },
                        [](const record::Missing&) { return std::string_view("events_lost"); },
                        [](const Crashed&) { return std::string_view("crashed"); },
                    },
                    told.what);
}

std::string text_of(const Told& told, const observe::Names& names) {
  return std::visit(base::Match{
                        [&](const observe::Event& e) { return observe::text_of(e, names); },
                        [](const record::Unknown& e) { return text(e); },
                        [](const record::Missing& e) { return base::on_one_line(text(e)); },
                        [](const Crashed&) -> std::string {
                          return "the recording ends here: the process was killed or crashed";
                        },
                    },
                    told.what);
}

std::optional<base::NodeId> peer_of(const Told& told) {
  const auto* event = std::get_if<observe::Event>(&told.what);
  return event ? observe::peer_of(*event) : std::nullopt;
}

Records records_of(const Told& told) {
  const auto* event = std::get_if<observe::Event>(&told.what);
  if (!event) return {};
  return std::visit(base::Match{
                        [](const observe::RecordsOffered& e) {
                          return Records{e.first, e.count};
                        },
                        [](const observe::RecordsSent& e) {
                          return Records{e.first, e.count};
                        },
                        [](const observe::RecordsDelivered& e) {
                          return Records{e.first, e.count};
                        },
                        [](const observe::RecordsAcknowledged& e) {
                          return Records{1, e.last};
                        },
                        [](const observe::RecordText& e) {
                          return Records{e.number, 1};
                        },
                        [](const auto&) { return Records{}; },
                    },
                    *event);
}

Run read(const record::Run& recorded) {
  Run run;
  run.names = recorded.names();
  for (const record::Process& each : recorded.processes()) run.processes.push_back(read(each, run));
  if (const auto& verdict = recorded.verdict()) run.broken = Run::Broken{verdict->at, verdict->why};
  return run;
}

}  // namespace ovid::view
