package ovid

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"math/big"
	"math/rand"
	"net/netip"
	"reflect"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

var berlin = must(time.LoadLocation("Europe/Berlin"))

// samples has values of each type from which the generator builds others.
func samples() [][]any {
	var times []any
	for _, location := range []*time.Location{time.UTC, berlin, time.FixedZone("", -3600),
		time.FixedZone("CET", 3600), time.FixedZone(`a "]`, 0), must(time.LoadLocation("CET")),
		must(time.LoadLocation("Etc/GMT+5")), must(time.LoadLocation("Europe/London"))} {
		// The second and third are both 02:30 in Berlin. The last one has an offset with seconds.
		for _, seconds := range []int64{1893456000, 1950741000, 1950744600, -5e9} {
			times = append(times, time.Unix(seconds, seconds%7).In(location))
		}
	}
	huge, _ := new(big.Int).SetString(strings.Repeat("9", 400), 10)
	third := new(big.Float).SetPrec(200).SetMode(big.ToZero).SetRat(big.NewRat(1, 3))
	return [][]any{
		{false, true}, {0, math.MinInt64}, {uint8(0), uint8(255)}, {uint64(math.MaxUint64)},
		{0.0, math.Copysign(0, -1), 0.1, 5e-324, math.MaxFloat64}, {float32(0.1), float32(1e38)},
		{"", "<table>", "жук 🐝\u2028\x00\\\"", "2030-01-02T03:04:05Z[Europe/Berlin]"},
		append(times, time.Time{}), {time.Duration(-1)}, {netip.MustParseAddr("::1"), netip.Addr{}},
		{json.Number(""), json.Number("1.50"), json.Number("-1e400")},
		{json.RawMessage(nil), json.RawMessage("null"), json.RawMessage(`{"b": 1.0, "a":["<"]}`)},
		{big.Int{}, *big.NewInt(-7), *huge}, {*big.NewRat(1, 3)},
		{big.Float{}, *big.NewFloat(0.1), *third, *big.NewFloat(math.Inf(-1)), *big.NewFloat(0x1p-44)},
	}
}

type generator struct {
	*rand.Rand
	samples [][]any
}

func (g generator) typ(depth int) reflect.Type {
	switch choice := g.Intn(7); {
	case depth == 0 || choice < 2:
		return reflect.TypeOf(g.samples[g.Intn(len(g.samples))][0])
	case choice == 2:
		return reflect.SliceOf(g.typ(depth - 1))
	case choice == 3:
		return reflect.ArrayOf(g.Intn(3), g.typ(depth-1))
	case choice == 4:
		keys := []reflect.Type{typeOf[string](), typeOf[int](), typeOf[uint8](), typeOf[netip.Addr]()}
		return reflect.MapOf(keys[g.Intn(len(keys))], g.typ(depth-1))
	}
	fields := make([]reflect.StructField, g.Intn(4))
	for i := range fields {
		fields[i] = reflect.StructField{Name: fmt.Sprint("F", i), Type: g.typ(depth - 1),
			Tag: []reflect.StructTag{"", `json:",omitempty"`}[g.Intn(2)]}
		if g.Intn(3) == 0 {
			fields[i].Type = reflect.PointerTo(fields[i].Type)
		}
	}
	return reflect.StructOf(fields)
}

func (g generator) value(t reflect.Type) reflect.Value {
	for _, each := range g.samples {
		if reflect.TypeOf(each[0]) == t {
			return reflect.ValueOf(each[g.Intn(len(each))])
		}
	}
	v := reflect.New(t).Elem()
	switch {
	case g.Intn(5) == 0:
	case t.Kind() == reflect.Pointer:
		v.Set(reflect.New(t.Elem()))
		v.Elem().Set(g.value(t.Elem()))
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for left := g.Intn(3); left > 0; left-- {
			v.SetMapIndex(g.value(t.Key()), g.value(t.Elem()))
		}
	case t.Kind() == reflect.Struct:
		for i := 0; i < t.NumField(); i++ {
			v.Field(i).Set(g.value(t.Field(i).Type))
		}
	default:
		if count := g.Intn(3); t.Kind() == reflect.Slice {
			v.Set(reflect.MakeSlice(t, count, count))
		}
		for i := 0; i < v.Len(); i++ {
			v.Index(i).Set(g.value(t.Elem()))
		}
	}
	return v
}

// behaviour describes all that a program can learn of a value, apart from whether an empty slice or
// map is nil. If it is strict, a nil map differs.
func behaviour(v reflect.Value, isStrict bool) string {
	switch value := v.Interface().(type) {
	case time.Time:
		return fmt.Sprint(value, value.Location(), value.AddDate(0, 6, 0), value.IsZero())
	case big.Float:
		return fmt.Sprint(value.Text('p', 0), value.Prec(), value.Mode())
	case big.Int:
		return value.String()
	case big.Rat:
		return value.String()
	case netip.Addr:
		return value.String()
	}
	parts := map[string]string{}
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			return "nil"
		}
		return "&" + behaviour(v.Elem(), isStrict)
	case reflect.Map:
		if isStrict && v.IsNil() {
			return "nil"
		}
		for entry := v.MapRange(); entry.Next(); {
			parts[behaviour(entry.Key(), isStrict)] = behaviour(entry.Value(), isStrict)
		}
	case reflect.Struct:
		for i := 0; i < v.NumField(); i++ {
			parts[fmt.Sprint(i)] = behaviour(v.Field(i), isStrict)
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len(); i++ {
			parts[fmt.Sprint(i)] = behaviour(v.Index(i), isStrict)
		}
	default:
		return fmt.Sprintf("%#v", v)
	}
	return fmt.Sprint(parts)
}

func TestGeneratedValuesComeBackOrFailWithTheirPath(t *testing.T) {
	g, kept := generator{rand.New(rand.NewSource(1)), samples()}, 0
	const count = 5000
	for i := 0; i < count; i++ {
		c := must(codecs{}.of(g.typ(3)))
		v, back := g.value(c.Type), reflect.New(c.Type).Elem()
		text, err := c.encode("value", v)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "value") || !strings.Contains(err.Error(), "would come back") {
				t.Fatalf("%#v: %v", v, err)
			}
			continue
		}
		kept++
		if err := c.decode(text, back); err != nil || behaviour(back, true) != behaviour(v, false) {
			t.Fatalf("%v: %v\n%s\ngot  %s\nwant %s", c, err, text, behaviour(back, true), behaviour(v, false))
		}
		if again := must(c.encode("value", back)); again != text {
			t.Fatalf("%s has become %s", text, again)
		}
		// What encoding/json has read in 0.5.0 is still read.
		former, standard := must(c.encodeIn(formerForm, "value", v)), reflect.New(c.Type)
		if strings.Contains(former, `"9999`) {
			continue // No box has stored so large a number.
		}
		back = reflect.New(c.Type).Elem()
		must(0, json.Unmarshal([]byte(former), standard.Interface()))
		if err := c.decode(former, back); err != nil || must(c.encodeIn(formerForm, "", back)) !=
			must(c.encodeIn(formerForm, "", standard.Elem())) && !strings.Contains(c.String(), "big.Float") {
			t.Fatalf("%v: %v\n%s", c, err, former)
		}
	}
	if kept < count*9/10 {
		t.Errorf("only %d of %d values could be stored", kept, count)
	}
}

func encoded[T any](f form, value T) string {
	text, err := must(codecs{}.of(typeOf[T]())).encodeIn(f, "v", reflect.ValueOf(value))
	if err != nil {
		return err.Error()
	}
	return text
}

func TestTheFormsOfValues(t *testing.T) {
	type stamp struct{ time.Time }
	nine := time.Date(2031, 3, 29, 9, 0, 0, 0, berlin)
	for _, c := range [][2]string{
		{encoded(storedForm, nine), `"2031-03-29T09:00:00+01:00[Europe/Berlin]"`},
		{encoded(clientForm, map[time.Time]*time.Time{nine: &nine}),
			`{"2031-03-29T09:00:00+01:00":"2031-03-29T09:00:00+01:00"}`},
		{encoded(clientForm, nine.AddDate(-200, 0, 0)), `"1831-03-29T08:06:32Z"`},
		{encoded(clientForm, big.NewFloat(0.1)), `"0.1"`},
		{encoded(clientForm, json.Number("1e400")), "v: the number 1e400... is beyond"},
		{encoded(storedForm, []stamp{{nine}}), "v[0].Time: the type's own JSON loses the location Europe/Berlin"},
		{encoded(storedForm, stamp{nine.UTC()}), `"2031-03-29T08:00:00Z"`},
		{encoded(storedForm, nine.In(time.FixedZone("", 1))), "v: the time 2031-03-29 08:00:01"},
		{encoded(storedForm, nine.AddDate(8000, 0, 0)), "v: the time 10031-03-29"},
	} {
		if !strings.HasPrefix(c[0], c[1]) {
			t.Errorf("got %s; want %s", c[0], c[1])
		}
	}
}

func TestAClientsDigitsAreKept(t *testing.T) {
	const digits = "1234.000000000000000001"
	parameters := []field{must(codecs{}.parameter(typeOf[*big.Float]()))}
	got := must(decodeArguments(`["`+digits+`"]`, parameters))[0].Interface().(*big.Float)
	if got.Text('g', -1) != digits {
		t.Errorf("got %s", got.Text('g', -1))
	}
}

func TestAParameterAcceptsNullForASliceOrAMap(t *testing.T) {
	type inner struct {
		Data []byte `description:"raw"`
	}
	type args struct {
		Lists map[string][]inner
		Pair  [2]int
		Maybe *[]int
	}
	const null = `,{"type":"null"}]`
	expect(t, "args", must(must(codecs{}.of(typeOf[args]())).describeFields()),
		`"Lists","schema":{"anyOf":[{"additionalProperties":{"anyOf":[{"items":`,
		`"Data":{"anyOf":[{"contentEncoding":"base64","type":"string"}`+null+`,"description":"raw"}`,
		`"Pair","schema":{"items"`, `"Maybe","schema":{"anyOf":[{"items":{"type":"integer"},"type":"array"}`+null)
	var got args
	must(0, must(codecs{}.of(typeOf[args]())).decode(`{"Lists":null}`, reflect.ValueOf(&got).Elem()))
	if got.Lists == nil {
		t.Error("a map is nil")
	}
}

type Web struct {
	Count  int
	A, B   *int
	X, Y   []int
	ByName map[string]map[int]int
	Times  []time.Time
	Empty  []*None
	Next   *Web
	Nested [1]struct{ Seen map[int]bool }
}

func (*Web) Wake(*Context, time.Time) error { return nil }

var wait = &Task[time.Time, None]{Name: "wait", Timeout: time.Second,
	Func: func(context.Context, Attempt, time.Time) (None, error) { return None{}, nil }}

var webs = &App{Entities: []Entity{{Type: Web{}}}, Tasks: []AnyTask{wait}}

func TestSharedMemoryFailsWithBothPaths(t *testing.T) {
	three := func() []int { return []int{1, 2, 3} }
	for want, change := range map[string]func(*Web){
		"Web.A and Web.B share":  func(w *Web) { w.A = new(int); w.B = w.A },
		"Web and Web.A share":    func(w *Web) { w.A = &w.Count },
		"Web and Web.Next share": func(w *Web) { w.Next = w },
		"Web.B and Web.X share":  func(w *Web) { w.X = three(); w.B = &w.X[2] },
		"Web.X and Web.Y share":  func(w *Web) { w.X = three(); w.Y = w.X[2:] },
		`Web.ByName["a"] and Web.ByName["b"] share`: func(w *Web) {
			shared := map[int]int{}
			for _, name := range strings.Split("a b c d e f g h", " ") {
				w.ByName[name] = shared
			}
		},
		"<nil>": func(w *Web) {
			all, now := three(), time.Unix(1e9, 0).In(berlin)
			w.X, w.Y, w.Times, w.Empty = all[:1], all[1:], []time.Time{now, now}, []*None{{}, {}}
			w.Next = &Web{X: all[:0], Y: all[:0]}
			w.Nested[0].Seen[1] = true
		},
	} {
		err := NewSandbox(webs, "k", Web{}).Step(func(w *Web, _ *Context) error { change(w); return nil })
		if !strings.HasPrefix(fmt.Sprint(err), want) {
			t.Errorf("got %v; want %s", err, want)
		}
	}
}

func TestATimerOrATaskOfAnEarlierLibraryStillMatches(t *testing.T) {
	p, rep, nine := must(compile(webs, 1)), new(reply), time.Date(2031, 3, 29, 9, 0, 0, 0, berlin)
	must(0, p.step(p.types["Web"], &request{item: item{EntityType: "Web"}}, rep, false,
		func(_ reflect.Value, ctx *Context) error {
			After(ctx, time.Second, (*Web).Wake, nine.In(time.FixedZone("", 3600)))
			Cancel(ctx, (*Web).Wake, nine)
			CancelTask(ctx, wait, nine)
			return nil
		}))
	const former = `"arguments":"["2031-03-29T09:00:00+01:00"]"}]`
	expect(t, "timers", rep.Timers, `+01:00"]","delay":1}`, former)
	expect(t, "tasks", rep.Cancellations, `[Europe/Berlin]"]"}`, former)
}

func TestANewTimerOrTaskTakesNoLocation(t *testing.T) {
	nine := time.Date(2031, 3, 29, 9, 0, 0, 0, berlin)
	for _, start := range []func(*Context){
		func(ctx *Context) { After(ctx, time.Second, (*Web).Wake, nine) },
		func(ctx *Context) { Run(ctx, wait, nine) },
	} {
		func() {
			defer func() { expect(t, "the panic", fmt.Sprint(recover()), "has a location") }()
			NewSandbox(webs, "k", Web{}).Step(func(_ *Web, ctx *Context) error { start(ctx); return nil })
		}()
	}
}
