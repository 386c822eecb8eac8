// Holds a sandbox for hosts.Sandbox.

import { Socket } from "node:net";
import { createInterface } from "node:readline";

import * as ovid from "../../../../src/sdk/js/ovid.mjs";
import { Flow } from "./flow.mjs";
import { traps } from "./traps.mjs";
import { FakeLedger, Shelf, Subject, tasks } from "./subject.mjs";

let sandbox, shelf;

function answer(key, result) {
  const [Class, , method] = sandbox.calls.find((call) => call[1] === key);
  return sandbox.answer(Class, key, method, result);
}

const commands = {
  new({ notes, words = {}, workflow }) {
    shelf = new ovid.Sandbox(Shelf, "k", { words });
    sandbox = new ovid.Sandbox(
      workflow ? Flow : Subject,
      "k",
      notes.length > 0 ? { notes } : undefined,
    );
  },
  call: ({ script }) => sandbox.call.act(script),
  query: ({ script }) => sandbox.call.peek(script),
  tell: ({ text }) => sandbox.call.tell(text),
  trap: ({ text, plan }) => new ovid.Sandbox(traps[text], "k").call.act(plan),
  cancel: () => sandbox.call.cancel(),
  result: () => sandbox.call.result(),
  answer: ({ key, text }) => answer(key, text),
  deny: ({ key, text }) => answer(key, new ovid.Refused(text)),
  shelf_call: ({ script }) => shelf.call.act(script),
  shelf_query: ({ script }) => shelf.call.peek(script),
  advance: ({ seconds }) => sandbox.advance(seconds),
  finish: ({ task, text, index }) => sandbox.finish(tasks[task], text, index),
  refuse: ({ task, text, index }) => sandbox.finish(tasks[task], new ovid.Refused(text), index),
  give_up: ({ task, text, index }) => sandbox.giveUp(tasks[task], text, index),
  counted: ({ index }) => sandbox.attempt(tasks.post, { index }).then(() => {}),
  lost: ({ index }) => sandbox.attempt(tasks.post, { index, lost: true }),
  late: ({ index }) => sandbox.lateAttempt(tasks.post, { index }),
  cut_off: ({ calls }) => sandbox.attempt(tasks.post, { stopAfter: calls }),
};

async function end(request) {
  try {
    return { result: await commands[request.type](request) };
  } catch (error) {
    if (error instanceof ovid.Refused) return { refusal: error.message };
    return error instanceof ovid.NotYet ? { not_yet: error.message } : { error: String(error) };
  }
}

const nameOf = (task) => Object.keys(tasks).find((name) => tasks[name] === task);

const socket = new Socket({ fd: 3 });
for await (const line of createInterface({ input: socket })) {
  const request = JSON.parse(line);
  const reply = {
    id: request.id,
    ...(await end(request)),
    notes: sandbox.state.notes,
    log: sandbox.log,
    entries: sandbox.outside(FakeLedger).entries,
    words: Array.from(shelf.state.words, ([key, value]) => `${key}=${value[0]}`),
    exists: sandbox.exists,
    calls: sandbox.calls.map(([, key]) => key),
    awaited: sandbox.awaited,
    delays: sandbox.timers.map(([, delay]) => delay),
    sends: sandbox.sends.map(([, key, , label]) => [key, label]),
    timers: sandbox.timers.map(([method, , label]) => [method, label]),
    tasks: sandbox.tasks.map(([task, argument]) => [nameOf(task), argument]),
  };
  socket.write(`${JSON.stringify(reply)}\n`);
}
