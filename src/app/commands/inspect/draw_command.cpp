#include "app/commands/inspect/draw_command.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "analysis/view/diagram.hpp"
#include "analysis/view/exports.hpp"
#include "analysis/view/figure.hpp"
#include "analysis/view/page.hpp"
#include "analysis/view/page_data.hpp"
#include "analysis/view/sequence.hpp"
#include "app/commands/inspect/deflated.hpp"
#include "app/commands/inspect/recorded_run.hpp"
#include "core/base/cannot_start.hpp"
#include "core/base/counted.hpp"
#include "core/base/numbers.hpp"
#include "core/base/shown.hpp"
#include "core/record/agent_events.hpp"
#include "platform/cli/arguments.hpp"
#include "platform/cli/results.hpp"
#include "platform/os/files.hpp"

namespace ovid::app {
namespace {

using Form = DrawOptions::Form;

constexpr double kWindowMax = 1e9;

const char* default_output(Form form) {
  switch (form) {
    case Form::Page:
      return "run.html";
    case Form::Figure:
      return "run.svg";
    case Form::ShiViz:
      return "run.log";
    case Form::Chrome:
      return "run.json";
  }
  return "?";
}

/// "1.5..2" in seconds; one of them may be left out.
std::optional<view::Window> read_window(const std::string& text) {
  const std::size_t dots = text.find("..");
  if (dots == std::string::npos) return std::nullopt;
  view::Window window;
  const auto read = [](const std::string& seconds, base::Duration& time) {
    if (seconds.empty()) return true;
    const auto value = base::read_real(seconds, 0, kWindowMax);
    if (value) time = std::chrono::round<base::Duration>(std::chrono::duration<double>(*value));
    return value.has_value();
  };
  if (!read(text.substr(0, dots), window.from) || !read(text.substr(dots + 2), window.to) ||
      window.from > window.to)
    return std::nullopt;
  return window;
}

std::string picture_of(const view::Diagram& diagram, Form form) {
  switch (form) {
    case Form::Page:
      return view::page_with(deflated(view::page_data_of(diagram)));
    case Form::Figure:
      if (auto figure = view::figure_of(diagram)) return *figure;
      throw base::CannotStart(
          fmt::format("an SVG figure holds at most {} events; select fewer with --window",
                      view::kFigureEventsMax));
    case Form::ShiViz:
      return view::shiviz_log_of(diagram);
    case Form::Chrome:
      return view::chrome_trace_of(diagram);
  }
  return {};
}

void draw_agents(const record::AgentEvents& events, const DrawOptions& options) {
  const Form form = options.form;
  view::Sequence sequence(events.all, options.window,
                          form == Form::Page     ? view::kSequencePageRowsMax
                          : form == Form::Figure ? view::kSequenceFigureRowsMax
                                                 : SIZE_MAX);
  if (sequence.rows.empty()) throw base::CannotStart("no events to draw");
  if (events.lacks_steps)
    sequence.remarks.emplace_back("Some steps were dropped under load, or overwritten.");
  write_file(options.output, form == Form::Page     ? view::page_of(sequence)
                             : form == Form::Figure ? view::figure_of(sequence)
                             : form == Form::ShiViz ? view::shiviz_log_of(sequence)
                                                    : view::chrome_trace_of(sequence));
  print_result(fmt::format("{}: {} on {}\n", base::on_one_line(options.output),
                           base::counted(sequence.rows.size(), "event"),
                           base::counted(sequence.lifelines.size(), "agent")));
  for (const std::string& remark : sequence.remarks) print_error(remark + "\n");
}

}  // namespace

void declare_draw(CLI::App& draw, RawDraw& raw) {
  add_texts(draw, "files", "FILE", raw.files, "recordings (*.ovr) of one run, or their directories")
      .required();
  add_text(draw, "-o,--output", "FILE", raw.output, "output file; default: run.html")
      .shown_default("");
  add_text(draw, "--window", "FROM..TO", raw.window,
           "time range in seconds since the first event, such as 1.5..2 or 1.5..")
      .shown_default("");
  add_flag(draw, "--svg", raw.svg, "write an SVG figure of up to 500 events");
  add_flag(draw, "--shiviz", raw.shiviz, "write a log with vector clocks for ShiViz");
  add_flag(draw, "--chrome", raw.chrome, "write a JSON trace for Perfetto or chrome://tracing");
  add_flag(draw, "--links", raw.links,
           "for a service file: draw boxes, links and Paxos instead of the agents");
}

std::variant<DrawOptions, std::string> draw_options_of(const RawDraw& raw) {
  if (raw.svg + raw.shiviz + raw.chrome > 1)
    return "--svg, --shiviz and --chrome are mutually exclusive";
  DrawOptions options{raw.files, raw.output, {}, Form::Page, raw.links};
  if (raw.svg) options.form = Form::Figure;
  if (raw.shiviz) options.form = Form::ShiViz;
  if (raw.chrome) options.form = Form::Chrome;
  if (options.output.empty()) options.output = default_output(options.form);
  if (raw.window.empty()) return options;
  const auto window = read_window(raw.window);
  if (!window) return fmt::format("invalid --window {}; expected FROM..TO in seconds", raw.window);
  options.window = *window;
  return options;
}

int run_draw(const DrawOptions& options) {
  const RecordedRun run(options.files);
  const record::AgentEvents agents =
      options.links ? record::AgentEvents() : record::agent_events_of(*run);
  if (std::ranges::any_of(agents.all, &observe::AgentEvent::begins_step)) {
    draw_agents(agents, options);
    return 0;
  }
  const view::Diagram diagram(view::read(*run), options.window);
  if (diagram.rows().empty()) throw base::CannotStart("no events to draw");
  write_file(options.output, picture_of(diagram, options.form));
  print_result(fmt::format("{}: {} on {}\n", base::on_one_line(options.output),
                           base::counted(diagram.rows().size(), "event"),
                           base::counted(diagram.nodes().size(), "node")));
  return 0;
}

}  // namespace ovid::app
