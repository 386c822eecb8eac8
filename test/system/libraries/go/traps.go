package main

// This file has the workflows of the command `trap`. ../python/traps.py has the same.

import (
	"encoding/json"
	"time"

	"example.com/subject/ovid"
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
	Clock struct{ ovid.Workflow[ovid.None] }
	Block struct{ ovid.Workflow[ovid.None] }
	Logs  struct{ ovid.Workflow[ovid.None] }
	Plan  struct{ ovid.Workflow[ovid.None] }
)

func (*Clock) Act(ctx *ovid.WorkflowContext, _ plain) (ovid.None, error) {
	return ovid.None{}, ctx.Sleep(time.Duration(time.Now().Second()+1) * time.Second)
}

func (*Block) Act(*ovid.WorkflowContext, plain) (ovid.None, error) {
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

var traps = []ovid.Entity{{Type: Clock{}}, {Type: Block{}}, {Type: Logs{}}, {Type: Plan{}}}

func springTrap(name string) error {
	switch name {
	case "Clock":
		return ovid.Start(ovid.NewSandbox(app, "k", Clock{}), (*Clock).Act, plain{9, 1})
	case "Block":
		return ovid.Start(ovid.NewSandbox(app, "k", Block{}), (*Block).Act, plain{9, 1})
	case "Logs":
		return ovid.Start(ovid.NewSandbox(app, "k", Logs{}), (*Logs).Act, plain{9, 1})
	}
	return ovid.Start(ovid.NewSandbox(app, "k", Plan{}), (*Plan).Act, priced{9, 1})
}
