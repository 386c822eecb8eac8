package ovid

// This file has what a back end uses to call an application.

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"
)

// ClientOptions are the optional arguments of [Connect].
type ClientOptions struct {
	// Token is the content of the gateway's password_file. White space around it is ignored.
	Token string

	// TLS configures the connections to https addresses. If it is nil, the system's roots apply. If
	// it is set, all addresses must be https.
	TLS *tls.Config
}

// A Client calls one application through its HTTP gateways, with [Invoke], [Request], [Query],
// [Stream], [StartWorkflow], [StartAndWait] and [SignalWorkflow]. It retries at other gateways
// until its timeout has passed or the call's context ends. It is safe for concurrent use, and reuses
// connections.
//
// The error of a call is a [Refused], [ErrNotYet] or a *[CallError].
//
// A client reads at most 16 MiB of a reply or of one result in a stream, and treats a larger reply
// as a lost one. It ignores the fields of a result that your struct lacks. Never use a client in a
// handler, which must not block.
type Client struct {
	gateways       *gateways // shared with the clients that the With methods return
	idempotencyKey *string
	timeout, wait  time.Duration
	traceparent    string
}

// Connect returns a client for the gateways at these addresses. An address is http://host:port or
// https://host:port, with an optional path; host:port means http. Connect only checks its
// arguments, and the first call opens a connection. The options may be nil.
func Connect(addresses []string, options *ClientOptions) (*Client, error) {
	g, err := newGateways(addresses, *orDefault(options, new(ClientOptions)))
	if err != nil {
		return nil, err
	}
	return &Client{gateways: g, timeout: 10 * time.Second}, nil
}

// WithIdempotencyKey returns a client whose calls of methods have this key, instead of a random
// one. The key has 1 to 255 bytes. It must have no control characters. Use the returned client for
// one call and its repetitions: the same key with another method or other arguments at that entity
// gives [ErrInvalidCall].
func (c *Client) WithIdempotencyKey(key string) *Client {
	changed := *c
	changed.idempotencyKey = &key
	return &changed
}

// WithTimeout returns a client that gives each call so much time, for all attempts together. The
// default is 10 s. The maximum is an hour, for which idempotency keys are kept. A context with a
// later deadline does not extend the timeout.
func (c *Client) WithTimeout(timeout time.Duration) *Client {
	changed := *c
	changed.timeout = timeout
	return &changed
}

// WithWait returns a client whose queries wait so long for a result, before they return
// [ErrNotYet]. [StartAndWait] waits as long. The wait adds to the timeout, and may be [NoTimeout].
// Methods and streams ignore it.
func (c *Client) WithWait(wait time.Duration) *Client {
	changed := *c
	changed.wait = wait
	return &changed
}

// WithTraceparent returns a client whose calls have this W3C header. It passes to the work that a
// call causes, and tasks read it with [Traceparent]. An invalid one is ignored.
func (c *Client) WithTraceparent(header string) *Client {
	changed := *c
	changed.traceparent = strings.TrimSpace(header)
	breaksRequest := func(r rune) bool { return r <= ' ' || r > '~' }
	if len(header) > traceparentBytesMax || strings.IndexFunc(changed.traceparent, breaksRequest) >= 0 {
		changed.traceparent = ""
	}
	return &changed
}

// Close ends the calls and streams of this client, and closes its connections. It also closes the
// clients that share them through the With methods.
func (c *Client) Close() { c.gateways.close() }

// A [CallError] is exactly one of these, for [errors.Is].
var (
	// ErrInvalidCall means that the method, the arguments, an option or the token is wrong. The call
	// has changed nothing.
	ErrInvalidCall = newError("ErrInvalidCall", "invalid call")
	// ErrHandlerFailed means that the handler has returned an error other than a [Refused], or has
	// panicked or hung. The call has changed nothing.
	ErrHandlerFailed = newError("ErrHandlerFailed", "the handler failed")
	// ErrNotExecuted means that no attempt can have been executed. If the call has repeated an
	// earlier one, that one may still have been executed.
	ErrNotExecuted = newError("ErrNotExecuted", "not executed")
	// ErrOutcomeUnknown means that the call may have been executed, or may still be. Repeat it with
	// the error's IdempotencyKey to find out. A query never has this error.
	ErrOutcomeUnknown = newError("ErrOutcomeUnknown", "outcome unknown")
	// ErrBadResult means that the call has succeeded, but its result does not fit the result's type.
	ErrBadResult = newError("ErrBadResult", "the call has succeeded, but its result cannot be decoded")
)

// A CallError says why a [Client] has neither a result nor a refusal. If the call's context has
// ended, [errors.Is] also finds the context's error. The Kind is then [ErrNotExecuted] or
// [ErrOutcomeUnknown], because a cancellation does not take back a request that was sent.
type CallError struct {
	Call           string // such as "Account/alice/deposit"
	Kind           error  // [ErrInvalidCall], or another error of its group; test it with [errors.Is]
	IdempotencyKey string // the key of all attempts; empty for a query
	Err            error  // the cause
}

// Error returns the call, the kind and the cause.
func (e *CallError) Error() string {
	if e.Is(ErrOutcomeUnknown) {
		return fmt.Sprintf("%s: %v (idempotency key %q): %v", e.Call, e.Kind, e.IdempotencyKey, e.Err)
	}
	return fmt.Sprintf("%s: %v: %v", e.Call, e.Kind, e.Err)
}

// Is returns whether the target is the error's Kind.
func (e *CallError) Is(target error) bool { return errors.Is(e.Kind, target) }

// Unwrap returns the cause.
func (e *CallError) Unwrap() error { return e.Err }

// Invoke calls a public method without a result. The method is executed at most once:
//
//	err := ovid.Invoke(ctx, bank, (*Account).Deposit, "alice", DepositArgs{Cents: 500})
func Invoke[E, A any](ctx context.Context, c *Client, method func(*E, *Context, A) error,
	key string, args A) error {
	_, err := resultOf[None](ctx, c, typedCall(method, key, args))
	return err
}

// Request is like [Invoke], for a public method with a result, such as [Workflow.Cancel].
func Request[E, A, R any](ctx context.Context, c *Client, method func(*E, *Context, A) (R, error),
	key string, args A) (R, error) {
	return resultOf[R](ctx, c, typedCall(method, key, args))
}

// Query reads a query, such as [Workflow.Result]. With [Client.WithWait], it waits for a result.
//
// The arguments travel in the URL, which may have 16 KiB together with the headers. The compiler
// also accepts a handler that is not a query; that call returns [ErrInvalidCall].
func Query[E, A, R any](ctx context.Context, c *Client, query func(*E, *Context, A) (R, error),
	key string, args A) (R, error) {
	return resultOf[R](ctx, c, typedCall(query, key, args).asQuery())
}

// Stream opens a stream of a query's results, which lasts until the context ends or it is closed.
// [ResultStream.Next] returns the results, and any error.
func Stream[E, A, R any](ctx context.Context, c *Client, query func(*E, *Context, A) (R, error),
	key string, args A) *ResultStream[R] {
	return openStream[R](ctx, c, typedCall(query, key, args).asQuery())
}

// StartWorkflow starts the workflow with this key, and does not wait for its end. The error is a
// [Refused] if the key is in use.
func StartWorkflow[E, A, R any](ctx context.Context, c *Client,
	function func(*E, *WorkflowContext, A) (R, error), key string, args A) error {
	_, err := resultOf[None](ctx, c, typedCall(function, key, args))
	return err
}

// StartAndWait starts a workflow, and waits for its end for as long as [Client.WithWait] says. It
// returns only the errors of the start, as [StartWorkflow] does. If the error is nil, the workflow
// has started:
//
//	trip, err := ovid.StartAndWait(ctx, bank.WithWait(time.Minute), (*Trip).Book, "17", route)
//
// The client needs a wait above 0. If the context ends after the start has been confirmed, the
// status is open.
func StartAndWait[E, A, R any](ctx context.Context, c *Client,
	function func(*E, *WorkflowContext, A) (R, error), key string, args A) (WorkflowStatus[R], error) {
	return statusOf[R](ctx, c, typedCall(function, key, args))
}

// A WorkflowStatus describes a workflow that [StartAndWait] has started. It never changes; to go on
// waiting, pass the workflow's Result to [Query].
type WorkflowStatus[R any] struct {
	result R
	err    error
	isOpen bool
}

// IsOpen returns whether the wait has ended before the client got the result or the refusal.
// It is false if the start has failed.
func (s WorkflowStatus[R]) IsOpen() bool { return s.isOpen }

// Result returns the workflow's result or its [Refused], and makes no request. While the workflow
// is open, the error is [ErrNotYet], or else the one that has kept the client from reading.
func (s WorkflowStatus[R]) Result() (R, error) { return s.result, s.err }

// SignalWorkflow sends a signal to the workflow with this key. It returns false if the workflow
// has finished. The signal must be listed in Public. True does not mean that the function will
// receive it.
func SignalWorkflow[E, A, V any](ctx context.Context, c *Client,
	signal func(*E, *SignalContext, A) (V, error), key string, args A) (bool, error) {
	return resultOf[bool](ctx, c, typedCall(signal, key, args))
}

// Args are the arguments of a call by name, by the names of the parameters. They may be nil.
type Args map[string]any

// RequestByName is like [Request], but needs none of the application's code:
//
//	args := ovid.Args{"cents": 500}
//	_, err := ovid.RequestByName[any](ctx, bank, "Account", "alice", "deposit", args)
//
// If R is or contains an interface, the result is decoded by encoding/json, with a json.Number for
// each number. A method without a result returns null, which fits any, [None], a pointer, a slice
// or a map. With a type such as int, the error is [ErrBadResult].
func RequestByName[R any](ctx context.Context, c *Client, entityType, key, method string,
	args Args) (R, error) {
	return resultOf[R](ctx, c, namedCall(entityType, key, method, args))
}

// QueryByName is like [Query], with the arguments and the result of [RequestByName]. A nil argument
// is left out, so its parameter has its default. A string is sent without quotes, so a parameter
// that also takes numbers gets "12" as a number.
func QueryByName[R any](ctx context.Context, c *Client, entityType, key, query string,
	args Args) (R, error) {
	return resultOf[R](ctx, c, namedCall(entityType, key, query, args).asQuery())
}

// StreamByName is like [Stream], with the arguments and the results of [QueryByName].
func StreamByName[R any](ctx context.Context, c *Client, entityType, key, query string,
	args Args) *ResultStream[R] {
	return openStream[R](ctx, c, namedCall(entityType, key, query, args).asQuery())
}

// StartAndWaitByName is like [StartAndWait], with the arguments and the result of [RequestByName].
func StartAndWaitByName[R any](ctx context.Context, c *Client, workflowType, key, function string,
	args Args) (WorkflowStatus[R], error) {
	return statusOf[R](ctx, c, namedCall(workflowType, key, function, args))
}

func statusOf[R any](ctx context.Context, c *Client,
	start remoteCall) (status WorkflowStatus[R], _ error) {
	began := time.Now()
	if start.waitsForEnd = true; c != nil && c.wait == 0 {
		start.mistake = errors.New("StartAndWait needs a time to wait; use Client.WithWait")
	}
	x, err := c.begin(ctx, start)
	if err != nil {
		return WorkflowStatus[R]{err: err}, err
	}
	defer x.cancel()
	text, err := x.complete()
	if err != nil {
		return WorkflowStatus[R]{err: err}, err
	}
	var reply struct {
		Status, Reason string
		Result         json.RawMessage
	}
	switch isDecoded := json.Unmarshal([]byte(text), &reply) == nil; {
	case isDecoded && reply.Status == "completed":
		status.result, status.err = decodedResult[R](x, string(reply.Result))
	case isDecoded && reply.Status == "refused":
		status.err = Refused(reply.Reason)
	default:
		query := namedCall(start.entityType, start.key, "result", nil).asQuery()
		status.result, status.err = resultOf[R](ctx, c.WithWait(longer(0, x.wait-time.Since(began))),
			query)
		status.isOpen = status.err != nil && !IsRefused(status.err) &&
			!errors.Is(status.err, ErrBadResult)
	}
	return status, nil
}

func resultOf[R any](ctx context.Context, c *Client, call remoteCall) (result R, err error) {
	x, err := c.begin(ctx, call)
	if err != nil {
		return result, err
	}
	defer x.cancel()
	text, err := x.complete()
	if err != nil {
		return result, err
	}
	return decodedResult[R](x, text)
}
