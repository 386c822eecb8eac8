#include "verify/maelstrom/results.hpp"

#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "analysis/view/sequence_figure.hpp"
#include "core/base/counted.hpp"
#include "core/base/svg.hpp"
#include "core/base/words.hpp"

namespace ovid::maelstrom {
namespace {

/// In pixels. The browser scales a diagram down if even its narrowest layout is wider than the
/// window.
constexpr int kDiagramWidth = 1230;

struct Tally {
  std::array<std::uint64_t, 3> by_status{};
  std::uint64_t count = 0;

  double per_operation(std::uint64_t total) const {
    return count == 0 ? 0 : static_cast<double>(total) / static_cast<double>(count);
  }
  std::string edn(bool is_valid) const {
    return fmt::format(":valid? {}, :count {}, :ok-count {}, :fail-count {}, :info-count {}",
                       is_valid, count, by_status[0], by_status[1], by_status[2]);
  }
};

/// Counts the operations by type. The empty name holds the totals.
std::map<std::string, Tally> tallies_of(const History& history) {
  std::map<std::string, Tally> tallies{{"", {}}};
  for (const auto& [first, last] : counted_operations(history))
    for (const std::string& name : {std::string(), first->type()}) {
      ++tallies[name].count;
      ++tallies[name].by_status.at(static_cast<std::size_t>(last->status));
    }
  return tallies;
}

int status_of(const TestOptions& options, const Findings& findings) {
  using enum base::Finding::Severity;
  if (findings.has(Error) || (options.is_strict && findings.has(Warning))) return 1;
  return findings.has(Unknown) ? 2 : 0;
}

const char* validity_of(int status) {
  return status == 0 ? "true" : status == 2 ? ":unknown" : "false";
}

/// Plots the latencies as SVG, on a logarithmic axis from 0.1 ms to 10 s.
std::string latency_plot(const TestResult& result) {
  namespace svg = base::svg;
  constexpr int kLeft = 60, kWidth = 840, kBottom = 280, kDecade = 50;
  constexpr std::array kColours{"#1558b0", "#c62828", "#e08a00"};
  double seconds = 1;
  for (const Operation& each : result.history)
    seconds = std::max(seconds, base::in_ms(each.invoked) / 1000);
  const auto x = [&](base::Duration time) {
    return kLeft + static_cast<int>(kWidth * std::min(1.0, base::in_ms(time) / 1000 / seconds));
  };
  std::string plot;
  for (const Fault& each : result.faults)
    plot += svg::rect(x(each.at), kBottom - 5 * kDecade, std::max(1, x(each.end) - x(each.at)),
                      5 * kDecade, "fill='#888' opacity='0.2'");
  for (int i = 0; i <= 5; ++i) {
    plot += svg::path(fmt::format("M{} {}h{}", kLeft, kBottom - i * kDecade, kWidth),
                      "stroke='#d5dae1'");
    plot += svg::text(kLeft - 6, kBottom - i * kDecade + 4,
                      i < 4 ? fmt::format("{:g} ms", std::pow(10, i - 1))
                            : fmt::format("{:g} s", std::pow(10, i - 4)),
                      "text-anchor='end'");
    plot += svg::text(kLeft + kWidth * i / 5, kBottom + 18,
                      fmt::format("{:.1f} s", seconds * i / 5), "text-anchor='middle'");
  }
  for (std::size_t i = 0; i < kColours.size(); ++i) {
    const auto status = static_cast<Operation::Status>(i);
    std::set<std::pair<int, int>> points;
    for (const Operation& each : result.history)
      if (each.status == status)
        points.emplace(
            x(each.invoked),
            kBottom -
                static_cast<int>(kDecade *
                                 (1 + std::log10(std::clamp(
                                          base::in_ms(each.completed - each.invoked), 0.1, 1e4)))));
    std::string dots;
    for (const auto& [left, top] : points) dots += fmt::format("M{} {}h0", left, top);
    plot += svg::path(
        dots, fmt::format("stroke='{}' stroke-width='4' stroke-linecap='round'", kColours[i]));
    plot += svg::text(kLeft + 60 * static_cast<int>(i), 18, fmt::format("● {}", text_of(status)),
                      fmt::format("fill='{}'", kColours[i]));
  }
  if (!result.faults.empty()) plot += svg::text(kLeft + 180, 18, "■ fault", "fill='#888'");
  return svg::document(kLeft + kWidth + 30, kBottom + 28, "", plot);
}

}  // namespace

int exit_status(const TestOptions& options, const TestResult& result) {
  return result.failure ? 255 : status_of(options, result.findings);
}

std::string summary_of(const TestResult& result) {
  const Tally all = tallies_of(result.history).at("");
  return fmt::format(
      "{}: {} ok, {} failed, {} unknown; {}\n{} between servers, {:.2f} per operation\n{}{}",
      base::counted(all.count, "operation"), all.by_status[0], all.by_status[1], all.by_status[2],
      base::counted(result.faults.size(), "fault"),
      base::counted(result.traffic.servers.sent, "message"),
      all.per_operation(result.traffic.servers.sent), result.findings.summary,
      result.findings.summary.empty() ? "" : "\n");
}

std::string history_edn(const TestOptions& options, const TestResult& result) {
  const auto workload = make_workload(options);
  std::multimap<base::Duration, std::string> events;
  for (const Operation& each : result.history) {
    if (each.role == Operation::Role::Probe) continue;
    const auto event = [&](const char* type, bool has_succeeded) {
      return fmt::format(":type :{}, :process {}, :f :{}, :value {}, :node {}{}", type,
                         each.process, each.type(),
                         edn_text(workload->value_of(each, has_succeeded)), json_text(each.node),
                         each.role == Operation::Role::Final ? ", :final? true" : "");
    };
    const bool is_ok = each.status == Operation::Status::Ok;
    events.emplace(each.invoked, event("invoke", false));
    events.emplace(
        each.completed,
        event(text_of(each.status), is_ok) +
            (is_ok ? ""
                   : ", :error " + (each.reply.is_null() ? ":net-timeout" : edn_text(each.reply))));
  }
  constexpr std::array<std::array<const char*, 2>, 4> kFunctions{
      {{"start-partition", "stop-partition"},
       {"start-partition", "stop-partition"},
       {"kill", "start"},
       {"pause", "resume"}}};
  for (const Fault& each : result.faults)
    for (const std::size_t end : {0U, 1U})
      events.emplace(end == 0 ? each.at : each.end,
                     fmt::format(":type :info, :process :nemesis, :f :{}, :value {}",
                                 kFunctions.at(static_cast<std::size_t>(each.kind))[end],
                                 json_text(each.text)));
  std::string text;
  std::size_t index = 0;
  for (const auto& [time, event] : events)
    text += fmt::format("{{:index {}, :time {}, {}}}\n", index++, time.count(), event);
  return text;
}

std::string results_edn(const TestOptions& options, const TestResult& result, std::uint64_t seed) {
  auto tallies = tallies_of(result.history);
  const Tally all = tallies.extract("").mapped();
  const auto lacks = [&](Problem problem) { return !result.findings.has(problem); };
  std::string by_type, statistics;
  for (const auto& [type, each] : tallies)
    by_type += fmt::format("\n          :{} {{{}}}", type, each.edn(each.by_status[0] > 0));
  for (const auto& [name, value] : result.findings.statistics)
    statistics += fmt::format(",\n            :{} {}", name, value);
  const auto counts = [&](Traffic::Counts each) {
    return fmt::format("{{:send-count {0}, :recv-count {1}, :msg-count {0}, :msgs-per-op {2:.4f}}}",
                       each.sent, each.received, all.per_operation(each.sent));
  };
  const auto& [clients, servers, hash] = result.traffic;
  Json problems = Json::array(), warnings = Json::array();
  for (const base::Finding& each : result.findings.problems)
    (each.severity == base::Finding::Severity::Warning ? warnings : problems)
        .push_back(each.full_text());
  return fmt::format(R"({{:seed {},
 :stats {{{},
         :by-f {{{}}}}},
 :availability {{:valid? {}, :ok-fraction {:.6f}}},
 :net {{:all {},
       :clients {},
       :servers {},
       :valid? true}},
 :workload {{:valid? {}{}}},
 :problems {},
 :warnings {},
 :valid? {}}}
)",
                     seed, all.edn(lacks(Problem::NoProgress)), by_type,
                     lacks(Problem::Unavailable), all.per_operation(all.by_status[0]),
                     counts({clients.sent + servers.sent, clients.received + servers.received}),
                     counts(clients), counts(servers),
                     validity_of(result.failure ? 2 : status_of(options, result.workload_findings)),
                     statistics, edn_text(problems), edn_text(warnings),
                     validity_of(exit_status(options, result)));
}

std::string stale_reply_note(std::span<const observe::AgentEvent> events) {
  const auto is_stale = [](const observe::AgentEvent& each) {
    return each.kind == observe::AgentEvent::Kind::Note && each.agent == kSequentialStore;
  };
  if (std::ranges::none_of(events, is_stale)) return {};
  return "A reply marked (stale) comes from an old state of seq-kv. Sequential consistency allows "
         "that: a node sees its own writes, but may miss those of others for any length of time. "
         "To read the newest state, first write a new value to any key, or use lin-kv.";
}

std::string report_html(const std::string& text, const TestResult& result,
                        const std::string& diagram_title,
                        std::span<const observe::AgentEvent> events) {
  const auto [title, rest] = base::halves_of(text, '\n');
  std::string lines;
  for (std::string_view left = rest; !left.empty(); left = base::halves_of(left, '\n').second)
    (lines += base::svg::escape(base::halves_of(left, '\n').first)) += '\n';
  return fmt::format(R"(<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'">
<title>{0}</title>
<style>
body {{ margin: 24px; color: #1f2933; font: 14px system-ui, sans-serif; }}
h1 {{ color: {1}; font-size: 20px; }}
pre {{ padding: 12px; background: #f3f5f8; white-space: pre-wrap; overflow-wrap: anywhere; }}
div {{ overflow-x: auto; }}
svg {{ max-width: 100%; height: auto; }}
:checked ~ div {{ max-height: 90vh; }}
:checked ~ div svg {{ max-width: none; }}
</style></head><body>
<h1>{0}</h1><pre>{2}</pre>
<h2>Latency of the whole run</h2><div>{3}</div>
<h2>{4}</h2><p>{6}</p>
<input type="checkbox" id="size"> <label for="size">Actual size</label><div>{5}</div>
</body></html>
)",
                     base::svg::escape(title), result.verdict.violation ? "#c62828" : "#1b7a3d",
                     lines, latency_plot(result), diagram_title,
                     view::draw_sequence(view::Sequence(events), kDiagramWidth),
                     base::svg::escape(stale_reply_note(events)));
}

}  // namespace ovid::maelstrom
