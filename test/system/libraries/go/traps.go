package main

// This file has the workflows of the command `trap`. ../python/traps.py has the same.

import (
	"encoding/json"
	"time"

	"ovid"
)

// A client gives euros, and the workflow gets cents.
type cents int

func (c *cents) UnmarshalJSON(text []byte) error {
	err := json.Unmarshal(text, (*int)(c))
	*c *= 100
	return err
}

func (c cents) MarshalJSON() ([]byte, error) { return json.Marshal(int(c)) }

type plain struct {
	Price int `json:"price"`
	Left  int `json:"left"`
}

type priced struct {
	Price cents `json:"price"`
	Left  int   `json:"left"`
}

type (
	Instant struct{ ovid.Workflow[ovid.None] }
	Halt    struct{ ovid.Workflow[ovid.None] }
	Logs    struct{ ovid.Workflow[ovid.None] }
	Plan    struct{ ovid.Workflow[ovid.None] }
)

func (*Instant) Act(ctx *ovid.WorkflowContext, _ plain) (ovid.None, error) {
	return ovid.None{}, ctx.Sleep(time.Duration(time.Now().Second()+1) * time.Second)
}

func (*Halt) Act(*ovid.WorkflowContext, plain) (ovid.None, error) {
	time.Sleep(time.Millisecond)
	return ovid.None{}, nil
}

func (*Logs) Act(ctx *ovid.WorkflowContext, _ plain) (ovid.None, error) {
	ctx.Logf(ovid.Info, "at %v", time.Now())
	return ovid.None{}, nil
}

func (*Plan) Act(ctx *ovid.WorkflowContext, plan priced) (ovid.None, error) {
	if plan.Left > 0 {
		return ovid.Restart(ctx, (*Plan).Act, priced{plan.Price, 0})
	}
	return ovid.None{}, nil
}

var traps = []ovid.Entity{{Type: Instant{}}, {Type: Halt{}}, {Type: Logs{}}, {Type: Plan{}}}

func springTrap(name string) error {
	switch name {
	case "Instant":
		return ovid.Start(ovid.NewSandbox(app, "k", Instant{}), (*Instant).Act, plain{9, 1})
	case "Halt":
		return ovid.Start(ovid.NewSandbox(app, "k", Halt{}), (*Halt).Act, plain{9, 1})
	case "Logs":
		return ovid.Start(ovid.NewSandbox(app, "k", Logs{}), (*Logs).Act, plain{9, 1})
	}
	return ovid.Start(ovid.NewSandbox(app, "k", Plan{}), (*Plan).Act, priced{9, 1})
}
