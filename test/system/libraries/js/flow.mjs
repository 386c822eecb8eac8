// The workflow that cases/workflows.txt drives. ../python/flow.py explains the actions.

import { Socket } from "node:net";
import { setImmediate } from "node:timers/promises";

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

export const flowTasks = {}; // subject.mjs adds its tasks.
const IS_LATER = process.env.VARIANT === "later";
const script = ["script", ovid.array(ovid.array(ovid.string))];
const kept = []; // These workflows have outlived their steps.

class Declined extends ovid.Refused {}

class NoFunds extends Declined {
  constructor(cents) {
    super(`${cents.toFixed()} short`);
  }
}

const { now } = Date;
const log = () => new Date().toISOString();

function hazard(kind, detail = "") {
  if (kind === "clock" && Date.now() < 0) log();
  if (kind === "alias") now();
  if (kind === "date") new Date();
  if (kind === "block") Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
  if (kind === "network") new Socket().connect(1, "127.0.0.1");
  if (kind === "logger") {
    log(
      "A statement that prints a text of this length is so long that it has to take several lines.",
      Date.now(),
    );
  }
  if (kind === "rejection") (async () => log().missing())().then(() => {});
  if (kind === "error") (async () => Promise.reject(new Error(detail)))().then(() => {});
}

export class Desk extends ovid.Entity {
  static api = { look: ovid.query().returns(ovid.string) };

  serve(label) {
    if (label === "poor") throw new NoFunds(5);
    if (label === "no") throw new ovid.Refused("closed");
    return `${label}!`;
  }
  stock(label) {
    return { items: [label] };
  }
  look() {
    return "seen";
  }
}

export class Flow extends ovid.Workflow {
  static api = {
    act: ovid.public(script).returns(ovid.string),
    tell: ovid.signal(["text", ovid.string]),
    hand: ovid.signal(["text", ovid.string]),
    peek: ovid.query(script).returns(ovid.string),
  };
  static retention = 600;

  notes = [];

  async act(script) {
    const handles = [];
    const last = [];
    try {
      for (const [index, [verb, ...words]] of script.entries()) {
        if (verb === "return") return words[0];
        if (verb === "restart") return this.restart(script.slice(index + 1));
        if (verb === "again") return this.restart(script);
        if (verb === "finally") last.push(words);
        else if (verb === "scribble") {
          this.notes.push(words[0]);
          script[index][1] += "!";
        } else await this.#perform([verb, ...words], handles);
      }
      return "done";
    } finally {
      for (const action of last) await this.#perform(action, handles);
    }
  }

  tell(text) {
    if (this.notes.includes(text)) throw new ovid.Refused("known");
    if (text === "write") this.notes.push(text);
    return `told ${text}`;
  }
  hand(text) {
    return { items: [text] };
  }
  peek() {
    return this.notes.join();
  }

  #spoil({ items }) {
    this.notes.push(items[0]);
    items[0] += "!";
  }

  async #perform([verb, ...words], handles) {
    const [first, second] = words;
    const note = (text) => this.notes.push(text);
    const perform = (action) => this.#perform(action, handles);
    const named = (indexes) => indexes.map((index) => handles[index]);
    if (verb === "note") note(first);
    else if (verb === "log") this.log(first);
    else if (verb === "refuse") throw new ovid.Refused(first);
    else if (verb === "fail") throw new Error(first);
    else if (verb === "run") handles.push(this.run(flowTasks[first], second));
    else if (verb === "call") handles.push(this.call(Desk, first).serve(second));
    else if (verb === "child") handles.push(this.call(Flow, first).act([["return", second]]));
    else if (verb === "send") this.send(Desk, first).serve(second);
    else if (verb === "await") note(await handles[first]);
    else if (verb === "succeeded") note((await handles[first].succeeded()) ? "yes" : "no");
    else if (verb === "within") note(await handles[second].within(Number(first)));
    else if (verb === "gather") note((await this.gather(...named(words))).join("+"));
    else if (verb === "first") {
      const timeout = first === "never" ? undefined : Number(first);
      const { handle } = await this.first(...named(words.slice(1)), { timeout });
      note(`first ${handles.indexOf(handle)}`);
    } else if (verb === "race") {
      const timeout = first === "never" ? undefined : Number(first);
      const members = words.slice(1).map((each) => handles[each] ?? this[each]);
      const { handle } = await this.first(...members, { timeout });
      note(`won ${words[1 + members.indexOf(handle)]}`);
    } else if (verb === "cancel") handles[first].cancel();
    else if (verb === "hazard") hazard(first, second);
    else if (verb === "poor") throw new NoFunds(5);
    else if (verb === "sleep") await this.sleep(Number(first));
    else if (verb === "receive") note(await this.receive(this.tell, { timeout: Number(first) }));
    else if (verb === "fetch") this.#spoil(await this.call(Desk, "stock").stock("x"));
    else if (verb === "collect") this.#spoil(await this.receive(this.hand, { timeout: +first }));
    else if (verb === "now") note(`at ${this.now}`);
    else if (verb === "unix_time") note(this.unixTime >= 0 ? "dated" : "");
    else if (verb === "random") this.send(Desk, "dice").serve(`${this.random.int(Number(first))}`);
    else if (verb === "version") note(`version ${this.version}`);
    else if (verb === "repeat") for (let at = 0; at < first; at++) await perform(words.slice(1));
    else if (verb === "old" || verb === "new") {
      if (IS_LATER === (verb === "new")) await perform(words);
    } else if (verb === "guarded") {
      if (this.version >= 2) await perform(words);
    } else if (verb === "try") await perform(words).catch((error) => note(caught(error)));
    else if (verb === "whose") await perform(words).catch((e) => note(e.isOwn ? "own" : "ended"));
    else if (verb === "swallow") await perform(words).catch(() => {});
    else if (verb === "unawaited") this.sleep(1);
    else if (verb === "dropped") perform(words);
    else if (verb === "foreign") await setImmediate();
    else if (verb === "keep") kept.push(this);
    else if (verb === "late") kept.pop().send(Desk, "a").serve("late");
    else process.exit(2);
  }
}

function caught(error) {
  if (error instanceof ovid.TimedOut) return "timed out";
  if (error instanceof ovid.Cancelled) return "cancelled";
  if (error instanceof NoFunds) return `no funds: ${error.message}`;
  if (error instanceof Declined) return `declined: ${error.message}`;
  if (error instanceof ovid.Refused) return `refused: ${error.message}`;
  if (error instanceof ovid.GaveUp) return `lost: ${error.message}`;
  throw error;
}
