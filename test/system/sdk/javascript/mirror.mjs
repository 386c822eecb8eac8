// The application that client.test.mjs imports and calls. It returns its arguments.

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

const { array, date, integer, nullable, optional, string, withDefault } = ovid;

/** Each name has a schema, and values that must arrive exactly in a URL and in a body. */
export const CASES = {
  text: [string, ["", "null", "1", '"a"', "[]", " a+b&c=%20#é\u{1f600}\n\0", "\ufeffa"]],
  optionalText: [optional(string), [undefined, "null", ""]],
  nullText: [withDefault(nullable(string), null), [null, "null"]],
  choice: [ovid.oneOf("1", "true"), ["1", "true"]],
  mixed: [ovid.oneOf("1", 1, "a"), ["1", 1, "a"]],
  count: [withDefault(nullable(integer), 7), [null, 0, Number.MIN_SAFE_INTEGER]],
  real: [ovid.number, [0.1, 1e20, -1e300, 5e-324]],
  words: [withDefault(array(string), ["a"]), [[], [""], ["[]"], ["1", "a,b"]]],
  rows: [optional(nullable(array(array(integer)))), [undefined, null, [], [[]], [[1], [2]]]],
  any: [ovid.json, ["1", "text", null, [], { a: [1] }, JSON.parse('{"__proto__":1}')]],
  time: [optional(date), [undefined, new Date("2031-03-29T09:00:00.123Z")]],
  record: [
    ovid.object({ tags: ovid.set(string), days: ovid.map(integer, date), note: optional(string) }),
    [{ tags: new Set(["b", "a"]), days: new Map([[3, new Date(0)]]) }],
  ],
};

class Renamed extends ovid.Entity {
  static api = {
    ownKey: ovid.query(),
    nullableText: ovid.query(["value", nullable(string)]),
    cancel_: ovid.public().returns(string),
  };
  ownKey() {
    return this.key;
  }
  nullableText() {}
  cancel_() {
    return "cancelled";
  }
  internal() {}
}

for (const [name, [schema]] of Object.entries(CASES)) {
  for (const access of ["query", "public"]) {
    const result = ovid.object({ value: optional(schema) });
    Renamed.api[`${access}_${name}`] = ovid[access](["value", schema]).returns(result);
    Renamed.prototype[`${access}_${name}`] = (value) => ({ value });
  }
}

export class Reminder extends ovid.Workflow {
  static api = { begin: ovid.public().returns(date), set: ovid.signal(["time", date]) };
  async begin() {
    return await this.receive(this.set, { timeout: 600 });
  }
  set(time) {
    return time;
  }
}

export { Renamed as Mirror };

ovid.serve(import.meta.url, { entities: { Mirror: Renamed, Reminder } });
