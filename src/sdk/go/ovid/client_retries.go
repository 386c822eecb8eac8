package ovid

// This file decides when and where a client makes its next attempt. The clients of all languages
// have this policy.

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

const (
	patience        = 2 * time.Second  // for the reply of a box that may be frozen
	waitSliceMax    = 10 * time.Second // After each slice of a wait, the box shows that it is alive.
	firstPause      = 50 * time.Millisecond
	pauseMax        = time.Second
	lastAttemptTime = 200 * time.Millisecond // One with less would only make the outcome unknown.
	openAttemptsMax = 4                      // unless there are more addresses

	retriesMax     = 10
	retriesPerCall = 0.2
	probeInterval  = time.Second
)

// A retryBudget limits the retries of one client, so that they cannot prolong an
// overload. It is safe for concurrent use.
type retryBudget struct {
	mutex   sync.Mutex
	spent   float64
	probeAt time.Time
}

func (b *retryBudget) refund(retries float64) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.spent -= retries; b.spent < 0 {
		b.spent = 0
	}
}

func (b *retryBudget) isEmpty() bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.spent+1 > retriesMax
}

func (b *retryBudget) take() bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.spent+1 > retriesMax {
		return false
	}
	b.spent++
	return true
}

// takeProbe lets one rejected call a second be retried for free, to notice an outage's end.
func (b *retryBudget) takeProbe(now time.Time) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if now.Before(b.probeAt) {
		return false
	}
	b.probeAt = now.Add(probeInterval)
	return true
}

// An attempt is one request to one address.
type attempt struct {
	address    int
	began, end time.Time     // It is cut off at its end.
	slice      time.Duration // The gateway may hold it for so long.
	isPaid     bool          // It has taken a retry from the budget.
	isProbe    bool          // It repeats a rejected call for free.
	isSent     atomic.Bool
	cancel     context.CancelFunc
}

// A schedule has the attempts of one call. A frozen box looks like a slow handler, so a silent
// attempt stays open while the next one is made, and the first answer counts.
type schedule struct {
	*gateways
	timeout           time.Duration
	holdEnd, deadline time.Time // Until holdEnd, a gateway may hold the request.

	due        time.Time // of the next attempt; zero if none is planned
	open       []*attempt
	address    int   // The search for the next address begins here.
	failed     []int // These addresses have failed since the last pause.
	pause      time.Duration
	retryAt    time.Time     // Retry-After forbids retrying a failed address before this time.
	needed     time.Duration // A new attempt needs this much time to get a definite reply.
	isRejected bool          // A server has replied to the attempt that has failed last.
}

func newSchedule(g *gateways, timeout time.Duration, holdEnd, deadline time.Time) *schedule {
	g.budget.refund(retriesPerCall)
	return &schedule{gateways: g, timeout: timeout, holdEnd: holdEnd, deadline: deadline,
		due: time.Now(), address: int(g.current.Load()), pause: firstPause,
		needed: shorter(lastAttemptTime, timeout/4)}
}

func (s *schedule) lastStart() time.Time { return s.deadline.Add(-s.needed) }

// nextAddress asks an address again if all are silent, since a proxy may choose another box.
func (s *schedule) nextAddress() (address int, ok bool) {
	var busy []int
	for _, each := range s.open {
		busy = append(busy, each.address)
	}
	for offset := range s.urls {
		if address = (s.address + offset) % len(s.urls); !contains(busy, address) {
			return address, true
		}
	}
	return s.address % len(s.urls), len(s.open) < openAttemptsMax
}

// start returns the attempt that is due, or nil if that has to wait.
func (s *schedule) start(now time.Time) *attempt {
	for _, silent := range s.open {
		s.leave(silent.address)
	}
	s.due = time.Time{}
	address, ok := s.nextAddress()
	if !ok {
		return nil
	}
	if contains(s.failed, address) && now.Before(s.retryAt) {
		s.backOff(now, s.retryAt)
		return nil
	}
	isPaid := len(s.open) > 0
	if s.isRejected {
		isPaid = !s.budget.takeProbe(now)
	}
	if isPaid && !s.budget.take() {
		s.backOff(now, now)
		return nil
	}
	isProbe := s.isRejected && !isPaid
	slice := longer(0, shorter(s.holdEnd.Sub(now), waitSliceMax))
	// A held attempt would keep its retry from the other calls that wait for the budget.
	if isPaid || isProbe && s.budget.isEmpty() {
		slice = 0
	}
	next := &attempt{address: address, began: now, slice: slice, isPaid: isPaid,
		isProbe: isProbe, end: now.Add(shorter(s.deadline.Sub(now), slice+s.timeout))}
	s.open, s.address, s.isRejected = append(s.open, next), address+1, false
	silence := shorter(patience, s.timeout/2)
	if due := now.Add(slice + between(silence, silence*5/4)); due.Before(s.lastStart()) {
		s.due = due
	}
	return next
}

func (s *schedule) backOff(now, earliest time.Time) {
	pause, rest := between(s.pause/2, s.pause), longer(0, earliest.Sub(now))
	s.pause, s.due = shorter(2*s.pause, pauseMax), time.Time{}
	if left := s.lastStart().Sub(now); rest < left {
		s.due = now.Add(longer(rest, shorter(pause, left)))
	}
}

func (s *schedule) remove(ended *attempt) {
	for i, each := range s.open {
		if each == ended {
			s.open = append(s.open[:i], s.open[i+1:]...)
			return
		}
	}
}

func (s *schedule) noteAnswer(winner *attempt) {
	for _, each := range s.open {
		// These retries have bypassed a failure, so they have added no load.
		if winner.isPaid && each.isPaid {
			s.budget.refund(1)
		}
	}
	// The outage is over, and the waiting calls need a retry that they can pass on.
	if winner.isProbe {
		s.budget.refund(1)
	}
	s.remove(winner)
	s.current.Store(int64(winner.address))
}

// noteFailure plans the next attempt. The reply is nil if the attempt has got none.
func (s *schedule) noteFailure(ended *attempt, reply *problem, now time.Time) {
	s.remove(ended)
	s.leave(ended.address)
	s.failed = append(s.failed, ended.address)
	s.isRejected = reply != nil && !reply.suggestsWrongAddress()
	if ended.isPaid && !ended.isSent.Load() {
		s.budget.refund(1)
	}
	if reply != nil && reply.retryAfter > 0 {
		rest := between(reply.retryAfter, reply.retryAfter*3/2)
		s.retryAt = now.Add(longer(rest, s.retryAt.Sub(now)))
	}
	if reply != nil && !reply.leavesDoubt() {
		// A box that was slow to say "not executed" will be as slow again.
		s.needed = longer(s.needed, (now.Sub(ended.began)-ended.slice)*5/4)
	}
	switch address, _ := s.nextAddress(); {
	case !now.Before(s.lastStart()):
		s.due = time.Time{}
	case contains(s.failed, address):
		s.backOff(now, s.retryAt)
		if s.retryAt.IsZero() { // After a Retry-After, each further attempt follows a pause.
			s.failed = nil
		}
	default:
		s.due = now
	}
}

// between returns a random duration, so that calls do not repeat in step.
func between(least, most time.Duration) time.Duration {
	return least + time.Duration(randomBelow(int64(most-least)+1))
}

func longer(a, b time.Duration) time.Duration {
	if a > b {
		return a
	}
	return b
}

func shorter(a, b time.Duration) time.Duration {
	if a < b {
		return a
	}
	return b
}
