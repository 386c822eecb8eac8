package ovid

import (
	"io"
	"log"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const hazardousSource = `package main

import (
	"log"; "ovid"; "shop/metrics"
	"math/rand"
	"net"; "net/http"
	clock "time"
)

var task = Task{Func: func() { clock.Sleep(1) }}
var now = clock.Now
func stamp() clock.Time { return clock.Now() }
func logLine()          { println(clock.Now()) }
func (j *Job) nap()     { clock.Sleep(1) }
func (o *Other) nap()   {}

func (j *Job) Work() {
	BODY
}

func (j *Job) PrintLabel()             { due := clock.Now(); j.Due = due }
func (j *Job) PrintAt(due clock.Time)  { j.Due = due }
func (j *Job) PrintIfLate()            { if clock.Now().IsZero() { return }; j.Count++ }
func printLater(ctx *ovid.Context)     { ctx.Sleep(clock.Until(due)) }
func printInto(order *Order)           { order.Due = stamp() }
func logFields(fields map[string]any)  { fields["at"] = stamp(); emit(fields) }
func (j *Job) logNap(ctx *ovid.Context) {
	start := clock.Now()
	j.Count++
	ctx.Sleep(1)
	ctx.Logf(ovid.Info, "%v", clock.Since(start))
}
`

func TestTheSourceOfAWorkflowShowsItsHazards(t *testing.T) {
	for body, wanted := range map[string]string{
		"_ = clock.Since(start)":                      "time.Since (job.go:18); each replay would get another time",
		"_ = now()":                                   "time.Now (job.go:18)",
		"_ = stamp()":                                 "time.Now (job.go:12)",
		"defer func() { j.nap() }()":                  "time.Sleep (job.go:14); use ctx.Sleep",
		"_ = rand.Intn(6)":                            "math/rand.Intn (job.go:18)",
		`net.Dial("tcp", "")`:                         "net.Dial (job.go:18); only a task",
		"login(clock.Now())":                          "time.Now (job.go:18)",
		"select { case <-a: case <-b: }":              "a select (job.go:18)",
		"select { case <-a: default: }":               "",
		"task.Func()":                                 "the function of the task task (job.go:18)",
		"other.Func()":                                "",
		"log.Println(clock.Now())":                    "",
		"logger.With(1).Info(clock.Now())":            "",
		"defer println(clock.Now())":                  "",
		"_ = http.Header(nil); _ = net.Listener(nil)": "",
		"logLine()":                                   "",
		"Run(task); other.nap()":                      "",
		"_ = clock.Unix(0, 0)":                        "",

		"j.PrintLabel()":                          "add `// ovid: accept clock` to that line",
		"j.PrintAt(clock.Now())":                  "time.Now (job.go:18)",
		"j.Order.Print(now())":                    "time.Now",
		"j.PrintIfLate()":                         "time.Now",
		"printLater(ctx)":                         "time.Until",
		"printInto(&j.Order)":                     "time.Now (job.go:12)",
		"logFields(map[string]any{key: j.Count})": "",
		"j.logNap(ctx)":                           "",
		"zap.L().Info(text, clock.Now())":         "",

		"_ = now() // ovid: accept clock -- a metric":            "",
		"// ovid: accept random\n_ = rand.Intn(6)":               "",
		"_ = now() // ovid: accept random":                       "time.Now",
		"stamp() // ovid: accept clock\nstamp()":                 "time.Now",
		"_ = now() // ovid: accept clok":                         "invalid comment `ovid: accept clok` (job.go:18)",
		"metrics.Count()":                                        "`// ovid: accept clock in shop/metrics`",
		"metrics.Tick()":                                         "`// ovid: accept clock in shop/metrics`",
		"metrics.Count() // ovid: accept clock in x":             "it is not in x",
		"metrics.Count()\n// ovid: accept clock in shop/metrics": "",
		"_ = rand.Intn(6)\n// ovid: accept random in math/rand":  "",
	} {
		directory := t.TempDir()
		text := strings.Replace(hazardousSource, "BODY", body, 1)
		succeed(t, os.WriteFile(filepath.Join(directory, "job.go"), []byte(text), 0o600))
		s := newSourceScan(must(compile(jobs, 1)))
		s.module, s.root = "shop", directory
		succeed(t, os.Mkdir(filepath.Join(directory, "metrics"), 0o700))
		succeed(t, os.WriteFile(filepath.Join(directory, "metrics/count.go"),
			[]byte(`package metrics; import "time"; func Count() { last = time.Now() }
var now = time.Now; func Tick() { last = now() }`), 0o600))
		s.parsePackage(directory)
		if found := s.firstHazard(s.method("Job", "Work")); !strings.Contains(found, wanted) ||
			wanted == "" && found != "" {
			t.Errorf("%s: found %q; expected %q", body, found, wanted)
		}
	}
}

type slowWriter struct{}

func (slowWriter) Write(line []byte) (int, error) {
	time.Sleep(3 * pollInterval)
	return len(line), nil
}

func TestAWorkflowMayWaitForALogger(t *testing.T) {
	name, done := make(chan string), make(chan None)
	go func() {
		defer close(done)
		name <- goroutineName()
		log.New(slowWriter{}, "", 0).Print("line")
	}()
	succeed(t, watch(name, done))
}

func TestALoggerMayLeaveAGoroutineRunning(t *testing.T) {
	reader, writer := io.Pipe()
	defer reader.Close()
	step := lease{program: must(compile(jobs, 1)), request: &request{InTest: true}}
	succeed(t, step.during(func() error {
		go log.New(writer, "", 0).Print("line")
		return nil
	}))
}
