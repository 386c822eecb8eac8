// Polls the server for new surveys, and says how far what the page shows can be trusted.
"use strict";

const POLL_INTERVAL_MS = 250;
const POLL_TIMEOUT_MS = 3000;
const FRESH_SECONDS_MAX = 2.5;
const CONTROLLER = "(controller)";
const shown = {surveys: 0, samples: [], view: null, surveyedAt: 0, pointer: null};

function verdictOf(view, error) {
  if (error !== "") return ["unknown", "? Unknown"];
  if (view === null) return ["unknown", "Connecting…"];
  if (!view.boxes.some((box) => box.up)) return ["down", "✕ Down or unreachable"];
  const problems = counted(view.problems.length, "problem");
  const serving = view.groups.filter((group) => group.agent !== CONTROLLER).length - view.stopped.length;
  if (!view.founded || (serving === 0 && view.stopped.length > 0)) return ["down", `✕ Down, ${problems}`];
  if (view.stopped.length > 0) return ["down", `✕ Partly down, ${problems}`];
  if (!view.healthy) return ["degraded", `▲ Degraded, ${problems}`];
  const warnings = view.warnings.length;
  return warnings > 0 ? ["good", `✓ Healthy, ${counted(warnings, "warning")}`] : ["good", "✓ Healthy"];
}

function showHeader(error) {
  const {view} = shown;
  const [tone, verdict] = verdictOf(view, error);
  const age = (Date.now() - shown.surveyedAt) / 1000;
  const name = view ? view.name : "ovid status";
  document.title = isolatedString([titleOfPlace(), `${name}: ${verdict}`].filter(Boolean).join(" · "));
  document.body.classList.toggle("stale", error !== "");
  byId("verdict").className = tone;
  render("name", name);
  render("verdict", verdict);
  render("facts", view && view.founded && `revision ${view.revision} · level ${view.level}`);
  render("freshness", view && (error === "" && age < FRESH_SECONDS_MAX ? "live · read-only"
    : marked("warning", `as of ${formatSeconds(age)} ago`)));
  render("contact", error !== "" && [html("b", {}, view ? "Lost contact: " : "No contact: "), withCode(error)]);
}

function showRates() {
  if (shown.view) showChart(shown.samples, byId("charted").value, shown.pointer);
}

function showView(view) {
  document.querySelector("main").hidden = false;
  view.boxes.sort(byName);
  view.groups.sort(byName);
  showFindings(view);
  showChange(view);
  showSummary(view);
  showBoxes(view);
  showGroups(view);
  showCalls(view);
  showApplications(view);
  showWorkflowCounts(view);
  showTypes(view);
  const agents = [...new Set(shown.samples.flatMap((sample) => Object.keys(sample.agents)))].sort();
  render("charted", html("option", {value: ""}, "all agents"),
    agents.map((name) => html("option", {"data-key": name, value: name}, name)));
  byId("charted").hidden = agents.length < 2;
  showRates();
  if (lookup.isDeferred) showAddress();
}

function takeNews(news) {
  shown.surveys = news.surveys;
  shown.surveyedAt = Date.now() - 1000 * news.age;
  if (news.view === null) return;
  shown.samples = [...shown.samples, ...news.samples].slice(-CHART_SECONDS);
  shown.view = news.view;
  showView(news.view);
}

async function poll() {
  try {
    takeNews(await ask("status", `${shown.surveys}`, POLL_TIMEOUT_MS));
    showHeader("");
  } catch (error) {
    showHeader(error.message);
  }
  setTimeout(poll, POLL_INTERVAL_MS);
}

function point(pointer) {
  shown.pointer = pointer;
  showRates();
}

byId("chart").addEventListener("pointermove", (event) =>
  point(event.clientX - byId("chart").getBoundingClientRect().left));
byId("chart").addEventListener("pointerleave", () => point(null));
byId("charted").addEventListener("change", showRates);
byId("filters").addEventListener("input", () => showGroups(shown.view));
window.addEventListener("resize", showRates);
showHeader("");
poll();
countOpenWorkflows();
