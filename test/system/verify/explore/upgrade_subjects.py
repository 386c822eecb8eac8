"""Two releases of one application in each language. The variable CASE selects a mistake of the
second, except where `source_of` has to remove a declaration.
"""
import re

_PYTHON = """
import os
from typing import Any

import ovid

code_version = @VERSION@
CASE = os.environ.get("CASE") if code_version == 2 else ""


class FakeBank(ovid.Fake):
    keys: set[str] = set()

    def charge(self, key: str) -> bool:
        self.keys.add(key)
        return True


bank = ovid.outside(object, fake=FakeBank)


@ovid.task(timeout=10, uses=[bank])
def charge(task: ovid.Task) -> bool:
    return bank.charge(("trial:" if CASE == "key" else "trial-") + task.key)


class Trial(ovid.Entity):
    begun: bool = False
    plan: str = ""  @1
    plans: list[str] = []  @2
    if CASE != "field":
        note: str = ""

    @ovid.public
    def begin(self, *, plan: str = "basic") -> None:
        if self.begun:
            raise ovid.Refused("begun")
        self.begun = True
        self.plan = plan  @1
        self.plans = [plan]  @2
        self.run(charge)
        self.after(5, self.end, *([] if CASE == "argument" else ["expired"]))

    if CASE == "argument":
        def end(self) -> None:
            pass
    else:
        def end(self, reason: str) -> None:
            pass

    if code_version == 2 and CASE != "hook":
        @staticmethod
        def upgrade_state(state: dict[str, Any], version: int) -> None:
            state["plans"] = [state.pop("plan")]


@ovid.invariant
def charged_once(world: ovid.World) -> None:
    assert len(world.outside(FakeBank).keys) <= 1, "charged twice"


def workload(caller: ovid.Caller) -> Any:
    yield caller.call(Trial.begin, "a")
"""

_GO = """
package main

import (
    "context"
    "errors"
    "os"
    "time"

    "ovid"
)

const version = @VERSION@

func is(mistake string) bool { return version == 2 && os.Getenv("CASE") == mistake }

type Bank interface {
    Charge(ctx context.Context, key string) error
}

type FakeBank struct {
    ovid.Fake
    Keys map[string]bool
}

func (b *FakeBank) Charge(_ context.Context, key string) error { b.Keys[key] = true; return nil }

var bank = &ovid.Outside[Bank]{
    Real: func() (Bank, error) { return nil, errors.New("no bank") }, Fake: &FakeBank{}}

var charge = &ovid.Task[string, ovid.None]{
    Name: "charge", Timeout: 10 * time.Second, Uses: []ovid.AnyOutside{bank},
    Func: func(ctx context.Context, _ ovid.Attempt, key string) (ovid.None, error) {
        prefix := map[bool]string{false: "trial-", true: "trial:"}[is("key")]
        return ovid.None{}, ovid.Do(ctx, bank, Bank.Charge, prefix+key)
    }}

type Trial struct {
    Begun bool
    Plan  string  @1
    Plans []string  @2
    Note  string  @field
}

type Ending struct {
    Reason string  @argument
}

func (t *Trial) Begin(ctx *ovid.Context, _ ovid.None) error {
    if t.Begun {
        return ovid.Refused("begun")
    }
    t.Begun = true
    t.Plan = "basic"  @1
    t.Plans = []string{"basic"}  @2
    ovid.Run(ctx, charge, "a")
    ovid.After(ctx, 5*time.Second, (*Trial).End, Ending{
        Reason: "expired",  @argument
    })
    return nil
}

func (t *Trial) End(*ovid.Context, Ending) error { return nil }

func main() {
    trial := ovid.Entity{Type: Trial{}, Public: []any{(*Trial).Begin}}
    if version == 2 && !is("hook") {
        trial.Upgrade = func(state map[string]any, _ int) error {
            state["Plans"] = []any{state["Plan"]}
            delete(state, "Plan")
            return nil
        }
    }
    chargedOnce := func(w *ovid.World) error {
        if len(ovid.FakeState[FakeBank](w).Keys) > 1 {
            return errors.New("charged twice")
        }
        return nil
    }
    app := ovid.App{Version: version, Entities: []ovid.Entity{trial}, Tasks: []ovid.AnyTask{charge},
        Checks: []ovid.Check{ovid.Invariant("charged_once", chargedOnce)},
        Workload: func(c *ovid.Caller) {
            if c.Round == 1 {
                ovid.Call(c, (*Trial).Begin, "a", ovid.None{})
            }
        }}
    app.Main()
}
"""

_JS = """
import assert from "node:assert";
import * as ovid from "ovid-agents";

const codeVersion = @VERSION@;
const is = (mistake) => codeVersion === 2 && process.env.CASE === mistake;

class FakeBank extends ovid.Fake {
  keys = {};
  charge(key) { return (this.keys[key] = true); }
}

const bank = ovid.outside({}, { fake: FakeBank });
const charge = ovid.task({
  run: (task) => bank.charge((is("key") ? "trial:" : "trial-") + task.key),
  timeout: 10,
  uses: [bank],
});

class Trial extends ovid.Entity {
  static api = { begin: ovid.public() };
  begun = false;
  plan = "";  @1
  plans = [];  @2
  note = "";  @field

  begin() {
    if (this.begun) throw new ovid.Refused("begun");
    this.begun = true;
    this.plan = "basic";  @1
    this.plans = ["basic"];  @2
    this.run(charge);
    this.after(5, this.end,
      "expired",  @argument
      5,
    );
  }
  end(
    _reason,  @argument
    days,
  ) {
    // JavaScript ignores excess arguments, so only the shifted ones show the mistake.
    assert.equal(days, 5, "wrong argument");
  }
}
if (codeVersion === 2 && !is("hook")) {
  Trial.upgradeState = ({ plan, ...others }) => ({ plans: [plan], ...others });
}

const charged_once = ovid.invariant((world) =>
  assert(Object.keys(world.outside(FakeBank).keys).length <= 1, "charged twice"));

function workload(caller) {
  if (caller.round === 1) caller.call(Trial, "a").begin();
}

ovid.serve(import.meta.url, {
  codeVersion, entities: { Trial }, tasks: { charge }, checks: { charged_once }, workload });
"""


def source_of(language: str, version: int, removed: str = "") -> str:
    """A line that ends with @WORD is left out if that word is `removed`, or the other version."""
    source = {"python": _PYTHON, "go": _GO, "js": _JS}[language].replace("@VERSION@", str(version))
    source = re.sub(rf"(?m)^.*  @({3 - version}|{removed})\n", "", source)
    return re.sub(r"(?m)(?<=\S)  @\w+$", "", source)
