// A node for each workload: node.js WORKLOAD [wrong].
"use strict";

const [workload, variant] = process.argv.slice(2);
const isWrong = variant === "wrong";
const additions = {};
const committed = {};
const waiting = []; // indexed by msg_id
let me = "";
let nodes = [];

const send = (dest, body) => process.stdout.write(`${JSON.stringify({src: me, dest, body})}\n`);
const share = (part) => nodes.forEach((node) => send(node, {type: "merge", additions: part}));

const call = (body) => new Promise((resolve) => {
  send(isWrong ? "seq-kv" : "lin-kv", {...body, msg_id: waiting.push(resolve) - 1});
});
const load = async (key, absent) => (await call({type: "read", key})).value ?? absent;

async function replace(key, from, to) {
  const reply = await call(isWrong ? {type: "write", key, value: to}
    : {type: "cas", key, from, to, create_if_not_exists: true});
  return reply.type !== "error";
}

async function transact(txn) {
  const old = await load("all", {});
  const next = {...old};
  for (const operation of txn) {
    const [kind, key, value] = operation;
    if (kind === "r") operation[2] = next[key] ?? null;
    else next[key] = kind === "w" ? value : [...next[key] ?? [], value];
  }
  return await replace("all", old, next) ? {txn} : {type: "error", code: 30};
}

async function publish(key, message) {
  const log = await load(key, []);
  return await replace(key, log, [...log, message]) ? log.length : publish(key, message);
}

async function poll(offsets) {
  return Object.fromEntries(await Promise.all(Object.entries(offsets).map(
    async ([key, first]) => [key, [...(await load(key, [])).entries()].slice(first)])));
}

async function answer(body) {
  const values = Object.values(additions);
  if (body.type === "init") [me, nodes] = [body.node_id, body.node_ids];
  else if (workload === "lin-kv") return call(body);
  if (body.type === "txn") return transact(body.txn);
  if (body.type === "send") return {offset: await publish(body.key, body.msg)};
  if (body.type === "poll") return {msgs: await poll(body.offsets)};
  if (body.type === "commit_offsets") Object.assign(committed, body.offsets);
  if (body.type === "list_committed_offsets") {
    return {offsets: Object.fromEntries(body.keys.map((key) => [key, committed[key]]))};
  }
  if (body.type === "echo") return {echo: body.echo.slice(isWrong ? 1 : 0)};
  if (body.type === "generate") return {id: isWrong ? body.msg_id : [Date.now(), Math.random()]};
  if (body.type === "read" && workload === "broadcast") return {messages: values};
  if (body.type === "read") {
    return {value: workload === "g-set" ? values : values.reduce((a, b) => a + b, 0)};
  }
  const value = body.message ?? body.element ?? body.delta;
  if (value !== undefined) share({[Math.random()]: value});
  return {};
}

if (!isWrong && /broadcast|set|counter/.test(workload)) setInterval(() => share(additions), 900);
require("readline").createInterface({input: process.stdin}).on("line", async (line) => {
  const {src, body} = JSON.parse(line);
  if ("in_reply_to" in body) waiting[body.in_reply_to](body);
  else if (body.type === "merge") Object.assign(additions, body.additions);
  else send(src, {type: `${body.type}_ok`, ...await answer(body), in_reply_to: body.msg_id});
});
