// The application that tables.test.mjs talks to.

import * as ovid from "../../../../src/sdk/js/ovid.mjs";

export class Room extends ovid.Entity {
  static api = {
    dates: ovid.query(
      ["tags", ovid.optional(ovid.set(ovid.string))],
      ["note", ovid.optional(ovid.nullable(ovid.string))],
    ),
  };
  static storedNames = { messages: "posts" };

  static upgradeState(state) {
    return state;
  }
  static upgradeEntry(table, key, value) {
    return value.text.trim();
  }

  messages = new ovid.Table(ovid.integer);
  names = new ovid.Table();
  seen = new Map();
  title = "";

  dates(tags, note) {
    return [new Map([[1, new Date(0)]]), tags ?? "no tags", String(note)];
  }
  careless() {
    try {
      this.messages.get(1);
    } catch {
      throw new ovid.Refused("no such message");
    }
  }
  touch() {}
}

ovid.serve(import.meta.url, {
  entities: { Room },
  codeVersion: 2,
  checks: {
    isEmpty: ovid.invariant((world) => world.entity(Room, "a").messages.size === 0),
    writes: ovid.invariant((world) => world.entity(Room, "a").messages.clear()),
  },
});
