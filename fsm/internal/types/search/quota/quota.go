// Package quota bounds a task that no command's budget covers, such as indexing a key after a write or while a snapshot is loaded.
//
// A task runs inside [Run]. When it exceeds a [Quota] or calls [Fail], a panic unwinds it, and Run returns the reason. So a Quota
// can stop any code that takes a module.Meter. The task must not change anything that outlives it until it can no longer fail.
package quota

import "fmt"

// A Quota is a limit on something that a task counts.
type Quota struct {
	Used, Limit int64
	Exceeded    string // the text of the error, with %d for the limit
	Reached     bool   // set when Spend aborts the task

	// OnPeak, unless it is nil, is called when Used passes its highest value so far. It may panic.
	OnPeak func(from, to int64)
	peak   int64
}

// Spend adds n to Used, or aborts the task if that would exceed Limit.
func (q *Quota) Spend(n int64) {
	if n > q.Limit-q.Used {
		q.Reached = true
		Fail(fmt.Errorf(q.Exceeded, q.Limit))
	}
	q.Used += n
	if q.OnPeak != nil && q.Used > q.peak {
		q.OnPeak(q.peak, q.Used)
		q.peak = q.Used
	}
}

type failure struct{ reason error }

// Fail aborts the task, and makes Run return reason.
func Fail(reason error) { panic(failure{reason}) }

// Run calls task, and returns the reason if it fails. Other panics propagate.
func Run(task func()) (err error) {
	defer func() {
		switch p := recover().(type) {
		case nil:
		case failure:
			err = p.reason
		default:
			panic(p)
		}
	}()
	task()
	return nil
}
