// Shows the work that applications hold, and their entities.
"use strict";

const LISTED_ITEMS_MAX = 50;
const ITEM_LISTS = {parked: "Parked work", tasks: "Open tasks", sends: "Undelivered sends", timers: "Timers"};
const WORK_LABELS = ["Entities", "Timers", "Sends", "Backlog", "Open tasks", "Oldest task", "Parked"];

// A narrow window shows the label in the cell.
const countCell = (label, value) => html("td", {class: "number", "data-label": label}, value);

function workRow(name, groups) {
  const shards = groups.filter((group) => group.agent === name);
  const known = shards.map((group) => group.application).filter(Boolean);
  const total = (field) => (known.length > 0 ? sum(known.map((each) => each[field])) : null);
  const limits = [...new Set(known.flatMap((each) => each.limits_reached))];
  const age = largest(known.map((each) => each.oldest_task_seconds));
  const count = (field, action = field) =>
    (total(field) > 0 ? link({action, agent: name}, formatCount(total(field))) : formatCount(total(field)));
  const values = [count("entities", "keys"), count("timers"), count("sends"), formatBytes(total("backlog_bytes")),
    count("tasks"), total("tasks") > 0 ? formatSeconds(age) : "–",
    marked(total("parked") > 0 ? "warning" : "", count("parked"))];
  return html("tr", {"data-key": name},
    html("th", {scope: "row"}, name,
      known.length < shards.length &&
        html("small", {}, " ", marked("warning", `${known.length} of ${shards.length} shards report`)),
      limits.map((limit) => html("small", {}, " ", marked("bad", `at its ${limit}`)))),
    values.map((value, index) => countCell(WORK_LABELS[index], value)));
}

function showApplications(view) {
  // While no box replies, the form stays, with what the user has typed.
  if (view.founded) {
    byId("applications").hidden = byId("internal").hidden = view.applications.length === 0;
    byId("application").hidden = view.applications.length < 2;
    render("application", view.applications.map((name) => html("option", {"data-key": name, value: name}, name)));
  }
  byId("lookup").hidden = view.is_observer;
  byId("observer").hidden = !view.is_observer;
  render("work", view.founded && html("table", {class: "counts"},
    html("thead", {}, html("tr", {}, column("Application"), WORK_LABELS.map((label) => column(label, "number")))),
    html("tbody", {}, view.applications.map((name) => workRow(name, view.groups)))));
}

// Indents JSON without parsing it, which would round large integers.
function indented(json) {
  let depth = 0;
  const newline = () => `\n${"  ".repeat(depth)}`;
  return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"|\{\}|\[\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") depth++;
    if (token === "}" || token === "]") depth--;
    if (["{", "[", ","].includes(token)) return token + newline();
    if (["}", "]"].includes(token)) return newline() + token;
    return token === ":" ? ": " : token.trim();
  });
}

// Percent-encodes what cannot be seen, as the command line does. The form decodes it.
const pathOf = ({type, key}) =>
  `${type}/${key.replace(/[%\p{Cc}\p{Bidi_Control}\u2028\u2029]|\s$/gu, encodeURIComponent)}`;

// Links to an entity of the application whose view is shown.
function entityLink({type, key}) {
  return link({action: "show", agent: lookup.place?.agent, type, key}, pathOf({type, key}));
}

function itemSummary(item) {
  const details = [item.to && ["to ", entityLink(item.to)], item.from && ["from ", entityLink(item.from)],
    item.due && `due ${item.due}`, item.since && `since ${item.since}`,
    item.parked && "a parked task, which gets no further attempt",
    item.failures > 0 && `failed attempts: ${item.failures}`,
    item.cause && item.error === null && "waits behind an earlier one"].filter(Boolean);
  return [html("div", {}, item.id && html("span", {class: "muted"}, `${item.id} `), entityLink(item.entity), " ",
    html("code", {}, `${item.task || item.method} ${item.arguments}`)),
  html("div", {class: "muted"}, details.map((each, index) => [index > 0 && " · ", each]))];
}

// Leaves out the errors with which the view has begun.
function itemList(name, reply, heading) {
  const items = reply[name];
  if (!items) return null;
  const timeOf = (item) => item.since || item.due || "";
  items.sort((one, other) => Boolean(other.error) - Boolean(one.error) || timeOf(one).localeCompare(timeOf(other)));
  const row = (item) => html("li", {}, itemSummary(item),
    item.error && !reply.errors?.some(({id}) => id === item.id) && html("pre", {class: "bad"}, item.error));
  return [html(heading, {}, `${ITEM_LISTS[name]}: ${formatBound(items.length, items.length < reply.items_max)}`),
    html("ul", {}, items.slice(0, LISTED_ITEMS_MAX).map(row)),
    items.length > LISTED_ITEMS_MAX && html("p", {class: "muted"},
      withCode(`These are ${LISTED_ITEMS_MAX} of them; \`ovid entities\` lists all.`))];
}

async function readWork({action, agent, until}) {
  const nothing = {parked: "Nothing is parked.", tasks: "No task is open.", sends: "No send is undelivered.",
    timers: `No timer is ${until ? "overdue" : "pending"}.`};
  return itemList(action, await askAbout(action, {agent, until}), "h2") || html("p", {}, nothing[action]);
}

// `failure` has the members of the parked work or the task that has failed, if there is one.
function leadingError(failure, subject) {
  const {error, entity, cause, task, method, failures, since} = failure;
  const origin = entity && [task ? "The task " : "The step for ", html("code", {}, task || method),
    pathOf(entity) !== subject && [" of ", entityLink(entity)]];
  const fate = () => {
    if (!cause) return ` has failed ${counted(failures, "time")}. Ovid keeps trying it.`;
    return task ? " is parked. Remove the cause, and run `ovid entities FILE AGENT retry`."
      : ` was parked at ${since}. It runs again when you roll out corrected code.`;
  };
  return html("div", {class: "error"}, html("pre", {class: "bad"}, error), origin && html("p", {}, origin, withCode(fate())));
}

async function readEntity({agent, type, key}) {
  const reply = await askAbout("show", {agent, subject: [type, key].map(encodeURIComponent).join("/")});
  const path = pathOf({type, key});
  const {state, version, tables, workflow, errors} = reply;
  const lists = Object.keys(ITEM_LISTS).map((name) => itemList(name, reply, "h3")).filter(Boolean);
  if (state === undefined && lists.length === 0) return html("p", {}, `${path} does not exist.`);
  const status = workflow?.outcome || (reply.parked ? "stuck" : errors.length > 0 ? "retrying" : workflow?.status);
  return [html("h2", {}, path, status && [" · ", marked(STATUS_TONES[status], statusLabel(status))]),
    errors.map((each) => leadingError(each, path)), workflow && workflowView(workflow, status === "stuck"),
    state !== undefined && !(workflow && state === "{}") && [html("h3", {}, `Fields, written by v${version}`),
      html("pre", {}, indented(state)), tables !== "" && html("pre", {}, tables)],
    lists];
}
