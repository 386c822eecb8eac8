import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import test from "node:test";

import { Sandbox } from "ovid-agents";

import { Account } from "./entities.js";
import { Invoice } from "./invoice-workflow.js";
import "./starter.js"; // A sandbox takes the code version and the tasks' names from `ovid.serve`.

const service = `${import.meta.dirname}/../starter.toml`;

/** Runs a search or a simulation, and fails the test with its report unless it passes. */
function ovid(...args: string[]) {
  const run = spawnSync(process.env.OVID ?? "ovid", [...args, "--json"], { encoding: "utf8" });
  if (run.error) assert.fail(`cannot run ovid; put it on PATH, or set OVID: ${run.error.message}`);
  if (!run.stdout) assert.fail(`ovid has ended with ${run.signal ?? run.status}\n${run.stderr}`);
  const result = JSON.parse(run.stdout);
  if (run.status === 0) return result;
  const error = new Error(result.report + run.stderr);
  error.stack = error.stack?.replace(/\n +at .*\bnode:.*/g, ""); // These frames are Node.js's own.
  throw error;
}

test("a transfer sends the money", () => {
  const alice = new Sandbox(Account, "alice", { cents: 500 });
  alice.call.transfer("bob", 200);
  assert.equal(alice.state.cents, 300);
  assert.deepEqual(alice.sends, [[Account, "bob", "receive", 200]]);
});

test("an accepted invoice is paid", async () => {
  const invoice = new Sandbox(Invoice, "1");
  await invoice.call.issue("bob", 200);
  await invoice.call.accept("alice");
  assert.deepEqual(invoice.calls, [[Account, "alice", "transfer", "bob", 200]]);
  await invoice.answer(Account, "alice", "transfer");
  assert.equal(await invoice.call.result(), "paid by alice");
});

// A strict test fails unless every handler takes effect, so add new methods to the story.
test("every order of events", () => {
  const options = ["--strict", "--exhaustive", "--seconds", "30"];
  const { search, warnings, report } = ovid("explore", service, ...options);
  assert.ok(search.complete, report); // If the time runs out, this names the bounds to set.
  assert.deepEqual(warnings, []);
});

// It repeats calls, changes keys and numbers, and cancels workflows.
test("variations of the story", () => {
  ovid("explore", service, "--strict", "--vary", "--seeds", "1..20");
});

test("crashes and partitions", () => {
  ovid("sim", service, "--strict", "--seeds", "1..5", "--seconds", "10");
});
