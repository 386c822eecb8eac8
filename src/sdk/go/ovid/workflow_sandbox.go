package ovid

// This file has what a Sandbox does only for a workflow.

import (
	"fmt"
	"reflect"
)

// Start starts the sandbox's workflow, which runs up to its first await. The error is a [Refused]
// only if it has started before; State.Outcome() says how the function has ended.
func Start[E, A, R any](s *Sandbox[E], function func(*E, *WorkflowContext, A) (R, error),
	args A) error {
	_, err := s.deliver(s.World.program.handlerOf(function).message(s.key, args))
	return err
}

// Deliver signals the sandbox's workflow. It returns false if that has finished.
func Deliver[E, A, V any](s *Sandbox[E], signal func(*E, *SignalContext, A) (V, error),
	args A) (bool, error) {
	result, err := s.deliver(s.World.program.handlerOf(signal).message(s.key, args))
	return result == "true", err
}

// Cancel cancels the sandbox's workflow, and returns whether it was open.
func (s *Sandbox[E]) Cancel() (bool, error) {
	m, ok := typeOf[*E]().MethodByName("Cancel")
	if !ok || !s.owner.isWorkflow() {
		return false, fmt.Errorf("%s is not a workflow", s.owner.name)
	}
	result, err := s.deliver(s.World.program.handlerOf(m.Func.Interface()).message(s.key, None{}))
	return result == "true", err
}

// OpenCalls lists the calls and children that the workflow has started, and that have no answer
// yet, as in "Seats/LH1/reserve". [Messages] and [Requests] have their arguments.
func (s *Sandbox[E]) OpenCalls() (calls []string) {
	for _, each := range s.World.lists["messages"] {
		if each.Context != "" {
			h := s.World.program.types[each.EntityType].handlers[each.Method]
			calls = append(calls, h.shown(each.EntityKey))
		}
	}
	return calls
}

// abandonCalls gives the calls of an earlier run a context that fits no entry of a journal.
func abandonCalls(sends []item) {
	for i := range sends {
		if sends[i].Context != "" {
			sends[i].Context = hiddenArguments(-1, "")
		}
	}
}

// Answer ends the oldest open call of this method and key. The answer is the method's result, nil
// if it has none, or a [Refused]. A signal's result is a bool, and a child may end with
// [ErrCancelled] or [ErrTimedOut].
func (s *Sandbox[E]) Answer(method any, key string, answer any) error {
	h, messages := s.World.program.handlerOf(method), s.World.lists["messages"]
	end, err := h.outcomeOf(answer)
	if err != nil {
		return fmt.Errorf("cannot answer %s: %v", h.shown(key), err)
	}
	for i, each := range messages {
		if each.Context != "" && each.EntityType == h.owner.StoredName && each.EntityKey == key &&
			each.Method == h.storedName {
			s.World.lists["messages"] = append(messages[:i:i], messages[i+1:]...)
			return s.call(replyMethod, withContext(end.text(), each.Context))
		}
	}
	return fmt.Errorf("%s is not among the open calls %q", h.shown(key), s.OpenCalls())
}

func (h *handler) outcomeOf(answer any) (*outcome, error) {
	if err, ok := answer.(error); ok && IsRefused(err) {
		return refusalOutcome(err), nil
	}
	c := h.answer()
	switch {
	case (c == nil || c.Type == typeOf[None]()) && (answer == nil || answer == any(None{})):
		return &outcome{Result: []byte("null")}, nil
	case c == nil:
		return nil, fmt.Errorf("expected nil or a Refused, not %T", answer)
	case answer == nil && c.Kind() == reflect.Pointer:
		answer = reflect.Zero(c.Type).Interface()
	case reflect.TypeOf(answer) != c.Type:
		return nil, fmt.Errorf("expected %v or a Refused, not %T", c.Type, answer)
	}
	text, err := c.encodeResult("the result", reflect.ValueOf(answer))
	return &outcome{Result: []byte(text)}, err
}
