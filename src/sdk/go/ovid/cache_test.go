package ovid

import (
	"fmt"
	"math/rand"
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"
)

func liveBytes() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // The first one spares what a sync.Pool has.
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

// expectBounded adds enough to the cache to fill it twice, and measures its real memory.
func expectBounded[K comparable, V any](t *testing.T, c *cache[K, V], add func(key string)) {
	t.Helper()
	before := liveBytes()
	for i := 0; i <= 2*len(c.slots); i++ {
		add(strconv.Itoa(i))
	}
	if used := liveBytes() - before; used > cacheBytesMax || c.bytes > cacheBytesMax ||
		c.bytes < cacheBytesMax/2 {
		t.Errorf("the cache uses %d bytes, and has counted %d", used, c.bytes)
	}
}

func stateWith(entries string) string {
	return `{"#workflow":{"arguments":[{"item":""}],"format":1,"journal":[` + entries +
		`],"version":1},"status":""}`
}

func TestTheCacheOfJournalsIsBounded(t *testing.T) {
	withResult := func(size int) string {
		return `{"kind":"task","outcome":{"result":"` + strings.Repeat("a", size) + `"}},`
	}
	for _, entries := range []string{`{"kind":"send"},`, strings.Repeat(withResult(1), 500),
		withResult(32<<10 + 1), withResult(1) + `{"kind":"task","name":"` +
			strings.Repeat("a", 1000) + `"},`} {
		p := must(compile(jobs, 1))
		expectBounded(t, &p.journals, func(key string) {
			_, _, err := p.readState(workflowID{key: key}, stateWith(entries+`{"kind":"sleep"}`))
			succeed(t, err)
		})
	}
}

func TestTheCacheOfVerifiedEntriesIsBounded(t *testing.T) {
	args := addArgs{Item: strings.Repeat("a", largeArgumentBytes)}
	parameters := parametersOf(args)
	for _, size := range []int{0, keyBytesMax} {
		var c verifiedEntries
		expectBounded(t, &c.cache, func(key string) {
			c.add(entryID{workflow: workflowID{key: key + strings.Repeat("k", size)}}, parameters, args)
		})
	}
}

func TestACacheRefusesAValueThatIsOverItsLimit(t *testing.T) {
	var c cache[int, int]
	c.put(1, 1, 0)
	if c.put(1, 2, cacheBytesMax); len(c.slots) > 0 || c.bytes != 0 {
		t.Error(c.slots, c.bytes)
	}
}

// variantsOf returns a request, and copies whose journals are foreign, different or malformed.
func variantsOf(req request) []request {
	variants := []request{req}
	for _, change := range [][2]string{{`"result":1`, `"result":7`}, {`"kind":`, `"kind": `},
		{`"kind":"task","name":"price"`, `"name":"pric\u0065","kind":"task"`}, {`"sum":`, `"sum":1`},
		{`"outcome":{`, `"outcome":{"cancelled":false,`}, {`"kind"`, `"sort"`}, {`},{`, `}{`},
		{`},{`, `},null,{`}, {`"journal":[`, `"journal":[{"kind":"send"}],"journal":[`}} {
		changed := req
		changed.State = strings.Replace(req.State, change[0], change[1], 1)
		variants = append(variants, changed)
	}
	return variants
}

func TestNoEarlierStepChangesAReply(t *testing.T) {
	body.Store(func(j *Job, ctx *WorkflowContext) error {
		late := Run(ctx, price, "late")
		for i := 0; i < 4; i++ {
			cents, _ := Run(ctx, price, j.Status).Await(ctx)
			j.Status += strconv.Itoa(cents)
			Send(ctx, (*Clock).Reset, "c", addArgs{Count: cents})
		}
		_, err := late.Await(ctx)
		return err
	})
	p, state := must(compile(jobs, 1)), ""
	var requests []request
	for i, position := range []int{-1, 1, 3, 0, 5, 7} {
		req := request{Type: "handle", item: item{EntityType: "Job", EntityKey: "k", Method: "work",
			Arguments: "[]", State: state, StateVersion: 1}}
		if position >= 0 {
			req.Method, req.Arguments = replyMethod, fmt.Sprintf(`[{"result":%d},%d,""]`, i, position)
		}
		if i == 5 && len(p.journals.slots) != 1 {
			t.Error("the cache lacks an open workflow")
		}
		state, requests = replyFrom(p, req).State, append(requests, variantsOf(req)...)
	}
	if expect(t, "the end", state, `"result":"done"`); p.journals.bytes != 0 {
		t.Error("the cache has kept a finished workflow")
	}
	random := rand.New(rand.NewSource(1))
	for i := 0; i < 1000; i++ {
		req := requests[random.Intn(len(requests))]
		got, want := replyFrom(p, req), replyFrom(must(compile(jobs, 1)), req)
		if got.Error != want.Error || !reflect.DeepEqual(got.effects, want.effects) {
			t.Fatalf("%s\ngot  %+v\nwant %+v", req.State, got, want)
		}
	}
}

func TestAnEntryOfAnotherWriterIsStoredInThisLibrarysForm(t *testing.T) {
	body.Store(func(_ *Job, ctx *WorkflowContext) error {
		_ = ctx.Sleep(time.Second)
		return ctx.Sleep(time.Second)
	})
	p := must(compile(jobs, 1))
	for i := 0; i < 2; i++ {
		rep := replyFrom(p, request{Type: "handle", item: item{EntityType: "Job", EntityKey: "k",
			Method: replyMethod, Arguments: `[{"result":1},9,""]`, StateVersion: 1,
			State: stateWith(`{"outcome": {"result":null},"kind":"sleep"},{"kind":"sleep"}`)}})
		expect(t, "the state", rep.State, `[{"kind":"sleep","outcome":{"result":null}},`)
	}
}
