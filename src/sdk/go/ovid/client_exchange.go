package ovid

// This file makes the attempts of a client's call, and tells what they say of its outcome.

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
	"time"
	"unicode"
)

const (
	firstPollPause = 5 * time.Millisecond // follows a "not yet" that has come early
	pollPauseMax   = 200 * time.Millisecond
	heldStartMax   = time.Second // A held request hides a frozen box.

	timeoutMax             = time.Hour // A box forgets an idempotency key after that.
	idempotencyKeyBytesMax = 255
	traceparentBytesMax    = 512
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

	inDoubt bool // whether an attempt that has ended may have been executed
	outage
}

// An outage has what went wrong since a gateway last served an exchange.
type outage struct {
	last           error // why the latest attempt has failed
	reason         error // the latest of Ovid's problems, or else the latest other reply
	hasOwnReason   bool  // whether reason is one of Ovid's problems
	wrongAddresses []int // see problem.suggestsWrongAddress
}

// An answer is how an attempt has ended.
type answer struct {
	*attempt
	text   string       // the JSON of a result
	events *eventReader // has the rest of a stream
	err    error        // a *problem, or the error of a connection
}

// A requester makes one attempt, in a goroutine of its own.
type requester func(context.Context, *attempt) answer

// begin checks a call. Unless it returns an error, the caller must cancel the exchange in the end.
func (c *Client) begin(ctx context.Context, call remoteCall) (*exchange, error) {
	if c == nil || c.gateways == nil {
		panic("a Client must come from ovid.Connect")
	}
	x := &exchange{Client: *c, call: call}
	for _, mistake := range []error{call.mistake, c.checkOptions()} {
		if mistake != nil {
			return nil, x.errorOfKind(ErrInvalidCall, mistake)
		}
	}
	x.wait = shorter(c.wait, waitMax)
	if !call.isQuery {
		x.key = c.nextKey()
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

// complete returns the JSON of a result, or an error for the caller.
func (x *exchange) complete() (string, error) {
	waitEnd := time.Now()
	if x.call.isQuery {
		waitEnd = waitEnd.Add(x.wait)
	}
	deadline := waitEnd.Add(x.timeout)
	// The requests have no wait until the first "not yet", so that a frozen box is noticed early.
	holdEnd := time.Now()
	if x.call.waitsForEnd {
		holdEnd = holdEnd.Add(shorter(x.wait, heldStartMax))
		deadline = holdEnd.Add(x.timeout)
	}
	for pause := firstPollPause; ; pause = shorter(2*pause, pollPauseMax) {
		began := time.Now()
		got, err := x.settle(holdEnd, deadline, x.fetch)
		if err == nil {
			got.cancel()
		}
		// A read from before the end of the wait may have missed a result.
		if err != ErrNotYet || !began.Before(waitEnd) || !time.Now().Before(deadline) {
			return got.text, err
		}
		holdEnd = waitEnd
		x.sleep(shorter(pause-time.Since(began), time.Until(waitEnd)))
	}
}

// settle makes attempts until one has an answer, which the caller must cancel in the end.
func (x *exchange) settle(holdEnd, deadline time.Time, request requester) (answer, error) {
	x.outage = outage{}
	s, answers := newSchedule(x.gateways, x.timeout, holdEnd, deadline), make(chan answer)
	got, isSettled := x.firstAnswer(s, answers, request)
	for _, each := range s.open {
		x.gateways.leave(each.address) // Its box may be frozen.
		each.cancel()
	}
	for range s.open {
		x.inDoubt = (<-answers).isSent.Load() || x.inDoubt
	}
	if !isSettled {
		return answer{}, x.errorAtEnd()
	}
	if p := (*problem)(nil); errors.As(got.err, &p) {
		got.cancel()
		return answer{}, x.errorOfProblem(p)
	}
	return got, nil
}

// firstAnswer returns a result, or a problem that no retry would change.
func (x *exchange) firstAnswer(s *schedule, answers chan answer,
	request requester) (_ answer, isSettled bool) {
	for x.interruption() == nil && !x.hasOnlyWrongAddresses() {
		var due <-chan time.Time
		timer := time.NewTimer(time.Until(s.due))
		if !s.due.IsZero() {
			due = timer.C
		} else if len(s.open) == 0 {
			break
		}
		select {
		case <-x.ctx.Done():
		case <-due:
			if next := s.start(time.Now()); next != nil {
				x.launch(next, answers, request)
			}
		case got := <-answers:
			var p *problem
			if got.err == nil || errors.As(got.err, &p) && !p.isTransient() {
				timer.Stop()
				s.noteAnswer(got.attempt)
				return got, true
			}
			got.cancel()
			s.noteFailure(got.attempt, p, time.Now())
			x.noteFailure(got, p)
		}
		timer.Stop()
	}
	return answer{}, false
}

func (x *exchange) launch(next *attempt, answers chan<- answer, request requester) {
	// The bytes of a request may leave as soon as it has a connection.
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { next.isSent.Store(true) }}
	ctx, cancel := context.WithCancel(httptrace.WithClientTrace(x.ctx, trace))
	next.cancel = cancel
	go func() {
		limit := time.AfterFunc(time.Until(next.end), cancel)
		got := request(ctx, next)
		if p := (*problem)(nil); !limit.Stop() && got.err != nil && !errors.As(got.err, &p) {
			got.err = errors.New("no reply within the timeout")
		}
		got.attempt = next
		answers <- got
	}()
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

func (x *exchange) fetch(ctx context.Context, at *attempt) answer {
	wait := ""
	if at.slice > 0 || x.call.waitsForEnd {
		roundedUp := (at.slice + time.Millisecond - 1).Truncate(time.Millisecond)
		wait = strconv.FormatFloat(roundedUp.Seconds(), 'f', -1, 64)
	}
	response, err := x.send(ctx, at.address, wait, "application/json")
	if err != nil {
		return answer{err: err}
	}
	defer response.Body.Close()
	if mediaTypeOf(response) != "application/json" {
		return answer{err: &problem{status: response.StatusCode}}
	}
	text, err := readReply(response)
	return answer{text: text, err: err}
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
	if x.traceparent != "" {
		request.Header.Set("Traceparent", x.traceparent)
	}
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
	p := parseProblem(response.StatusCode, text)
	p.retryAfter = retryAfterOf(response)
	return nil, p
}

// headerValueOf protects a key's own quotes and outer spaces, which the gateway would remove.
func headerValueOf(key string) string {
	if strings.Trim(key, `" `) != key {
		return `"` + key + `"`
	}
	return key
}

// noteFailure records what a failed attempt says about the call. Without a reply, p is nil.
func (x *exchange) noteFailure(got answer, p *problem) {
	if p == nil {
		x.inDoubt = x.inDoubt || got.isSent.Load()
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
	if p.suggestsWrongAddress() && !contains(x.wrongAddresses, got.address) {
		x.wrongAddresses = append(x.wrongAddresses, got.address)
	}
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
	case "not-yet":
		if x.call.isQuery {
			return ErrNotYet
		}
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
	if x.inDoubt && !x.call.isQuery {
		kind = ErrOutcomeUnknown
	}
	return x.errorOfKind(kind, cause)
}

func (x *exchange) errorOfKind(kind, cause error) error {
	return &CallError{Call: fmt.Sprintf("%s/%.100s/%s", x.call.entityType,
		pathSegment(x.call.key), x.call.method), Kind: kind, IdempotencyKey: x.key, Err: cause}
}
