// Package guard keeps a panic in a goroutine of a server from ending the program that embeds the server.
package guard

import (
	"fmt"
	"runtime/debug"
)

// Recover ends a panic, and passes it to fatal as an error with the stack. If fatal is nil, the panic goes on. Recover must be
// deferred directly.
func Recover(fatal func(error)) {
	if fatal == nil {
		return
	}
	switch cause := recover().(type) {
	case nil:
	case error:
		fatal(fmt.Errorf("panic: %w\n\n%s", cause, debug.Stack()))
	default:
		fatal(fmt.Errorf("panic: %v\n\n%s", cause, debug.Stack()))
	}
}

// Func returns f with a deferred Recover. The result is the body of a goroutine, or the function of a timer.
func Func(fatal func(error), f func()) func() {
	return func() {
		defer Recover(fatal)
		f()
	}
}
