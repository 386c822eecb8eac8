package ovid

// A program may contain several copies of this package under different import paths, as when it
// imports code of another project. Each copy has its own types and variables, so this file lets
// them recognize each other's errors. That relies on the names and the fields of the error types,
// which must therefore never change.

import (
	"errors"
	"reflect"
)

// A sentinel is the value of a variable such as ErrNotYet. It matches that variable in every copy.
type sentinel struct {
	name, text string
	wrapped    error
}

func newError(name, text string) error { return &sentinel{name, text, nil} }

func newRefusal(name, reason string) error { return &sentinel{name, reason, Refused(reason)} }

func (s *sentinel) Error() string { return s.text }
func (s *sentinel) Unwrap() error { return s.wrapped }

func (s *sentinel) Is(target error) bool {
	var other *sentinel
	return target == s || convertError(target, &other) && other.name == s.name
}

// As lets [errors.As] find the refusal for another copy of this package in the same program.
func (r Refused) As(target any) bool { return convertError(r, target) }

// As lets [errors.As] find the error for another copy of this package in the same program.
func (g GaveUp) As(target any) bool { return convertError(g, target) }

// As lets [errors.As] find the error for another copy of this package in the same program.
func (e *CallError) As(target any) bool { return convertError(e, target) }

func (e *retryError) As(target any) bool { return convertError(e, target) }

// asInAnyCopy is like [errors.As], but also finds the errors of copies up to Ovid 0.6.0, which have
// no method As.
func asInAnyCopy(err error, target any) bool {
	return errors.As(err, target) || convertWrapped(err, target)
}

func convertWrapped(err error, target any) bool {
	if convertError(err, target) {
		return true
	}
	for _, each := range wrappedBy(err) {
		if convertWrapped(each, target) {
			return true
		}
	}
	return false
}

// convertError stores the error in *target, if that has the error's type in another copy.
func convertError(err error, target any) bool {
	from, to := reflect.ValueOf(err), reflect.ValueOf(target).Elem()
	switch {
	case err == nil || !areCounterparts(from.Type(), to.Type()):
		return false
	case from.Kind() == reflect.String:
		to.SetString(from.String())
	case from.Kind() == reflect.Pointer && haveEqualFields(from.Type().Elem(), to.Type().Elem()):
		// Value.Convert rejects the unexported fields of another package, although they are equal.
		to.Set(reflect.NewAt(to.Type().Elem(), from.UnsafePointer()))
	default:
		return false
	}
	return true
}

// areCounterparts returns whether two copies declare these types under one name. The String of a
// type has the name of its package, and not the import path.
func areCounterparts(a, b reflect.Type) bool {
	return a != b && a.Kind() == b.Kind() && a.String() == b.String()
}

// otherCopyOf returns the import path of another copy's context, and is empty for any other type.
func otherCopyOf(parameter reflect.Type) string {
	for own := range rolesByContext {
		if areCounterparts(own, parameter) {
			return parameter.Elem().PkgPath()
		}
	}
	return ""
}

func haveEqualFields(a, b reflect.Type) bool {
	if a.Kind() != reflect.Struct || b.Kind() != reflect.Struct || a.NumField() != b.NumField() {
		return false
	}
	for i := 0; i < a.NumField(); i++ {
		if a.Field(i).Name != b.Field(i).Name || a.Field(i).Type != b.Field(i).Type {
			return false
		}
	}
	return true
}
