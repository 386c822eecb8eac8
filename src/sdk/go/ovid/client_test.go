package ovid

// test/system/libraries/clients_test.py has the rules that the clients of all languages share.

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

type Lamp struct{}

type lampView struct {
	Watts int `json:"watts"`
}

func (*Lamp) SwitchOn(*Context, None) error         { return nil }
func (*Lamp) Dim(*Context, int) error               { return nil }
func (*Lamp) View(*Context, None) (lampView, error) { return lampView{}, nil }

func withJSON(serve http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		serve(w, r)
	}
}

// clientOf returns a client with two addresses, which differ in the first segment of their path.
func clientOf(t *testing.T, serve http.HandlerFunc) *Client {
	server := httptest.NewServer(withJSON(serve))
	c := must(Connect([]string{server.URL + "/a", server.URL + "/b"}, &ClientOptions{Token: "s3cret"}))
	t.Cleanup(server.Close)
	t.Cleanup(c.Close)
	return c
}

func TestALostReplyOnAReusedConnectionStaysUnknown(t *testing.T) {
	var count atomic.Int32
	c := clientOf(t, func(w http.ResponseWriter, _ *http.Request) {
		switch count.Add(1) {
		case 1:
			fmt.Fprint(w, "null")
		case 2:
			panic(http.ErrAbortHandler)
		default:
			http.Error(w, `{"type": "urn:ovid:problem:bad-request"}`, http.StatusBadRequest)
		}
	})
	first := Invoke(context.Background(), c, (*Lamp).SwitchOn, "a", None{})
	second := Invoke(context.Background(), c, (*Lamp).SwitchOn, "a", None{})
	if first != nil || !errors.Is(second, ErrOutcomeUnknown) || errors.Is(second, ErrInvalidCall) {
		t.Error(first, second)
	}
}

func TestASlowAttemptStillCountsAfterTheNextHasBegun(t *testing.T) {
	var count atomic.Int32
	secondHasBegun := make(chan None)
	server := httptest.NewServer(withJSON(func(w http.ResponseWriter, r *http.Request) {
		switch count.Add(1) {
		case 1:
			<-secondHasBegun
			fmt.Fprint(w, `{"watts": 9}`)
			return
		case 2:
			close(secondHasBegun)
		}
		<-r.Context().Done()
	}))
	defer server.Close()
	c := must(Connect([]string{server.URL + "/a", server.URL + "/b"}, nil)).WithTimeout(time.Minute)
	defer c.Close()
	if view, err := Query(context.Background(), c, (*Lamp).View, "a", None{}); view.Watts != 9 {
		t.Error(view, err)
	}
}

func TestACancelledCallSaysWhetherItWasSent(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	c := clientOf(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.ReadAll(r.Body)
		cancel()
		<-r.Context().Done()
	})
	for _, kind := range []error{ErrOutcomeUnknown, ErrNotExecuted} {
		err := Invoke(ctx, c, (*Lamp).SwitchOn, "a", None{})
		if !errors.Is(err, kind) || !errors.Is(err, context.Canceled) {
			t.Errorf("got %v; want %v", err, kind)
		}
	}
}

func TestACancelledAttemptMovesTheClientOn(t *testing.T) {
	cancels, addresses := make(chan func(), 1), make(chan string, 1)
	c := clientOf(t, func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.ReadAll(r.Body)
		addresses <- r.URL.Path[:2]
		(<-cancels)()
		<-r.Context().Done()
	})
	previous := ""
	for i := 0; i < 4; i++ {
		ctx, cancel := context.WithCancel(context.Background())
		cancels <- cancel
		if i%2 == 0 {
			_ = Invoke(ctx, c, (*Lamp).SwitchOn, "a", None{})
		} else {
			_, _ = Stream(ctx, c, (*Lamp).View, "a", None{}).Next()
		}
		address := <-addresses
		if address == previous {
			t.Errorf("call %d has stayed at %s", i, address)
		}
		previous = address
	}
}

func TestALateNotExecutedRemovesTheDoubtAboutItsAttempt(t *testing.T) {
	var count atomic.Int32
	secondHasBegun := make(chan None)
	c := clientOf(t, func(w http.ResponseWriter, _ *http.Request) {
		if count.Add(1) == 2 {
			close(secondHasBegun)
		}
		<-secondHasBegun
		http.Error(w, `{"type": "urn:ovid:problem:not-executed", "detail": "no majority"}`, 503)
	})
	err := Invoke(context.Background(), c.WithTimeout(2*time.Second), (*Lamp).SwitchOn, "a", None{})
	if !errors.Is(err, ErrNotExecuted) || !strings.Contains(err.Error(), "no majority") {
		t.Error(err)
	}
}

func TestNullIsAResultOnlyForATypeThatHasIt(t *testing.T) {
	ctx := context.Background()
	c := clientOf(t, func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "null") })
	_, number := RequestByName[int](ctx, c, "Lamp", "a", "switch_on", nil)
	_, date := RequestByName[time.Time](ctx, c, "Lamp", "a", "switch_on", nil)
	_, pointer := RequestByName[*int](ctx, c, "Lamp", "a", "switch_on", nil)
	_, anything := RequestByName[any](ctx, c, "Lamp", "a", "switch_on", nil)
	if !errors.Is(number, ErrBadResult) || !errors.Is(date, ErrBadResult) || pointer != nil ||
		anything != nil {
		t.Error(number, date, pointer, anything)
	}
}

func TestRepliesAndEventsHaveALimit(t *testing.T) {
	large := strings.Repeat("1", replyBytesMax+1)
	_, err := readReply(&http.Response{Body: io.NopCloser(strings.NewReader(large))})
	if err != errReplyTooLarge {
		t.Error(err)
	}
	line := "data: " + large[:1<<20] + "\n"
	for text, isTooLarge := range map[string]bool{large: true, strings.Repeat(line, 17): true,
		strings.Repeat(line+"\n", 17): false} {
		var err error
		for events := newEventReader(strings.NewReader(text)); err == nil; {
			_, err = events.next()
		}
		if (err == errReplyTooLarge) != isTooLarge {
			t.Error(len(text), err)
		}
	}
}

func TestTheWrongKindOfCallNamesTheRightFunction(t *testing.T) {
	c := clientOf(t, func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"type": "urn:ovid:problem:method-not-allowed", "detail": "use GET"}`, 405)
	})
	_, requested := Request(context.Background(), c, (*Lamp).View, "a", None{})
	_, queried := QueryByName[any](context.Background(), c, "Lamp", "a", "switch_on", nil)
	for text, err := range map[string]error{"ovid.Query": requested, "ovid.Invoke": queried} {
		if !errors.Is(err, ErrInvalidCall) || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v; want %s", err, text)
		}
	}
}

func TestAStreamEndsWithItsContextOrItsClient(t *testing.T) {
	for _, closesClient := range []bool{false, true} {
		ctx, cancel := context.WithCancel(context.Background())
		defer cancel()
		hungUp := make(chan None)
		c := clientOf(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			fmt.Fprint(w, "data: {\"watts\": 9, \"newer\": [{}]}\r\n\r\n")
			w.(http.Flusher).Flush()
			<-r.Context().Done()
			close(hungUp)
		})
		first := c.gateways.current.Load()
		stream := Stream(ctx, c, (*Lamp).View, "a", None{})
		if view, err := stream.Next(); err != nil || view.Watts != 9 {
			t.Fatal(view, err)
		}
		if closesClient {
			c.Close()
		} else {
			cancel()
		}
		if _, err := stream.Next(); err != context.Canceled {
			t.Error(err)
		}
		<-hungUp
		if c.gateways.current.Load() != first {
			t.Error("the client has left an address that works")
		}
	}
}

func TestConcurrentCallsOverTLS(t *testing.T) {
	server := httptest.NewTLSServer(withJSON(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, `{"watts": %s}`, strings.Split(r.URL.Path, "/")[2])
	}))
	defer server.Close()
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	c := must(Connect([]string{server.URL}, &ClientOptions{TLS: &tls.Config{RootCAs: roots}}))
	defer c.Close()
	var calls sync.WaitGroup
	for i := 0; i < 4; i++ {
		calls.Add(1)
		go func(watts int) {
			defer calls.Done()
			view, err := Query(context.Background(), c.WithTimeout(time.Minute), (*Lamp).View,
				fmt.Sprint(watts), None{})
			if err != nil || view.Watts != watts {
				t.Error(view, err)
			}
		}(i)
	}
	calls.Wait()
}

func TestMistakesAreNotSentAndTheTokenIsNotPrinted(t *testing.T) {
	ctx := context.Background()
	c := clientOf(t, func(_ http.ResponseWriter, r *http.Request) { t.Error("sent", r.URL) })
	_, reserved := QueryByName[any](ctx, c, "Lamp", "a", "view", Args{"wait": 1})
	_, notText := RequestByName[any](ctx, c, "Lamp", "a", "name", Args{"text": "\xff"})
	_, streamed := Stream(ctx, c.WithTimeout(0), (*Lamp).View, "a", None{}).Next()
	literal := func(*Lamp, *Context, None) error { return nil }
	for text, err := range map[string]error{
		"named wait": reserved, "not valid UTF-8": notText, "the timeout is 0s": streamed,
		"takes a struct":    Invoke(ctx, c, (*Lamp).Dim, "a", 1),
		"method expression": Invoke(ctx, c, literal, "a", None{}),
	} {
		if !errors.Is(err, ErrInvalidCall) || !strings.Contains(err.Error(), text) {
			t.Errorf("got %v; want %s", err, text)
		}
	}
	if shown := fmt.Sprintf("%+v %#v %s", c, c, any(c)); strings.Contains(shown, "s3cret") {
		t.Error(shown)
	}
}
