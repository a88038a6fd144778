// Package panics turns a panic into an error that stops one node, so that the program that embeds the node keeps running.
//
// The rules:
//
//  1. Each goroutine that a node starts runs a function that Guard returned, or defers Catch.
//  2. Each method that is called on a library's goroutine defers Catch.
//  3. Anything that other goroutines wait for must happen in a deferred call, or through Reply. Otherwise the node could not stop after a
//     panic.
package panics

import (
	"fmt"
	"runtime/debug"
)

// Error is a panic that was caught.
type Error struct {
	// Cause is the argument of panic.
	Cause any
	// Stack is the stack of the goroutine at that moment.
	Stack string
}

// Error describes the cause, without the stack.
func (e *Error) Error() string { return fmt.Sprintf("panic: %v", e.Cause) }

// Unwrap returns the cause if it is an error.
func (e *Error) Unwrap() error {
	err, _ := e.Cause.(error)
	return err
}

// Catch recovers from a panic, and calls fatal with an *Error. It also stores the error in *result, unless result is nil. Catch has to be
// deferred directly. If fatal is nil, the panic is not recovered.
func Catch(fatal func(error), result *error) {
	if fatal == nil {
		return
	}
	if cause := recover(); cause != nil {
		err := &Error{Cause: cause, Stack: string(debug.Stack())}
		if result != nil {
			*result = err
		}
		fatal(err)
	}
}

// Guard returns a function that calls f, and passes its panic to fatal as Catch does.
func Guard(fatal func(error), f func()) func() {
	return func() {
		defer Catch(fatal, nil)
		f()
	}
}

// Reply returns a function that calls f and sends the result on ch. If f panics, it sends failure instead, and the panic continues.
func Reply[T any](ch chan<- T, failure T, f func() T) func() {
	return func() {
		result := failure
		defer func() { ch <- result }()
		result = f()
	}
}
