package ovid

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand"
	"reflect"
	"sort"
	"strings"
	"sync"
	"testing"
	"time"
)

type rank struct {
	Score int8
	Name  string
}

type Board struct {
	Ranks Table[rank, int]     `json:"ranks"`
	Notes Table[uint64, []int] `json:"notes"`
	Last  []int
}

var act func(*Board, *Context)

func (b *Board) Act(ctx *Context, _ None) error { act(b, ctx); return nil }

var boards = &App{Entities: []Entity{{Type: Board{}, Public: []any{(*Board).Act}}}}

// stepOf returns the error of a step, or its panic.
func stepOf(s *Sandbox[Board], f func(*Board)) (problem any) {
	defer func() {
		if value := recover(); value != nil {
			problem = value
		}
	}()
	return s.Step(func(b *Board, _ *Context) error { f(b); return nil })
}

func TestATableBehavesLikeASortedMap(t *testing.T) {
	random, s, stored := rand.New(rand.NewSource(1)), NewSandbox(boards, "k", Board{}), map[rank]int{}
	key := func() rank { return rank{int8(random.Intn(5) - 2), strings.Repeat("a", random.Intn(4))} }
	less := func(a, b rank) bool { return a.Score < b.Score || a.Score == b.Score && a.Name < b.Name }
	for step := 0; step < 1000; step++ {
		model := map[rank]int{}
		for k, v := range stored {
			model[k] = v
		}
		err := s.Step(func(b *Board, _ *Context) error {
			for i := 0; i < 8; i++ {
				switch k, choice := key(), random.Intn(60); {
				case choice == 0:
					b.Ranks.Clear()
					model = map[rank]int{}
				case choice < 20:
					b.Ranks.Put(k, step)
					model[k] = step
				case choice < 30:
					b.Ranks.Delete(k)
					delete(model, k)
				case choice < 45:
					got, ok := b.Ranks.Get(k)
					if want, has := model[k]; got != want || ok != has || b.Ranks.Has(k) != has {
						t.Fatalf("step %d: %v is %d, %v", step, k, got, ok)
					}
				default:
					end, want := key().Score, []Entry[rank, int]{}
					r := Range{Start: &k, Before: Leading{end}, Reverse: choice%2 == 0, Limit: random.Intn(4)}
					for each, v := range model {
						if !less(each, k) && each.Score < end {
							want = append(want, Entry[rank, int]{each, v})
						}
					}
					sort.Slice(want, func(i, j int) bool { return less(want[i].Key, want[j].Key) != r.Reverse })
					if r.Limit > 0 && r.Limit < len(want) {
						want = want[:r.Limit]
					}
					if got := b.Ranks.Items(r); !reflect.DeepEqual(got, want) || b.Ranks.Count(r) != len(want) {
						t.Fatalf("step %d: got %v; want %v", step, got, want)
					}
				}
			}
			return []error{nil, nil, Refused("no")}[random.Intn(3)]
		})
		if err == nil {
			stored = model
		}
		if s.State.Ranks.Len() != len(stored) {
			t.Fatalf("step %d: %d entries; want %d", step, s.State.Ranks.Len(), len(stored))
		}
	}
}

func TestATestGivesAndChangesEntries(t *testing.T) {
	var given Board
	given.Notes.Put(1, []int{1})
	s := NewSandbox(boards, "k", given)
	earlier := s.State
	s.State.Notes.Put(2, []int{2})
	stepOf(s, func(b *Board) { b.Notes.Put(3, []int{b.Notes.Len()}); b.Notes.Delete(1) })
	copied := NewSandbox(boards, "other", s.State)
	got := fmt.Sprint(given.Notes.Len(), earlier.Notes.Has(3), copied.State.Notes.Items(Range{}))
	if got != "1 false [{2 [2]} {3 [2]}]" {
		t.Error(got)
	}
}

func TestMisuseOfATable(t *testing.T) {
	for want, change := range map[string]func(*Board){
		"Board.Notes was replaced":             func(b *Board) { b.Notes = Table[uint64, []int]{} },
		"Board.Last and Board.Notes[1] share":  func(b *Board) { b.Last = []int{1}; b.Notes.Put(1, b.Last) },
		"does not fit an int64":                func(b *Board) { b.Notes.Put(math.MaxUint64, nil) },
		"Range.Start: expected a value":        func(b *Board) { b.Notes.Items(Range{Start: "1"}) },
		"Range.Prefix: an integer":             func(b *Board) { b.Notes.Items(Range{Prefix: 1}) },
		"Range.Before: expected a ovid.rank":   func(b *Board) { b.Ranks.Count(Range{Before: 1}) },
		"of type int8, not of string":          func(b *Board) { b.Ranks.Count(Range{Prefix: Leading{"a"}}) },
		"the value of notes[1] has over 1 MiB": func(b *Board) { b.Notes.Put(1, make([]int, 1<<19)) },
		"a step writes at most 8 MiB": func(b *Board) {
			for i := 0; i < 9000; i++ {
				b.Ranks.Put(rank{0, fmt.Sprintf("%1000d", i)}, 0)
			}
		},
	} {
		s := NewSandbox(boards, "k", Board{})
		if got := fmt.Sprint(stepOf(s, change)); !strings.Contains(got, want) || s.State.Notes.Len() > 0 {
			t.Errorf("got %.200s; want %s", got, want)
		}
	}
}

type leaky struct{ Rows Table[int, int] }

func (l *leaky) All(*Context, None) (leaky, error) { return *l, nil }

func TestInvalidTables(t *testing.T) {
	for want, value := range map[string]any{
		".A: a table cannot have keys of type float64":   struct{ A Table[float64, int] }{},
		".A: a table cannot have keys of type time.Time": struct{ A Table[time.Time, int] }{},
		".A: JSON cannot hold func()":                    struct{ A Table[int, func()] }{},
		".A: a Table must be a field":                    struct{ A *Table[int, int] }{},
		".A.Ranks: a Table must be a field":              struct{ A Table[int, Board] }{},
		"result.Rows: a Table must be a field":           leaky{},
		".A: a Table is always stored": struct {
			A Table[int, int] `json:"-"`
		}{},
	} {
		_, err := compile(&App{Entities: []Entity{{Type: value}}}, 1)
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v; want %s", err, want)
		}
	}
}

// answered plays a worker whose box has one entry in the table notes.
func answered(p *program, req request) (rep *reply) {
	var tables memoryTables
	tables.apply([]tableChange{{"notes", int64(1), "[1]"}}, 1)
	p.isWorker, req.readTable = true, tables.read
	req.EntityType, req.Method, req.Arguments = "Board", "act", "[]"
	p.answer(context.Background(), &req, func(got *reply) { rep = got })
	return rep
}

func TestStatesThatHadNoTable(t *testing.T) {
	act = func(*Board, *Context) {}
	for state, want := range map[string]string{
		`{"Notes":{"7":[1]}}`:           `"table_changes":[["notes"],["notes",7,"[1]"]]`,
		`{"ranks":{"[-1,\"a\"]":2}}`:    `"table_changes":[["ranks"],["ranks",[-1,"a"],"2"]]`,
		`{"notes":{"-7":[1]}}`:          `field notes: key "-7": the key -7 does not fit the type uint64`,
		`{"notes":{"1":[],"1":[2]}}`:    `has the key "1" twice`,
		`{"Notes":"<table>"}`:           `unknown table "Notes"; to rename a table`,
		`{"notes":"\u003ctable\u003e"}`: `"notes":"<table>","ranks":"<table>"}","result"`,
	} {
		expect(t, state, answered(must(compile(boards, 1)), request{Type: "handle", item: item{State: state}}), want)
	}
}

func TestACheckOnlyReadsTables(t *testing.T) {
	app := *boards
	app.Checks = []Check{
		Invariant("reads", func(w *World) error {
			all := Entities[Board](w)
			return errors.New(fmt.Sprint(all["new"].Notes.Items(Range{}), all["old"].Notes.Items(Range{})))
		}),
		Sometimes("writes", func(w *World) (holds bool) {
			defer func() { holds = recover() != nil }()
			board := Entities[Board](w)["new"]
			board.Notes.Clear()
			return
		})}
	world := map[string][]item{"entities": {{EntityType: "Board", EntityKey: "new", State: "{}"},
		{EntityType: "Board", EntityKey: "old", State: `{"notes":{"2":[2]}}`}}}
	for i, want := range []string{`"error":"[{1 [1]}] [{2 [2]}]"`, `"error":"a check cannot change Board.Notes"`} {
		expect(t, want, answered(must(compile(&app, 1)), request{Type: "check", Check: i, World: world}),
			want, "!holds")
	}
}

func TestGoroutinesMayShareAStep(t *testing.T) {
	act = func(b *Board, ctx *Context) {
		var group sync.WaitGroup
		for i := uint64(0); i < 50; i++ {
			group.Add(1)
			go func(i uint64) {
				defer group.Done()
				b.Notes.Put(i+2, []int{ctx.Rand().Intn(2)})
				b.Notes.Len()
				Send(ctx, (*Board).Act, "other", None{})
			}(i)
		}
		group.Wait()
	}
	rep := answered(must(compile(boards, 1)), request{Type: "handle", InTest: true})
	if len(rep.Sends) != 50 || len(rep.TableChanges) != 50 || len(rep.Choices) != 50 {
		t.Errorf("got %+v", rep)
	}
}

func TestAUseAfterTheStepEndsOnlyItsGoroutine(t *testing.T) {
	for what, use := range map[string]func(*Board, *Context){
		"ovid.Send":   func(_ *Board, ctx *Context) { Send(ctx, (*Board).Act, "other", None{}) },
		"Board.Notes": func(b *Board, _ *Context) { b.Notes.Has(1) },
	} {
		p, gate, ended := must(compile(boards, 1)), make(chan None), make(chan None)
		act = func(b *Board, ctx *Context) {
			go func() {
				defer close(ended)
				<-gate
				use(b, ctx)
				t.Error("the goroutine has continued")
			}()
		}
		expect(t, "on a box", answered(p, request{Type: "handle"}), `"result"`)
		close(gate)
		<-ended
		act = func(*Board, *Context) {}
		expect(t, "the next step there", answered(p, request{Type: "handle"}), `"result"`)
		expect(t, "in a test", answered(p, request{Type: "handle", InTest: true}),
			`"error":"`+what+" was used after Board.Act had returned", "!state")
	}
}

func TestAGoroutineThatKeepsRunningFailsATest(t *testing.T) {
	gate := make(chan None)
	defer close(gate)
	act = func(*Board, *Context) {
		for i := 0; i < 10; i++ { // Those of earlier tests may still be ending.
			go func() { <-gate }()
		}
	}
	expect(t, "in a test", answered(must(compile(boards, 1)), request{Type: "handle", InTest: true}),
		`"error":"Board.Act has left a goroutine running`)
}
