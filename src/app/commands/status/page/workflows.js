// Counts the ends of workflows, and lists workflows by their status.
"use strict";

const END_TONES = {completed: "good", refused: "bad", cancelled: "warning", timed_out: "bad", terminated: "warning"};

const endLabel = (outcome) => outcome.replace("_", " ");

function waitOf({waits_for: awaited, since}) {
  const seconds = Math.max(0, (Date.now() - Date.parse(since)) / 1000);
  return ["waits for ", html("code", {}, awaited),
    html("span", {class: "muted"}, ` · since ${since}, for ${formatSeconds(seconds)}`)];
}

function workflowRow(workflow) {
  return html("li", {}, entityLink(workflow.entity), " ", waitOf(workflow),
    workflow.parked && [" ", marked("bad", "an event of it is parked")]);
}

function finishedList({finished, items_max: itemsMax}) {
  if (!finished) return null;
  const row = ({entity, outcome, ended_at: endedAt, reason}) => html("tr", {}, html("td", {}, entityLink(entity)),
    html("td", {class: "brief"}, marked(END_TONES[outcome], endLabel(outcome))),
    html("td", {class: "brief minor"}, endedAt || "–"), html("td", {}, reason && folded("", reason)));
  return [html("h3", {}, `Finished workflows: ${formatCount(finished.length)}${finished.length === itemsMax ? " or more" : ""}`),
    html("div", {class: "scroll", tabindex: 0}, html("table", {class: "finished"},
      html("thead", {}, html("tr", {}, column("Workflow"), column("Outcome"), column("Ended", "minor"), column("Reason"))),
      html("tbody", {}, finished.map(row)))),
    finished.length === itemsMax && html("p", {class: "muted"},
      withCode("These are the newest; `ovid entities FILE AGENT workflows TYPE --status STATUS` lists all."))];
}

// The counts have no customer's data, so an observer sees them too, but without their links.
function endRows(agent, view) {
  const shards = view.groups.filter((group) => group.agent === agent).map((group) => group.application);
  const counts = shards.filter(Boolean).flatMap((shard) => shard.ended_workflows);
  const cell = (type, outcome) => {
    const count = sum(counts.filter((each) => each.type === type).map((each) => each.outcomes[outcome]));
    const text = `${shards.every(Boolean) ? "" : "≥ "}${formatCount(count)}`;
    return html("td", {class: "number"}, count === 0 || view.is_observer ? text
      : html("button", {type: "button", class: "link", "data-agent": agent, "data-type": type, "data-outcome": outcome}, text));
  };
  return [...new Set(counts.map((each) => each.type))].sort().map((type) => html("tr", {"data-key": `${agent} ${type}`},
    html("th", {scope: "row"}, view.applications.length > 1 && html("span", {class: "muted"}, `${agent} `), type),
    Object.keys(END_TONES).map((outcome) => cell(type, outcome))));
}

function showEnds(view) {
  const rows = view.applications.flatMap((agent) => endRows(agent, view));
  render("ends", rows.length > 0 && html("table", {},
    html("thead", {}, html("tr", {}, column("Workflows ended so far"),
      Object.keys(END_TONES).map((outcome) => column(endLabel(outcome), "number")))),
    html("tbody", {}, rows)));
}

function listWorkflows(type = byId("type").value) {
  listOfType = listWorkflows;
  lookUp("workflows", type, byId("outcome").value);
}

byId("outcome").append(...Object.keys(END_TONES).map((value) => html("option", {value}, endLabel(value))));
byId("outcome").addEventListener("change", () => listWorkflows());
byId("workflows").addEventListener("click", () => listWorkflows());
byId("ends").addEventListener("click", ({target: {dataset: {agent, type, outcome}}}) => {
  if (!outcome) return;
  byId("application").value = agent;
  byId("application").dispatchEvent(new Event("change"));
  byId("type").value = type;
  byId("outcome").value = outcome;
  listWorkflows(type);
});
