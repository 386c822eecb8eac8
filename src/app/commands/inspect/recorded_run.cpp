#include "app/commands/inspect/recorded_run.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "core/base/cannot_start.hpp"
#include "core/base/shown.hpp"
#include "core/observe/text.hpp"

namespace ovid::app {
namespace {

/// What happened, after the node and its peer.
std::string in_words(const observe::Event& event, const observe::Names& names = {}) {
  return fmt::format("{}: {}", observe::name_of(event), observe::text_of(event, names));
}
std::string in_words(const record::Unknown& unknown) {
  std::string text = unknown.kind + ":";
  for (const auto& [name, value] : unknown.fields) text += fmt::format(" {}={}", name, value);
  return text;
}
std::string in_words(const record::Missing& missing) {
  if (missing.count == 0) return fmt::format("possibly dropped under load: {}", missing.kind);
  return fmt::format("lost {} {}", missing.count, missing.kind);
}
std::string in_words(const record::Closed&) {
  return "end of the recording";
}
std::string in_words(const record::Broken& broken) {
  return "broken: " + broken.why;
}
std::string in_words(const record::Inputs& inputs) {
  return "simulated by: " + inputs.command;
}

std::string in_words(const observe::AgentEvent& event) {
  std::string text(observe::text_of(event.kind));
  for (const std::string* part : {&event.agent, &event.peer, &event.text})
    if (!part->empty()) text += " " + *part;
  return "agent_event: " + text;
}

std::variant<record::Run, std::string> read(const std::vector<disk::FileBytes>& contents) {
  std::vector<record::File> files;
  for (const disk::FileBytes& each : contents)
    files.push_back({each.name, each.view(), each.is_written});
  return record::Run::of(files);
}

}  // namespace

RecordedRun::RecordedRun(const std::vector<std::string>& paths)
    : contents_(disk::read_recordings(paths)), run_(read(contents_)) {
  if (contents_.empty())
    throw base::CannotStart(fmt::format("no recordings in {}", fmt::join(paths, ", ")));
  if (const auto* wrong = std::get_if<std::string>(&run_)) throw base::CannotStart(*wrong);
}

std::string line_of(base::NodeId node, const record::Entry& entry, observe::WallTime beginning,
                    const observe::Names& names) {
  const auto* event = std::get_if<observe::Event>(&entry.what);
  const auto peer = event ? observe::peer_of(*event) : std::nullopt;
  return fmt::format(
      "{:.6f} {} {}", std::chrono::duration<double>(entry.stamp.wall - beginning).count(),
      node == record::kNobody ? "-" : names.title(node, peer),
      base::on_one_line(
          event ? in_words(*event, names)
                : std::visit([](const auto& what) { return in_words(what); }, entry.what)));
}

observe::WallTime beginning_of(const record::Run& run) {
  observe::WallTime first = observe::WallTime::max();
  for (const record::Process& each : run.processes()) first = std::min(first, each.began);
  return first;
}

}  // namespace ovid::app
