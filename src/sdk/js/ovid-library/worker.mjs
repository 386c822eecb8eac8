// The process that a box starts: its socket, and its loop over the requests.

import { fstatSync, readSync, realpathSync, writeSync } from "node:fs";
import { Socket } from "node:net";
import { basename, resolve } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { setImmediate } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { Application } from "./application.mjs";
import { fail, failure, unlessThrown } from "./errors.mjs";
import { allowRealServices } from "./outside.mjs";
import { noteServed } from "./sandbox.mjs";
import { Sources } from "./sources.mjs";
import { withOwnFrames } from "./tracebacks.mjs";

const PROTOCOL = 1;
const DESCRIPTOR = 3;
const LINE_BYTES_MAX = 64 * 2 ** 20;
const READS_PER_TURN = 64;

/** Logs an exception or a rejection that nothing has caught, which would end the process. */
function reportStray(kind, error) {
  process.stderr.write(`${kind}: ${withOwnFrames(failure(error).traceback)}\n`);
}

/** Returns a function that takes the next bytes of the stream, and returns complete requests. */
function requestParser() {
  const decoder = new StringDecoder();
  let partial = "";
  return (bytes) => {
    const lines = decoder.write(bytes).split("\n");
    lines[0] = partial + lines[0];
    partial = lines.pop();
    return lines.map((line) => JSON.parse(line));
  };
}

function replyLine({ id }, reply) {
  reply.id = id;
  reply.traceback &&= withOwnFrames(reply.traceback);
  // A lone surrogate, as in a text that was cut short, would make the line malformed.
  const repair = (text) =>
    text.replace(/(\\\\)|\\ud[89a-f]../g, (_, backslash) => backslash ?? "\ufffd");
  // The text may also exceed the longest string that Node.js can hold.
  const text = unlessThrown(() => JSON.stringify(reply));
  const line = text?.length < LINE_BYTES_MAX && Buffer.from(`${repair(text)}\n`);
  if (line && line.length <= LINE_BYTES_MAX) return line;
  return replyLine({ id }, { error: "the state, result, effects and log exceed 64 MiB" });
}

/** Performs a blocking read or write of the socket, and exits if that is closed. */
function transfer(operation, buffer, offset) {
  for (;;) {
    try {
      return operation(DESCRIPTOR, buffer, offset, buffer.length - offset, null) || process.exit(0);
    } catch (error) {
      if (error.code === "EPIPE" || error.code === "ECONNRESET") process.exit(0);
      if (error.code !== "EINTR") throw error;
    }
  }
}

/** The socket of a process for handlers, which blocks because a handler cannot wait otherwise. */
class BlockingSocket {
  reads = 0;
  #buffer = Buffer.alloc(2 ** 16);
  #parse = requestParser();
  #requests = [];
  #answer;

  nextRequest() {
    while (this.#requests.length === 0) this.#receive();
    return this.#requests.shift();
  }

  write(line) {
    for (let sent = 0; sent < line.length; ) sent += transfer(writeSync, line, sent);
  }

  /** Requests that arrive before Ovid's answer wait for their turn. */
  readTable({ id }, read) {
    const line = Buffer.from(`${JSON.stringify({ id, table_read: read })}\n`);
    if (line.length > LINE_BYTES_MAX) return { error: "the step has changed too many entries" };
    this.#answer = undefined;
    this.write(line);
    while (!this.#answer) this.#receive();
    return this.#answer;
  }

  #receive() {
    this.reads++;
    const bytes = this.#buffer.subarray(0, transfer(readSync, this.#buffer, 0));
    for (const message of this.#parse(bytes)) {
      if (message.type === "entries") this.#answer = message;
      else this.#requests.push(message);
    }
  }
}

function serveTasks(application) {
  allowRealServices();
  const socket = new Socket({ fd: DESCRIPTOR });
  const parse = requestParser();
  for (const event of ["end", "error"]) socket.on(event, () => process.exit(0));
  socket.on("data", (bytes) => {
    parse(bytes).forEach(async (request) => {
      socket.write(replyLine(request, await application.reply(request)));
    });
  });
}

async function work(file, definition) {
  for (const stream of [process.stdout, process.stderr]) {
    // Node.js would otherwise queue the output for a pipe in memory, and drop it at the exit.
    stream._handle?.setBlocking?.(true);
    stream.on("error", () => {});
  }
  await setImmediate(); // The rest of the main module runs first.
  process.on("uncaughtException", (error) => reportStray("uncaught exception", error));
  process.on("unhandledRejection", (error) => reportStray("unhandled rejection", error));

  let application;
  // Ovid 0.6.0 does not say whether it wants the constants.
  const greet = ({ features, role, wants_constants: wantsConstants = true }) => {
    try {
      application = new Application(definition);
      const description = application.greet(features);
      const sources = new Sources(file);
      application.texts = sources.texts;
      if (role !== "tasks" && wantsConstants) {
        Object.assign(
          description,
          unlessThrown(() => application.constants(sources.texts)),
        );
      }
      return { protocol: PROTOCOL, ...sources.describe(), pipelining: true, ...description };
    } catch (error) {
      return { protocol: PROTOCOL, ...failure(error) };
    }
  };
  const socket = new BlockingSocket();
  for (;;) {
    const request = socket.nextRequest();
    const isHello = request.type === "hello";
    const readTable = (read) => socket.readTable(request, read);
    const reply = isHello ? greet(request) : application.reply(request, readTable);
    socket.write(replyLine(request, reply instanceof Promise ? await reply : reply));
    if (isHello && request.role === "tasks") return serveTasks(application);
    // Blocking reads are fastest, but console.log leaves callbacks that only the event loop frees.
    if (socket.reads >= READS_PER_TURN) {
      socket.reads = 0;
      await setImmediate();
    }
  }
}

const hasSocket = () => unlessThrown(() => fstatSync(DESCRIPTOR).isSocket());

export function serve(main, definition) {
  if (typeof main !== "string") {
    fail(
      "serve expects import.meta.url as its first argument, or __filename in CommonJS; " +
        "a bundled back end must not import the module that calls serve",
    );
  }
  unlessThrown(() => noteServed(definition));
  const file = main.startsWith("file:") ? fileURLToPath(main) : main;
  const started = process.argv[1] ?? "";
  if (!started || !unlessThrown(() => realpathSync(started) === realpathSync(file))) return;
  if (hasSocket()) {
    work(resolve(started), definition).catch((error) => {
      console.error(error);
      process.exit(1);
    });
    return;
  }
  const names = [...new Application(definition).entities.values()].map(({ name }) => name);
  console.error(
    `${basename(file)} is an application for Ovid, with the entities ${names.join(", ")}.\n` +
      `Write type = "worker:${basename(file)}" in a service file, and run \`ovid grid FILE\`.\n` +
      "If it is a bundled back end, import the classes from a module that does not call serve.",
  );
  process.exit(2);
}
