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

// A strict test fails unless every handler takes effect, so add new methods to the story.
func TestEveryOrderOfEvents(t *testing.T) {
	output := runOvid(t, "explore", "starter.toml", "--strict", "--exhaustive", "--json")
	var found struct {
		Search   struct{ Complete bool }
		Warnings []string
	}
	if err := json.Unmarshal(output, &found); err != nil || !found.Search.Complete {
		t.Errorf("the search is not complete: %s", output)
	}
	for _, warning := range found.Warnings {
		t.Error(warning)
	}
}

func TestRandomOrdersOfManyEvents(t *testing.T) {
	runOvid(t, "explore", "starter.toml", "--strict", "--seeds", "1..20")
}

func TestCrashesAndPartitions(t *testing.T) {
	runOvid(t, "sim", "starter.toml", "--strict", "--seeds", "1..5", "--seconds", "10")
}

// runOvid builds the program, runs $OVID or else ovid, and returns its standard output.
func runOvid(t *testing.T, args ...string) (output []byte) {
	t.Helper()
	program := os.Getenv("OVID")
	if program == "" {
		program = "ovid"
	}
	build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-o", "starter")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	for _, command := range []*exec.Cmd{build, exec.Command(program, args...)} {
		var err error
		command.Stderr = os.Stderr
		if output, err = command.Output(); err != nil {
			t.Fatalf("%v: %v\n%s", command, err, output)
		}
	}
	return output
}
