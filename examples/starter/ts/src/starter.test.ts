import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import test from "node:test";

import { Sandbox } from "ovid-agents";

import { Account } from "./entities.js";
import "./starter.js"; // A sandbox takes the code version and the tasks' names from `ovid.serve`.

const service = `${import.meta.dirname}/../starter.toml`;

function ovid(...args: string[]): string {
  const run = spawnSync(process.env.OVID ?? "ovid", args, { encoding: "utf8" });
  assert.ifError(run.error);
  assert.equal(run.status, 0, run.stdout + run.stderr);
  return run.stdout;
}

test("a transfer sends the money", () => {
  const alice = new Sandbox(Account, "alice", { cents: 500 });
  alice.call.transfer("bob", 200);
  assert.equal(alice.state.cents, 300);
  assert.deepEqual(alice.sends, [[Account, "bob", "receive", 200]]);
});

// A strict test fails unless every handler takes effect, so add new methods to the story.
test("every order of events", () => {
  const output = ovid("explore", service, "--strict", "--exhaustive", "--json");
  const { search, warnings } = JSON.parse(output);
  assert.ok(search.complete, output);
  assert.deepEqual(warnings, []);
});

test("random orders of many events", () => {
  ovid("explore", service, "--strict", "--seeds", "1..20");
});

test("crashes and partitions", () => {
  ovid("sim", service, "--strict", "--seeds", "1..5", "--seconds", "10");
});
