// The process that a box starts: its socket, and its loop over the requests.

import { fstatSync, read, readSync, realpathSync, writeSync } from "node:fs";
import { Socket } from "node:net";
import { basename, resolve } from "node:path";
import { StringDecoder } from "node:string_decoder";
import { setImmediate } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { Application } from "./application.mjs";
import { hasAsyncLogger } from "./entity.mjs";
import { fail, unlessThrown } from "./errors.mjs";
import { logError } from "./hooks.mjs";
import { allowRealServices } from "./outside.mjs";
import { noteServed } from "./sandbox.mjs";
import { Sources } from "./sources.mjs";
import { locatedFailure } from "./tracebacks.mjs";

const PROTOCOL = 1;
const DESCRIPTOR = 3;
const LINE_BYTES_MAX = 64 * 2 ** 20;
const READS_PER_TURN = 64;
const STACK_FRAMES_MAX = 200; // With V8's ten, a package's frames often displace the application's.
const PENDING_WRITES_MS = 250; // An idle connection would keep the process from exiting by itself.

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
  // A lone surrogate, as in a text that was cut short, would make the line malformed.
  const repair = (text) =>
    /\\ud[89a-f]/.test(text)
      ? text.replace(/(\\\\)|\\ud[89a-f]../g, (_, backslash) => backslash ?? "\ufffd")
      : text;
  // The text may also exceed the longest string that Node.js can hold.
  const text = unlessThrown(() => JSON.stringify(reply));
  const line = text?.length < LINE_BYTES_MAX && Buffer.from(`${repair(text)}\n`);
  if (line && line.length <= LINE_BYTES_MAX) return line;
  return replyLine({ id }, { error: "the state, result, effects and log exceed 64 MiB" });
}

/** Performs a blocking read or write of the socket, and returns 0 if that is closed. */
function transfer(operation, buffer, offset) {
  for (;;) {
    try {
      return operation(DESCRIPTOR, buffer, offset, buffer.length - offset, null);
    } catch (error) {
      if (error.code === "EPIPE" || error.code === "ECONNRESET") return 0;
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
  #isOpen = true;

  /** Returns undefined once the socket is closed. */
  nextRequest() {
    while (this.#isOpen && this.#requests.length === 0) this.#receive();
    return this.#requests.shift();
  }

  /** Lets the event loop run until `nextRequest` would not block. This costs some speed. */
  async awaitRequest() {
    while (this.#isOpen && this.#requests.length === 0) {
      const count = await new Promise((resolve) =>
        read(DESCRIPTOR, this.#buffer, 0, this.#buffer.length, null, (_, count) => resolve(count)),
      );
      if (!count) return; // The blocking read finds the reason.
      this.#receive(count);
    }
  }

  write(line) {
    for (let sent = 0; sent < line.length;) sent += transfer(writeSync, line, sent) || line.length;
  }

  /** Requests that arrive before Ovid's answer wait for their turn. */
  readTable({ id }, read) {
    const line = Buffer.from(`${JSON.stringify({ id, table_read: read })}\n`);
    if (line.length > LINE_BYTES_MAX) return { error: "the step has changed too many entries" };
    this.#answer = undefined;
    this.write(line);
    while (this.#isOpen && !this.#answer) this.#receive();
    return this.#answer ?? { error: "the worker is stopping" };
  }

  #receive(count = transfer(readSync, this.#buffer, 0)) {
    this.reads++;
    this.#isOpen = count > 0;
    for (const message of this.#parse(this.#buffer.subarray(0, count))) {
      if (message.type === "entries") this.#answer = message;
      else this.#requests.push(message);
    }
  }
}

/** Returns a promise that is fulfilled when the socket closes. */
function serveTasks(application, features) {
  allowRealServices();
  const socket = new Socket({ fd: DESCRIPTOR });
  const parse = requestParser();
  socket.on("data", (bytes) => {
    parse(bytes).forEach(async (request) => {
      if (features?.includes("task_log")) {
        request.sendLine = (line) => socket.write(replyLine(request, { task_log: line }));
      }
      socket.write(replyLine(request, await application.reply(request)));
    });
  });
  return new Promise((resolve) => socket.on("end", resolve).on("error", resolve));
}

/** Only a box allows `seconds` for exit handlers, and kills the process after them. */
async function exit(application, seconds) {
  if (!seconds) process.exit(0);
  const keepAlive = setInterval(() => {}, 1000); // A hook may await a timer that is unreferenced.
  await application?.hooks.exit(seconds);
  clearInterval(keepAlive);
  setTimeout(() => process.exit(0), PENDING_WRITES_MS).unref();
}

/** A logger may write from a timer or a stream that it has set up before the first step. */
const mayHaveBackgroundWork = ({ packages = [] }) =>
  packages.length > 0 ||
  process.getActiveResourcesInfo().some((each) => /^(FSReq|TCP|Timeout)/.test(each));

async function work(file, definition) {
  for (const stream of [process.stdout, process.stderr]) {
    // Node.js would otherwise queue the output for a pipe in memory, and drop it at the exit.
    stream._handle?.setBlocking?.(true);
    stream.on("error", () => {});
  }
  Error.stackTraceLimit = Math.max(Error.stackTraceLimit, STACK_FRAMES_MAX);
  await setImmediate(); // The rest of the main module runs first.
  process.on("uncaughtException", (error) => logError("uncaught exception", error));
  process.on("unhandledRejection", (error) => logError("unhandled rejection", error));

  let application;
  // Ovid 0.6.0 does not say whether it wants the constants.
  const greet = ({ features, role, sources: kept, wants_constants: wantsConstants = true }) => {
    try {
      application = new Application(definition);
      const description = application.greet(features);
      const sources = new Sources(file);
      application.sources = sources;
      if (role !== "tasks" && wantsConstants) {
        Object.assign(
          description,
          unlessThrown(() => application.constants(sources.texts)),
        );
      }
      return { protocol: PROTOCOL, ...sources.describe(kept), pipelining: true, ...description };
    } catch (error) {
      return { protocol: PROTOCOL, ...locatedFailure(error) };
    }
  };
  const socket = new BlockingSocket();
  let exitSeconds, mayLogLater;
  for (let request; (request = socket.nextRequest());) {
    const isHello = request.type === "hello";
    if (isHello) exitSeconds = request.exit_seconds;
    const readTable = (read) => socket.readTable(request, read);
    const reply = isHello ? greet(request) : application.reply(request, readTable);
    socket.write(replyLine(request, reply instanceof Promise ? await reply : reply));
    if (isHello && request.role === "tasks") {
      await serveTasks(application, request.features);
      break;
    }
    if (isHello) mayLogLater = mayHaveBackgroundWork(reply);
    const isOnBox = exitSeconds > 0;
    if (application?.hooks.isBusy || (isOnBox && (mayLogLater || hasAsyncLogger))) {
      await socket.awaitRequest();
    }
    // Blocking reads are fastest, but console.log leaves callbacks that only the event loop frees.
    if (socket.reads >= READS_PER_TURN) {
      socket.reads = 0;
      await setImmediate();
    }
  }
  await exit(application, exitSeconds);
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
