package ovid

import (
	"bufio"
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
	Cause    string            `json:"cause"`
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
	go exitOnHangup()
	if err := a.serve(os.NewFile(socketFD, "ovid")); err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		os.Exit(1)
	}
	os.Exit(0)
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

func (a *App) serve(socket *os.File) error {
	p, invalid := compile(a, time.Now().UnixNano()^int64(os.Getpid())<<32)
	for lines := bufio.NewReaderSize(socket, 64<<10); ; {
		line, err := lines.ReadBytes('\n')
		if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
			return nil
		} else if err != nil {
			return err
		}
		req := new(request)
		if err := json.Unmarshal(line, req); err != nil {
			return fmt.Errorf("malformed request: %w", err)
		}
		switch {
		case invalid != nil:
			write(socket, req.ID, reply{ID: req.ID, Error: invalid.Error()})
		case req.Type == "hello":
			write(socket, req.ID, p.hello(req.ID))
		case req.Type == "task":
			go func() { write(socket, req.ID, p.answer(req)) }()
		default:
			write(socket, req.ID, p.answer(req))
		}
	}
}

// write may run concurrently, because an os.File completes one Write before it starts the next.
func write(socket *os.File, id uint64, message any) {
	var line encoder
	if err := line.marshal(message); err != nil || line.Len() >= lineBytesMax {
		write(socket, id, reply{ID: id, Error: "the reply cannot be encoded within 64 MiB"})
		return
	}
	_, _ = socket.Write(append(line.Bytes(), '\n')) // If Ovid is gone, the next read says so.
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
		"workload": p.Workload != nil}
}

// answer turns an error or a panic into the reply's outcome.
func (p *program) answer(req *request) (rep *reply) {
	rep = &reply{ID: req.ID}
	returned := false
	defer func() {
		if value := recover(); !returned {
			rep.Error, rep.Traceback = fmt.Sprint("panic: ", value), traceback()
		}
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
	return rep
}

func (p *program) dispatch(req *request, rep *reply) (err error) {
	switch req.Type {
	case "handle":
		err = p.handle(req, rep)
	case "decode":
		_, err = p.load(req.item)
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
