// Counts workflows by their status, and lists them.
"use strict";

const OPEN_TONES = {open: "", stuck: "bad", retrying: "warning"};
const END_TONES = {completed: "good", refused: "bad", cancelled: "warning", timed_out: "bad", terminated: "warning"};
const STATUS_TONES = {...OPEN_TONES, ...END_TONES};
const WORKFLOW_STATUSES = [...Object.keys(OPEN_TONES), "finished", "failed", ...Object.keys(END_TONES)];
const STATUS_MEANINGS = {open: "Not finished, including those that are stuck or retrying",
  stuck: "Open, with parked work", retrying: "Open, with a task whose latest attempt has failed"};
const COUNT_PAUSE_MS_MIN = 2000;
const COUNT_PAUSE_FACTOR = 20; // The pause after a count is this many times as long as the count.
const openCounts = new Map(); // by application: the server's latest survey of its open workflows

const statusLabel = (status) => status.replace("_", " ");
const openCount = ({counts}, status) => sum(Object.values(counts).map((each) => each[status] || 0));

function waitOf({waits_for: awaited, since}) {
  const seconds = Math.max(0, (Date.now() - Date.parse(since)) / 1000);
  return ["waits for ", html("code", {}, awaited),
    html("span", {class: "muted"}, ` · since ${since}, for ${formatSeconds(seconds)}`)];
}

function workflowRow(workflow) {
  const {entity, status, error} = workflow;
  return html("li", {}, entityLink(entity), " ", status === "open" ? waitOf(workflow) : marked(OPEN_TONES[status], status),
    error && html("pre", {class: OPEN_TONES[status]}, error));
}

function openList(survey, {type, status}) {
  const [count, isExact] = [openCount(survey, status), survey.exact[status]];
  if (count === 0 && isExact) return html("p", {}, `No workflow${type && ` of type ${type}`} is ${status}.`);
  return [html("h2", {}, `${capitalized(status)} workflows: ${formatBound(count, isExact)}`),
    html("ul", {}, survey.workflows.map(workflowRow)),
    (count > survey.workflows.length || !isExact) && html("p", {class: "muted"},
      withCode(`These are ${survey.workflows.length} of them; \`ovid entities\` lists all workflows and parked work.`))];
}

function finishedList({finished, items_max: itemsMax}, {type}) {
  if (!finished) return html("p", {}, `No finished workflow${type && ` of type ${type}`} matches within its retention.`);
  const row = ({entity, outcome, ended_at: endedAt, reason}) => html("tr", {}, html("td", {}, entityLink(entity)),
    html("td", {class: "brief"}, marked(END_TONES[outcome], statusLabel(outcome))),
    html("td", {class: "brief minor"}, endedAt || "–"), html("td", {}, reason && folded("", reason)));
  return [html("h2", {}, `Finished workflows: ${formatBound(finished.length, finished.length < itemsMax)}`),
    html("div", {class: "scroll", tabindex: 0}, html("table", {class: "finished"},
      html("thead", {}, html("tr", {}, column("Workflow"), column("Outcome"), column("Ended", "minor"), column("Reason"))),
      html("tbody", {}, finished.map(row)))),
    finished.length === itemsMax && html("p", {class: "muted"},
      withCode("These are the newest; `ovid entities FILE AGENT workflows TYPE --status STATUS` lists all."))];
}

// An exception does not end a workflow, so a search for failures would overlook it.
function openFailures(survey, {agent, type}) {
  return ["stuck", "retrying"].filter((status) => openCount(survey, status) > 0).map((status) => {
    const count = openCount(survey, status);
    const words = `${formatBound(count, survey.exact[status])} open workflow${count === 1 ? " is" : "s are"} ${status}`;
    return html("p", {}, marked(OPEN_TONES[status], link({action: "workflows", agent, type, status}, words)),
      status === "stuck" ? ". An exception does not finish a workflow." : " a task that has failed.");
  });
}

// An exception in the step of a start or a signal fails that call, and leaves no trace in the workflow.
function failedCalls({agent, type}) {
  const isSelected = (each) => each.agent === agent && each.error !== null && (!type || each.method.startsWith(`${type}.`));
  const failed = shown.view.methods.filter(isSelected).slice(0, LISTED_ITEMS_MAX);
  return failed.length > 0 && [html("h3", {}, "Failed calls"),
    html("ul", {}, failed.map((each) => html("li", {}, html("div", {}, each.method), latestFailure(each))))];
}

async function readWorkflows(place) {
  const {agent, type: subject, status} = place;
  const calls = ["stuck", "failed"].includes(status) && failedCalls(place);
  if (status in OPEN_TONES) return [openList(await askAbout("open", {agent, subject, status}), place), calls];
  const [reply, survey] = await Promise.all([askAbout("workflows", {agent, subject, status}),
    status !== "completed" && askAbout("open", {agent, subject, status: "stuck"})]);
  return [survey && openFailures(survey, place), finishedList(reply, place), calls];
}

// The counts of ends have no customer's data, so an observer sees them too.
function workflowCountRows(agent, view) {
  const shards = view.groups.filter((group) => group.agent === agent).map((group) => group.application);
  const ends = shards.filter(Boolean).flatMap((shard) => shard.ended_workflows);
  const survey = openCounts.get(agent);
  const cell = (type, status) => {
    const own = ends.filter((each) => each.type === type);
    const [count, isExact] = status in END_TONES ? [sum(own.map((each) => each.outcomes[status])), shards.every(Boolean)]
      : survey ? [survey.counts[type]?.[status] || 0, survey.exact[status]] : [null, true];
    const text = formatBound(count, isExact);
    return countCell(capitalized(statusLabel(status)), !count ? text
      : marked(OPEN_TONES[status], link({action: "workflows", agent, type, status}, text)));
  };
  const types = new Set([...ends.map((each) => each.type), ...Object.keys(survey?.counts || {})]);
  return [...types].sort().map((type) => html("tr", {"data-key": `${agent} ${type}`},
    html("th", {scope: "row"}, view.applications.length > 1 && html("span", {class: "muted"}, `${agent} `), type),
    Object.keys(STATUS_TONES).map((status) => cell(type, status))));
}

function showWorkflowCounts(view) {
  const rows = view.applications.flatMap((agent) => workflowCountRows(agent, view));
  render("ends", rows.length > 0 && html("table", {class: "counts"},
    html("thead", {}, html("tr", {}, column("Workflow"), Object.keys(STATUS_TONES).map((status) =>
      html("th", {scope: "col", class: "number", title: STATUS_MEANINGS[status] || "Ended so far"},
        capitalized(statusLabel(status)))))),
    html("tbody", {}, rows)));
}

// Counting reads the shards, so it pauses in proportion to its cost, and while nobody looks.
async function countOpenWorkflows() {
  const {view} = shown;
  if (!view || view.is_observer || document.hidden) return setTimeout(countOpenWorkflows, POLL_INTERVAL_MS);
  let cost = 0;
  for (const agent of view.applications) {
    const began = performance.now();
    const survey = await askAbout("open", {agent, status: "stuck"}).catch(() => null);
    openCounts.set(agent, survey);
    if (survey) cost += performance.now() - began;
  }
  showWorkflowCounts(shown.view);
  setTimeout(countOpenWorkflows, Math.max(COUNT_PAUSE_MS_MIN, COUNT_PAUSE_FACTOR * cost));
}

byId("outcome").append(...WORKFLOW_STATUSES.map((value) =>
  html("option", {value}, value === "failed" ? "failed in any way" : statusLabel(value))));
