package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"testing"

	"example.com/starter/entities"
	"ovid"
)

func TestATransferSendsTheMoney(t *testing.T) {
	alice := ovid.NewSandbox(entities.App, "alice", entities.Account{Cents: 500})
	err := alice.Step(func(a *entities.Account, ctx *ovid.Context) error {
		return a.Transfer(ctx, entities.TransferArgs{To: "bob", Cents: 200})
	})
	if err != nil || alice.State.Cents != 300 {
		t.Errorf("got %+v, %v; want 300 cents", alice.State, err)
	}
	sent := ovid.Messages(alice.World, (*entities.Account).Receive)
	if len(sent) != 1 || sent[0].Key != "bob" || sent[0].Args != 200 {
		t.Errorf("sent %+v; want 200 cents to bob", sent)
	}
}

func TestAnAcceptedInvoiceIsPaid(t *testing.T) {
	invoice := ovid.NewSandbox(entities.App, "1", entities.Invoice{})
	issue := entities.IssueArgs{Payee: "bob", Cents: 200}
	if err := ovid.Start(invoice, (*entities.Invoice).Issue, issue); err != nil {
		t.Fatal(err)
	}
	accept := entities.AcceptArgs{Payer: "alice"}
	if _, err := ovid.Deliver(invoice, (*entities.Invoice).Accept, accept); err != nil {
		t.Fatal(err)
	}
	if err := invoice.Answer((*entities.Account).Transfer, "alice", nil); err != nil {
		t.Fatal(err)
	}
	if result, err := invoice.State.Outcome(); result != "paid by alice" {
		t.Errorf("got %q, %v; want paid by alice", result, err)
	}
}

// A strict test fails unless every handler takes effect, so add new methods to the story.
func TestEveryOrderOfEvents(t *testing.T) {
	found := runOvid(t, "explore", "starter.toml", "--strict", "--exhaustive", "--seconds", "30")
	if !found.Search.Complete { // If the time runs out, the report names the bounds to set.
		t.Errorf("the search is not complete:\n%s", found.Report)
	}
	for _, warning := range found.Warnings {
		t.Error(warning)
	}
}

// It repeats calls, changes keys and numbers, and cancels workflows.
func TestVariationsOfTheStory(t *testing.T) {
	runOvid(t, "explore", "starter.toml", "--strict", "--vary", "--seeds", "1..20")
}

func TestCrashesAndPartitions(t *testing.T) {
	runOvid(t, "sim", "starter.toml", "--strict", "--seeds", "1..5", "--seconds", "10")
}

// A verdict is a part of what ovid prints with --json.
type verdict struct {
	Report   string
	Search   struct{ Complete bool }
	Warnings []string
}

// runOvid builds the program, and runs a search or a simulation with $OVID or else ovid. It fails
// the test with the report unless that passes.
func runOvid(t *testing.T, args ...string) (found verdict) {
	t.Helper()
	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-o", "starter")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %v\n%s", build, err, output)
	}
	program := os.Getenv("OVID")
	if program == "" {
		program = "ovid"
	}
	command := exec.Command(program, append(args, "--json")...)
	command.Stderr = os.Stderr
	output, err := command.Output()
	if command.Process == nil {
		t.Fatalf("cannot run ovid; put it on PATH, or set OVID: %v", err)
	}
	if json.Unmarshal(output, &found) != nil {
		t.Fatalf("%v: %v\n%s", command, err, output)
	}
	if err != nil {
		t.Fatalf("%v: %v\n%s", command, err, found.Report)
	}
	return found
}
