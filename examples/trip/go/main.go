// Trip is a saga: a trip gets both its seats and is paid for, or it gives everything back.
package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"reflect"
	"time"

	"ovid"
)

// A Payment has the trip's key as its idempotency key.
type Payment struct {
	Key   string `json:"key"`
	Cents int    `json:"cents"`
}

// Payments is a payment provider.
type Payments interface {
	// Charge charges once for each key. It returns the receipt, which is empty if it declines.
	Charge(ctx context.Context, p Payment) (string, error)
	// Refund undoes the key's charge, if there is one. A charge that arrives later is declined.
	Refund(ctx context.Context, key string) error
}

// A client calls the provider at its URL. ../provider.py is such a provider.
type client struct{ url string }

func (c client) Charge(ctx context.Context, p Payment) (string, error) {
	return c.post(ctx, "/charge", p)
}

func (c client) Refund(ctx context.Context, key string) error {
	_, err := c.post(ctx, "/refund", map[string]string{"key": key})
	return err
}

func (c client) post(ctx context.Context, path string, arguments any) (result string, err error) {
	body, err := json.Marshal(arguments)
	if err != nil {
		return "", err
	}
	request, err := http.NewRequestWithContext(ctx, "POST", c.url+path, bytes.NewReader(body))
	if err != nil {
		return "", err
	}
	request.Header.Set("Content-Type", "application/json")
	reply, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", err
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s", path, reply.Status)
	}
	err = json.NewDecoder(reply.Body).Decode(&result)
	return result, err
}

// FakePayments stands in for the provider in tests.
type FakePayments struct {
	ovid.Fake
	Charges map[string]int  `json:"charges"`
	Closed  map[string]bool `json:"closed"`
}

// Charge may decline a new key.
func (f *FakePayments) Charge(_ context.Context, p Payment) (string, error) {
	if _, isCharged := f.Charges[p.Key]; !isCharged {
		if f.Closed[p.Key] || ovid.Pick(f.Rand(), false, true) {
			f.Closed[p.Key] = true
			return "", nil
		}
		f.Charges[p.Key] = p.Cents
	}
	return "receipt-" + p.Key, nil
}

// Refund closes the key.
func (f *FakePayments) Refund(_ context.Context, key string) error {
	f.Closed[key] = true
	delete(f.Charges, key)
	return nil
}

var provider = &ovid.Outside[Payments]{
	Real: func() (Payments, error) { return client{os.Getenv("PAYMENTS_URL")}, nil },
	Fake: &FakePayments{},
}

var charge = &ovid.Task[Payment, string]{
	Name: "charge", Timeout: 10 * time.Second, Attempts: 3, Uses: []ovid.AnyOutside{provider},
	Func: func(ctx context.Context, _ ovid.Attempt, p Payment) (string, error) {
		receipt, err := ovid.Use(ctx, provider, Payments.Charge, p)
		if err == nil && receipt == "" {
			return "", ovid.Refused("declined")
		}
		return receipt, err
	},
}

var refund = &ovid.Task[string, ovid.None]{
	Name: "refund", Timeout: 10 * time.Second, Uses: []ovid.AnyOutside{provider},
	Func: func(ctx context.Context, _ ovid.Attempt, trip string) (ovid.None, error) {
		return ovid.None{}, ovid.Do(ctx, provider, Payments.Refund, trip)
	},
}

// Seats are those of a flight, or the rooms of a hotel.
type Seats struct {
	Total *int `json:"total"` // nil stands for one, until the first resize
	Taken int  `json:"taken"`
}

func (s *Seats) free() int {
	if s.Total == nil {
		return 1 - s.Taken
	}
	return *s.Total - s.Taken
}

// ResizeArgs are the arguments of POST /Seats/KEY/resize.
type ResizeArgs struct {
	Total int `json:"total"`
}

// Resize sets the number of seats.
func (s *Seats) Resize(_ *ovid.Context, args ResizeArgs) error {
	if args.Total < s.Taken {
		return ovid.Refused("more are taken")
	}
	s.Total = &args.Total
	return nil
}

// Free answers GET /Seats/KEY/free.
func (s *Seats) Free(*ovid.Context, ovid.None) (int, error) { return s.free(), nil }

// Reserve takes a seat.
func (s *Seats) Reserve(*ovid.Context, ovid.None) error {
	if s.free() == 0 {
		return ovid.Refused("sold out")
	}
	s.Taken++
	return nil
}

// Release gives a seat back.
func (s *Seats) Release(*ovid.Context, ovid.None) error {
	s.Taken--
	return nil
}

// A Trip is a workflow, whose result is the receipt.
type Trip struct {
	ovid.Workflow[string]
	Status string   `json:"status"` // empty until it starts
	Seats  []string `json:"seats"`
	Cents  int      `json:"cents"`
}

// BookArgs are the arguments of POST /Trip/KEY/book.
type BookArgs struct {
	Flight string `json:"flight"`
	Hotel  string `json:"hotel"`
}

// Book reserves both, waits an hour for approval, and charges.
func (t *Trip) Book(ctx *ovid.WorkflowContext, args BookArgs) (string, error) {
	t.Status, t.Seats = "open", []string{args.Flight, args.Hotel}
	var legs []ovid.Started[ovid.None]
	for _, key := range t.Seats {
		legs = append(legs, ovid.Call(ctx, (*Seats).Reserve, key, ovid.None{}))
	}
	receipt, err := t.confirm(ctx, legs)
	if ovid.IsRefused(err) { // also ErrTimedOut and ErrCancelled
		for i, leg := range legs {
			if ok, err := leg.Succeeded(ctx); err != nil {
				return "", err
			} else if ok {
				ovid.Send(ctx, (*Seats).Release, t.Seats[i], ovid.None{})
			}
		}
		t.Status = "failed"
	} else if err == nil {
		t.Status = "booked"
	}
	return receipt, err
}

func (t *Trip) confirm(ctx *ovid.WorkflowContext, legs []ovid.Started[ovid.None]) (string, error) {
	_, err := ovid.Gather(ctx, legs...)
	if err != nil {
		return "", err
	}
	if t.Cents, err = ovid.Receive(ctx, (*Trip).Approve, time.Hour); err != nil {
		return "", err
	}
	receipt, err := ovid.Run(ctx, charge, Payment{ctx.Key(), t.Cents}).Await(ctx)
	if errors.As(err, new(ovid.GaveUp)) { // An attempt may have charged the card all the same.
		if _, err = ovid.Run(ctx, refund, ctx.Key()).Await(ctx); err == nil {
			err = ovid.Refused("the payment failed")
		}
	}
	return receipt, err
}

// ApproveArgs are the arguments of POST /Trip/KEY/approve.
type ApproveArgs struct {
	Cents int `json:"cents"`
}

// Approve is a signal, which accepts the price.
func (t *Trip) Approve(_ *ovid.SignalContext, args ApproveArgs) (int, error) {
	switch t.Status {
	case "open":
		return args.Cents, nil
	case "":
		return 0, ovid.Refused("new")
	}
	return 0, ovid.Refused(t.Status)
}

func nothingIsOverbooked(w *ovid.World) error {
	for _, seats := range ovid.Entities[Seats](w) {
		if seats.Taken < 0 || seats.free() < 0 {
			return errors.New("a number of taken seats is below zero or above the total")
		}
	}
	return nil
}

func seatsAndChargesAreExact(w *ovid.World) error {
	held, taken, owed := map[string]int{}, map[string]int{}, map[string]int{}
	for key, trip := range ovid.Entities[Trip](w) {
		for i := 0; trip.Status != "failed" && i < len(trip.Seats); i++ {
			held[trip.Seats[i]]++
		}
		if trip.Status == "booked" {
			owed[key] = trip.Cents
		}
	}
	for key, seats := range ovid.Entities[Seats](w) {
		if seats.Taken != 0 {
			taken[key] = seats.Taken
		}
	}
	charged := ovid.FakeState[FakePayments](w).Charges
	if !reflect.DeepEqual(held, taken) || !reflect.DeepEqual(owed, charged) {
		return fmt.Errorf("held %v, taken %v, owed %v, charged %v", held, taken, owed, charged)
	}
	return nil
}

var app = &ovid.App{
	Version: 1,
	Entities: []ovid.Entity{
		{Type: Seats{}, Public: []any{(*Seats).Resize}, Queries: []any{(*Seats).Free},
			Description: "The seats of a flight, or the rooms of a hotel."},
		{Type: Trip{}, Public: []any{(*Trip).Book, (*Trip).Approve},
			Descriptions: map[string]string{
				"Book":    "Reserves both, waits an hour for approval, and charges.",
				"Approve": "Accepts the price.",
			}},
	},
	Tasks: []ovid.AnyTask{charge, refund},
	Checks: []ovid.Check{
		ovid.Invariant("nothing_is_overbooked", nothingIsOverbooked),
		ovid.AtEnd("seats_and_charges_are_exact", seatsAndChargesAreExact),
	},
}

func main() { app.Main() }
