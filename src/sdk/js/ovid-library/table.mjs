// Tables: ordered maps in an entity, whose entries Ovid stores one by one. Ovid also orders them,
// and merges a step's changes into its reads. "The worker protocol" describes that exchange.

import { fail, failure, isRecord, rejectOptions, show, unlessEmpty } from "./errors.mjs";
import { decode, encode, pathOf } from "./values.mjs";

/** The stored state has this in place of each table. */
export const TABLE_MARKER = "<table>";
const TABLE_LEVEL = 5;
const TABLE_KEY_BYTES_MAX = 1024;

const isKeyPart = (part) =>
  typeof part === "string" ? !/\p{Cs}/u.test(part) : Number.isSafeInteger(part);

/** Returns a copy of a key or a bound, which the application cannot change any more. */
function tableKeyOf(key, label) {
  const withoutMinusZero = (part) => (part === 0 ? 0 : part);
  const parts = Array.from(Array.isArray(key) ? key : [key], withoutMinusZero);
  if (!parts.every(isKeyPart)) {
    const expected = "expected a well-formed string, a safe integer, or an array of those";
    fail(`invalid key ${show(key)} of ${label}; ${expected}`);
  }
  if (keyBytes(parts) > TABLE_KEY_BYTES_MAX) {
    fail(`the key ${show(key)} of ${label} has over 1,024 bytes`, RangeError);
  }
  return Array.isArray(key) ? parts : parts[0];
}

export const keyBytes = (parts) =>
  parts.reduce(
    (sum, part) => sum + (typeof part === "string" ? Buffer.byteLength(part) || 1 : 8),
    0,
  );

/** The tables of one entity during one step or check. */
export class TableSession {
  isOpen = true;
  isReadOnly = true;
  failure; // A read that has failed fails the step, whatever the handler catches.
  tables = new Map(); // Each OpenTable, by the name of its field.
  unsent = new Map(); // The last change of each key since the previous read, in order.
  dropped = []; // The stored names of former tables, which `upgradeState` has removed.

  /** `read` takes a `table_read`, and returns Ovid's answer. */
  constructor(Class, { read, codeVersion, level }) {
    Object.assign(this, { Class, read, codeVersion, level });
  }

  /** Makes the next read carry a change. */
  queue(change) {
    const id = JSON.stringify(change.slice(0, 2));
    this.unsent.delete(id);
    this.unsent.set(id, change);
  }

  /** Returns the result of `action`, and remembers its failure. */
  guarded(action) {
    try {
      return action();
    } catch (error) {
      this.failure ??= { error };
      throw error;
    }
  }

  /** Returns the changes of the step. `encoder` has encoded the entity's state. */
  changes(encoder) {
    // Below that level no table exists, so the marker was a string of the application.
    const dropped = this.level >= TABLE_LEVEL ? this.dropped.map((name) => [name]) : [];
    return dropped.concat([...this.tables.values()].flatMap((table) => table.changes(encoder)));
  }
}

/** What a step knows about one table. */
export class OpenTable {
  /**
   * This has each key that the step has used, by its JSON. An entry has `key` and `exists`.
   * One that was read has its `text` and `version`. One that was decoded or assigned has its live
   * `value`, and one that was assigned or removed has `isChanged`.
   */
  #entries = new Map();
  #isCleared = false;
  #session;
  #name;
  #keyType;

  constructor(session, { name, storedName, keyType }) {
    this.#session = session;
    this.#name = storedName;
    this.#keyType = keyType;
    this.label = `${session.Class.name}.${name}`;
    this.facade = new Table();
    openTables.set(this.facade, this);
  }

  /** Throws unless the application may read the table now, or with an `action` also change it. */
  checkUse(action) {
    const { isOpen, isReadOnly } = this.#session;
    if (!isOpen) fail(`the table ${this.label} is used after the end of its handler or check`);
    if (action && isReadOnly) fail(`a query or a check cannot use ${action} of ${this.label}`);
  }

  /** Replaces the entries with those of an object, a Map or an array of pairs. */
  load(former) {
    const isPair = (each) => Array.isArray(each) && each.length === 2;
    const hasPairs = former instanceof Map || (Array.isArray(former) && former.every(isPair));
    if (!hasPairs && !isRecord(former)) {
      const hint = "make it a Map in upgradeState";
      fail(`${this.label} is a table, but was stored as ${show(former)}; ${hint}`);
    }
    this.clear();
    for (const [key, value] of hasPairs ? former : this.#entriesOfObject(former)) {
      if (this.find(key).exists) {
        fail(`${this.label} was stored with the key ${show(key)} twice; use upgradeState`);
      }
      this.set(key, value).text = encode(value, pathOf(this.label, key));
    }
  }

  find(given) {
    const key = this.#keyOf(given);
    const id = JSON.stringify(key);
    if (!this.#entries.has(id) && (this.#isCleared || this.#select({ key }).length === 0)) {
      this.#entries.set(id, { key, exists: false });
    }
    return this.#entries.get(id);
  }

  valueOf(entry) {
    if (entry.exists && !("value" in entry)) this.#session.guarded(() => this.#decode(entry));
    return entry.value;
  }

  set(given, value) {
    const entry = { key: this.#keyOf(given), exists: true, isChanged: true, value };
    this.#entries.set(JSON.stringify(entry.key), entry);
    this.#session.queue([this.#name, entry.key, "null"]);
    return entry;
  }

  remove({ key }) {
    this.#entries.set(JSON.stringify(key), { key, exists: false, isChanged: true });
    this.#session.queue([this.#name, key]);
  }

  clear() {
    this.#entries.clear();
    this.#isCleared = true;
    this.#session.queue([this.#name]);
  }

  range(range = {}) {
    const { reverse, limit, ...bounds } = this.#checkedRange(range);
    if (limit !== undefined && !(Number.isSafeInteger(limit) && limit >= 0)) {
      fail(`the limit of ${this.label} is ${show(limit)}; expected an integer from 0`, RangeError);
    }
    return this.#select({ ...this.#boundsOf(bounds), reverse: Boolean(reverse), limit });
  }

  count(bounds = {}) {
    return this.#read({ ...this.#boundsOf(this.#checkedRange(bounds)), count: true }).count;
  }

  /** Returns the changes to store. It throws if a query has changed a value in place. */
  changes(encoder) {
    const changes = this.#isCleared ? [[this.#name]] : [];
    for (const entry of this.#entries.values()) {
      const { key, exists, isChanged, text } = entry;
      if (!exists && isChanged) changes.push([this.#name, key]);
      if (!("value" in entry)) continue;
      const path = pathOf(this.label, key);
      const now = encoder.encode(entry.value, path);
      const differs = text !== undefined && now !== text && now !== encode(decode(text), path);
      if (differs && this.#session.isReadOnly) fail(`a query has changed ${path}`);
      if (differs || isChanged) changes.push([this.#name, key, now]);
    }
    return changes;
  }

  /** The keys of an object are strings, even if the application has used numbers. */
  #entriesOfObject(object) {
    const entries = Object.entries(object);
    const areIntegers = entries.every(([key]) => /^(0|-?[1-9]\d*)$/.test(key));
    if (areIntegers && entries.length > 0 && !this.#keyType) {
      const hint = "write new ovid.Table(ovid.integer) or new ovid.Table(ovid.string)";
      fail(`${this.label} was an object whose keys may be numbers or strings; ${hint}`);
    }
    if (!areIntegers || this.#keyType !== "integer") return entries;
    return entries.map(([key, value]) => [Number(key), value]);
  }

  #keyOf(key) {
    if (this.#keyType && typeof key !== (this.#keyType === "integer" ? "number" : "string")) {
      fail(`invalid key ${show(key)} of ${this.label}; its keys have the type ${this.#keyType}`);
    }
    return tableKeyOf(key, this.label);
  }

  #checkedRange(range) {
    if (isRecord(range)) return range;
    fail(`a range of ${this.label} is an object, such as { limit: 10 }, not ${show(range)}`);
  }

  #boundsOf({ start, before, prefix, ...others }) {
    rejectOptions(others, `a range of ${this.label}`);
    if (typeof prefix === "number") fail(`a prefix of ${this.label} is a string or an array`);
    const bound = (key) => (key === undefined || key === null ? undefined : this.#keyOf(key));
    return { start: bound(start), before: bound(before), prefix: bound(prefix) };
  }

  #read(request) {
    const session = this.#session;
    const changes = unlessEmpty([...session.unsent.values()]);
    session.unsent.clear();
    return session.guarded(() => {
      const answer = session.read({ table: this.#name, ...request, changes });
      if (answer.error !== undefined) fail(`${this.label}: ${answer.error}`, RangeError);
      return answer;
    });
  }

  #select(request) {
    const { entries = [] } = this.#read(request);
    const entryOf = ([key, text, version]) => {
      const id = JSON.stringify(this.#keyOf(key));
      if (!this.#entries.has(id)) this.#entries.set(id, { key, exists: true, text, version });
      return this.#entries.get(id);
    };
    return this.#session.guarded(() => entries.map(entryOf));
  }

  #decode(entry) {
    const { Class, codeVersion } = this.#session;
    if (entry.version < codeVersion && Class.upgradeEntry) {
      const path = pathOf(this.label, entry.key);
      const old = decode(entry.text);
      let value;
      try {
        value = Class.upgradeEntry(this.#name, keyCopyOf(entry), old, entry.version);
      } catch (cause) {
        throw new Error(`upgradeEntry has failed for ${path}: ${failure(cause).error}`, { cause });
      }
      if (value === undefined && old !== undefined) {
        fail(`${Class.name}.upgradeEntry must return the value of ${path}`);
      }
      entry.text = encode(value, path, { copies: true });
    }
    entry.value = decode(entry.text);
  }
}

const keyCopyOf = ({ key }) => (Array.isArray(key) ? [...key] : key);

const openTables = new WeakMap();
/** This has "integer" or "string" for each Table that was constructed with the type of its keys. */
export const keyTypes = new WeakMap();

function opened(table, action = undefined) {
  const open = openTables.get(table) ?? fail("a Table can be used only as a field, in a handler");
  open.checkUse(action);
  return open;
}

export class Table {
  constructor(keys) {
    if (keys !== undefined && keys?.type !== "integer" && keys?.type !== "string") {
      fail(`a Table starts empty, and takes only ovid.integer or ovid.string, not ${show(keys)}`);
    }
    if (keys) keyTypes.set(this, keys.type);
    Object.freeze(this); // An assignment such as `table[key] = value` would otherwise be lost.
  }

  get [Symbol.toStringTag]() {
    return "ovid.Table";
  }

  get size() {
    return this.count();
  }

  get(key) {
    const table = opened(this);
    return table.valueOf(table.find(key));
  }

  has(key) {
    return opened(this).find(key).exists;
  }

  set(key, value) {
    opened(this, "set").set(key, value);
    return this;
  }

  delete(key) {
    const table = opened(this, "delete");
    const entry = table.find(key);
    if (entry.exists) table.remove(entry);
    return entry.exists;
  }

  clear() {
    opened(this, "clear").clear();
  }

  count(bounds) {
    return opened(this).count(bounds);
  }

  keys(range) {
    return opened(this).range(range).map(keyCopyOf);
  }

  values(range) {
    return this.entries(range).map(([, value]) => value);
  }

  entries(range) {
    const table = opened(this);
    return table.range(range).map((entry) => [keyCopyOf(entry), table.valueOf(entry)]);
  }

  forEach(action, self) {
    for (const [key, value] of this) action.call(self, value, key, this);
  }

  [Symbol.iterator]() {
    return this.entries().values();
  }
}
