// Notices code that would give another result in a replay, or that would leave a test. Such a
// *hazard* fails a test. A box only warns of it, because earlier releases have accepted it.

import { AsyncLocalStorage } from "node:async_hooks";
import { createRequire, syncBuiltinESMExports } from "node:module";
import { Server, Socket } from "node:net";

import { runningStep } from "./entity.mjs";
import { stackTrace, unlessThrown } from "./errors.mjs";
import { currentStack } from "./exemptions.mjs";
import { placeIn } from "./sources.mjs";

const USE_A_TASK = "only a task may reach the network or other programs, so move that into one";
const OTHER_TIME =
  "each replay would get another time, so use this.unixTime or this.now, or this.log";
const OTHER_NUMBER = "each replay would get another one, so use this.random or a task";

/** In the body of a task under test, this has its `attempt`, and within a fake also `isInFake`. */
export const tested = new AsyncLocalStorage();
const warned = new Map(); // The first warning for each place and remedy, with its step.
let hasGuards = false;
let isInThePast = false;

export function noteHazard(step, deed, place, remedy) {
  const text = `the code has ${deed}${place}; ${remedy}`;
  if (step.isTested) step.hazard ??= new Error(text);
  else warnOnce(step, place + remedy, text); // The deed may quote data, which has no bound.
}

/** A box may discard a run with its log, so a repetition of the same step warns again. */
function warnOnce(step, kind, firstText) {
  if (!warned.has(kind)) warned.set(kind, { key: step.key, state: step.state, text: firstText });
  const { key, state, text } = warned.get(kind);
  if (key === step.key && state === step.state && !step.log.some((line) => line.text === text)) {
    step.log.push({ severity: "warning", text });
  }
}

/** Reports what the running handler is doing now. */
export function reportHazard(deed, remedy, stack = stackTrace()) {
  noteHazard(runningStep(), deed, placeIn(stack), remedy);
}

/**
 * Reports the deed if new code of a workflow's function does it. `source` is given for a call that
 * only yields a value, which a comment can accept.
 */
function checkReplay(deed, remedy, source = undefined) {
  const step = runningStep();
  if (!step?.replay?.thread.isLive || step.hazard) return;
  const stack = currentStack().orCalledBy(step.replay.declaration);
  if (step.isTested && !source ? stack.isInLoggingPackage : stack.isHarmless(source)) return;
  reportHazard(deed, source ? `${remedy}; ${stack.advice(source)}` : remedy, stack.text);
}

/** Makes each of these functions call `apply`, as a trap of a Proxy does. */
function intercept(owner, names, apply) {
  for (const name of names.filter((each) => typeof owner?.[each] === "function")) {
    const value = new Proxy(owner[name], { apply: (...call) => apply(name, ...call) });
    // An assignment would throw if the function is read-only.
    if (Reflect.set(owner, name, value)) continue;
    Object.defineProperty(owner, name, { value, writable: true, configurable: true });
  }
}

const readsClock = (name) =>
  checkReplay(`read the system's clock with ${name}`, OTHER_TIME, "clock");
const draws = (name) => checkReplay(`drawn a random value with ${name}`, OTHER_NUMBER, "random");
const watch = (owner, names, note) =>
  intercept(owner, names, (name, ...call) => (note(name), Reflect.apply(...call)));

// A program may keep these two under other names before its first handler runs.
watch(Math, ["random"], () => draws("Math.random"));
intercept(Date, ["now"], (_, now) => (readsClock("Date.now"), isInThePast ? 0 : now()));

function guardClocks(load) {
  const RealDate = Date;
  const present = () => (readsClock("Date"), isInThePast ? [0] : []);
  globalThis.Date = RealDate.prototype.constructor = new Proxy(RealDate, {
    apply: () => String(new RealDate(...present())),
    construct: (_, args, derived) =>
      Reflect.construct(RealDate, args.length > 0 ? args : present(), derived),
  });
  const { Now } = globalThis.Temporal ?? {};
  const readings = ["zonedDateTimeISO", "plainDateTimeISO", "plainDateISO", "plainTimeISO"];
  intercept(Now, ["instant", ...readings], (name, ...call) => {
    readsClock(`Temporal.Now.${name}`);
    const now = Reflect.apply(...call);
    return isInThePast ? now.constructor.from("1970-01-01T00:00+00:00[UTC]") : now;
  });
  watch(Object.getPrototypeOf(performance), ["now"], () => readsClock("performance.now"));
  watch(process.hrtime, ["bigint"], () => readsClock("process.hrtime"));
  watch(process, ["hrtime", "uptime"], (name) => readsClock(`process.${name}`));
  const crypto = load("node:crypto");
  watch(
    crypto,
    ["randomUUID", "randomUUIDv7", "randomInt", "randomBytes", "randomFillSync"],
    draws,
  );
  watch(Object.getPrototypeOf(crypto.webcrypto), ["randomUUID", "getRandomValues"], draws);
  intercept(Atomics, ["wait"], (_, ...call) => {
    checkReplay("blocked in Atomics.wait", "write `await this.sleep(seconds)`");
    return runningStep()?.hazard ? "timed-out" : Reflect.apply(...call);
  });
}

/** A handler or a task's body that tries to leave a test gets no answer. */
function guardOutside(load) {
  const guard = (owner, names, deed, instead = (self) => self, isHarmless = () => false) =>
    intercept(owner, names, (_, original, self, args) => {
      const [step, attempt] = [runningStep(), tested.getStore()?.attempt];
      if (isHarmless(self)) return Reflect.apply(original, self, args);
      if ((attempt || step?.isTested) && currentStack().isInLoggingPackage) {
        return tested.run(undefined, () => Reflect.apply(original, self, args));
      }
      if (attempt) {
        const hint = "in a test it can reach only the fakes of the services in its uses";
        return instead(self, attempt.reject(`has ${deed}; ${hint}`));
      }
      if (step?.isTested) {
        reportHazard(deed, USE_A_TASK);
        return instead(self, step.hazard);
      }
      checkReplay(deed, USE_A_TASK);
      return Reflect.apply(original, self, args);
    });
  const processes = load("node:child_process");
  const never = () => new Promise(() => {});
  const raise = (_, error) => {
    throw error;
  };
  const isOutput = ({ fd }) => fd === 1 || fd === 2;
  guard(globalThis, ["fetch"], "called fetch", never);
  guard(Socket.prototype, ["connect"], "opened a socket");
  guard(Socket.prototype, ["write"], "written to a socket", () => false, isOutput);
  guard(Server.prototype, ["listen"], "opened a socket");
  guard(load("node:dgram").Socket.prototype, ["bind", "connect", "send"], "opened a socket");
  const dns = load("node:dns");
  const lookups = Object.keys(dns).filter((name) => /^(lookup|resolve|reverse)/.test(name));
  for (const owner of [dns, dns.promises].flatMap((each) => [each, each.Resolver.prototype])) {
    guard(owner, lookups, "looked up a host", never);
  }
  guard(processes.ChildProcess.prototype, ["spawn"], "started a process");
  guard(processes, ["spawnSync", "execSync", "execFileSync"], "started a process", raise);
  // CommonJS modules have their own references to those three functions, which all call this one.
  const binding = unlessThrown(() => process.binding("spawn_sync"));
  guard(binding, ["spawn"], "started a process", raise);
  guard(process, ["execve"], "started a process", raise);
}

/** All code of the process but handlers and the bodies of tasks under test goes on as before. */
export function installGuards() {
  if (hasGuards) return;
  hasGuards = true;
  const load = createRequire(process.execPath);
  guardClocks(load);
  guardOutside(load);
  syncBuiltinESMExports();
}

/** Runs an action while the clock shows 1970, so that a handler which reads it differs. */
export function inThePast(action) {
  installGuards();
  const restore = () => (isInThePast = false);
  let result;
  try {
    isInThePast = true;
    result = action();
    return result instanceof Promise ? result.finally(restore) : result;
  } finally {
    if (!(result instanceof Promise)) restore();
  }
}
