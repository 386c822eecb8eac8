"""One application in Go and in JavaScript, whose checks and mistakes the variable CASE selects."""

_GO = """
package main

import (
    "context"
    "errors"
    "os"
    "time"

    "ovid"
)

var (
    which           = os.Getenv("CASE")
    counter, shared int64
    started         = time.Now().UnixNano() % 1_000_000_007
    work            = &ovid.Task[ovid.None, ovid.None]{Name: "work", Timeout: time.Second,
        Func: func(context.Context, ovid.Attempt, ovid.None) (ovid.None, error) {
            return ovid.None{}, nil
        }}
)

type Box struct{ Heard, Done, Value int64 }

func (b *Box) Poke(ctx *ovid.Context, none ovid.None) error {
    switch which {
    case "counter":
        counter++
        b.Value = counter
    case "start":
        b.Value = started
    case "shared":
        b.Value = shared
    case "seconds":
        b.Value = time.Now().Unix()
    case "milliseconds":
        b.Value = time.Now().UnixMilli()
    case "map":
        for key := range map[int64]bool{1: true, 2: true} {
            b.Value = key
        }
    case "entity":
        b.Value = ctx.Now().Unix() + int64(ctx.Rand().Intn(2))
    case "panic":
        panic("boom")
    case "exit":
        os.Exit(3)
    case "hang":
        time.Sleep(time.Hour)
    }
    ovid.Send(ctx, (*Box).Hear, "peer", none)
    ovid.After(ctx, time.Second, (*Box).Ring, none)
    ovid.Then(ovid.Run(ctx, work, none), (*Box).Finish)
    return nil
}

func (b *Box) Hear(*ovid.Context, ovid.None) error   { b.Heard++; shared = 1; return nil }
func (b *Box) Ring(*ovid.Context, ovid.None) error   { return nil }
func (b *Box) Finish(*ovid.Context, ovid.None) error { b.Done++; return nil }

type World = *ovid.World

func calls(w World) int    { return len(ovid.Calls(w, (*Box).Poke)) }
func messages(w World) int { return len(ovid.Messages(w, (*Box).Hear)) }
func heard(w World) bool   { return ovid.Entities[Box](w)["peer"].Heard > 0 }
func never(World) bool     { return false }
func require(text string, holds func(World) bool) func(World) error {
    return func(w World) error {
        if holds(w) {
            return nil
        }
        return errors.New(text)
    }
}

func main() {
    unheard := require("the peer has heard", func(w World) bool { return !heard(w) })
    sent := func(w World) bool { return messages(w) > 0 }
    checks := map[string][]ovid.Check{
        "holds": {
            ovid.Invariant("conserved", require("lost", func(w World) bool {
                boxes := ovid.Entities[Box](w)
                return calls(w) == messages(w)+int(boxes["peer"].Heard) &&
                    calls(w) == len(ovid.Tasks(w, work))+int(boxes["a"].Done)
            })),
            ovid.AtEnd("settled", require("busy", func(w World) bool { return !sent(w) })),
            ovid.Eventually("rung", require("a timer is set", func(w World) bool {
                return len(ovid.Timers(w, (*Box).Ring)) == 0
            })).FurtherCalls(false),
            ovid.Sometimes("heard", heard),
            ovid.Constraint("few", func(w World) bool { return messages(w) < 3 }),
            ovid.LeadsTo("arrives", sent, heard),
        },
        "invariant":        {ovid.Invariant("unheard", unheard)},
        "at_end":           {ovid.AtEnd("unheard", unheard)},
        "eventually":       {ovid.Eventually("unheard", unheard)},
        "sometimes":        {ovid.Sometimes("never", never)},
        "leads_to":         {ovid.LeadsTo("nowhere", sent, never)},
        "broken_check":     {ovid.Invariant("broken", func(World) error { panic("boom") })},
        "broken_condition": {ovid.Sometimes("broken", func(World) bool { panic("boom") })},
    }
    workload := func(c *ovid.Caller) {
        key := "a"
        switch which {
        case "random_workload":
            key = ovid.Pick(c.Rand, "a", "b")
        case "counting_workload":
            counter++
            key = time.Duration(counter).String()
        case "broken_workload":
            panic("boom")
        }
        if c.Round <= 3 {
            ovid.Call(c, (*Box).Poke, key, ovid.None{})
        }
    }
    app := ovid.App{Entities: []ovid.Entity{{Type: Box{}, Public: []any{(*Box).Poke}}},
        Tasks: []ovid.AnyTask{work}, Checks: checks[which], Workload: workload}
    app.Main()
}
"""

_JS = """
import assert from "node:assert";
import * as ovid from "ovid-agents";

const which = process.env.CASE;
const started = Math.random();
let counter = 0, shared = 0;
const boom = () => { throw new Error("boom"); };
const work = ovid.task({ run: () => true, timeout: 1, fake: [true] });

class Box extends ovid.Entity {
  static api = { poke: ovid.public() };
  heard = 0;
  done = 0;
  value = 0;

  poke() {
    this.value = {
      counter: () => ++counter,
      start: () => started,
      shared: () => shared,
      seconds: () => Math.floor(Date.now() / 1000),
      milliseconds: () => Date.now(),
      map: () => Object.values({ a: 1, b: 2 }).pop(),
      entity: () => this.unixTime + this.random.choice([0, 1]),
      panic: boom,
      exit: () => process.exit(3),
      hang: () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0),
    }[which]?.() ?? 0;
    this.send(Box, "peer").hear();
    this.after(1, this.ring);
    this.run(work).onResult(this.finish);
  }
  hear() { this.heard++; shared = 1; }
  ring() {}
  finish(_result) { this.done++; }
}

const calls = (world) => world.callsTo(Box, "poke").length;
const sent = (world) => world.messages().length > 0;
const heard = (world) => world.entity(Box, "peer").heard > 0;
const unheard = (world) => assert(!heard(world), "the peer has heard");
const checks = {
  holds: {
    conserved: ovid.invariant((world) =>
      calls(world) === world.messages().length + world.entity(Box, "peer").heard &&
      calls(world) === world.tasks(work).length + world.entity(Box, "a").done),
    settled: ovid.atEnd((world) => !sent(world)),
    rung: ovid.eventually((world) => world.timers().length === 0, { furtherCalls: false }),
    heard: ovid.sometimes(heard),
    few: ovid.constraint((world) => world.messages().length < 3),
    arrives: ovid.leadsTo(sent, heard),
  },
  invariant: { unheard: ovid.invariant(unheard) },
  at_end: { unheard: ovid.atEnd(unheard) },
  eventually: { unheard: ovid.eventually(unheard) },
  sometimes: { never: ovid.sometimes(() => false) },
  leads_to: { nowhere: ovid.leadsTo(sent, () => false) },
  broken_check: { broken: ovid.invariant(boom) },
  broken_condition: { broken: ovid.sometimes(boom) },
}[which];

function workload(caller) {
  const key = {
    random_workload: () => caller.random.choice(["a", "b"]),
    counting_workload: () => String(++counter),
    broken_workload: boom,
  }[which]?.() ?? "a";
  if (caller.round <= 3) caller.call(Box, key).poke();
}

ovid.serve(import.meta.url, { entities: { Box }, tasks: { work }, checks, workload });
"""

PROGRAMS = {"go": _GO, "js": _JS}

# The bank charges once for each key. The variable CASE selects a mistake of the task.
GO_BILLING = """
package main

import (
    "context"
    "errors"
    "fmt"
    "os"
    "os/exec"
    "syscall"
    "time"

    "ovid"
)

type Bank interface{ Charge(context.Context, string) error }

type FakeBank struct {
    ovid.Fake
    Keys map[string]bool
}

func (b *FakeBank) Charge(_ context.Context, key string) error { b.Keys[key] = true; return nil }

var bank = &ovid.Outside[Bank]{Real: func() (Bank, error) { panic("real") }, Fake: &FakeBank{}}

var charge = &ovid.Task[ovid.None, ovid.None]{
    Name: "charge", Timeout: time.Second, Uses: []ovid.AnyOutside{bank},
    Func: func(ctx context.Context, attempt ovid.Attempt, none ovid.None) (ovid.None, error) {
        key := attempt.TaskID
        switch os.Getenv("CASE") {
        case "twice":
            key += fmt.Sprint("#", attempt.Number)
        case "clock":
            key += fmt.Sprint(time.Now().UnixNano())
        case "socket":
            _, _ = syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0)
        case "process":
            _ = exec.Command("true").Run()
        }
        return none, ovid.Do(ctx, bank, Bank.Charge, key)
    }}

type Bill struct{}

func (*Bill) Pay(ctx *ovid.Context, none ovid.None) error {
    ovid.Run(ctx, charge, none)
    return nil
}

func chargedOnce(w *ovid.World) error {
    if len(ovid.FakeState[FakeBank](w).Keys) > len(ovid.Calls(w, (*Bill).Pay)) {
        return errors.New("a double charge")
    }
    return nil
}

func main() {
    (&ovid.App{Entities: []ovid.Entity{{Type: Bill{}, Public: []any{(*Bill).Pay}}},
        Tasks: []ovid.AnyTask{charge}, Checks: []ovid.Check{ovid.Invariant("once", chargedOnce)},
    }).Main()
}
"""

# A payment asks its bank before it charges. The variable CASE selects a mistake.
_GO_PAYMENT = """
package main

import (
    "context"
    "errors"
    "os"
    "time"

    "ovid"
)

var which = os.Getenv("CASE")

type Bank interface {
    Has(context.Context, string) (bool, error)
    Charge(context.Context, string) error
}

type FakeBank struct {
    ovid.Fake
    Counts map[string]int
}

func (b *FakeBank) Has(_ context.Context, key string) (bool, error) {
    return b.Counts[key] > 0, nil
}

func (b *FakeBank) Charge(_ context.Context, key string) error {
    if which == "overlap" || b.Counts[key] == 0 {
        b.Counts[key]++
    }
    return nil
}

var bank = &ovid.Outside[Bank]{Real: func() (Bank, error) { panic("real") }, Fake: &FakeBank{}}

var charge = &ovid.Task[ovid.None, ovid.None]{
    Name: "charge", Timeout: time.Second, Uses: []ovid.AnyOutside{bank},
    Func: func(ctx context.Context, attempt ovid.Attempt, none ovid.None) (ovid.None, error) {
        if has, err := ovid.Use(ctx, bank, Bank.Has, attempt.TaskID); has || err != nil {
            return none, err
        }
        return none, ovid.Do(ctx, bank, Bank.Charge, attempt.TaskID)
    }}

type Payment struct{ ovid.Workflow[ovid.None] }

type Order struct {
    Cents int    `json:"cents"`
    Plan  string `json:"plan"`
}

func (*Payment) Pay(ctx *ovid.WorkflowContext, order Order) (ovid.None, error) {
    if which == "comparison" && order.Cents > 50_000 && order.Plan == "team" {
        panic("a second approver")
    }
    return ovid.Run(ctx, charge, ovid.None{}).Await(ctx)
}

func once(w *ovid.World) error {
    charges := 0
    for _, count := range ovid.FakeState[FakeBank](w).Counts {
        charges += count
    }
    if charges > len(ovid.Entities[Payment](w)) {
        return errors.New("a double charge")
    }
    return nil
}

func main() {
    payment := ovid.Entity{Type: Payment{}, Public: []any{(*Payment).Pay}}
    if which == "retention" {
        payment.Retention = time.Minute
    }
    (&ovid.App{Entities: []ovid.Entity{payment}, Tasks: []ovid.AnyTask{charge},
        Checks: []ovid.Check{ovid.Invariant("once", once)}}).Main()
}
"""

_JS_PAYMENT = """
import assert from "node:assert";
import * as ovid from "ovid-agents";

const which = process.env.CASE;

class FakeBank extends ovid.Fake {
  counts = {};
  has(key) { return key in this.counts; }
  charge(key) { this.counts[key] = which === "overlap" ? (this.counts[key] ?? 0) + 1 : 1; }
}

const bank = ovid.outside({}, { fake: FakeBank });
const charge = ovid.task({
  run: async (task) => { if (!(await bank.has(task.id))) await bank.charge(task.id); },
  timeout: 1,
  uses: [bank],
});

class Payment extends ovid.Workflow {
  static EUROS = 500;
  static api = { pay: ovid.public(["cents", ovid.integer], ["plan", ovid.string]) };
  async pay(cents, plan) {
    const isLarge = cents > Payment.EUROS * 100 && plan === "team";
    assert(!(which === "comparison" && isLarge), "a second approver");
    await this.run(charge);
  }
}
if (which === "retention") Payment.retention = 60;

const once = ovid.invariant((world) => {
  const charges = Object.values(world.outside(FakeBank).counts).reduce((a, b) => a + b, 0);
  assert(charges <= world.entities(Payment).length, "a double charge");
});

ovid.serve(import.meta.url, { entities: { Payment }, tasks: { charge }, checks: { once } });
"""

PAYMENTS = {"go": _GO_PAYMENT, "js": _JS_PAYMENT}
