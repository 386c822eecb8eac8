package ovid

import (
	"reflect"
	"strings"
	"testing"
	"time"
)

func parametersOf(args any) []field {
	return []field{must(codecs{}.parameter(reflect.TypeOf(args)))}
}

func TestAChecksumSurvivesNewFieldsThatAreStructsOrArrays(t *testing.T) {
	type before struct{ Paid time.Time }
	type after struct {
		Paid, Sent time.Time
		Sizes      [2]int
		Gift       struct{ Notes map[string]int }
	}
	old := checksumOf(new(encoder).checkedText(parametersOf(before{}), before{}, nil))
	var args after
	if args.Gift.Notes = map[string]int{}; !hadChecksum(parametersOf(args), args, old) {
		t.Error("new fields with zero values have changed the checksum")
	}
	if args.Sizes[1] = 1; hadChecksum(parametersOf(args), args, old) {
		t.Error("a new value has passed")
	}
}

func TestAWorkerSkipsOnlyTheLargeArgumentsThatItHasVerified(t *testing.T) {
	p := must(compile(jobs, 1))
	p.isWorker = true
	sending := func(word string, count int, req request) *reply {
		body.Store(func(_ *Job, ctx *WorkflowContext) error {
			Send(ctx, (*Clock).Reset, "c", addArgs{strings.Repeat(word, 2000), count})
			return ctx.Sleep(1)
		})
		return replyFrom(p, req)
	}
	req := request{Type: "handle",
		item: item{EntityType: "Job", EntityKey: "k", Method: "work", Arguments: "[]"}}
	state := sending("a", 1, req).State
	req.State, req.StateVersion, req.Method, req.Arguments = state, 1, "#timeout", `[1,"sleep"]`
	expect(t, "unverified", sending("b", 1, req), "other arguments")
	expect(t, "equal", sending("a", 1, req), "!error")
	expect(t, "verified", sending("b", 1, req), "!error")
	expect(t, "small", sending("a", 2, req), "other arguments")
	other, tested, dry := req, req, req
	other.EntityKey, tested.InTest, dry.Type = "j", true, "decode"
	for name, each := range map[string]request{"other": other, "tested": tested, "dry": dry} {
		expect(t, name, sending("b", 1, each), "other arguments")
	}
}
