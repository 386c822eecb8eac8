// Steps through a model. The page keeps the tree of all schedules that were tried, and asks the
// server for the position at the end of one. Agents' text enters the page only through put().
"use strict";
/* global isolatedString, isolateText, showSequence */

(() => {
  const byId = (id) => document.getElementById(id);
  const makeNode = (parent, step) => ({parent, step, children: new Map(), next: null});
  const root = makeNode(null, "");
  const unfolded = new Set(); // agents whose rare steps are shown
  let current = root;
  let position = null;

  function element(tag, className, ...children) {
    const made = document.createElement(tag);
    made.className = className;
    made.append(...children);
    return made;
  }

  function put(id, ...children) {
    byId(id).replaceChildren(...isolateText(element("div", "", ...children)).childNodes);
  }

  function button(className, text, action) {
    const made = element("button", className, text);
    made.addEventListener("click", () => act(action));
    return made;
  }

  function say(text, className = "") {
    put("status", text);
    byId("status").className = className;
  }

  async function ask(path, body = "") {
    const headers = {"X-Ovid-Token": location.hash.slice(1)};
    const response = await fetch(path, {method: "POST", headers, body}).catch(() => {
      throw new Error("no reply; is ovid explore still running?");
    });
    const reply = await response.json().catch(() => ({error: response.statusText}));
    if (!response.ok) throw new Error(reply.error);
    return reply;
  }

  // One action at a time, because each is chosen in the position that is shown.
  async function act(action) {
    if (document.body.getAttribute("aria-busy") === "true") return;
    document.body.setAttribute("aria-busy", "true");
    say("");
    try {
      await action();
    } catch (error) {
      say(error.message, "error");
    }
    document.body.setAttribute("aria-busy", "false");
  }

  function scheduleOf(node) {
    const schedule = [];
    for (; node.parent; node = node.parent) schedule.unshift(node.step);
    return schedule;
  }

  // The tree grows only once the server has accepted the schedule.
  async function go(schedule) {
    const reached = await ask("position", JSON.stringify(schedule));
    current = root;
    for (const step of schedule) {
      if (!current.children.has(step)) current.children.set(step, makeNode(current, step));
      current.next = current.children.get(step);
      current = current.next;
    }
    show(reached);
  }
  const goTo = (node) => node && go(scheduleOf(node));

  function choiceButton(choice) {
    const isFault = !["deliver", "fire", "finish", "call", "connect", "start", "settle"].includes(choice.verb);
    const made = button(isFault ? "fault" : "primary", choice.verb,
      () => go([...scheduleOf(current), choice.step]));
    made.title = choice.step;
    made.disabled = !choice.step;
    return made;
  }

  // One line for each message, timer, request or channel, with all that can happen to it.
  function choiceLines(choices) {
    const lines = new Map();
    for (const choice of choices) {
      const kind = {fire: "timer", finish: "task"}[choice.verb] ||
        `${choice.verb.endsWith("connect") ? "channel to" : "from"} ${choice.peer}`;
      const key = choice.step ? JSON.stringify([kind, choice.text]) : lines.size;
      if (!lines.has(key)) {
        lines.set(key, element("div", "line", element("span", "",
          element("span", "kind", `${kind} `), element("code", "", choice.text))));
      }
      lines.get(key).append(choiceButton(choice));
    }
    return lines.values();
  }

  function agentCard(agent, choices, before) {
    const known = new Map(before?.fields ?? agent.fields);
    const fields = agent.fields.map(([name, value]) =>
      element("code", known.get(name) === value ? "" : "changed", `${name}=${value}`));
    const own = choices.filter((choice) => choice.agent === agent.name);
    const isBare = (choice) => ["restart", "crash"].includes(choice.verb);
    const isRare = (choice) => ["repeat", "disconnect"].includes(choice.verb);
    const rare = element("details", "",
      element("summary", "kind", [...new Set(own.filter(isRare).map((each) => each.verb))].join(", ")),
      ...choiceLines(own.filter(isRare)));
    rare.open = unfolded.has(agent.name);
    rare.addEventListener("toggle", () => unfolded[rare.open ? "add" : "delete"](agent.name));
    return element("div", "agent",
      element("div", "line name", element("span", "", agent.name, agent.crashed ? " (crashed)" : ""),
        ...own.filter(isBare).map(choiceButton)),
      ...(fields.length > 0 ? [element("div", "fields", ...fields)] : []),
      ...choiceLines(own.filter((choice) => !isBare(choice) && !isRare(choice))),
      ...(own.some(isRare) ? [rare] : []));
  }

  function checkLine({kind, name, status}) {
    const style = {"holds": "holds", "has held": "holds", "Q holds": "holds", "violated": "violated"};
    return element("div", "line",
      element("span", "", element("span", "kind", `${kind} `), element("code", "", name)),
      element("span", style[status] ?? "kind", status));
  }

  // Each button takes the last step again, with another option.
  function alternativesLine(steps, index) {
    return element("div", "line", element("span", "", `Choice ${index + 1} of the last step`),
      ...steps.map((step, option) => Object.assign(
        button(step ? "" : "primary", `${option + 1}`, () => go([...scheduleOf(current.parent), step])),
        {disabled: !step})));
  }

  function stepItems() {
    const items = [];
    let isAhead = current === root;
    let number = 0;
    for (let node = root.next; node; node = node.next) {
      const branches = [...node.parent.children.values()].filter((other) => other !== node);
      const target = node;
      const label = /^(seed |cycle$)/.test(node.step) ? node.step : `${++number}. ${node.step}`;
      items.push(element("li", node === current ? "current" : isAhead ? "ahead" : "",
        button("", label, () => goTo(target)),
        ...branches.map((other) => button("branch", `or: ${other.step}`, () => goTo(other)))));
      if (node === current) isAhead = true;
    }
    return items;
  }

  function show(reached) {
    const before = position?.agents ?? [];
    position = reached;
    put("agents", ...reached.agents.map((agent) =>
      agentCard(agent, reached.choices, before.find((each) => each.name === agent.name))));
    put("checks", ...reached.checks.map(checkLine));
    put("alternatives", ...reached.alternatives.map(alternativesLine));
    put("global", ...reached.choices.filter((choice) => !choice.agent).map(choiceButton));
    put("steps", ...stepItems());
    put("violation", reached.violation);
    byId("violation").hidden = !reached.violation;
    byId("first").disabled = byId("back").disabled = current === root;
    byId("forward").disabled = !current.next;
    byId("search").disabled = reached.choices.length === 0;
    document.querySelector("main").replaceChildren(
      new DOMParser().parseFromString(reached.diagram, "image/svg+xml").documentElement);
    showSequence();
  }

  function download(name, text) {
    const link = element("a", "");
    link.href = URL.createObjectURL(new Blob([text], {type: "application/octet-stream"}));
    link.download = name;
    link.click();
    URL.revokeObjectURL(link.href);
  }

  const here = () => JSON.stringify(scheduleOf(current));
  const actions = {
    first: () => goTo(root),
    back: () => goTo(current.parent),
    forward: () => goTo(current.next),
    open: () => byId("file").click(),
    save: async () => download("steps.schedule", (await ask("save", here())).file),
    image: () => download("diagram.svg", position.diagram),
    search: async () => {
      say("searching...");
      const found = await ask("search", here());
      if (found.schedule.length > 0) await go(found.schedule);
      say(found.summary);
    },
  };
  for (const [id, action] of Object.entries(actions)) {
    byId(id).addEventListener("click", () => act(action));
  }
  document.addEventListener("keydown", (event) => {
    const id = {Home: "first", ArrowLeft: "back", ArrowRight: "forward"}[event.key];
    if (id && !event.altKey) act(actions[id]);
  });
  byId("file").addEventListener("change", (event) => act(async () => {
    const [file] = event.target.files;
    event.target.value = "";
    await go((await ask("open", await file.text())).schedule);
  }));
  act(async () => {
    const start = await ask("start");
    put("title", start.title);
    document.title = isolatedString(`${start.title}: ovid explore`);
    await go(start.schedule);
  });
})();
