package ovid

import (
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"
)

// A lease is the time during which a handler or a check may use its Context and its tables, from
// any goroutine. The zero value is a lease that never ends.
type lease struct {
	program *program
	request *request

	mutex    sync.Mutex // guards what follows, and all that the lease covers
	hasEnded bool
	failure  error // is the outcome even if the application's code recovers from its panic
}

// goroutineWaitMax is how long a test waits for the goroutines that a handler leaves behind.
const goroutineWaitMax = time.Second

var firstTest sync.Once

// during runs f, and then ends the lease.
func (l *lease) during(f func() error) (err error) {
	if l.request.InTest { // A logger's goroutine from the program's start must excuse no other.
		firstTest.Do(func() { areNewestLogging(math.MaxInt) })
	}
	goroutines := runtime.NumGoroutine()
	defer func() {
		l.mutex.Lock()
		l.hasEnded = true
		l.mutex.Unlock()
		if l.failure != nil {
			_, err = recover(), l.failure
		}
		if l.failure == nil && (l.request.InTest || l.request.Type == "check") {
			if stray := l.awaitGoroutines(goroutines); stray != nil {
				err = stray
			}
		}
	}()
	return f()
}

// awaitGoroutines returns an error if any lease has been used after its end, or may still be.
func (l *lease) awaitGoroutines(count int) error {
	for waited, pause := time.Duration(0), 10*time.Microsecond; ; pause *= 2 {
		haveEnded := runtime.NumGoroutine() <= count
		if report := l.program.strayUse.Load(); report != nil {
			return errors.New(*report)
		} else if haveEnded {
			return nil
		} else if waited >= pollInterval && areNewestLogging(count) {
			return nil
		} else if waited >= goroutineWaitMax {
			return fmt.Errorf("%s has left a goroutine running; %s", l.holder(), strayAdvice)
		}
		time.Sleep(pause)
		waited += pause
	}
}

const strayAdvice = "a handler must wait for its goroutines, and start later work with a task or " +
	"a timer"

func (l *lease) holder() string {
	if t := l.program.types[l.request.EntityType]; t != nil && t.handlers[l.request.Method] != nil {
		return t.handlers[l.request.Method].label
	}
	if l.request.Type == "check" {
		return "its check"
	}
	return "its handler"
}

// enter returns the locked mutex, and does not return if the lease has ended.
func (l *lease) enter(what string) *sync.Mutex {
	l.mutex.Lock()
	if l.hasEnded {
		l.mutex.Unlock()
		l.refuse(what)
	}
	return &l.mutex
}

// fail makes the error the outcome, and does not return. The caller has entered.
func (l *lease) fail(err error) {
	if l.failure == nil {
		l.failure = err
	}
	if l.isStray() {
		runtime.Goexit()
	}
	panic(err)
}

// refuse reports a use after the end, and does not return.
func (l *lease) refuse(what string) {
	report := fmt.Sprintf("%s was used after %s had returned, and so has no effect; %s", what,
		l.holder(), strayAdvice)
	if !l.isStray() {
		panic(report)
	}
	l.program.strayUse.CompareAndSwap(nil, &report)
	fmt.Fprintf(os.Stderr, "error: %s/%s: %s\n%s\n", l.request.EntityType, l.request.EntityKey,
		report, traceback())
	runtime.Goexit()
}

// isStray returns whether the application has started this goroutine in a worker. A panic there
// would end the process, and with it the steps of other entities, so the goroutine alone must end.
func (l *lease) isStray() bool {
	if l.program == nil || !l.program.isWorker {
		return false
	}
	stack := callers()
	if isReplay(stack) {
		return false
	}
	frames := runtime.CallersFrames(stack)
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		if strings.HasSuffix(frame.Function, ".(*program).answer") && !isOwnSource(frame.File) {
			return false
		}
	}
	return true
}
