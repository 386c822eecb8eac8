// Shows the calls of applications by method, and the replies of HTTP gateways by status.
"use strict";

const METHOD_ROWS_MAX = 200;
// Errors are the fault of the service. Refusals are the answer to what a client has asked.
const ERROR_OUTCOMES = ["failed", "not_executed", "unknown"];
const REFUSED_OUTCOMES = ["refused", "invalid", "not_found", "conflict"];
const METHOD_STATES = {failing: ["bad", "failing"], suspect: ["warning", "suspect"]};

const callsWith = ({calls}, outcomes = Object.keys(calls)) => sum(outcomes.map((name) => calls[name]));

function formatLatency(ms) {
  if (ms === null) return "–";
  return ms < 1000 ? `${ms.toFixed(ms < 10 ? 1 : 0)} ms` : `${(ms / 1000).toFixed(1)} s`;
}

function formatShare(part, whole) {
  if (whole === 0) return "–";
  const percent = 100 * part / whole;
  if (part > 0 && percent < 0.1) return "< 0.1 %";
  return `${formatRate(part < whole ? Math.min(percent, 99) : percent)} %`;
}

// Returns a text such as "3 failed, 1 not executed".
function breakdownOf({calls}, outcomes) {
  return outcomes.filter((name) => calls[name] > 0)
    .map((name) => `${formatCount(calls[name])} ${name.replace("_", " ")}`).join(", ") || null;
}

// A box reports no key with an error, because observers read its reports.
function latestFailure({error, error_seconds_ago: age}) {
  return [html("span", {class: "muted"}, `Latest failure, ${formatSeconds(age)} ago: `), html("code", {class: "bad"}, error),
    html("span", {class: "muted"}, " · That call changed nothing, so its client must repeat it. The log has its key.")];
}

function methodRows(method, showsAgent) {
  const {recent} = method;
  const cell = (kind, value, title = null) => html("td", {class: `number ${kind}`, title}, value);
  const recentErrors = callsWith(recent, ERROR_OUTCOMES);
  const tone = method.state === "failing" ? "bad" : "warning";
  const key = `${method.agent} ${method.method}`;
  return [html("tr", {"data-key": key, class: method.error !== null && "continued"},
    html("th", {scope: "row"}, showsAgent && html("span", {class: "muted"}, `${method.agent} `), method.method,
      method.state in METHOD_STATES && html("small", {}, " ", marked(...METHOD_STATES[method.state]))),
    cell("first", recent.seconds > 0 ? formatRate(callsWith(recent) / recent.seconds) : "–"),
    cell("", marked(recentErrors > 0 ? tone : "", formatShare(recentErrors, callsWith(recent))),
      breakdownOf(recent, ERROR_OUTCOMES)),
    cell("minor", formatLatency(recent.median_ms)), cell("", formatLatency(recent.p99_ms)),
    cell("first minor", formatCount(callsWith(method)), breakdownOf(method, Object.keys(method.calls))),
    [REFUSED_OUTCOMES, ERROR_OUTCOMES].map((outcomes) =>
      cell("minor", formatCount(callsWith(method, outcomes)), breakdownOf(method, outcomes))),
    cell("minor", formatLatency(method.median_ms)), cell("minor", formatLatency(method.p99_ms))),
  method.error !== null && html("tr", {"data-key": `${key} error`, class: "latest-error"},
    html("td", {colspan: 10}, latestFailure(method)))];
}

function gatewayLine({gateway, replies}) {
  const statuses = Object.entries(replies).map(([status, count]) =>
    html("span", {class: "status", "data-key": status},
      html("b", {class: status >= 500 && "bad"}, status), ` × ${formatCount(count)}`));
  return html("p", {"data-key": gateway}, html("span", {class: "muted"}, `HTTP replies of ${gateway}:`),
    statuses.length > 0 ? statuses : html("span", {}, "none"));
}

function showCalls({applications, methods, http}) {
  byId("calls").hidden = applications.length === 0;
  const urgency = ({state, method}) => ({failing: 2, suspect: 1}[state] || -Number(method === "(unknown)"));
  const sorted = [...methods].sort((one, other) => urgency(other) - urgency(one));
  const heading = (kind, label, title = null) => html("th", {scope: "col", class: `number ${kind}`, title}, label);
  const errors = "Calls that failed, were not executed (as in an overload), or have an unknown outcome";
  const latency = (kind) => [heading("minor", "Median"), heading(kind, "99th pct.")];
  render("methods", methods.length === 0 ? html("p", {class: "muted"}, "No running box has taken a call.")
    : html("table", {},
      html("thead", {},
        html("tr", {class: "periods"}, html("td", {}),
          html("th", {scope: "colgroup", colspan: 4, class: "first"}, "Last minute"),
          html("th", {scope: "colgroup", colspan: 5, class: "first minor"}, "Since each box started")),
        html("tr", {}, html("th", {scope: "col"}, "Method"),
          heading("first", "Calls/s"), heading("", "Errors", errors), latency(""), heading("first minor", "Calls"),
          heading("minor", "Refused or invalid", "Calls that a handler refused, or whose request was wrong"),
          heading("minor", "Errors", errors), latency("minor"))),
      html("tbody", {}, sorted.slice(0, METHOD_ROWS_MAX).map((each) => methodRows(each, applications.length > 1)))),
  methods.length > METHOD_ROWS_MAX && html("p", {class: "muted"},
    withCode(`These are ${METHOD_ROWS_MAX} of the methods; \`ovid status --json\` lists all.`)));
  render("replies", http.map(gatewayLine));
}
