package ovid

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/netip"
	"os"
	"reflect"
	"runtime"
	"strings"
	"testing"
	"time"
)

type Cart struct {
	Items []string           `json:"items"`
	Sums  map[string]float64 `json:"sums,omitempty"`
}

type addArgs struct {
	Item  string `json:"item"`
	Count int    `json:"count,omitempty"`
}

func (c *Cart) AddItem(ctx *Context, args addArgs) error {
	c.Items = append(c.Items, args.Item)
	ctx.Logf(Info, "%d of %s", args.Count, args.Item)
	switch args.Item {
	case "effects":
		Send(ctx, (*Cart).AddItem, "other", addArgs{Item: "<tea>"})
		After(ctx, -time.Second, (*Cart).Clear, None{})
		Cancel(ctx, (*Cart).AddItem, addArgs{Count: 2})
		started := Run(ctx, price, "tea")
		ThenWith(started, (*Cart).Priced, "tea")
		Otherwise(started, (*Cart).Failed)
	case "refuse":
		return fmt.Errorf("wrapped: %w", Refused("no"))
	case "wait":
		return ErrNotYet
	case "panic":
		map[string]int(nil)["nil map"] = 1
	case "nan":
		c.Sums = map[string]float64{"a": math.NaN()}
	case "bytes":
		c.Items[0] = "\xff"
	case "unexported":
		Send(ctx, (*Cart).helper, "other", 1)
	case "draw":
		c.Items[0] = fmt.Sprint(ctx.Rand().Intn(6), Pick(ctx.Rand(), 7, 8), ctx.Now().UnixMilli())
	case "read":
		id := make([]byte, 4)
		count, err := ctx.Rand().Read(id)
		c.Items[0] = fmt.Sprintf("%x %d %v", id, count, err)
	}
	return nil
}

func (c *Cart) Clear(ctx *Context, _ None) error         { ctx.Delete(); return nil }
func (c *Cart) Priced(*Context, int, string) error       { return nil }
func (c *Cart) Failed(*Context, Refused) error           { return nil }
func (c *Cart) helper(*Context, int) error               { return nil }
func (c *Cart) ItemIDs(*Context, None) ([]string, error) { return c.Items, nil }

func (c *Cart) Pop(*Context, None) (string, error) {
	if len(c.Items) == 0 {
		return "", ErrNotYet
	}
	c.Items = c.Items[1:]
	return "", nil
}

var price = &Task[string, int]{
	Name: "price", Timeout: time.Second,
	Func: func(ctx context.Context, attempt Attempt, item string) (int, error) {
		if _, ok := ctx.Deadline(); !ok || item == "" {
			return 0, Refused("no item")
		}
		return attempt.Number, nil
	},
	Fake: func(r *Rand, _ Attempt, _ string) (int, error) { return Pick(r, 10, 20), nil },
}

var carts = &App{
	Version: 2,
	Entities: []Entity{{
		Type: Cart{}, StoredName: "Basket", StoredMethods: map[string]string{"Clear": "empty"},
		Public: []any{(*Cart).AddItem}, Queries: []any{(*Cart).ItemIDs, (*Cart).Pop},
		Upgrade: func(state map[string]any, _ int) error {
			state["items"] = []any{state["item"]}
			delete(state, "item")
			return nil
		},
	}},
	Tasks: []AnyTask{price},
	Checks: []Check{
		Invariant("report", func(w *World) error {
			return errors.New(fmt.Sprint(Entities[Cart](w), Calls(w, (*Cart).AddItem),
				Refusals[addArgs](w, (*Cart).AddItem), Messages(w, (*Cart).AddItem)))
		}),
		LeadsTo("priced", func(w *World) bool { return len(Tasks(w, price)) > 0 },
			func(w *World) bool { return len(Timers(w, (*Cart).Clear)) == 0 }),
	},
	Workload: func(c *Caller) {
		Call(c, (*Cart).AddItem, c.Unique(), addArgs{"tea", c.Rand.Intn(3)})
		Ask(c, (*Cart).ItemIDs, "a", None{})
	},
}

func event(cause, method, arguments, more string) string {
	return fmt.Sprintf(`{"type":"handle","cause":%q,"entity_type":"Basket","entity_key":"k",
		"method":%q,"arguments":%q%s}`, cause, method, arguments, more)
}

func add(item string) string { return event("call", "add_item", `["`+item+`"]`, "") }

func TestReplies(t *testing.T) {
	const stored = `,"state":"{\"items\":[\"tea\"]}","state_version":2`
	// The wanted texts have no backslashes. One that begins with ! must not occur.
	for line, want := range map[string][]string{
		add("tea"): {`"state":"{"items":["tea"]}","result":"null"`, `"text":"0 of tea"`, "!used_time"},
		add("effects"): {
			`"entity_type":"Basket","entity_key":"other","method":"add_item","arguments":"[{"item":"<tea>"}]"`,
			`"method":"empty","arguments":"[]","delay":0}`, `"arguments":"[{"count":2}]"}`,
			`"then":{"method":"priced","context":"["tea"]"},"otherwise":{"method":"failed","context":"[]"}`},
		add("refuse"):     {`"refusal":"no"`, "0 of refuse", "!state", "!result"},
		add("wait"):       {`"error":"Cart.AddItem is not a query`},
		add("panic"):      {`"error":"panic: assignment to entry`, "AddItem at ", "!state", "!0x", "!dispatch"},
		add("nan"):        {`"error":"Cart.Sums["a"]: json: unsupported value: NaN`, "!result"},
		add("bytes"):      {`"error":"Cart.Items[0]: `, "not valid UTF-8"},
		add("unexported"): {"is not an exported method"},
		event("call", "add_item", `["draw"]`, `,"choices":[5,1],"unix_time":1.5`): {
			`["5 8 1500"]`, `"used_time":true,"choices":[6,2]`},
		event("call", "add_item", `["read"]`, `,"choices":[197121,4]`): {
			`["01020304 4 `, `"choices":[16777216,16777216]`},
		event("call", "add_item", `[]`, ""):                       {`"invalid"`, "missing argument item"},
		event("call", "add_item", `["a",1.5]`, ""):                {`"invalid"`, "argument count"},
		event("call", "add_item", `["a",1,2]`, ""):                {`"invalid"`, "too many"},
		event("send", "add_item", `[{"count":2,"item":"a"}]`, ""): {"2 of a"},
		event("send", "add_item", `[{"colour":1}]`, ""):           {`"invalid"`, "colour"},
		event("timer", "clear", `[]`, ""):                         {`"invalid"`, "Basket.clear"},
		event("timer", "empty", `[]`, stored):                     {`"deletes":true`, "!state"},
		event("result", "priced", `[1,"tea"]`, ""):                {`"state":"{"items":[]}"`},
		event("query", "item_ids", `[]`, ""):                      {`"result":"[]"`, "!state"},
		event("query", "pop", `[]`, ""):                           {`"not_yet":""`},
		event("query", "pop", `[]`, stored):                       {`"error":"the query Cart.Pop has changed`},
		event("query", "item_ids", `[]`, `,"state":"{\"item\":\"old\"}","state_version":1`): {
			`"result":"["old"]"`},
		`{"type":"decode","entity_type":"Basket","state":"{\"item\":1}","state_version":2}`: {
			`unknown field "item"`},
		`{"type":"task","name":"price","arguments":"[\"tea\"]","attempt":3}`: {`"result":"3"`},
		`{"type":"task","name":"price","arguments":"[\"\"]"}`:                {`"refusal":"no item"`},
		`{"type":"fake","name":"price","arguments":"[\"\"]","choices":[1]}`:  {`"result":"20","choices":[2]`},
		`{"type":"workload","caller":2,"round":3,"choices":[1]}`: {
			`"entity_key":"2.3.1","method":"add_item","arguments":"["tea",1]"`, `"item_ids","arguments":"[]"`},
		`{"type":"check","check":0,"world":{
			"entities":[{"entity_type":"Basket","entity_key":"a"` + stored + `}],
			"calls":[{"entity_type":"Basket","entity_key":"b","method":"add_item","arguments":"[\"x\",1]","result":"null"},
				{"entity_type":"Basket","entity_key":"c","method":"add_item","arguments":"[\"y\",2]","refusal":"no"}],
			"messages":[{"entity_type":"Basket","entity_key":"d","method":"add_item","arguments":"[{\"item\":\"z\"}]",
				"sender_type":"Basket","sender_key":"e"}]}}`: {
			`"error":"map[a:{[tea] map[]}] [{b {x 1} {} }] [{c {y 2} no }] [{d {z 0} {} Cart/e}]"`,
			`"read":["entities","calls","messages"]`},
		`{"type":"check","check":1}`: {`{"id":0,"goal_holds":true,"read":["tasks","timers"]}`},
		`{"type":"ping","id":7}`:     {`{"id":7}`},
		`{"type":"dance"}`:           {`"error":"unknown request type`},
	} {
		var req request
		if err := json.Unmarshal([]byte(line), &req); err != nil {
			t.Fatal(line, err)
		}
		must(compile(carts, 1)).answer(context.Background(), &req, func(rep *reply) { expect(t, line, rep, want...) })
	}
}

func TestArgumentErrorsNameThePathAndTheFormat(t *testing.T) {
	type line struct {
		Due   *time.Time      `json:"due"`
		Data  []byte          `json:"data,omitempty"`
		Sizes map[int8]uint16 `json:"sizes,omitempty"`
		Host  *netip.Addr     `json:"host"`
	}
	parameters := []field{{name: "lines", codec: must(codecs{}.of(typeOf[[]line]()))}}
	for given, want := range map[string]string{
		`{"due":"2030-01-02"}`:  `field due: expected a time in RFC 3339, such as "2030-`,
		`{"data":"AP8"}`:        `field data: expected bytes in standard base64`,
		`{"sizes":{"1":65536}}`: `field sizes: key "1": expected an integer from 0 to 65535, not 65536`,
		`{"sizes":{"x":1}}`:     `field sizes: a key: expected an integer from -128 to 127, not "x"`,
		`{"host":"h"}`:          `field host: "h" is not a valid netip.Addr: `,
	} {
		_, err := decodeArguments("[[{},"+given+"]]", parameters)
		if !strings.HasPrefix(fmt.Sprint(err), "argument lines: item 1: "+want) {
			t.Errorf("%s: %v", given, err)
		}
	}
}

func TestStoredArguments(t *testing.T) {
	for _, c := range []struct{ target, field, stored, want string }{
		{`"method":"add_item"`, "arguments", `[{"item":"panic"}]`, `{"id":0}`},
		{`"method":"add_item"`, "arguments", `[{"colour":1}]`, "colour"},
		{`"method":"priced"`, "arguments", `[1]`, "missing argument"},
		{`"method":"priced"`, "context", `["tea"]`, `{"id":0}`},
		{`"method":"priced"`, "context", `[1]`, `"error":"argument`},
		{`"method":"failed"`, "context", `["tea"]`, `"error":"too many`},
		{`"name":"price"`, "arguments", `[""]`, `{"id":0}`},
		{`"name":"price"`, "arguments", `[1]`, `"error":"argument`},
		{`"method":""`, "arguments", `[]`, `"error":"unknown`},
	} {
		line := fmt.Sprintf(`{"type":"decode_arguments","entity_type":"Basket",%s,%q:%q}`,
			c.target, c.field, c.stored)
		var req request
		if err := json.Unmarshal([]byte(line), &req); err != nil {
			t.Fatal(line, err)
		}
		must(compile(carts, 1)).answer(context.Background(), &req, func(rep *reply) { expect(t, line, rep, c.want) })
	}
	expect(t, "hello", must(compile(carts, 1)).hello(new(request)), `"decodes_arguments":true`)
}

func expect(t *testing.T, subject string, got any, want ...string) {
	t.Helper()
	var e encoder
	if err := e.marshal(got); err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll(e.String(), `\`, "")
	for _, part := range want {
		if strings.Contains(text, strings.TrimPrefix(part, "!")) == (part[0] == '!') {
			t.Errorf("%s\ngot  %s\nwant %s", subject, text, part)
		}
	}
}

func TestDescription(t *testing.T) {
	expect(t, "hello", must(compile(carts, 1)).hello(new(request)), `"code_version":2`, `"workload":true`,
		`{"access":"public","name":"add_item","parameters":[{"name":"item","schema":{"type":"string"}},`+
			`{"name":"count","schema":{"default":0,"type":"integer"}}],"result":{"type":"null"}`,
		`"name":"item_ids","parameters":[],"result":{"items":{"type":"string"},"type":"array"}`,
		`"stored_name":"empty"`, `{"name":"price","timeout":1}`, "!helper")
}

type (
	folder struct {
		_     struct{} `description:"It has files."`
		Files []file   `json:"files" description:"by age"`
	}
	file struct {
		Parent *folder `json:"parent"`
	}
	page[T any] struct {
		Item T `json:"item" description:"the first"`
	}
	disk struct{ Root *folder }
)

func (*disk) Find(*Context, page[int]) (page[*Cart], error) { return page[*Cart]{}, nil }
func (*disk) List(*Context, None) ([]file, error)           { return nil, nil }

func TestNamesAndDescriptions(t *testing.T) {
	entity := Entity{Type: disk{}, Queries: []any{(*disk).Find, (*disk).List},
		Description: "Stores files.", Descriptions: map[string]string{"Find": "Finds one."}}
	const name = `"x-ovid-type":{"description":"It has files.","id":2,"name":"folder"}`
	expect(t, "hello", must(compile(&App{Entities: []Entity{entity}}, 1)).hello(new(request)),
		`{"description":"Stores files.","methods"`, `"description":"Finds one.","name":"find"`,
		`{"name":"item","schema":{"description":"the first","type":"integer"}}`,
		`"name":"page[*Cart]"`, `"files":{"description":"by age","items":{"additionalProperties"`,
		`"parent":{"anyOf":[{`+name+`},{"type":"null"}]}`,
		// The result of List has only the name of folder, which no other schema defines.
		`"result":{"$defs":{"0":{"additionalProperties"`, `"type":"object",`+name)
	entity.Descriptions = map[string]string{"find": "Finds one."}
	if _, err := compile(&App{Entities: []Entity{entity}}, 1); err == nil {
		t.Error("a description of an unknown method was accepted")
	}
}

type (
	byValue    struct{}
	noArgument struct{}
	unnamed    struct{}
	hidden     struct{ Lines []struct{ count int } }
	stamped    struct {
		time.Time
		Count int
	}
	writeOnly int
	Base      struct{ ID int }
	node      struct{ Next *node }
)

func (byValue) Add(*Context, int) error        { return nil }
func (*noArgument) Add(*Context) error         { return nil }
func (*unnamed) Add(*Context, int) error       { return nil }
func (writeOnly) MarshalText() ([]byte, error) { return nil, nil }

func TestInvalidDeclarations(t *testing.T) {
	for want, entity := range map[string]Entity{
		"byValue.Add needs a pointer receiver": {Type: byValue{}},
		"noArgument.Add: a handler takes":      {Type: noArgument{}},
		"unnamed.Add: clients name":            {Type: unnamed{}, Public: []any{(*unnamed).Add}},
		"unnamed: Public":                      {Type: unnamed{}, Public: []any{(*Cart).AddItem}},
		"Cart: Public":                         {Type: Cart{}, StoredMethods: map[string]string{"Typo": "a"}},
		"is also stored as pop":                {Type: Cart{}, StoredMethods: map[string]string{"Clear": "pop"}},
		"zero value":                           {Type: Base{ID: 1}},
		"hidden.Lines.count: JSON would drop":  {Type: hidden{}},
		"stamped.Time: its methods":            {Type: stamped{}},
		".A: JSON cannot hold func()":          {Type: struct{ A func() }{}},
		".A: JSON cannot hold chan int":        {Type: struct{ A []chan int }{}},
		".A: JSON would lose the type":         {Type: struct{ A map[string]any }{}},
		".A: JSON cannot have keys":            {Type: struct{ A map[Base]int }{}},
		".A: ovid.writeOnly needs":             {Type: struct{ A *writeOnly }{}},
		".A: unsupported json tag": {Type: struct {
			A int `json:"°C"`
		}{}},
		".ID: another field has the JSON name": {Type: struct {
			Base
			ID int
		}{}},
	} {
		_, err := compile(&App{Entities: []Entity{entity}}, 1)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v; want %s", err, want)
		}
	}
}

func TestACycleIsAnError(t *testing.T) {
	var ring node
	ring.Next = &ring
	_, err := must(codecs{}.of(typeOf[node]())).encode("ring", reflect.ValueOf(ring))
	if err == nil || !strings.HasPrefix(err.Error(), "ring.Next.Next") || len(err.Error()) > 200 {
		t.Errorf("got %.300v", err)
	}
}

func TestSnakeCase(t *testing.T) {
	for name, want := range map[string]string{"Place": "place", "PlaceOrder": "place_order",
		"HTTPGet": "http_get", "SetID": "set_id", "IDsOf": "ids_of", "Step2Done": "step2_done"} {
		if got := snakeCase(name); got != want {
			t.Errorf("snakeCase(%s) = %s; want %s", name, got, want)
		}
	}
}

// attempt returns the reply to an attempt of f.
func attemptOf[R any](f func() (R, error)) (rep *reply) {
	p := must(compile(&App{Tasks: []AnyTask{&Task[None, R]{Name: "t", Timeout: time.Minute,
		Func: func(context.Context, Attempt, None) (R, error) { return f() }}}}, 1))
	replies := make(chan *reply)
	go p.answer(context.Background(), &request{Type: "task", item: item{Name: "t", Arguments: "[]"}},
		func(rep *reply) { replies <- rep })
	return <-replies
}

func returning[R any](value R) *reply {
	return attemptOf(func() (R, error) { return value, nil })
}

// A hostile value runs its function in place of being described or marshaled.
type hostile func() error

func (h hostile) Error() string                { return h().Error() }
func (h hostile) MarshalJSON() ([]byte, error) { return nil, h() }
func (*hostile) UnmarshalJSON([]byte) error    { return nil }

var (
	panicking hostile = func() error { panic("boom") }
	exiting   hostile = func() error { runtime.Goexit(); return nil }
)

type (
	wrapper struct{ inner error }
	causes  []error
	joined  struct{ causes }
	tree    struct{ Left, Right *tree }
	graph   map[string]graph
)

func (w *wrapper) Error() string { return "wrapped: " + w.inner.Error() }
func (w *wrapper) Unwrap() error { return w.inner }
func (j joined) Error() string   { return "joined" }
func (c causes) Unwrap() []error { return c }

func TestWhatFailsAfterATaskHasReturnedIsUnstorable(t *testing.T) {
	ring, wide := &node{}, graph{}
	ring.Next = ring
	for i := 0; i < 50_000; i++ {
		wide[fmt.Sprint(i)] = wide
	}
	var shared *tree
	for i := 0; i < 64; i++ {
		shared = &tree{shared, shared}
	}
	for _, c := range []struct {
		got  *reply
		want string
	}{
		{returning([]float64{math.Inf(1)}), "task t[0]: json: unsupported value: +Inf"},
		{returning(map[string]int{"\xff": 1}), "not valid UTF-8"},
		{returning(ring), "contains itself"},
		{returning(wide), "over 1048576 bytes"},
		{returning(shared), "over 1048576 bytes"},
		{returning(make([]None, math.MaxInt32)), "over 1048576 bytes"},
		{returning(strings.Repeat("a", jsonBytesMax-1)), "over 1048576 bytes"},
		{returning(json.RawMessage("{")), "unexpected end"},
		{returning(panicking), "panic: boom"},
		{returning(exiting), "Goexit"},
		{returning(hostile(func() error { return Refused("no") })), ": no"},
		{returning(hostile(func() error { return RetryAfter(0, nil) })), "retry after"},
	} {
		expect(t, c.want, c.got, `{"id":0,"unstorable":"`, c.want, `!"retry_after"`)
	}
	largest := map[int]string{1: strings.Repeat("a", jsonBytesMax-len(`{"1":""}`))}
	if rep := returning(largest); len(rep.Result) != jsonBytesMax {
		t.Errorf("a result at the limit gave %d bytes, %q", len(rep.Result), rep.Unstorable)
	}
}

func TestEveryFailureOfATaskGetsAReply(t *testing.T) {
	cycle, loop, fork := graph{}, &wrapper{}, joined{causes{nil, nil}}
	cycle["a"], loop.inner, fork.causes[0], fork.causes[1] = cycle, loop, fork, fork
	var recurring hostile
	recurring = func() error { panic(recurring) }
	for _, c := range []struct {
		fail func() error
		want string
	}{
		{exiting, "Goexit"},
		{func() error { panic(nil) }, "panic: nil"},
		{func() error { panic(7) }, "panic: 7"},
		{func() error { panic(cycle) }, "panic: a value of type ovid.graph"},
		{func() error { panic(recurring) }, "panic: a value of type ovid.hostile"},
		{func() error { panic(exiting) }, "panic: a value of type ovid.hostile"},
		{func() error { return panicking }, "panic: boom"},
		{func() error { return recurring }, "panic: a value of type ovid.hostile"},
		{func() error { return exiting }, "Goexit"},
		{func() error { return (*wrapper)(nil) }, "a nil *ovid.wrapper"},
		{func() error { return loop }, "wraps itself"},
		{func() error { return fork }, "wraps itself"},
		{func() error { return errors.New("") }, "without a message"},
		{func() error { return errors.New("a\xffb") }, "aufffdb"},
		{func() error { return errors.New(strings.Repeat("€", 1<<20)) }, `€..."}`},
	} {
		rep := attemptOf(func() (int, error) { return 0, c.fail() })
		expect(t, c.want, rep, `{"id":0,"error":"`, c.want)
	}
	rep := attemptOf(func() (int, error) { return 0, Refused(strings.Repeat("a", 2<<20)) })
	expect(t, "a long refusal", rep, `"refusal":"aaa`, `a..."}`)
}

func TestRetryAfter(t *testing.T) {
	for want, err := range map[string]error{
		`"error":"retry after 1.5s","retry_after":1.5`: RetryAfter(1500*time.Millisecond, nil),
		`"error":"wrapped: retry after 1s: no"`:        &wrapper{RetryAfter(time.Second, Refused("no"))},
		`"retry_after":0}`:                             RetryAfter(-time.Second, nil),
		`"retry_after":3153600000}`:                    RetryAfter(math.MaxInt64, nil),
	} {
		rep := attemptOf(func() (int, error) { return 0, err })
		expect(t, want, rep, want, `"retry_after":`, "!refusal")
	}
	if !errors.Is(RetryAfter(0, os.ErrClosed), os.ErrClosed) {
		t.Error("RetryAfter does not wrap its error")
	}
}

func TestInvalidLimits(t *testing.T) {
	for want, task := range map[string]Task[string, int]{
		"Attempts is -1":        {Attempts: -1},
		"GiveUpAfter is -1s":    {GiveUpAfter: -time.Second},
		"GiveUpAfter is 3.6µs":  {GiveUpAfter: 3600},
		"GiveUpAfter is 876001": {GiveUpAfter: delayMax + time.Hour},
	} {
		task.Name, task.Timeout, task.Func = price.Name, price.Timeout, price.Func
		_, err := compile(&App{Tasks: []AnyTask{&task}}, 1)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v; want %s", err, want)
		}
	}
}

func TestTheContextTellsACancellationFromATimeout(t *testing.T) {
	wait := func(ctx context.Context, _ Attempt, _ None) (None, error) {
		<-ctx.Done()
		return None{}, ctx.Err()
	}
	w := &worker{program: must(compile(&App{Tasks: []AnyTask{
		&Task[None, None]{Name: "long", Timeout: time.Hour, Func: wait},
		&Task[None, None]{Name: "short", Timeout: time.Millisecond, Func: wait}}}, 1))}
	replies := make(chan *reply)
	start := func(name, id string) {
		req := &request{Type: "task", TaskID: id, item: item{Name: name, Arguments: "[]"}}
		w.running.start(w.program, req, func(rep *reply) { rep.Result = id; replies <- rep })
	}
	start("long", "bystander")
	for i := 0; i < 100; i++ {
		start("long", "a")
		start("long", "a")
		w.running.cancel("a", false)
		expect(t, "one attempt", <-replies, `"result":"a","error":"context canceled"`)
		expect(t, "the other", <-replies, `"result":"a","error":"context canceled"`)
	}
	start("short", "a")
	expect(t, "a later attempt", <-replies, `"result":"a","error":"context deadline exceeded"`)
	w.running.cancel("bystander", false)
	expect(t, "the bystander", <-replies, `"result":"bystander"`)
	if len(w.running.cancels) > 0 {
		t.Errorf("ended attempts are still registered: %v", w.running.cancels)
	}
}
