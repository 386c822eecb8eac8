// Shows the problems, the change, the boxes and the groups of a view: the JSON of `ovid status`,
// with the additions of status_page.cpp.
"use strict";

const WIDE_BOXES_MAX = 7; // more boxes get narrow columns
const GROUP_ROWS_MAX = 200;
const ROLE_SIGNS = {leader: "★", follower: "●", learner: "○", down: "✕"};
const STAGES = {prepare: "Prepare", replicas: "Place replicas", slots: "Move slots", retire: "Clean up"};

const byName = (one, other) => one.name.localeCompare(other.name, "en", {numeric: true});
const lagOf = (group) => largest(group.replicas.map((replica) => replica.lag));
const isStopped = (group) => group.leader === null || group.lost;
const isDegraded = (group) => isStopped(group) || group.paused || group.failing !== null ||
  group.replicas.some((replica) => !replica.voting || replica.problem !== null);

// Leaves out the lists that are empty.
function listLinks({agent, actions}, {groups}) {
  const hasItems = (action) => groups.some((group) => group.agent === agent &&
    group.application?.[action === "timers" ? "timer_lag_seconds" : action] > 0);
  return actions.filter(hasItems).map((action) => [" · ", link({action, agent, until: action === "timers" && "0s"},
    `List the ${action === "timers" ? "overdue " : ""}${ITEM_LISTS[action].toLowerCase()}`)]);
}

function showFindings(view) {
  const labels = {problem: ["bad", "Problem"], warning: ["warning", "Warning"], note: ["", "Note"]};
  // A finding stays the same while only its counts and ages change.
  const keyOf = (text) => text.replace(/ \d+/g, "");
  render("findings", view.findings.map(({kind, text, remedy, lists}) =>
    html("div", {class: `finding ${kind}-finding`, "data-key": keyOf(text)}, marked(...labels[kind]),
      html("div", {}, html("div", {}, withCode(text), lists && !view.is_observer && listLinks(lists, view)),
        remedy !== "" && html("div", {class: "muted"}, withCode(remedy))))));
}

function showChange({change, progress}) {
  if (progress === null) return render("change");
  const current = Object.keys(STAGES).indexOf(progress.stage);
  const steps = Object.values(STAGES).map((label, index) =>
    html("li", {"aria-current": index === current && "step"},
      index < current ? marked("good", label) : `${index + 1}. ${label}`));
  const title = {abort: "Aborting a change", upgrade: "Raising the level"}[progress.stage];
  render("change",
    html("div", {class: "heading"}, html("h2", {}, title || "Change in progress"),
      !title && html("ol", {}, steps)),
    html("p", {}, withCode(change)),
    !title && progress.slots > 0 && html("label", {},
      html("progress", {max: progress.slots, value: progress.slots_moved}),
      ` ${formatCount(progress.slots_moved)} of ${formatCount(progress.slots)} slots moved`));
}

function showSummary({boxes, groups, founded}) {
  const figure = (label, value, title = null) =>
    html("div", {class: "card", title}, html("div", {class: "muted"}, label), html("b", {}, value));
  const share = (all, test, tone) => {
    const count = all.filter(test).length;
    return all.length === 0 ? "–" : marked(count < all.length ? tone : "", `${count} of ${all.length}`);
  };
  render("summary",
    figure("Boxes up", share(boxes, (box) => box.up, "bad")),
    figure("Groups with a leader", share(groups, (group) => group.leader !== null, "bad")),
    figure("Replicas voting",
      share(groups.flatMap((group) => group.replicas), (replica) => replica.voting, "warning")),
    figure("Largest lag", founded ? formatCount(largest(groups.map(lagOf))) : "–",
      "Log slots behind the most advanced replica of the same group"));
}

function showBoxes({boxes, groups, founded}) {
  const isNarrow = boxes.length > WIDE_BOXES_MAX;
  const versions = boxes.map((box) => box.version).filter((version) => version !== null);
  const countOf = (version) => versions.filter((each) => each === version).length;
  const usual = versions.find((version) => countOf(version) === largest([...new Set(versions)].map(countOf)));
  byId("boxes").className = isNarrow ? "narrow" : "";
  render("boxes", boxes.map((box) => {
    const replicas = groups.flatMap((group) => group.replicas.filter((each) => each.box === box.name));
    const leaders = replicas.filter((replica) => replica.role === "leader").length;
    const load = `leads ${leaders} of ${replicas.length}`;
    const failure = box.key_rejected ? "rejects the key" : "down";
    const version = box.version !== null && marked(box.version === usual ? "" : "warning",
      isNarrow ? box.version : `Ovid ${box.version}`);
    return html("li", {"data-key": box.name, class: !box.up && "down", title: `${box.name}, ${box.address}, ${load}`},
      html("div", {}, html("b", {}, box.name), " ",
        box.draining ? marked("warning", !isNarrow && "draining")
          : box.up ? marked("good", !isNarrow && "up") : marked("bad", !isNarrow && failure)),
      html("div", {class: "muted"}, isNarrow ? (box.up ? version : failure) : [
        box.address, version && [" · ", version], box.up && founded && ` · ${load}`]));
  }));
}

function replicaCell(group, replica, isNarrow) {
  if (!replica) return html("td", {class: "replica"});
  const notes = [replica.lag > 0 && `lag ${formatCount(replica.lag)}`,
    replica.version !== null && group.version !== null && replica.version !== group.version &&
      `has v${replica.version}`].filter(Boolean);
  const title = [`${group.name} on ${replica.box}: ${replica.role}`, ...notes,
    replica.applied !== null && `applied ${formatCount(replica.applied)}`, replica.problem];
  return html("td", {class: `replica ${replica.problem === null ? replica.role : "down"}`,
    title: title.filter(Boolean).join(", ")},
  replica.problem === null ? ROLE_SIGNS[replica.role] : "▲",
  !isNarrow && [html("span", {class: "minor"}, ` ${replica.role}`),
    html("small", {}, notes.map((note) => ` ${note}`).join(","))]);
}

function groupState(group) {
  if (group.lost) return marked("bad", "data lost");
  if (group.leader === null) return marked("bad", "no leader");
  if (group.failing !== null) return marked("bad", "failing");
  if (group.paused) return marked("warning", "paused");
  return isDegraded(group) ? marked("warning", "degraded") : marked("good", "ok");
}

function groupRow(group, boxes, isNarrow) {
  const number = (text) => html("td", {class: "number minor"}, text);
  const others = new Set(group.replicas.map((replica) => replica.version)
    .filter((version) => version !== null && version !== group.version));
  const version = group.version === null ? "–" : `v${group.version}` +
    (others.size > 0 ? ` (also v${[...others].join(", v")})` : "") +
    (group.max_version === group.version ? ", held" : "");
  return html("tr", {"data-key": group.name},
    html("th", {scope: "row"}, group.name), html("td", {}, groupState(group)),
    isNarrow && [html("td", {}, group.leader || "–"), html("td", {class: "number"}, formatCount(lagOf(group)))],
    Object.keys(SERIES).map((name) => number(group.rate ? formatRate(group.rate[name]) : "–")),
    number(formatBytes(group.bytes)), html("td", {class: "minor"}, version),
    boxes.map((box) => replicaCell(group, group.replicas.find((each) => each.box === box.name), isNarrow)));
}

function showGroups({boxes, groups, founded}) {
  const isNarrow = boxes.length > WIDE_BOXES_MAX;
  const text = byId("filter").value.trim().toLowerCase();
  const onlyDegraded = byId("troubled").checked;
  byId("filters").hidden = groups.length <= 8 && text === "" && !onlyDegraded;
  byId("roles").classList.toggle("needed", isNarrow);
  render("roles", Object.entries(ROLE_SIGNS).map(([role, sign]) =>
    html("span", {}, html("span", {class: role}, sign), ` ${role}`)));
  const matching = groups.filter((group) => (!onlyDegraded || isDegraded(group)) &&
    (group.name.toLowerCase().includes(text) || group.replicas.some(({box}) => box.toLowerCase() === text)));
  // In a table that scrolls, what needs attention comes first.
  if (groups.length > 16) {
    matching.sort((one, other) => isStopped(other) - isStopped(one) || isDegraded(other) - isDegraded(one));
  }
  const note = (words) => html("p", {class: "muted"}, words);
  if (!founded) return render("groups", note("Unknown until a box of a founded grid replies."));
  render("groups",
    html("table", {class: isNarrow && "narrow"},
      html("thead", {}, html("tr", {}, column("Group"), column("State"),
        isNarrow && [column("Leader"), column("Lag", "number")],
        ["Writes/s", "Reads/s", "Size"].map((label) => column(label, "number minor")), column("Code", "minor"),
        boxes.map((box) => column(html("span", {}, marked(box.up ? "" : "bad", box.name)), "replica")))),
      html("tbody", {}, matching.slice(0, GROUP_ROWS_MAX).map((group) => groupRow(group, boxes, isNarrow)))),
    matching.length === 0 && note("No group matches."),
    matching.length > GROUP_ROWS_MAX &&
      note(`${matching.length - GROUP_ROWS_MAX} more groups are not shown; use the filter.`));
}
