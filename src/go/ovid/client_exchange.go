package ovid

// This file has the attempts of a client's call: their limits, their retries and their outcome.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"unicode"
)

const (
	firstPatience = 2 * time.Second  // for the reply of a box that may be frozen
	waitSliceMax  = 10 * time.Second // After each slice of a wait, the box shows that it is alive.
	silenceMax    = 15 * time.Second // A gateway writes to a stream every 5 s.
	firstPause    = 50 * time.Millisecond
	pauseMax      = time.Second

	timeoutMax             = time.Hour // A box forgets an idempotency key after that.
	idempotencyKeyBytesMax = 255
	waitMax                = 100 * 365 * 24 * time.Hour // A timeout can be added without an overflow.
)

var errClientClosed = errors.New("the client is closed")

// An exchange is one call or stream, with all its attempts. Only the goroutine that begins them
// uses the second group of fields.
type exchange struct {
	Client
	call   remoteCall
	key    string          // the idempotency key, which a query lacks
	ctx    context.Context // also ends when the client is closed
	cancel context.CancelFunc
	late   chan answer // has the answers of attempts that have outlasted their limit

	address  int           // the index for the next attempt
	patience time.Duration // doubles after each attempt that has outlasted it
	open     []int         // the address of each attempt whose answer is still to be taken from late
	inDoubt  bool          // whether an attempt that has ended may have been executed
	outage
}

// An outage has what went wrong since a gateway last served an exchange.
type outage struct {
	failures       int
	last           error         // why the latest attempt has failed
	reason         error         // the latest of Ovid's problems, or else the latest other reply
	hasOwnReason   bool          // whether reason is one of Ovid's problems
	attemptTime    time.Duration // A new attempt needs this much time to get a definite reply.
	wrongAddresses []int         // see problem.suggestsWrongAddress
}

// An answer is how an attempt has ended.
type answer struct {
	text    string // the JSON of a result
	err     error  // a *problem, or the error of a connection
	address int
	wasSent bool
	took    time.Duration // without the time for which the gateway was asked to wait
}

// settles returns whether the answer is a result, or a problem that no retry would change.
func (a answer) settles() bool {
	var p *problem
	return a.err == nil || errors.As(a.err, &p) && !p.isTransient()
}

// begin checks a call. Unless it returns an error, the caller must cancel the exchange in the end.
func (c *Client) begin(ctx context.Context, call remoteCall) (*exchange, error) {
	if c == nil || c.gateways == nil {
		panic("a Client must come from ovid.Connect")
	}
	x := &exchange{Client: *c, call: call, address: int(c.gateways.current.Load()),
		late: make(chan answer, 1)}
	x.resetPatience()
	for _, mistake := range []error{call.mistake, c.checkOptions()} {
		if mistake != nil {
			return nil, x.errorOfKind(ErrInvalidCall, mistake)
		}
	}
	x.wait = shorter(c.wait, waitMax)
	if !call.isQuery {
		x.wait, x.key = 0, c.nextKey()
	}
	x.ctx, x.cancel = context.WithCancel(ctx)
	go func() {
		select {
		case <-c.gateways.lifetime.Done():
			x.cancel()
		case <-x.ctx.Done():
		}
	}()
	return x, nil
}

func (c *Client) checkOptions() error {
	switch key := c.idempotencyKey; {
	case c.timeout <= 0 || c.timeout > timeoutMax:
		return fmt.Errorf("the timeout is %v; expected more than 0, and at most an hour", c.timeout)
	case c.wait < 0:
		return fmt.Errorf("the wait is %v; expected 0 or more", c.wait)
	case key != nil && (*key == "" || len(*key) > idempotencyKeyBytesMax ||
		strings.IndexFunc(*key, unicode.IsControl) >= 0):
		return fmt.Errorf("invalid idempotency key %.40q; expected 1 to %d bytes without control "+
			"characters", *key, idempotencyKeyBytesMax)
	}
	return nil
}

func (c *Client) nextKey() string {
	if c.idempotencyKey != nil {
		return *c.idempotencyKey
	}
	var random [16]byte
	must(rand.Read(random[:]))
	return fmt.Sprintf("%x", random)
}

// complete makes attempts until it has the JSON of a result, or an error for the caller.
func (x *exchange) complete() (string, error) {
	waitEnd := time.Now().Add(x.wait)
	deadline := waitEnd.Add(x.timeout)
	// The requests have no wait until the first "not yet", so that a frozen box is noticed early.
	sliceMax := time.Duration(0)
	for {
		got, isSettled := x.awaitLate(time.Now())
		began := time.Now()
		slice := longer(0, shorter(waitEnd.Sub(began), sliceMax))
		if !isSettled && x.goesOn(deadline) {
			got = x.attempt(slice, x.limit(slice, deadline))
		} else if !isSettled {
			if got, isSettled = x.awaitLate(deadline); !isSettled {
				return "", x.errorAtEnd()
			}
		}
		var p *problem
		switch {
		case got.err == nil:
			return got.text, nil
		case !errors.As(got.err, &p) || p.isTransient():
			x.failOver(got, deadline)
		case p.name != "not-yet" || !x.call.isQuery:
			return "", x.errorOfProblem(p)
		case !time.Now().Before(waitEnd):
			return "", ErrNotYet
		default:
			x.address, x.outage, sliceMax = got.address, outage{}, waitSliceMax
			x.sleep(shorter(slice, pauseMax) - time.Since(began)) // in case the reply came early
		}
	}
}

// goesOn returns whether another attempt may begin. An attempt that the timeout cuts off would turn
// a definite "not executed" into an unknown outcome.
func (x *exchange) goesOn(deadline time.Time) bool {
	return x.interruption() == nil && !x.hasOnlyWrongAddresses() &&
		(x.failures == 0 || time.Until(deadline) > x.attemptTime)
}

func (x *exchange) hasOnlyWrongAddresses() bool {
	return len(x.wrongAddresses) == len(x.gateways.urls)
}

// interruption returns why the caller has ended the exchange, or nil.
func (x *exchange) interruption() error {
	if x.gateways.lifetime.Err() != nil {
		return errClientClosed
	}
	return x.ctx.Err()
}

// limit returns the time after which the next address gets its turn. The attempt asks the gateway
// to wait for the slice.
func (x *exchange) limit(slice time.Duration, deadline time.Time) time.Duration {
	if len(x.gateways.urls) == 1 {
		return shorter(time.Until(deadline), slice+x.timeout)
	}
	return shorter(time.Until(deadline), slice+x.patience)
}

// attempt returns the answer of a new attempt, or a late one of an earlier attempt. A request that
// has no answer within the limit stays open, because a slow handler looks like a frozen box.
func (x *exchange) attempt(slice, limit time.Duration) answer {
	ctx, cancel := context.WithTimeout(x.ctx, shorter(x.wait, waitSliceMax)+x.timeout)
	// The bytes of a request may leave as soon as it has a connection.
	var isSent atomic.Bool
	traced := httptrace.WithClientTrace(ctx,
		&httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { isSent.Store(true) }})
	own := make(chan answer, 1)
	go func(address int, began time.Time) {
		defer cancel()
		text, err := x.fetch(traced, address, slice)
		if errors.Is(err, context.DeadlineExceeded) {
			err = errors.New("no reply within the timeout") // The caller's context may have time left.
		}
		own <- answer{text, err, address, isSent.Load(), time.Since(began) - slice}
	}(x.address, time.Now())
	timer := time.NewTimer(limit)
	defer timer.Stop()
	for {
		select {
		case got := <-own:
			return got
		case got := <-x.late:
			if x.takeLate(got) {
				cancel() // This attempt is abandoned without a reply.
				x.inDoubt = (<-own).wasSent || x.inDoubt
				x.gateways.leave(x.address)
				return got
			}
		case <-timer.C:
			if !isSent.Load() {
				cancel()
				got := <-own
				return answer{err: x.noteSilence(limit), address: x.address, wasSent: got.wasSent}
			}
			x.open = append(x.open, x.address)
			go x.passOnLate(own)
			return answer{err: x.noteSilence(limit), address: x.address}
		}
	}
}

func (x *exchange) passOnLate(pending <-chan answer) {
	select {
	case x.late <- <-pending:
	case <-x.ctx.Done():
	}
}

// takeLate returns whether the answer of an open attempt settles the call.
func (x *exchange) takeLate(got answer) bool {
	for i, address := range x.open {
		if address == got.address {
			x.open = append(x.open[:i], x.open[i+1:]...)
			break
		}
	}
	if !got.settles() {
		x.noteFailure(got)
	}
	return got.settles()
}

// awaitLate takes the answers of open attempts until one settles the call, or until the end.
func (x *exchange) awaitLate(end time.Time) (got answer, isSettled bool) {
	for len(x.open) > 0 && !isSettled &&
		(len(x.late) > 0 || x.ctx.Err() == nil && time.Now().Before(end)) {
		timer := time.NewTimer(time.Until(end))
		select {
		case got = <-x.late:
			isSettled = x.takeLate(got)
		case <-timer.C:
		case <-x.ctx.Done():
		}
		timer.Stop()
	}
	return got, isSettled
}

func (x *exchange) fetch(ctx context.Context, address int, slice time.Duration) (string, error) {
	wait := ""
	if slice > 0 {
		roundedUp := (slice + time.Millisecond - 1).Truncate(time.Millisecond)
		wait = strconv.FormatFloat(roundedUp.Seconds(), 'f', -1, 64)
	}
	response, err := x.send(ctx, address, wait, "application/json")
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if mediaTypeOf(response) != "application/json" {
		return "", &problem{status: response.StatusCode}
	}
	return readReply(response)
}

// send returns a response with the status 200, a *problem, or the error of the connection.
func (x *exchange) send(ctx context.Context, address int,
	wait, accept string) (*http.Response, error) {
	method, body := http.MethodGet, io.Reader(nil)
	if !x.call.isQuery {
		method, body = http.MethodPost, strings.NewReader(x.call.body())
	}
	// Connect has checked the address, and the target is escaped.
	request := must(http.NewRequestWithContext(ctx, method,
		x.gateways.urls[address]+x.call.target(wait), body))
	request.Header.Set("Accept", accept)
	x.gateways.authorize(request.Header)
	if !x.call.isQuery {
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("Idempotency-Key", headerValueOf(x.key))
		// If net/http could rewind the body, it would silently repeat a request with this header
		// after a lost reply. A 503 for the repetition would then hide the first attempt.
		request.GetBody = nil
	}
	response, err := x.gateways.transport.RoundTrip(request)
	if err != nil || response.StatusCode == http.StatusOK {
		return response, err
	}
	defer response.Body.Close()
	text, err := readReply(response)
	if err != nil {
		return nil, err
	}
	return nil, parseProblem(response.StatusCode, text)
}

// headerValueOf protects a key's own quotes and outer spaces, which the gateway would remove.
func headerValueOf(key string) string {
	if strings.Trim(key, `" `) != key {
		return `"` + key + `"`
	}
	return key
}

// resetPatience leaves half of a short timeout for another address.
func (x *exchange) resetPatience() { x.patience = shorter(firstPatience, x.timeout/2) }

func (x *exchange) noteSilence(limit time.Duration) error {
	x.patience = shorter(2*x.patience, x.timeout)
	return fmt.Errorf("no reply within %v", limit.Round(time.Millisecond))
}

// noteFailure records what an attempt without a result says about the call and about its address.
func (x *exchange) noteFailure(got answer) {
	var p *problem
	if !errors.As(got.err, &p) {
		x.inDoubt = x.inDoubt || got.wasSent
		if x.ctx.Err() == nil {
			x.last = fmt.Errorf("%s: %w", x.gateways.urls[got.address], got.err)
		}
		return
	}
	x.inDoubt = x.inDoubt || p.leavesDoubt()
	x.last = fmt.Errorf("%s: %w", x.gateways.urls[got.address], p)
	if p.name != "" || !x.hasOwnReason {
		x.reason, x.hasOwnReason = x.last, p.name != ""
	}
	if p.name == "not-executed" {
		// The margin is for the jitter of a quick reply.
		x.attemptTime = longer(x.attemptTime, got.took*5/4+shorter(firstPause, x.timeout/10))
	}
	if p.suggestsWrongAddress() && !contains(x.wrongAddresses, got.address) {
		x.wrongAddresses = append(x.wrongAddresses, got.address)
	}
}

// failOver moves to the next address, and pauses once all of them have failed. It also moves on if
// the caller has left, because an impatient caller would otherwise stay at a frozen box.
func (x *exchange) failOver(got answer, deadline time.Time) {
	x.noteFailure(got)
	x.address = x.gateways.leave(x.address)
	// An address that still owes a reply is skipped, unless all of them do.
	for i := 0; i < len(x.gateways.urls) && contains(x.open, x.address); i++ {
		x.address = x.gateways.leave(x.address)
	}
	if x.failures++; x.failures%len(x.gateways.urls) != 0 || !x.goesOn(deadline) {
		return
	}
	pause := firstPause
	for round := 1; round < x.failures/len(x.gateways.urls) && pause < pauseMax; round++ {
		pause = shorter(2*pause, pauseMax)
	}
	x.sleep(shorter(pause/2+time.Duration(randomBelow(int64(pause/2))), time.Until(deadline)))
}

func (x *exchange) sleep(d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-x.ctx.Done():
	}
}

// errorOfProblem returns the error for a problem that no retry can change.
func (x *exchange) errorOfProblem(p *problem) error {
	switch p.name {
	case "refused":
		return Refused(p.detail)
	case "handler-failed":
		return x.unsettled(ErrHandlerFailed, p)
	case "method-not-allowed":
		advice := "this is a query; use ovid.Query or ovid.QueryByName"
		if x.call.isQuery {
			advice = "this is not a query; use ovid.Invoke, ovid.Request or ovid.RequestByName"
		}
		return x.unsettled(ErrInvalidCall, errors.New(advice))
	}
	return x.unsettled(ErrInvalidCall, p)
}

// errorAtEnd returns the error of an exchange that cannot go on.
func (x *exchange) errorAtEnd() error {
	if x.hasOnlyWrongAddresses() {
		return x.unsettled(ErrInvalidCall, x.last)
	}
	history := x.last
	if x.reason != nil && x.reason != x.last {
		history = fmt.Errorf("%w; then %v", x.reason, x.last)
	}
	cause := x.interruption()
	if cause == nil {
		cause = fmt.Errorf("no success within the timeout of %v; %w", x.timeout, history)
	} else if history != nil {
		cause = fmt.Errorf("%w; before that, %v", cause, history)
	}
	return x.unsettled(ErrNotExecuted, cause)
}

// unsettled returns an error of this kind, unless an attempt may have changed the entity.
func (x *exchange) unsettled(kind, cause error) error {
	if (x.inDoubt || len(x.open) > 0) && !x.call.isQuery {
		kind = ErrOutcomeUnknown
	}
	return x.errorOfKind(kind, cause)
}

func (x *exchange) errorOfKind(kind, cause error) error {
	return &CallError{Call: fmt.Sprintf("%s/%.100s/%s", x.call.entityType,
		pathSegment(x.call.key), x.call.method), Kind: kind, IdempotencyKey: x.key, Err: cause}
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
