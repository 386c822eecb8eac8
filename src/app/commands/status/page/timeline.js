// Draws one workflow, open or finished, with a bar for each entry of its journal.
"use strict";

const OUTCOME_TONES = {result: "good", refusal: "bad", timed_out: "warning", cancelled: "warning", gave_up: "bad"};
const FOLDED_CHARACTERS_MAX = 120;
const BAR_PERCENT_MIN = 0.8;

function formatElapsed(ms) {
  if (Number.isNaN(ms)) return "–";
  if (ms < 1000) return `${Math.max(0, Math.round(ms))} ms`;
  return ms < 120000 ? `${(ms / 1000).toFixed(1)} s` : formatSeconds(ms / 1000);
}

// Shows the beginning of a long text, and `whole` on request.
function folded(tone, text, whole = text) {
  if (text.length <= FOLDED_CHARACTERS_MAX) return marked(tone, text);
  return html("details", {}, html("summary", {}, marked(tone, `${text.slice(0, FOLDED_CHARACTERS_MAX)}…`)),
    html("pre", {}, whole));
}

// Returns the period of the last run, in Unix milliseconds. In this file, an unknown time is NaN.
function periodOf(workflow, isRunning) {
  const times = [workflow.restarted_at || workflow.started_at, workflow.ended_at,
    ...workflow.journal.flatMap((entry) => [entry.started_at, entry.ended_at])].filter(Boolean).map(Date.parse);
  if (times.length === 0) return {start: NaN, end: NaN};
  return {start: Math.min(...times), end: Math.max(...times, isRunning ? Date.now() : 0)};
}

function timelineBar(period, start, end, kind) {
  const share = (ms) => 100 * ms / Math.max(1, period.end - period.start);
  return svg("svg", {width: "100%", height: 18, "aria-hidden": true}, svg("line", {class: "rule", x2: "100%", y1: 9, y2: 9}),
    !Number.isNaN(end - start) && svg("rect", {class: `bar ${kind}`, x: `${share(start - period.start)}%`, y: 4,
      width: `${Math.max(BAR_PERCENT_MIN, share(end - start))}%`, height: 10, rx: 2}));
}

function timelineRow(entry, position, period, isStuck) {
  const isPending = entry.outcome === null && !["send", "cancel"].includes(entry.kind);
  const isOpen = entry.outcome === null && entry.ended_at === null && !isStuck;
  const [start, end] = [Date.parse(entry.started_at), isOpen ? period.end : Date.parse(entry.ended_at)];
  const tone = OUTCOME_TONES[entry.outcome];
  const attempts = entry.attempts && counted(entry.attempts, "attempt");
  const retries = [attempts, entry.last_error && `last error: ${entry.last_error}`].filter(Boolean).join("; ");
  return html("tr", {}, html("td", {class: "number brief muted"}, position),
    html("td", {}, entry.to ? [`${entry.kind} `, entityLink(entry.to), `/${entry.name}`] : entry.entry),
    html("td", {class: "track", title: [entry.started_at, entry.ended_at].filter(Boolean).join(" to ")},
      timelineBar(period, start, end, isOpen ? "open" : tone || "muted")),
    html("td", {class: "number brief minor"}, isOpen && end >= start && "≥ ", formatElapsed(end - start)),
    html("td", {}, isPending && isStuck ? marked("bad", "stuck") : folded(tone, entry.text, entry.value),
      html("div", {class: "muted"}, folded("", retries))));
}

function timelineOf(workflow, isStuck) {
  const period = periodOf(workflow, workflow.status === "open" && !isStuck);
  const axis = html("div", {class: "axis"}, period.end > period.start && [0, 0.5, 1].map((part) =>
    html("span", {class: part < 1 && "minor"}, formatElapsed(part * (period.end - period.start)))));
  return html("div", {class: "scroll", tabindex: 0}, html("table", {class: "timeline", "aria-label": "Timeline"},
    html("thead", {}, html("tr", {}, column(""), column("Step"), column(axis), column("Duration", "number minor"),
      column("Outcome"))),
    html("tbody", {}, workflow.journal.map((entry, position) => timelineRow(entry, position, period, isStuck)))));
}

function workflowFacts(workflow) {
  const {end, started_at: startedAt, ended_at: endedAt} = workflow;
  const value = (json) => json && html("code", {}, folded("", json));
  const facts = {
    Result: end?.outcome === "result" ? value(end.value) : null,
    // The view begins with the reason, but only with the first part of a long one.
    Reason: end?.value && end.outcome !== "result" && !end.text.endsWith(end.value) ? value(end.value) : null,
    Arguments: value(workflow.arguments),
    Parent: workflow.parent && entityLink(workflow.parent),
    Started: startedAt,
    Restarted: workflow.restarted_at,
    Ended: endedAt && [endedAt, startedAt && `, after ${formatElapsed(Date.parse(endedAt) - Date.parse(startedAt))}`],
    "Kept until": workflow.forgotten_at,
    Version: workflow.version,
    Trace: value(workflow.trace_id),
  };
  return html("dl", {}, Object.entries(facts).map(([name, fact]) =>
    fact !== null && [html("dt", {class: "muted"}, name), html("dd", {}, fact)]));
}

// A stuck workflow has failed at or after its latest wait, so the page shows no time passing in that.
function workflowView(workflow, isStuck) {
  return [workflowFacts(workflow),
    workflow.cancelled && workflow.outcome !== "cancelled" && html("p", {}, "It has been cancelled."),
    !isStuck && workflow.waits_for !== null && html("p", {}, "It ", waitOf(workflow)),
    workflow.notes.map((note) => html("p", {}, marked("warning", "Note: ", withCode(note)))),
    workflow.journal.length > 0 && timelineOf(workflow, isStuck),
    workflow.signals.length > 0 && [html("h3", {}, `Queued signals: ${formatCount(workflow.signals.length)}`),
      html("ul", {}, workflow.signals.slice(0, LISTED_ITEMS_MAX).map(({name, value}) =>
        html("li", {}, html("code", {}, `${name} ${value}`))))]];
}
