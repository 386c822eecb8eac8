package entities

import (
	"fmt"

	"ovid"
)

// moneyIsConserved is checked by `ovid explore` and `ovid sim` after every step.
func moneyIsConserved(w *ovid.World) error {
	var deposited, held, inFlight int
	for _, call := range ovid.Calls(w, (*Account).Deposit) {
		deposited += call.Args.Cents
	}
	for _, account := range ovid.Entities[Account](w) {
		held += account.Cents
	}
	for _, message := range ovid.Messages(w, (*Account).Receive) {
		inFlight += message.Args
	}
	if total := held + inFlight; total != deposited {
		return fmt.Errorf("%d cents exist, but %d were deposited", total, deposited)
	}
	return nil
}

// payAndPayBack is the story. `ovid explore` tries every order of the messages, timers and tasks
// between its calls.
func payAndPayBack(c *ovid.StoryCaller) {
	ovid.Call(c, (*Account).Deposit, "alice", DepositArgs{Cents: 500})
	ovid.Call(c, (*Account).Transfer, "alice", TransferArgs{To: "bob", Cents: 200})
	balance := ovid.Ask(c, (*Account).Balance, "bob", ovid.None{})
	cents := ovid.Placeholder[int](balance) // stands for the result, 0 or 200
	ovid.Call(c, (*Account).Transfer, "bob", TransferArgs{To: "alice", Cents: cents})
	ovid.Ask(c, (*Invoice).Issue, "1", IssueArgs{Payee: "bob", Cents: 100})
	ovid.Signal(c, (*Invoice).Accept, "1", AcceptArgs{Payer: "alice"}) // may come after the timeout
}
