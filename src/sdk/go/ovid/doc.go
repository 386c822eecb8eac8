// Package ovid implements Ovid's entities, tasks and workflows in Go, and the client that calls
// them. `ovid new NAME --go` creates a project that uses it. Wherever the module's directory is,
// programs import it by this path:
//
//	import "ovid"
//
// # Entities
//
// An entity is a struct, of which Ovid stores one value for each key, starting with the zero
// value. A program declares its entities in an [App], and Ovid's servers (boxes) run that program:
//
//	type Counter struct {
//		Total int `json:"total"`
//	}
//
//	type AddArgs struct {
//		Amount int `json:"amount"`
//	}
//
//	func (c *Counter) Add(_ *ovid.Context, args AddArgs) (int, error) {
//		if args.Amount <= 0 {
//			return 0, ovid.Refused("the amount must be positive")
//		}
//		c.Total += args.Amount
//		return c.Total, nil
//	}
//
//	func main() {
//		counters := ovid.Entity{Type: Counter{}, Public: []any{(*Counter).Add}}
//		app := &ovid.App{Entities: []ovid.Entity{counters}}
//		app.Main()
//	}
//
// An entity's handlers are its exported methods of these forms:
//
//	func (e *E) Name(ctx *ovid.Context, args A) error
//	func (e *E) Name(ctx *ovid.Context, args A) (R, error)
//
// Clients know PlaceOrder as place_order. One run of a handler is a step. Its changes and effects
// commit together if the handler returns nil, and are discarded if it returns an error or panics.
// A handler must not block, and must be deterministic: it may not depend on variables of the
// package, the clock or the order of a map. Its [Context] has the time and random numbers.
//
// States, arguments and results are stored as by encoding/json, but whatever that would drop or
// change is an error. A nil slice or map is stored as an empty one, and a time keeps its location.
// A collection that grows belongs in a [Table].
//
// # Effects and workflows
//
// A handler changes only its own entity. It reaches another one with [Send], and sets a timer with
// [After] or [At]. Code that blocks or uses the network belongs in a [Task], which [Run] starts.
// A [Workflow] is one function that awaits tasks, calls, signals and time, and survives crashes.
//
// # Clients
//
// A back end gets a [Client] from [Connect]. It imports the entities' package, and passes their
// methods to [Invoke], [Request], [Query], [Stream] or [StartWorkflow]. [RequestByName] and
// [QueryByName] need none of the application's code.
//
// # Tests
//
// [NewSandbox] runs one entity in memory, for go test. The commands ovid explore and ovid sim run
// the whole application, and verify each [Check] of its App, such as an [Invariant]. An [Outside]
// gives tasks a fake service in all of these tests.
//
// # Building
//
// This module is in no package index, so each go.mod that uses it also says where it is. That may
// be any directory, which `ovid new --update` renews, or a git repository:
//
//	require ovid v0.0.0
//	replace ovid => ./third_party/ovid
//
// Boxes compare their programs byte for byte. This build is reproducible and static:
//
//	CGO_ENABLED=0 go build -trimpath -buildvcs=false -o NAME
package ovid
