package ovid

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"runtime"
	"strings"
	"syscall"
	"time"
)

// This file has the worker's side of Ovid's worker protocol.
const (
	protocol     = 1
	socketFD     = 3
	lineBytesMax = 64 << 20
)

// An item is an entity, a call, a send, a timer or a task. Arguments, State and Result are JSON.
type item struct {
	EntityType   string   `json:"entity_type,omitempty"`
	EntityKey    string   `json:"entity_key"`
	Method       string   `json:"method,omitempty"`
	Name         string   `json:"name,omitempty"`
	Arguments    string   `json:"arguments,omitempty"`
	State        string   `json:"state,omitempty"`
	StateVersion int      `json:"state_version,omitempty"`
	Delay        *float64 `json:"delay,omitempty"`
	Result       string   `json:"result,omitempty"`
	Refusal      string   `json:"refusal,omitempty"`
	SenderType   string   `json:"sender_type,omitempty"`
	SenderKey    string   `json:"sender_key,omitempty"`
}

type request struct {
	item
	ID       uint64            `json:"id"`
	Type     string            `json:"type"`
	Role     string            `json:"role"`
	Repeats  bool              `json:"repeats"`
	Cause    string            `json:"cause"`
	Context  string            `json:"context"`
	Now      float64           `json:"now"`
	UnixTime float64           `json:"unix_time"`
	Choices  []uint32          `json:"choices"`
	TaskID   string            `json:"task_id"`
	Attempt  int               `json:"attempt"`
	Check    int               `json:"check"`
	World    map[string][]item `json:"world"`
	Caller   int               `json:"caller"`
	Round    int               `json:"round"`
}

type reply struct {
	ID uint64 `json:"id"`
	effects
	Result    string    `json:"result,omitempty"`
	Refusal   *Refused  `json:"refusal,omitempty"`
	NotYet    *string   `json:"not_yet,omitempty"`
	Invalid   string    `json:"invalid,omitempty"`
	Error     string    `json:"error,omitempty"`
	Traceback string    `json:"traceback,omitempty"`
	Log       []logLine `json:"log,omitempty"`
	UsedTime  bool      `json:"used_time,omitempty"`
	Choices   []uint32  `json:"choices,omitempty"`
	Holds     bool      `json:"holds,omitempty"`
	GoalHolds bool      `json:"goal_holds,omitempty"`
	Read      []string  `json:"read,omitempty"`
	Calls     []item    `json:"calls,omitempty"`
}

type effects struct {
	State   string       `json:"state,omitempty"`
	Deletes bool         `json:"deletes,omitempty"`
	Sends   []item       `json:"sends,omitempty"`
	Timers  []item       `json:"timers,omitempty"`
	Tasks   []*taskStart `json:"tasks,omitempty"`
}

type taskStart struct {
	Name      string        `json:"name"`
	Arguments string        `json:"arguments"`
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
	go exitOnHangup()
	go w.serve()
	select {}
}

// exitOnHangup ends the process even if a handler hangs. Without it, the next read still would.
func exitOnHangup() {
	epoll, err := syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	if err == nil {
		hangup := syscall.EpollEvent{Events: syscall.EPOLLHUP}
		err = syscall.EpollCtl(epoll, syscall.EPOLL_CTL_ADD, socketFD, &hangup)
	}
	for err == nil || errors.Is(err, syscall.EINTR) {
		if _, err = syscall.EpollWait(epoll, make([]syscall.EpollEvent, 1), -1); err == nil {
			os.Exit(0)
		}
	}
}

type worker struct {
	*program
	invalid error // why there is no program
	socket  *os.File
	lines   *bufio.Reader
}

// serve replies to requests until the process exits.
func (w *worker) serve() {
	defer func() { go w.serve() }() // A handler may end this goroutine with runtime.Goexit.
	for {
		req := new(request)
		line, err := w.lines.ReadBytes('\n')
		if err == nil {
			err = json.Unmarshal(line, req)
		}
		switch {
		case errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET):
			os.Exit(0)
		case err != nil:
			fmt.Fprintln(os.Stderr, "error: cannot read a request:", err)
			os.Exit(1)
		case w.invalid != nil:
			w.send(&reply{ID: req.ID, Error: w.invalid.Error()})
		case req.Type == "hello":
			if req.Role == "handlers" {
				time.Local = handlerZone
			}
			w.write(req.ID, w.hello(req.ID))
		case req.Type == "task":
			go w.answer(req, w.send)
		case req.Repeats:
			w.repeat(req)
		default:
			w.answer(req, w.send)
		}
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
	w.answer(req, func(rep *reply) {
		time.Local = handlerZone
		if rep.Error != "" && rep.Traceback == "" {
			w.answer(req, w.send) // JSON cannot hold a large offset, and that error would mislead.
		} else {
			w.send(rep)
		}
	})
}

func (w *worker) send(rep *reply) { w.write(rep.ID, rep) }

// write may run concurrently, because an os.File completes one Write before it starts the next.
func (w *worker) write(id uint64, message any) {
	var line encoder
	if err := line.marshal(message); err != nil || line.Len() >= lineBytesMax {
		w.send(&reply{ID: id, Error: "the reply cannot be encoded within 64 MiB"})
		return
	}
	_, _ = w.socket.Write(append(line.Bytes(), '\n')) // If Ovid is gone, the next read says so.
}

func (p *program) hello(id uint64) object {
	var hash uint32
	if executable, err := os.ReadFile("/proc/self/exe"); err == nil {
		hash = crc32.ChecksumIEEE(executable)
	}
	checks := []object{}
	for _, c := range p.Checks {
		checks = append(checks,
			object{"name": c.name, "kind": c.kind, "further_calls": c.furtherCalls})
	}
	return object{"id": id, "protocol": protocol, "code_version": p.Version, "code_hash": hash,
		"types": p.describedTypes, "tasks": p.describedTasks, "checks": checks,
		"workload": p.Workload != nil, "pipelining": true, "decodes_arguments": true}
}

// answer calls send once, even after a panic or runtime.Goexit, which become the reply's error.
func (p *program) answer(req *request, send func(*reply)) {
	rep, returned := &reply{ID: req.ID}, false
	defer func() {
		if value := recover(); !returned {
			if value == nil {
				value = "nil, or a call of runtime.Goexit"
			}
			rep.Error, rep.Traceback = fmt.Sprint("panic: ", value), traceback()
		}
		send(rep)
	}()
	var refusal Refused
	switch err := p.dispatch(req, rep); {
	case errors.As(err, &refusal):
		rep.Refusal = &refusal
	case errors.As(err, new(invalidCall)):
		rep.Invalid = err.Error()
	case err != nil:
		rep.Error = orDefault(err.Error(), "an error without a message")
	}
	returned = true
}

func (p *program) dispatch(req *request, rep *reply) (err error) {
	switch req.Type {
	case "handle":
		err = p.handle(req, rep)
	case "decode":
		_, err = p.load(req.item)
	case "decode_arguments":
		if problem := p.checkArguments(req); problem != nil {
			rep.Error = problem.Error()
		}
	case "task", "fake":
		err = p.runTask(req, rep)
	case "check":
		err = p.Checks[req.Check].run(&World{p, req.World, &rep.Read}, rep)
	case "workload":
		caller := Caller{ID: req.Caller, Round: req.Round, Rand: p.newRand(req, rep), program: p}
		p.Workload(&caller)
		rep.Calls = caller.calls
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

// traceback describes the stack of a panic. Unlike debug.Stack, it is equal in every process.
func traceback() string {
	var lines []string
	stack := make([]uintptr, 64)
	frames := runtime.CallersFrames(stack[:runtime.Callers(3, stack)])
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		if frame.Function == "reflect.Value.call" {
			break // The remaining frames are this package's.
		}
		if !strings.HasPrefix(frame.Function, "runtime.") {
			lines = append(lines, fmt.Sprintf("%s at %s:%d", frame.Function, frame.File, frame.Line))
		}
	}
	return strings.Join(lines, "\n")
}
