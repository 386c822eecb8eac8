// Plays Ovid's side of the worker protocol.

import { spawn } from "node:child_process";

/** Starts a program for the rest of the test `t`, and greets it. Set `answer` for its reads. */
export async function start(t, role, program, features = undefined, sources = undefined) {
  const child = spawn(process.execPath, [program], { stdio: ["ignore", "pipe", "pipe", "pipe"] });
  t.after(() => child.kill());
  const worker = { child, socket: child.stdio[3], output: "" };
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (bytes) => (worker.output += bytes));
  }
  const waiting = [];
  const receive = (line) => {
    const reply = JSON.parse(line);
    if (!reply.table_read) return waiting[reply.id](reply);
    const answer = { type: "entries", id: reply.id, ...worker.answer(reply.table_read) };
    worker.socket.write(`${JSON.stringify(answer)}\n`);
  };
  // The readline of newer versions of Node.js would also end a line at U+2028.
  let partial = "";
  worker.socket.setEncoding("utf8").on("data", (text) => {
    const lines = text.split("\n");
    lines[0] = partial + lines[0];
    partial = lines.pop();
    lines.forEach(receive);
  });
  worker.ask = (request) =>
    new Promise((resolve) => {
      worker.socket.write(`${JSON.stringify({ ...request, id: waiting.push(resolve) - 1 })}\n`);
    });
  worker.hello = await worker.ask({ type: "hello", protocol: 1, role, features, sources });
  return worker;
}
