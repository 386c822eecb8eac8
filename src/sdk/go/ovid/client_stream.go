package ovid

// This file has a client's streams, which are server-sent events.

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"
	"time"
)

const (
	silenceMax = 15 * time.Second // A gateway writes to a stream every 5 s.
	// The bounds of the time from one opening of a stream to the next.
	reopenMin, reopenMax = 100 * time.Millisecond, 300 * time.Millisecond
)

// During an upgrade, another box may have streams already.
var errNoStream = errors.New("the reply is not a stream; streams need Ovid 0.6.0")

// A ResultStream has the results of a query: the current one, and then each changed one. It
// reconnects by itself, and never goes back to an older result.
type ResultStream[R any] struct {
	exchange *exchange   // is nil if the call is invalid
	latest   chan string // has the newest result that Next has not taken, and is closed at the end
	end      error       // is set before latest is closed

	previous string // what Next has returned last
	err      error  // what Next keeps returning
}

func openStream[R any](ctx context.Context, c *Client, call remoteCall) *ResultStream[R] {
	s := &ResultStream[R]{latest: make(chan string, 1)}
	if s.exchange, s.err = c.begin(ctx, call); s.err != nil {
		return s
	}
	go func() {
		defer close(s.latest)
		s.end = s.exchange.follow(func(result string) {
			select {
			case <-s.latest:
			default:
			}
			s.latest <- result
		})
	}()
	return s
}

// Next waits for a result that differs from the previous one. If several have arrived since then,
// it returns the latest. It goes on waiting while the query returns [ErrNotYet].
//
// An error ends the stream, and Next then keeps returning it. After the end of the stream's context
// that is the context's error, and after Close it is context.Canceled. Any other is a [Refused] or
// a *[CallError]. Only one goroutine at a time may call Next. The error is [ErrNotExecuted] if no
// box serves the stream within the client's timeout.
func (s *ResultStream[R]) Next() (result R, _ error) {
	for s.err == nil {
		text, isOpen := <-s.latest
		switch {
		case s.exchange.ctx.Err() != nil:
			s.err = s.exchange.ctx.Err()
		case !isOpen:
			s.err = s.end
		case text != s.previous:
			s.previous = text
			if result, s.err = decodedResult[R](s.exchange, text); s.err == nil {
				return result, nil
			}
		}
	}
	s.Close()
	return result, s.err
}

// Close ends the stream, and closes its connection. Any goroutine may call it, also repeatedly.
func (s *ResultStream[R]) Close() {
	if s.exchange != nil {
		s.exchange.cancel()
	}
}

// follow passes each result to deliver, through all reconnections, and returns why it has ended.
func (x *exchange) follow(deliver func(string)) error {
	for {
		got, err := x.settle(time.Now(), time.Now().Add(x.timeout), x.listen)
		if err != nil {
			return err
		}
		reopening := time.Now().Add(between(reopenMin, reopenMax))
		err = readResults(got, deliver)
		if p := (*problem)(nil); errors.As(err, &p) && !p.isTransient() {
			return x.errorOfProblem(p)
		}
		if x.ctx.Err() == nil { // Otherwise the caller has left a gateway that works.
			x.gateways.leave(got.address)
		}
		x.sleep(time.Until(reopening))
	}
}

// listen opens a stream, and reads its first event. Cancelling the attempt closes the stream.
func (x *exchange) listen(ctx context.Context, at *attempt) answer {
	response, err := x.send(ctx, at.address, "", "text/event-stream")
	if p := (*problem)(nil); errors.As(err, &p) && p.name == "not-yet" {
		return answer{err: errNoStream}
	} else if err != nil {
		return answer{err: err}
	}
	if media := mediaTypeOf(response); media == "application/json" {
		return answer{err: errNoStream}
	} else if media != "text/event-stream" {
		return answer{err: &problem{status: response.StatusCode}}
	}
	events := newEventReader(response.Body)
	text, err := events.next()
	return answer{text: text, events: events, err: err}
}

// readResults reads an open stream to its end.
func readResults(stream answer, deliver func(string)) (err error) {
	defer stream.cancel()
	watchdog := time.AfterFunc(silenceMax, stream.cancel)
	defer watchdog.Stop()
	stream.events.onBytes = func() { watchdog.Reset(silenceMax) }
	for text := stream.text; err == nil; text, err = stream.events.next() {
		if text != "" {
			deliver(text)
		}
	}
	return err
}

// An eventReader parses server-sent events.
type eventReader struct {
	from    io.Reader
	lines   *bufio.Scanner
	onBytes func() // reports the arrival of bytes, because a large event may take long
}

func newEventReader(from io.Reader) *eventReader {
	r := &eventReader{from: from, onBytes: func() {}}
	r.lines = bufio.NewScanner(r)
	r.lines.Buffer(nil, replyBytesMax)
	return r
}

func (r *eventReader) Read(buffer []byte) (int, error) {
	count, err := r.from.Read(buffer)
	if count > 0 {
		r.onBytes()
	}
	return count, err
}

// next returns the JSON of the next result, or an empty string for "not yet".
func (r *eventReader) next() (string, error) {
	name, data, size := "", []string(nil), 0
	for r.lines.Scan() {
		switch field, value, hasColon := strings.Cut(r.lines.Text(), ":"); {
		case field == "event":
			name = strings.TrimPrefix(value, " ")
		case field == "data":
			if size += len(value) + 1; size > replyBytesMax {
				return "", errReplyTooLarge
			}
			data = append(data, strings.TrimPrefix(value, " "))
		case field != "" || hasColon: // This is a comment, or another field.
		case data == nil:
			name = ""
		case name == "problem":
			return "", parseProblem(0, strings.Join(data, "\n"))
		case name == "" || name == "message":
			return strings.Join(data, "\n"), nil
		default:
			return "", nil
		}
	}
	if r.lines.Err() == bufio.ErrTooLong {
		return "", errReplyTooLarge
	} else if r.lines.Err() != nil {
		return "", r.lines.Err()
	}
	return "", errors.New("the stream has ended")
}
