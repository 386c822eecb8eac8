// This program is Go's driver for clients_test.py, which describes its commands.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"time"

	"ovid"
)

// Counter has the signatures of python/counter.py, which the boxes run.
type Counter struct{}

type addArgs struct {
	Count int `json:"count"`
}

type totalArgs struct {
	Least int `json:"least"`
}

type echoArgs struct {
	Text  string   `json:"text"`
	Words []string `json:"words"`
}

func (*Counter) Add(*ovid.Context, addArgs) (int, error)        { return 0, nil }
func (*Counter) Total(*ovid.Context, totalArgs) (int, error)    { return 0, nil }
func (*Counter) Echo(*ovid.Context, echoArgs) ([]string, error) { return nil, nil }

// Nap has the signature of that workflow in python/counter.py.
type Nap struct{}

type takeArgs struct {
	Seconds int `json:"seconds"`
}

func (*Nap) Take(*ovid.WorkflowContext, takeArgs) (int, error) { return 0, nil }

type command struct {
	Count                  int
	Op, Token, Method, Key string
	Addresses              []string
	Arguments              json.RawMessage
	IdempotencyKey         *string `json:"idempotency_key"`
	Wait, Timeout, Cancel  *float64
	ByName                 bool `json:"by_name"`
	Streams                bool
}

func argumentsOf[A any](c command) (args A) {
	if err := json.Unmarshal(c.Arguments, &args); err != nil {
		log.Fatal(err)
	}
	return args
}

func (c command) withOptions(client *ovid.Client) *ovid.Client {
	if c.IdempotencyKey != nil {
		client = client.WithIdempotencyKey(*c.IdempotencyKey)
	}
	if c.Wait != nil {
		client = client.WithWait(time.Duration(*c.Wait * float64(time.Second)))
	}
	if c.Timeout != nil {
		client = client.WithTimeout(time.Duration(*c.Timeout * float64(time.Second)))
	}
	return client
}

func (c command) call(ctx context.Context, client *ovid.Client) (any, error) {
	if c.Cancel != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		time.AfterFunc(time.Duration(*c.Cancel*float64(time.Second)), cancel)
	}
	switch args := argumentsOf[ovid.Args](c); {
	case c.Streams:
		stream := c.stream(ctx, client)
		defer stream.Close()
		return stream.Next()
	case c.ByName && c.Method == "add":
		return ovid.RequestByName[any](ctx, client, "Counter", c.Key, c.Method, args)
	case c.ByName:
		return ovid.QueryByName[any](ctx, client, "Counter", c.Key, c.Method, args)
	case c.Method == "add":
		return ovid.Request(ctx, client, (*Counter).Add, c.Key, argumentsOf[addArgs](c))
	case c.Method == "total":
		return ovid.Query(ctx, client, (*Counter).Total, c.Key, argumentsOf[totalArgs](c))
	}
	return ovid.Query(ctx, client, (*Counter).Echo, c.Key, argumentsOf[echoArgs](c))
}

func (c command) burst(ctx context.Context, client *ovid.Client) (successes int) {
	ends := make(chan error)
	for i := 0; i < c.Count; i++ {
		go func() {
			_, err := c.call(ctx, client)
			ends <- err
		}()
	}
	for i := 0; i < c.Count; i++ {
		if <-ends == nil {
			successes++
		}
	}
	return successes
}

func (c command) start(ctx context.Context, client *ovid.Client) (_ any, err error) {
	var status ovid.WorkflowStatus[int]
	if c.ByName {
		args := argumentsOf[ovid.Args](c)
		status, err = ovid.StartAndWaitByName[int](ctx, client, "Nap", c.Key, "take", args)
	} else {
		status, err = ovid.StartAndWait(ctx, client, (*Nap).Take, c.Key, argumentsOf[takeArgs](c))
	}
	answer := answerTo(status.Result())
	answer["is_open"] = status.IsOpen()
	delete(answer, "text")
	return answer, err
}

func (c command) stream(ctx context.Context, client *ovid.Client) *ovid.ResultStream[int] {
	if c.ByName {
		return ovid.StreamByName[int](ctx, client, "Counter", c.Key, c.Method, argumentsOf[ovid.Args](c))
	}
	return ovid.Stream(ctx, client, (*Counter).Total, c.Key, argumentsOf[totalArgs](c))
}

type driver struct {
	client *ovid.Client
	stream *ovid.ResultStream[int]
}

// run returns a nil result for a command that has none.
func (d *driver) run(ctx context.Context, c command) (result any, err error) {
	if d.stream != nil && (c.Op == "stream" || c.Op == "close") {
		d.stream.Close()
	}
	switch c.Op {
	case "connect":
		if d.client != nil {
			d.client.Close()
		}
		d.client, err = ovid.Connect(c.Addresses, &ovid.ClientOptions{Token: c.Token})
	case "call":
		return c.call(ctx, c.withOptions(d.client))
	case "burst":
		return c.burst(ctx, c.withOptions(d.client)), nil
	case "start":
		return c.start(ctx, c.withOptions(d.client))
	case "stream":
		d.stream = c.stream(ctx, c.withOptions(d.client))
	case "next":
		return d.stream.Next()
	}
	return nil, err
}

func answerTo(result any, err error) map[string]any {
	if err == nil && result == nil {
		return map[string]any{}
	} else if err == nil {
		return map[string]any{"result": result}
	}
	answer := map[string]any{"error": "other", "text": err.Error()}
	for name, kind := range map[string]error{"not-yet": ovid.ErrNotYet,
		"invalid": ovid.ErrInvalidCall, "handler-failed": ovid.ErrHandlerFailed,
		"not-executed": ovid.ErrNotExecuted, "outcome-unknown": ovid.ErrOutcomeUnknown} {
		if errors.Is(err, kind) {
			answer["error"] = name
		}
	}
	var failure *ovid.CallError
	if ovid.IsRefused(err) {
		answer["error"] = "refused"
	} else if errors.As(err, &failure) && failure.Kind == ovid.ErrOutcomeUnknown {
		answer["idempotency_key"] = failure.IdempotencyKey
	}
	return answer
}

func main() {
	var d driver
	for input, output := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout); ; {
		var c command
		err := input.Decode(&c)
		if err == nil {
			err = output.Encode(answerTo(d.run(context.Background(), c)))
		}
		if err == io.EOF {
			return
		} else if err != nil {
			log.Fatal(err)
		}
	}
}
