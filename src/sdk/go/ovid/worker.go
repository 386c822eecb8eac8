package ovid

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"reflect"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
	"unicode/utf8"
)

// This file has the worker's side of Ovid's worker protocol.
const (
	protocol        = 1
	socketFD        = 3
	lineBytesMax    = 64 << 20
	logBytesMax     = 64 << 10
	textBytesMax    = 16 << 10 // of an error or a traceback
	keyBytesMax     = 1024
	cutRefusalBytes = 4096 // A box cuts a huge refusal to the same size.

	// lastRequestsTime is for the requests that are unread when the socket closes.
	lastRequestsTime = 250 * time.Millisecond
)

// A box lists these features in hello. An older box lacks them, and would ignore their fields.
const (
	cancelTasks       = "cancel_tasks"
	taskLimits        = "task_limits"
	retryAfter        = "retry_after"
	unstorableResults = "unstorable_results"
	tablesFeature     = "tables"
	workflowsFeature  = "workflows"
	taskLog           = "task_log"

	needsNewerBox = "needs Ovid 0.6.0 or later"
)

// An item is an entity, a fake, a call of either, a send, a timer or a task. Arguments, State and
// Result are JSON.
type item struct {
	EntityType   string   `json:"entity_type,omitempty"`
	EntityKey    string   `json:"entity_key"`
	Method       string   `json:"method,omitempty"`
	Name         string   `json:"name,omitempty"`
	Arguments    string   `json:"arguments,omitempty"`
	Context      string   `json:"context,omitempty"` // makes a send a call
	State        string   `json:"state,omitempty"`
	StateVersion int      `json:"state_version,omitempty"`
	Delay        *float64 `json:"delay,omitempty"`
	Result       string   `json:"result,omitempty"`
	Refusal      string   `json:"refusal,omitempty"`
	SenderType   string   `json:"sender_type,omitempty"`
	SenderKey    string   `json:"sender_key,omitempty"`

	IdempotencyKey string `json:"idempotency_key,omitempty"`
	Fake           string `json:"fake,omitempty"`
	Request        string `json:"request,omitempty"`
	Reply          string `json:"reply,omitempty"`
}

type request struct {
	item
	ID       uint64            `json:"id"`
	Type     string            `json:"type"`
	Role     string            `json:"role"`
	Features []string          `json:"features"`
	Repeats  bool              `json:"repeats"`
	Cause    string            `json:"cause"`
	ReplyTo  *replyTo          `json:"reply_to"`
	Pending  []string          `json:"pending"`
	Now      float64           `json:"now"`
	UnixTime float64           `json:"unix_time"`
	Choices  []uint32          `json:"choices"`
	TaskID   string            `json:"task_id"`
	Attempt  int               `json:"attempt"`
	Fakes    map[string]string `json:"fakes"`
	Check    int               `json:"check"`
	World    map[string][]item `json:"world"`
	Caller   int               `json:"caller"`
	Round    int               `json:"round"`
	Level    int               `json:"level"`
	InTest   bool              `json:"in_test"`
	Reason   string            `json:"reason"`
	TimedOut bool              `json:"timed_out"`

	ExitSeconds float64 `json:"exit_seconds"`
	Traceparent string  `json:"traceparent"`

	WantsConstants *bool `json:"wants_constants"` // Ovid 0.6.0 does not say, so nil counts as true.

	Resumptions []struct {
		Calls int               `json:"calls"`
		Fakes map[string]string `json:"fakes"`
	} `json:"resumptions"`

	tableAnswer // if the Type is "entries", and this is no request

	readTable tableReader   `json:"-"`
	watch     *attemptWatch `json:"-"`
	sendLine  func(logLine) `json:"-"` // It is nil unless a box takes the log lines of this attempt.
}

var requestCodec = must(codecs{}.of(typeOf[request]()))

type reply struct {
	ID uint64 `json:"id"`
	effects
	Result    string      `json:"result,omitempty"`
	Refusal   *Refused    `json:"refusal,omitempty"`
	QueueFull bool        `json:"queue_full,omitempty"`
	NotYet    *string     `json:"not_yet,omitempty"`
	Invalid   string      `json:"invalid,omitempty"`
	Error     string      `json:"error,omitempty"`
	Traceback string      `json:"traceback,omitempty"`
	Log       []logLine   `json:"log,omitempty"`
	UsedTime  bool        `json:"used_time,omitempty"`
	Choices   []uint32    `json:"choices,omitempty"`
	Holds     bool        `json:"holds,omitempty"`
	GoalHolds bool        `json:"goal_holds,omitempty"`
	Read      []string    `json:"read,omitempty"`
	CallsRead []callsRead `json:"calls_read,omitempty"`
	Calls     []item      `json:"calls,omitempty"`
	Mistake   string      `json:"mistake,omitempty"`

	Placeholders []placeholder `json:"placeholders,omitempty"`

	Unstorable  string   `json:"unstorable,omitempty"`
	RetryAfter  *float64 `json:"retry_after,omitempty"`
	hasReturned bool     // A task has done its work, so any later failure is one of its result.
	err         error    // what the application's code has returned, or a *tracedError
	place       string   // where Error has occurred, if that is known
}

type callsRead struct {
	EntityType string `json:"entity_type"`
	Method     string `json:"method"`
	Refused    bool   `json:"refused"`
}

type effects struct {
	State         string         `json:"state,omitempty"`
	Deletes       bool           `json:"deletes,omitempty"`
	Sends         []item         `json:"sends,omitempty"`
	Timers        []item         `json:"timers,omitempty"`
	Tasks         []*taskStart   `json:"tasks,omitempty"`
	Cancellations []cancellation `json:"cancellations,omitempty"`
	TableChanges  []tableChange  `json:"table_changes,omitempty"`
	Awaited       *string        `json:"awaited,omitempty"`
	FinalRecord   string         `json:"final_record,omitempty"`

	SendsBeforeRestart *int `json:"sends_before_restart,omitempty"`
}

type taskCall struct {
	Name      string `json:"name"`
	Arguments string `json:"arguments"`
}

// A cancellation of a workflow's task has its position in the journal, and no arguments.
type cancellation struct {
	taskCall
	Position *int `json:"position,omitempty"`
}

func (c cancellation) covers(task *taskStart) bool {
	if c.Position == nil {
		return task.taskCall == c.taskCall
	}
	return task.Then != nil && positionIn(task.Then.Context) == *c.Position
}

type taskStart struct {
	taskCall
	Then      *continuation `json:"then,omitempty"`
	Otherwise *continuation `json:"otherwise,omitempty"`
}

type continuation struct {
	Method  string `json:"method"`
	Context string `json:"context"`
}

type logLine struct {
	Severity Level  `json:"severity"`
	Text     string `json:"text"`
}

// Main serves Ovid, which has started the program, and exits when Ovid closes the connection.
func (a *App) Main() {
	var socket syscall.Stat_t
	if syscall.Fstat(socketFD, &socket) != nil || socket.Mode&syscall.S_IFMT != syscall.S_IFSOCK {
		fmt.Fprintf(os.Stderr, "This program is an application that Ovid starts. Name it in a "+
			"service file, as in\n  type = \"worker:%s\"\nand pass that file to ovid grid, "+
			"ovid sim or ovid explore.\n", os.Args[0])
		if _, err := compile(a, 0); err != nil {
			fmt.Fprintln(os.Stderr, "error:", err)
		}
		os.Exit(2)
	}
	syscall.CloseOnExec(socketFD)
	w := &worker{socket: os.NewFile(socketFD, "ovid")}
	w.lines = bufio.NewReaderSize(w.socket, 64<<10)
	w.program, w.invalid = compile(a, time.Now().UnixNano()^int64(os.Getpid())<<32)
	if w.invalid == nil {
		w.isWorker = true
	}
	go w.exitOnHangup()
	go w.serve()
	select {}
}

// exitOnHangup ends the process even if a handler hangs. Without it, the next read still would.
func (w *worker) exitOnHangup() {
	epoll, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err == nil {
		hangup := syscall.EpollEvent{Events: syscall.EPOLLHUP}
		err = syscall.EpollCtl(epoll, syscall.EPOLL_CTL_ADD, socketFD, &hangup)
	}
	for err == nil || errors.Is(err, syscall.EINTR) {
		if _, err = syscall.EpollWait(epoll, make([]syscall.EpollEvent, 1), -1); err == nil {
			time.Sleep(lastRequestsTime)
			w.exit()
		}
	}
}

type worker struct {
	*program
	invalid  error // why there is no program
	socket   *os.File
	lines    *bufio.Reader
	waiting  []*request // have arrived while a handler was reading a table
	running  runningAttempts
	confined sync.Once
	exitTime atomic.Int64 // the nanoseconds that the box allows for exit handlers
	exiting  sync.Mutex   // is never unlocked
}

// runningAttempts has the contexts of the attempts that have not replied yet.
type runningAttempts struct {
	mutex   sync.Mutex
	cancels map[string]map[*request]context.CancelFunc // by the id of the task
}

// start registers an attempt before it returns, so that the very next request can cancel it.
func (r *runningAttempts) start(p *program, req *request, send func(*reply)) {
	ctx, cancel := context.WithCancel(context.Background())
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.cancels == nil {
		r.cancels = map[string]map[*request]context.CancelFunc{}
	}
	if r.cancels[req.TaskID] == nil {
		r.cancels[req.TaskID] = map[*request]context.CancelFunc{}
	}
	r.cancels[req.TaskID][req] = cancel
	req.watch = p.watch(req)
	go p.answer(ctx, req, func(rep *reply) {
		r.remove(req)
		if rep.Refusal != nil {
			rep.err = nil
		}
		req.watch.end(rep.err, false)
		send(rep)
	})
}

func (r *runningAttempts) remove(req *request) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if delete(r.cancels[req.TaskID], req); len(r.cancels[req.TaskID]) == 0 {
		delete(r.cancels, req.TaskID)
	}
}

func (r *runningAttempts) cancel(taskID string, hasTimedOut bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	for req, cancel := range r.cancels[taskID] {
		req.watch.end(nil, hasTimedOut)
		cancel()
	}
}

// serve replies to requests until the process exits.
func (w *worker) serve() {
	defer func() { go w.serve() }() // A handler may end this goroutine with runtime.Goexit.
	for {
		var req *request
		if len(w.waiting) > 0 {
			req, w.waiting = w.waiting[0], w.waiting[1:]
		} else {
			req = w.receive()
		}
		req.readTable = func(read *tableRead) tableAnswer { return w.readTable(req.ID, read) }
		if req.Type == "attempt" || req.InTest {
			w.confined.Do(confine)
		}
		switch {
		case w.invalid != nil:
			w.send(&reply{ID: req.ID, Error: w.invalid.Error()})
		case req.Type == "hello":
			if req.Role == "handlers" {
				time.Local = handlerZone
			}
			w.exitTime.Store(int64(req.ExitSeconds * float64(time.Second)))
			w.write(req.ID, w.hello(req))
		case req.Type == "task":
			if id := req.ID; w.supports(taskLog) {
				req.sendLine = func(line logLine) { w.tryWrite(object{"id": id, "task_log": line}) }
			}
			w.running.start(w.program, req, w.send)
		case req.Type == "cancel":
			w.running.cancel(req.TaskID, req.TimedOut)
			w.send(&reply{ID: req.ID})
		case req.Repeats:
			w.repeat(req)
		default:
			w.answer(context.Background(), req, w.send)
		}
	}
}

// receive returns the next line from Ovid, and exits if there is none.
func (w *worker) receive() *request {
	req := new(request)
	line, err := w.lines.ReadString('\n')
	if err == nil {
		d := decoder{skipsUnknownFields: true}
		err = d.whole(line, requestCodec, reflect.ValueOf(req).Elem())
	}
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		w.exit()
	} else if err != nil {
		fmt.Fprintln(os.Stderr, "error: cannot read a request:", err)
		os.Exit(1)
	}
	// Caches and kept errors have these names, and must not keep the whole line alive.
	for _, name := range []*string{&req.EntityType, &req.EntityKey, &req.Method} {
		*name = strings.Clone(*name)
	}
	return req
}

// readTable runs only under the lease of the current request, so nothing else reads the socket.
func (w *worker) readTable(id uint64, read *tableRead) tableAnswer {
	if !w.tryWrite(object{"id": id, "table_read": read}) {
		return tableAnswer{Error: "the step has changed over 64 MiB of keys"}
	}
	for {
		line := w.receive()
		if line.Type == "entries" {
			return line.tableAnswer
		}
		w.waiting = append(w.waiting, line)
	}
}

// handlerZone is time.Local for handlers, so that boxes in different time zones agree.
var handlerZone = time.FixedZone("UTC", 0)

// repeat answers while time.Now shows another date and time of day. Go cannot move its clock, so
// time.Local gets an offset, which applies only to the present minutes and so spares other times.
func (w *worker) repeat(req *request) {
	now, offset := time.Now().Unix(), -int32(23*3600+31*60)<<(req.ID%10) // up to 500 days
	zone := new(bytes.Buffer)
	for _, part := range []any{
		// The format TZif has a block of version 1, which is empty here, and one of version 2.
		[44]byte{'T', 'Z', 'i', 'f', '2'}, [32]byte{'T', 'Z', 'i', 'f', '2'},
		// Two transitions lead to the second of two offsets and back. Their name has four bytes.
		[]int32{2, 2, 4}, []int64{now - 60, now + 60}, []byte{1, 0},
		[6]byte{}, offset, [2]byte{}, []byte("UTC\x00"),
	} {
		_ = binary.Write(zone, binary.BigEndian, part) // A Buffer takes any value of a fixed size.
	}
	time.Local = must(time.LoadLocationFromTZData("UTC", zone.Bytes()))
	w.answer(context.Background(), req, func(rep *reply) {
		time.Local = handlerZone
		if rep.Unstorable != "" || rep.Error != "" && rep.Traceback == "" {
			// JSON cannot hold a large offset, and that error would mislead.
			w.answer(context.Background(), req, w.send)
		} else {
			w.send(rep)
		}
	})
}

func (w *worker) send(rep *reply) {
	rep.Error = withPlace(rep.Error, rep.place)
	w.write(rep.ID, rep)
}

func (w *worker) write(id uint64, message any) {
	if !w.tryWrite(message) {
		w.send(&reply{ID: id, Error: "the reply cannot be encoded within 64 MiB"})
	}
}

// tryWrite may run concurrently, because an os.File completes one Write before it starts the next.
func (w *worker) tryWrite(message any) bool {
	line := borrowEncoder()
	defer line.release()
	if err := line.message(message); err != nil || line.Len() >= lineBytesMax {
		return false
	}
	_, _ = w.socket.Write(append(line.Bytes(), '\n')) // If Ovid is gone, the next read says so.
	return true
}

// message is like marshal, but itself quotes the state of a reply, which is most of its bytes.
func (e *encoder) message(message any) error {
	rep, ok := message.(*reply)
	if !ok || rep.State == "" || !utf8.ValidString(rep.State) {
		return e.marshal(message)
	}
	var others encoder
	stateless := *rep
	stateless.State = ""
	if err := others.marshal(&stateless); err != nil {
		return err
	}
	afterID := bytes.IndexAny(others.Bytes(), ",}")
	e.Write(others.Next(afterID))
	e.WriteString(`,"state":`)
	err := e.quote(rep.State)
	e.Write(others.Bytes())
	return err
}

func (p *program) supports(feature string) bool { return contains(p.features, feature) }

// checkFeatures returns an error if the application declares something that the box lacks.
func (p *program) checkFeatures() error {
	for _, declared := range p.Tasks {
		if t := declared.erased(); t.mayGiveUp() && !p.supports(taskLimits) {
			return fmt.Errorf("task %s has Attempts or GiveUpAfter, which %s", t.name, needsNewerBox)
		}
	}
	for _, name := range sortedKeys(p.types) {
		if t := p.types[name]; len(t.tables) > 0 && !p.supports(tablesFeature) {
			return fmt.Errorf("%s.%s is a table, which %s", t.name, t.tables[0].goName, needsNewerBox)
		} else if t.function != nil && !p.supports(workflowsFeature) {
			return fmt.Errorf("%s is a workflow, which %s", t.name, needsNewerBox)
		}
	}
	return nil
}

func (p *program) hello(req *request) object {
	p.features = req.Features
	if err := p.checkFeatures(); err != nil {
		return object{"id": req.ID, "protocol": protocol, "error": err.Error()}
	}
	var hash uint32
	if executable, err := os.ReadFile("/proc/self/exe"); err == nil {
		hash = crc32.ChecksumIEEE(executable)
	}
	checks := []object{}
	for _, c := range p.Checks {
		checks = append(checks,
			object{"name": c.name, "kind": c.kind, "further_calls": c.furtherCalls})
	}
	var constants []float64
	var comparisons []comparison
	if req.Role == "handlers" && (req.WantsConstants == nil || *req.WantsConstants) {
		constants, comparisons = p.constants()
	}
	return object{"id": req.ID, "protocol": protocol, "code_version": p.Version, "code_hash": hash,
		"types": p.describedTypes, "tasks": p.describedTasks, "checks": checks,
		"unlisted_checks": checksExcept(p.Checks), "story": p.Story != nil,
		"workload": p.Workload != nil, "pipelining": true, "decodes_arguments": true,
		"reports_failures": p.OnFailure != nil, "runs_exit_handlers": true,
		"constants": constants, "comparisons": comparisons, "resumes_attempts": true, "uses_utc": true}
}

// answer calls send once, even after a panic or runtime.Goexit, which become the reply's error.
func (p *program) answer(ctx context.Context, req *request, send func(*reply)) {
	rep, returned := &reply{ID: req.ID}, false
	defer func() {
		_ = recover() // The value of a panic may panic when it is described.
		p.keepError(req, rep)
		p.adapt(rep)
		send(rep)
	}()
	defer func() {
		if value := recover(); !returned {
			stack := traceback()
			rep.Error = fmt.Sprintf("panic: a value of type %T", value)
			rep.Traceback, rep.place = stack.String(), stack.place()
			if text, ok := describePanic(value); ok {
				rep.Error = "panic: " + text
			}
			rep.err = &tracedError{rep.Error, stack, value}
			if m, ok := value.(mistake); ok && req.Type == "attempt" {
				rep.Mistake = orDefault(rep.Mistake, m.Error())
			}
		}
	}()
	var refusal Refused
	var retry *retryError
	err := p.dispatch(ctx, req, rep)
	if rep.err == nil {
		rep.err = err
	}
	switch {
	case err == nil:
	case rep.hasReturned: // The error is a marshaler's, and may wrap anything.
		rep.Error = err.Error()
	case (req.Type == "task" || req.Type == "fake" || req.Type == "attempt") &&
		asInAnyCopy(err, &retry):
		seconds := retry.delay.Seconds()
		rep.RetryAfter = &seconds
		rep.Error = orDefault(err.Error(), "an error without a message")
	case asInAnyCopy(err, &refusal):
		rep.Refusal, rep.QueueFull = &refusal, errors.As(err, new(queueFull))
	case errors.As(err, new(invalidCall)):
		rep.Invalid = err.Error()
	default:
		rep.Error = orDefault(err.Error(), "an error without a message")
	}
	returned = true
}

// describePanic describes no container, because fmt overflows the stack if one contains itself.
func describePanic(value any) (text string, ok bool) {
	switch described := value.(type) {
	case nil:
		return "nil, or a call of runtime.Goexit", true
	case error:
		return described.Error(), true
	case fmt.Stringer:
		return described.String(), true
	}
	v := reflect.ValueOf(value)
	if v.Kind() == reflect.String || v.Kind() == reflect.Bool || v.CanInt() || v.CanUint() ||
		v.CanFloat() {
		return fmt.Sprint(value), true
	}
	return "", false
}

// adapt fits a reply to the features of the box, and bounds its texts. It runs none of the
// application's code.
func (p *program) adapt(rep *reply) {
	if rep.RetryAfter != nil && !p.supports(retryAfter) {
		rep.RetryAfter, rep.Error = nil, "ovid.RetryAfter "+needsNewerBox+": "+rep.Error
	}
	if rep.hasReturned && rep.Error != "" {
		if p.supports(unstorableResults) {
			rep.Unstorable, rep.Error, rep.Traceback = rep.Error, "", ""
		} else {
			rep.Error = "parking a task for its unstorable result " + needsNewerBox + ": " + rep.Error
		}
	}
	for _, text := range []*string{&rep.Error, &rep.Traceback, &rep.Invalid, &rep.Unstorable,
		&rep.Mistake} {
		*text = truncated(*text, textBytesMax)
	}
	if rep.Refusal != nil && len(*rep.Refusal) > jsonBytesMax {
		*rep.Refusal = Refused(truncated(string(*rep.Refusal), cutRefusalBytes))
	}
}

// truncated cuts a long text between two characters. The encoder replaces invalid UTF-8.
func truncated(text string, bytesMax int) string {
	if len(text) <= bytesMax {
		return text
	}
	end := bytesMax
	for end > bytesMax-utf8.UTFMax && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + "..."
}

func (p *program) dispatch(ctx context.Context, req *request, rep *reply) (err error) {
	world := func() *World {
		return &World{lease: lease{program: p, request: req}, lists: req.World, reply: rep}
	}
	switch req.Type {
	case "handle":
		err = p.handle(req, rep)
	case "decode":
		w := world()
		err = w.during(func() error {
			entity, err := w.view(req.item)
			for i := 0; err == nil && i < len(entity.tables); i++ {
				entity.tables[i].items(Range{})
			}
			if err == nil && entity.owner.function != nil {
				return p.dryRun(entity, req, rep)
			}
			return err
		})
	case "decode_arguments":
		if problem := p.checkArguments(req); problem != nil {
			rep.Error = problem.Error()
		}
	case "task", "fake", "attempt":
		err = p.runTask(ctx, req, rep)
	case "check":
		w := world()
		if err = w.during(func() error { return p.Checks[req.Check].run(w, rep) }); err != nil {
			rep.Holds, rep.GoalHolds = false, false
		}
	case "workload":
		caller := Caller{ID: req.Caller, Round: req.Round, Rand: p.newRand(req, rep),
			round: &round{program: p}}
		p.Workload(&caller)
		rep.Calls = caller.round.calls
	case "story":
		err = p.listStory(rep)
	case "failure":
		p.reportForBox(req)
	case "ping":
	default:
		err = fmt.Errorf("unknown request type %q", req.Type)
	}
	return err
}

// checkArguments decodes the stored arguments of a task or a method, and runs neither.
func (p *program) checkArguments(req *request) (err error) {
	var h *handler
	if t := p.types[req.EntityType]; t != nil {
		h = t.handlers[req.Method]
	}
	switch t := p.tasks[req.Name]; {
	case t != nil:
		_, err = decodeArguments(req.Arguments, t.parameters)
	case h == nil:
		err = errors.New("unknown method or task")
	case req.Context != "":
		_, err = decodeArguments(req.Context, h.parameters[1:])
	default:
		_, err = h.decode(req.Arguments, false)
	}
	return err
}
