// The chart of request rates. A sample has its time in seconds, the rates of each agent that could
// be measured, and whether the service was healthy, or at least partly down.
"use strict";

const CHART_SECONDS = 300;
const CHART_HEIGHT = 150;
const SAMPLE_GAP_MAX = 5; // seconds; a longer one interrupts the lines
const SERIES = {
  writes: "Calls and messages that went through the log",
  reads: "Calls that a leader answered without the log",
};
const SHADES = {degraded: "degradation", down: "outage"};

// Returns the rates of one agent, or without a name the sum of all; null if there are none.
function ratesIn(sample, agent) {
  const rates = Object.entries(sample.agents)
    .filter(([name]) => agent === "" || name === agent).map(([, rate]) => rate);
  if (rates.length === 0) return null;
  return {writes: sum(rates.map((each) => each.writes)), reads: sum(rates.map((each) => each.reads))};
}

function axisMaximum(value) {
  const power = 10 ** Math.floor(Math.log10(Math.max(value, 2)));
  return power * [1, 2, 3, 4, 6, 8, 10].find((factor) => factor * power >= Math.max(value, 2));
}

// Splits the points into runs without a gap, and leaves out those that fail the test.
function runsOf(points, test) {
  const runs = [];
  points.forEach((point, index) => {
    if (!test(point)) return;
    const before = points[index - 1];
    if (!before || !test(before) || before.age - point.age > SAMPLE_GAP_MAX) runs.push([]);
    runs[runs.length - 1].push(point);
  });
  return runs;
}

function showLegend(point, isPast) {
  const swatch = (shape) => svg("svg", {width: 20, height: 10, "aria-hidden": true}, shape);
  render("legend",
    isPast && html("span", {"data-key": "age"}, `${formatSeconds(point.age)} ago:`),
    Object.entries(SERIES).map(([name, title]) => html("span", {"data-key": name, title},
      swatch(svg("path", {class: `line ${name}`, d: "M0 5H20"})), ` ${name} `,
      html("b", {}, point.rates ? formatRate(point.rates[name]) : "–"))),
    Object.entries(SHADES).map(([state, shade]) =>
      html("span", {}, swatch(svg("rect", {class: shade, width: 20, height: 10})), ` ${state}`)));
}

// `pointer` is the mouse's distance from the left edge in pixels, or null.
function showChart(samples, agent, pointer) {
  const [left, right, top, bottom] = [44, byId("chart").clientWidth - 4, 8, CHART_HEIGHT - 20];
  const now = samples[samples.length - 1].time;
  const recent = samples.filter((sample) => now - sample.time <= CHART_SECONDS);
  // The axis grows by a minute at a time, so that a new server's first samples are legible.
  const minutes = Math.max(1, Math.ceil((now - recent[0].time) / 60));
  const xOf = (age) => Math.max(left, right - (right - left) * age / (60 * minutes));
  const points = recent.map((sample) => ({age: now - sample.time, x: xOf(now - sample.time),
    state: sample.down ? "down" : !sample.healthy && "degraded", rates: ratesIn(sample, agent)}));
  const runs = runsOf(points, (point) => point.rates);
  const maximum = axisMaximum(largest(runs.flat().map(({rates}) => Math.max(rates.writes, rates.reads))));
  const yOf = (rate) => (bottom - (bottom - top) * rate / maximum).toFixed(1);
  const pathOf = (run, name) => run.map((point) => `${point.x.toFixed(1)} ${yOf(point.rates[name])}`).join("L");
  const chosen = pointer !== null &&
    points.reduce((best, each) => (Math.abs(each.x - pointer) < Math.abs(best.x - pointer) ? each : best));
  showLegend(chosen || points[points.length - 1], Boolean(chosen));
  render("chart", svg("svg", {width: "100%", height: CHART_HEIGHT, role: "img",
    "aria-label": `Requests a second in the last ${minutes} min`},
  Object.entries(SHADES).map(([state, shade]) =>
    runsOf(points, (point) => point.state === state).map((run) => svg("rect", {class: shade, y: top,
      x: xOf(run[0].age + 1), width: run[run.length - 1].x - xOf(run[0].age + 1), height: bottom - top}))),
  [0, maximum / 2, maximum].map((rate) => [
    svg("path", {class: "rule", d: `M${left} ${yOf(rate)}H${right}`}),
    svg("text", {x: left - 6, y: yOf(rate), dy: 4, "text-anchor": "end"},
      rate.toLocaleString("en-US", {notation: "compact"}))]),
  Array.from({length: minutes + 1}, (_, ago) => svg("text", {x: xOf(60 * ago), y: CHART_HEIGHT - 4,
    "text-anchor": ago === 0 ? "end" : "middle"}, ago === 0 ? "now" : `−${ago} min`)),
  svg("path", {class: "area", d: runs.map((run) =>
    `M${run[0].x} ${bottom}L${pathOf(run, "writes")}V${bottom}Z`).join("")}),
  Object.keys(SERIES).map((name) => svg("path", {class: `line ${name}`,
    d: runs.map((run) => `M${pathOf(run, name)}`).join("")})),
  chosen && svg("path", {class: "cursor", d: `M${chosen.x} ${top}V${bottom}`})));
}
