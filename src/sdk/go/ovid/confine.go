package ovid

import (
	"runtime"
	"syscall"
	"unsafe"
)

// confine makes the kernel end this process with SIGSYS if any thread opens a socket or starts a
// process. Go has no hook that sees these. It is for a worker that only tests use, and does nothing
// on other architectures, or without seccomp.
func confine() {
	calls, ok := map[string]struct{ arch, seccomp, socket, clone uint32 }{
		"amd64": {0xc000003e, 317, 41, 56},
		"arm64": {0xc00000b7, 277, 198, 220},
	}[runtime.GOARCH]
	if !ok {
		return
	}
	const (
		load    = syscall.BPF_LD | syscall.BPF_W | syscall.BPF_ABS
		ifEqual = syscall.BPF_JMP | syscall.BPF_JEQ
		ifSet   = syscall.BPF_JMP | syscall.BPF_JSET

		numberAt, archAt, firstArgumentAt = 0, 4, 16 // in struct seccomp_data
		killProcess, allow                = 0x80000000, 0x7fff0000
		setNoNewPrivileges                = 38
		setFilter, onAllThreads           = 1, 1
	)
	// A jump skips Jt instructions if its condition holds, and otherwise Jf.
	filter := []syscall.SockFilter{
		{Code: load, K: archAt},
		{Code: ifEqual, K: calls.arch, Jf: 6},
		{Code: load, K: numberAt},
		{Code: ifEqual, K: calls.socket, Jt: 3},
		{Code: ifEqual, K: calls.clone, Jf: 3},
		{Code: load, K: firstArgumentAt},
		{Code: ifSet, K: syscall.CLONE_THREAD, Jt: 1},
		{Code: syscall.BPF_RET, K: killProcess},
		{Code: syscall.BPF_RET, K: allow},
	}
	program := syscall.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	runtime.LockOSThread() // The first setting belongs to a thread.
	defer runtime.UnlockOSThread()
	_, _, _ = syscall.RawSyscall(syscall.SYS_PRCTL, setNoNewPrivileges, 1, 0)
	_ = syscall.Setrlimit(syscall.RLIMIT_CORE, &syscall.Rlimit{})
	_, _, _ = syscall.RawSyscall(uintptr(calls.seccomp), setFilter, onAllThreads,
		uintptr(unsafe.Pointer(&program)))
}
