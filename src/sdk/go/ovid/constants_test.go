package ovid

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"testing"
)

var scannedModule = map[string]string{
	"go.mod": "module example.com/library\n",
	"main.go": `package main
		import ("time"; "ovid"; limits "example.com/library/rules")
		const grace = 30 * 24 * time.Hour
		var fee, unused = 0.5, 901
		var charge = &ovid.Task[int, int]{Timeout: 902, Func: body, Uses: []ovid.AnyOutside{bank}}
		var mail = &ovid.Task[int, int]{Func: func() { print(903) }, Fake: func() { print(904) }}
		var bank = &ovid.Outside[Bank]{Fake: &FakeBank{Limit: 905}}
		func body() { ovid.Use(ctx, bank, Bank.Charge, 11) }
		func (b *FakeBank) Charge() { print(906) }
		func (o *Order) Pay(ctx *ovid.Context, n int) error {
			const half = 7 / 2
			unused := n
			print(charge, mail, fee, unused, half*2, -4, 1_000, 1<<4, 'x', "907", 1.0/0, -0.0)
			ovid.After(ctx, time.Duration(3)*time.Minute/2, limits.Max+1, limits.Rate(n))
			return o.helper()
		}
		func (o *Order) helper() error { print(0x20); return o.helper() }
		func (t *Trip) Book(ctx *ovid.WorkflowContext) { ctx.Sleep(2 * time.Hour) }
		func (t *Trip) Approve(ctx *ovid.SignalContext) { print(13) }
		func check(w *ovid.World) error { print(908) }`,
	"main_test.go":   "package main\nconst tested = 909",
	"broken.go":      "package main\nconst broken = 910 {",
	"cycle.go":       "package main\nconst one, other = other, one",
	"rules/rules.go": "package rules\nconst Max = 50\nfunc Rate(n int) int { return n * 12 }",
}

func TestConstantsAreThoseOfHandlersAndWhatTheyReferTo(t *testing.T) {
	root := t.TempDir()
	for name, text := range scannedModule {
		name = filepath.Join(root, name)
		if os.MkdirAll(filepath.Dir(name), 0o700) != nil || os.WriteFile(name, []byte(text), 0o600) != nil {
			t.Fatal("cannot write", name)
		}
	}
	app := *bills
	app.Constants = []float64{77, math.NaN(), 50}
	s := newSourceScan(must(compile(&app, 1)))
	if s.findModule("example.com/other", root) ||
		!s.findModule("example.com/library", filepath.Join(root, "bin", "program")) {
		t.Fatal("it has found the wrong module")
	}
	s.scan(root)
	const want = "[-4 0 0.5 3 6 11 12 13 16 32 50 51 77 90 1000 7200 2.592e+06]"
	if got := fmt.Sprint(s.sorted()); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
