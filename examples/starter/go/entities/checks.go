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
	if held+inFlight != deposited {
		return fmt.Errorf("%d deposited, %d held, %d in flight", deposited, held, inFlight)
	}
	return nil
}

// payAndPayBack is the story. `ovid explore` tries every order of the messages, timers and tasks
// between its calls.
func payAndPayBack(c *ovid.StoryCaller) {
	ovid.Call(c, (*Account).Deposit, "alice", DepositArgs{Cents: 500})
	ovid.Call(c, (*Account).Transfer, "alice", TransferArgs{To: "bob", Cents: 200})
	ovid.Call(c, (*Account).Transfer, "alice", TransferArgs{To: "bob", Cents: 400}) // is refused
	balance := ovid.Ask(c, (*Account).Balance, "bob", ovid.None{})
	cents := ovid.Placeholder[int](balance) // stands for the result, 0 or 200
	ovid.Call(c, (*Account).Transfer, "bob", TransferArgs{To: "alice", Cents: cents})
}
