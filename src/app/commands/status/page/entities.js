// Shows the work that applications hold, and looks up their entities on request.
"use strict";

const LOOKUP_TIMEOUT_MS = 30000;
const LISTED_ITEMS_MAX = 50;
const ITEM_LISTS = {workflows: "Open workflows", timers: "Timers", sends: "Undelivered sends", tasks: "Open tasks",
  parked: "Parked work"};
let latestLookup = 0;

// A narrow window leaves out the first three counts.
const workClass = (column) => (column < 3 ? "number minor" : "number");

function workRow(name, groups) {
  const shards = groups.filter((group) => group.agent === name);
  const known = shards.map((group) => group.application).filter(Boolean);
  const total = (field) => (known.length > 0 ? sum(known.map((each) => each[field])) : null);
  const limits = [...new Set(known.flatMap((each) => each.limits_reached))];
  const age = largest(known.map((each) => each.oldest_task_seconds));
  const values = [
    ...["entities", "timers", "sends"].map((field) => formatCount(total(field))),
    formatBytes(total("backlog_bytes")), formatCount(total("tasks")),
    total("tasks") > 0 ? formatSeconds(age) : "–",
    marked(total("parked") > 0 ? "warning" : "", formatCount(total("parked")))];
  return html("tr", {"data-key": name},
    html("th", {scope: "row"}, name,
      known.length < shards.length &&
        html("small", {}, " ", marked("warning", `${known.length} of ${shards.length} shards report`)),
      limits.map((limit) => html("small", {}, " ", marked("bad", `at its ${limit}`)))),
    values.map((value, column) => html("td", {class: workClass(column)}, value)));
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
  const labels = ["Entities", "Timers", "Sends", "Backlog", "Open tasks", "Oldest task", "Parked"];
  render("work", view.founded && html("table", {},
    html("thead", {}, html("tr", {}, html("th", {scope: "col"}, "Application"),
      labels.map((label, column) => html("th", {scope: "col", class: workClass(column)}, label)))),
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

function entityLink({type, key}) {
  return html("button", {type: "button", class: "link",
    "data-entity": [type, key].map(encodeURIComponent).join("/")}, `${type}/${key}`);
}

function itemRow(item) {
  const details = [item.to && ["to ", entityLink(item.to)], item.from && ["from ", entityLink(item.from)],
    item.due && `due ${item.due}`, item.since && `since ${item.since}`,
    item.parked && "a parked task, which gets no further attempt",
    item.failures > 0 && `failed attempts: ${item.failures}`,
    item.cause && item.error === null && "waits behind an earlier one"].filter(Boolean);
  return html("li", {},
    html("div", {}, item.id && html("span", {class: "muted"}, `${item.id} `), entityLink(item.entity), " ",
      html("code", {}, `${item.task || item.method} ${item.arguments}`)),
    html("div", {class: "muted"}, details.map((each, index) => [index > 0 && " · ", each])),
    item.error && html("pre", {class: "bad"}, item.error));
}

function itemList(name, reply) {
  const items = reply[name];
  if (!items) return null;
  if (items[0].since) items.sort((one, other) => one.since.localeCompare(other.since));
  const count = `${formatCount(items.length)}${items.length === reply.items_max ? " or more" : ""}`;
  return [html("h3", {}, `${ITEM_LISTS[name]}: ${count}`),
    html("ul", {}, items.slice(0, LISTED_ITEMS_MAX).map(name === "workflows" ? workflowRow : itemRow)),
    items.length > LISTED_ITEMS_MAX && html("p", {class: "muted"},
      withCode(`These are ${LISTED_ITEMS_MAX} of them; \`ovid entities\` lists all.`))];
}

function entityView({entity, state, version, tables, workflow}) {
  const subject = `${entity.type}/${entity.key}`;
  const stored = [html("h3", {}, `${workflow ? "Fields" : subject}, written by v${version}`),
    html("pre", {}, indented(state)), tables !== "" && html("pre", {}, tables)];
  return workflow ? [workflowView(subject, workflow), state !== "{}" && stored] : stored;
}

// `action` is show, parked, tasks or workflows. The result is not refreshed, so it says when it was read.
function lookUp(action, subject = "", status = "") {
  const wanted = {action, agent: byId("application").value, subject, status};
  // The browser's Back button returns to the previous lookup.
  if (JSON.stringify(wanted) !== JSON.stringify(history.state)) history.pushState(wanted, "");
  showLookup(wanted);
}

async function showLookup({action, agent, subject, status}) {
  const lookup = ++latestLookup;
  const present = (...children) => lookup === latestLookup &&
    byId("found").replaceChildren(html("div", {}, children));
  present(html("p", {class: "muted"}, "Reading…"));
  try {
    const reply = await ask(action, JSON.stringify({agent, subject, status}), LOOKUP_TIMEOUT_MS);
    const lists = [...Object.keys(ITEM_LISTS).map((name) => itemList(name, reply)), finishedList(reply)].filter(Boolean);
    const nothing = {show: `${subject} does not exist.`, parked: "Nothing is parked.", tasks: "No task is open.",
      workflows: `No workflow${subject && ` of type ${subject}`} ${status === "open" ? "is open" : "matches within its retention"}.`};
    present(html("p", {class: "muted"}, `Read from ${agent} at ${new Date().toLocaleTimeString()}`),
      "state" in reply ? entityView(reply) : lists.length === 0 && html("p", {}, nothing[action]), lists);
    // The list of entities may have pushed the result out of the window.
    if (lookup === latestLookup) byId("found").scrollIntoView({block: "nearest"});
  } catch (error) {
    present(html("p", {}, marked("bad", withCode(error.message))));
  }
}

byId("lookup").addEventListener("submit", (event) => {
  event.preventDefault();
  // A type has no slash, so any later one belongs to the key, as in the names that lists show.
  const [type, ...key] = byId("entity").value.trim().split("/");
  lookUp("show", `${type}/${key.join("%2F")}`);
});
window.addEventListener("popstate", ({state}) => (state ? showLookup(state) : byId("found").replaceChildren()));
for (const action of ["parked", "tasks"]) byId(action).addEventListener("click", () => lookUp(action));
byId("applications").addEventListener("click", ({target}) => {
  if (!target.dataset.entity) return;
  byId("entity").value = target.dataset.entity;
  byId("entity").focus();
  lookUp("show", target.dataset.entity);
});
