// Decides which hazards are harmless: those of loggers, and those that a comment accepts.

import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { fileURLToPath } from "node:url";

import { Cache } from "./cache.mjs";
import { stackTrace, unlessThrown } from "./errors.mjs";
import { isLibraryFile, originalOf, placeIn } from "./sources.mjs";
import { isLoggingName, isOnlyLogged, Script } from "./taint.mjs";

const FRAME = /^ +at (?:async )?(?:(.*?) \()?((?:file:|node:|\/).*):(\d+):(\d+)\)?$/gm;
const LOGGING_PACKAGE =
  /logg(er|ing)|\b((sys|ts|npm)?log(4js|level|form|tape)?|pino|winston|bunyan|consola|debug)\b/;
const LOGGER_CALL = /(\blog|Log)(ger)?\b.*\.(log|trace|debug|info|warn|error|fatal)$/;
const COMMENT = /\/\/\s*ovid:\s*(.*?)\s*(?: -- .*|\/\/.*)?$/;
const ACCEPTANCE = /^accept (clock|random)(?: in (\S+))?$/;
const STACKS_BYTES_MAX = 16 * 2 ** 20;
const CHARACTER_BYTES = 32; // A bound on what a Stack has for each character of its text.

/** Remembers the results of a function of one string. A Map suffices for the program's own files. */
function cached(compute, results = new Map()) {
  return (key) => {
    let result = results.get(key);
    if (!result) results.set(key, (result = compute(key)), CHARACTER_BYTES * key.length);
    return result;
  };
}

const scriptOf = cached((path) => new Script(unlessThrown(() => readFileSync(path, "utf8")) ?? ""));

/** A comment has the `line` to which it applies, and has no `source` if it is malformed. */
const commentsIn = cached((path) => {
  const { comments, code, lineStarts } = scriptOf(path);
  return comments.flatMap((comment) => {
    const [, text] = COMMENT.exec(comment.text) ?? [];
    if (text === undefined) return [];
    const [, source, name] = ACCEPTANCE.exec(text) ?? [];
    const line = lineStarts.findLastIndex((start) => start <= comment.offset) + 1;
    const isAlone = !code.slice(lineStarts[line - 1], comment.offset).trim();
    return { text, source, name, place: `${basename(path)}:${line}`, line: line + Number(isAlone) };
  });
});

function frameOf([text, name = "", file, line, column]) {
  const path = unlessThrown(() => fileURLToPath(file)) ?? file;
  const running = { path, line: Number(line), column: Number(column) };
  const isNode = path.startsWith("node:");
  const original = (!isNode && !isLibraryFile(path) && originalOf(running)) || running;
  const isOwn = !isNode && !isLibraryFile(original.path);
  const [, module = isNode ? path : "", packageName = ""] =
    (!isOwn && /.*\/node_modules\/(((?:@[^/]+\/)?[^/]+).*)/.exec(original.path)) || [];
  const isOvid = original.path.includes("/ovid-library/");
  return { text, name, running, original, isNode, isOwn, isOvid, module, packageName };
}

const callsLogger = ({ script, offset }) =>
  offset >= 0 && LOGGER_CALL.test(script.callAt(offset).callee);

function until(items, isEnd) {
  const end = items.findIndex(isEnd);
  return end < 0 ? items : items.slice(0, end);
}

/** The running frames that Ovid has called, innermost first. */
class Stack {
  #frames;
  #own;
  #called; // The frames that the innermost one of the author has called.
  #isOnlyLogged;
  #place;

  constructor(text) {
    this.text = text;
    const all = Array.from(text.matchAll(FRAME), frameOf);
    const isGuard = ({ original }) => /\/ovid-library\/hazards\.mjs$/.test(original.path);
    // A guard has captured the stack, or else a hook that Node.js or a promise has called.
    const start = all.findIndex(isGuard);
    const hook = until(all, ({ isOvid }) => !isOvid).length;
    const callers = all.slice(start >= 0 && start < hook ? start : hook);
    this.#frames = until(
      callers.filter((each) => !isGuard(each)),
      ({ isOvid }) => isOvid,
    );
    this.#own = this.#frames.filter(({ isOwn }) => isOwn);
    this.#called = until(this.#frames, ({ isOwn }) => isOwn);
  }

  /** The innermost line of the application, such as " (shop.mjs:17)". */
  get place() {
    return (this.#place ??= placeIn(this.text));
  }

  get calledPackage() {
    return this.#called.at(-1)?.packageName;
  }

  /** A package's decorator has no frame of the author, so it counts as the decorated class. */
  orCalledBy(declaration) {
    if (!declaration || this.#own.length > 0 || !this.calledPackage) return this;
    const frames = [...this.#frames, ...stackOf(declaration).#own];
    return stackOf(frames.map(({ text }) => text).join("\n"));
  }

  get #calls() {
    // The class of the handler is no logger, whatever its name is.
    const handlers = this.#frames.at(-1)?.name.replace(/\..*|$/, ".");
    return this.#own.map(({ name, running: { path, line, column } }) => {
      const script = scriptOf(path);
      const isInLogger = name.includes("Logger.") && !name.startsWith(handlers);
      return { isInLogger, script, offset: script.callOffset(line, column) };
    });
  }

  /** Returns whether a package is logging, as its name or the author's call of it shows. */
  get isInLoggingPackage() {
    // A logging middleware that another package calls, as for each request, does not count.
    const frames = this.#frames.filter(({ isNode }) => !isNode);
    const entries = frames.filter((_, index) => frames[index + 1]?.isOwn ?? true);
    if (entries.some(({ packageName }) => LOGGING_PACKAGE.test(packageName))) return true;
    const [call] = this.#called.some(({ packageName }) => packageName) ? this.#calls : [];
    return call !== undefined && callsLogger(call);
  }

  /** Returns whether a callback or a promise that arises here serves to write a log. */
  get defersLogging() {
    if (this.isInLoggingPackage) return true;
    const writes = this.#called.some(({ name, isNode }) => isNode && /write|append/i.test(name));
    const isInLogger = this.#calls.some((each) => each.isInLogger || callsLogger(each));
    return (writes || isInLogger) && this.isHarmless();
  }

  /** `source` is "clock" or "random". Without it, no comment applies. */
  isHarmless(source) {
    return (
      this.#frames.every(({ isNode }) => isNode) ||
      this.#frames.some(({ module }) => isLoggingName(module)) ||
      this.isInLoggingPackage ||
      (source !== undefined && this.isAccepted(source)) ||
      (this.#isOnlyLogged ??= isOnlyLogged(this.#calls))
    );
  }

  isAccepted(source) {
    const applies = ({ name, line }, frame) =>
      name ? this.#called.some(({ packageName }) => packageName === name) : line === frame.line;
    // A compiler may drop comments, and a box may lack the original.
    return this.#own
      .flatMap(({ running, original }) => [running, original])
      .some((at) =>
        commentsIn(at.path).some((each) => each.source === source && applies(each, at)),
      );
  }

  /** Says how to accept the running call, or why a comment has failed to. */
  advice(source) {
    const comments = this.#own.flatMap(({ original }) => commentsIn(original.path));
    const invalid = comments.find((each) => !each.source);
    if (invalid) {
      const forms = "`ovid: accept clock` or `ovid: accept random`, and optionally `in PACKAGE`";
      return `invalid comment \`ovid: ${invalid.text}\` (${invalid.place}); expected ${forms}`;
    }
    const called = this.calledPackage;
    const others = new Set(comments.flatMap((each) => (each.source === source && each.name) || []));
    return (
      `if it is harmless, add \`// ovid: accept ${source}\` to that line` +
      (called ? `, or \`// ovid: accept ${source} in ${called}\` to its file` : "") +
      (others.size > 0 ? ` (it is not in ${[...others].join(" or ")})` : "")
    );
  }
}

export const stackOf = cached((text) => new Stack(text), new Cache(STACKS_BYTES_MAX));
export const currentStack = () => stackOf(stackTrace());
