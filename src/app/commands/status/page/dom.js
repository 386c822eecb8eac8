// Builds and updates the page. Strings enter it only through render(), as text nodes or attribute values.
"use strict";

const byId = (id) => document.getElementById(id);
const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);
const largest = (numbers) => numbers.reduce((most, each) => Math.max(most, each), 0);

// Children may be nested in arrays. Those that are false or null are left out, like such attributes.
function fill(node, attributes, children) {
  const isPresent = (value) => value !== false && value !== null && value !== undefined;
  for (const [name, value] of Object.entries(attributes)) {
    if (isPresent(value)) node.setAttribute(name, value);
  }
  node.append(...children.flat(Infinity).filter(isPresent));
  return node;
}
const html = (tag, attributes, ...children) => fill(document.createElement(tag), attributes, children);
const svg = (tag, attributes, ...children) =>
  fill(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, children);
const column = (label, kind = null) => html("th", {scope: "col", class: kind}, label);

// Replaces only the characters that differ, so that a selection of the others stays.
function patchText(node, text) {
  const old = node.data;
  if (old === text) return;
  const shorter = Math.min(old.length, text.length);
  let head = 0;
  let tail = 0;
  while (head < shorter && old[head] === text[head]) head++;
  while (head + tail < shorter && old[old.length - 1 - tail] === text[text.length - 1 - tail]) tail++;
  node.replaceData(head, old.length - head - tail, text.slice(head, text.length - tail));
}

function patchNode(node, wanted) {
  if (node.nodeType === Node.TEXT_NODE) return patchText(node, wanted.data);
  if (node.isEqualNode(wanted)) return;
  for (const name of node.getAttributeNames()) {
    if (!wanted.hasAttribute(name)) node.removeAttribute(name);
  }
  for (const {name, value} of wanted.attributes) {
    if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  }
  patchChildren(node, wanted);
}

// Nodes are paired by their tag, their `data-key`, and their order among those that share both.
function childrenByIdentity(parent) {
  const counts = new Map();
  return new Map([...parent.childNodes].map((node) => {
    const kind = `${node.nodeName} ${node.dataset ? node.dataset.key : ""}`;
    counts.set(kind, (counts.get(kind) || 0) + 1);
    return [`${counts.get(kind)} ${kind}`, node];
  }));
}

function patchChildren(parent, wantedParent) {
  const present = childrenByIdentity(parent);
  const wanted = childrenByIdentity(wantedParent);
  for (const [identity, node] of present) {
    if (!wanted.has(identity)) node.remove();
  }
  let next = parent.firstChild;
  for (const [identity, model] of wanted) {
    const node = present.get(identity) || model;
    if (node !== model) patchNode(node, model);
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
}

// Gives the element these children. It keeps the nodes that it can, and with them the selection, the
// focus and scroll positions.
function render(id, ...children) {
  patchChildren(byId(id), isolateText(html("div", {}, children)));
}

function formatCount(count) {
  return count === null ? "–" : count.toLocaleString("en-US");
}

const formatBound = (count, isExact) => `${isExact ? "" : "at least "}${formatCount(count)}`;
const counted = (count, noun, plural = `${noun}s`) => `${formatCount(count)} ${count === 1 ? noun : plural}`;
const capitalized = (text) => text[0].toUpperCase() + text.slice(1);

function formatRate(rate) {
  return rate.toLocaleString("en-US", {maximumFractionDigits: rate < 10 ? 1 : 0});
}

function formatBytes(bytes) {
  if (bytes === null) return "–";
  const power = Math.min(3, Math.floor(Math.log2(Math.max(bytes, 1)) / 10));
  return `${(bytes / 1024 ** power).toFixed(power > 0 ? 1 : 0)} ${["B", "KiB", "MiB", "GiB"][power]}`;
}

function formatSeconds(seconds) {
  if (seconds < 120) return `${Math.round(seconds)} s`;
  return seconds < 7200 ? `${Math.floor(seconds / 60)} min` : `${Math.floor(seconds / 3600)} h`;
}

// A state always has a sign beside its color.
function marked(tone, ...children) {
  const sign = {good: "✓", warning: "▲", bad: "✕"}[tone];
  return sign ? html("span", {class: tone}, `${sign} `, children) : html("span", {}, children);
}

async function ask(path, body, timeoutMs) {
  const headers = {"X-Ovid-Token": TOKEN};
  const noReply = () => {
    throw new Error("no reply from `ovid status --serve`; is it still running?");
  };
  const response = await fetch(path, {method: "POST", headers, body,
    signal: AbortSignal.timeout(timeoutMs)}).catch(noReply);
  const reply = await response.json().catch(noReply);
  if (!response.ok) throw new Error(reply.error);
  return reply;
}

// Sets what a message has between backticks as code.
function withCode(text) {
  const parts = text.split(/`([^`]*)`/);
  return parts.map((part, index) => (index % 2 === 1 ? html("code", {}, part) : part));
}
