// A node for echo, unique-ids, the sets and the counters: node.js WORKLOAD [wrong].
/* global require, process */
"use strict";

const [workload, variant] = process.argv.slice(2);
const isWrong = variant === "wrong";
const additions = {};
let me = "";
let nodes = [];

const send = (dest, body) => process.stdout.write(`${JSON.stringify({src: me, dest, body})}\n`);
const share = (part) => nodes.forEach((node) => send(node, {type: "merge", additions: part}));

function answer(body) {
  const values = Object.values(additions);
  if (body.type === "init") [me, nodes] = [body.node_id, body.node_ids];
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

if (!isWrong) setInterval(() => share(additions), 900);
require("readline").createInterface({input: process.stdin}).on("line", (line) => {
  const {src, body} = JSON.parse(line);
  if (body.type === "merge") Object.assign(additions, body.additions);
  else send(src, {type: `${body.type}_ok`, in_reply_to: body.msg_id, ...answer(body)});
});
