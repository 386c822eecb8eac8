package ovid

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const hazardousSource = `package main

import (
	"log"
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
	} {
		directory := t.TempDir()
		text := strings.Replace(hazardousSource, "BODY", body, 1)
		succeed(t, os.WriteFile(filepath.Join(directory, "job.go"), []byte(text), 0o600))
		s := newSourceScan(must(compile(jobs, 1)))
		s.parsePackage(directory)
		if found := s.firstHazard(s.method("Job", "Work")); !strings.Contains(found, wanted) ||
			wanted == "" && found != "" {
			t.Errorf("%s: found %q; expected %q", body, found, wanted)
		}
	}
}
