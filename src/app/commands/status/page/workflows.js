// Shows an open workflow in a list, and the journal of one that was looked up.
"use strict";

const OUTCOME_TONES = {result: "good", refusal: "warning", timed_out: "warning", cancelled: "warning", gave_up: "bad"};

function waitOf({waits_for: awaited, since}) {
  const seconds = Math.max(0, (Date.now() - Date.parse(since)) / 1000);
  return ["waits for ", html("code", {}, awaited),
    html("span", {class: "muted"}, ` · since ${since}, for ${formatSeconds(seconds)}`)];
}

function workflowRow(workflow) {
  return html("li", {}, entityLink(workflow.entity), " ", waitOf(workflow),
    workflow.parked && [" ", marked("bad", "an event of it is parked")]);
}

function journalRow(entry, position) {
  return html("tr", {}, html("td", {class: "number"}, position),
    html("td", {}, entry.to ? [`${entry.kind} `, entityLink(entry.to), `/${entry.name}`] : entry.entry),
    html("td", {}, marked(OUTCOME_TONES[entry.outcome], entry.text)));
}

function workflowView(workflow) {
  return [html("h3", {}, "Workflow"),
    html("p", {}, workflow.text, workflow.parent && [" · ", entityLink(workflow.parent)]),
    workflow.waits_for !== null && html("p", {}, "It ", waitOf(workflow)),
    workflow.parked && html("p", {}, marked("bad", "It is stuck, because some of its work is parked.")),
    workflow.journal.length > 0 && html("div", {class: "scroll", tabindex: 0},
      html("table", {class: "journal", "aria-label": "Journal"}, html("tbody", {}, workflow.journal.map(journalRow)))),
    workflow.signals.length > 0 && [html("h3", {}, `Queued signals: ${formatCount(workflow.signals.length)}`),
      html("ul", {}, workflow.signals.slice(0, LISTED_ITEMS_MAX).map(({name, value}) =>
        html("li", {}, html("code", {}, `${name} ${value}`))))]];
}
