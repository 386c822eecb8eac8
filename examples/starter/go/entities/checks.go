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
