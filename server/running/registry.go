// Package running keeps track of the scripts and functions that run on a node. They run as reads of the node's clients, or as part of log
// entries. A script that is part of an entry cannot be stopped, because it runs on all nodes.
package running

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Registry holds the scripts that are running. Any goroutine may use it. The zero value is ready to use.
type Registry struct {
	mu     sync.Mutex
	all    []*Script
	oldest atomic.Pointer[Script] // the one that started first; nil if none is running
}

// Script is a running script or function.
type Script struct {
	Function bool // a function of a library, which FUNCTION KILL stops
	Logged   bool // part of a log entry, so it cannot be stopped

	began  time.Time
	args   [][]byte // the command that runs it
	killed atomic.Bool
}

// Killed reports whether Kill was called for the script.
func (s *Script) Killed() bool { return s.killed.Load() }

// Begin registers a script that is starting. args is the command that runs it, and must not change until End.
func (r *Registry) Begin(function, logged bool, args [][]byte) *Script {
	s := &Script{Function: function, Logged: logged, began: time.Now(), args: args}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.all = append(r.all, s)
	r.oldest.CompareAndSwap(nil, s)
	return s
}

// End removes a script that has ended.
func (r *Registry) End(s *Script) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if i := slices.Index(r.all, s); i >= 0 {
		r.all = slices.Delete(r.all, i, i+1)
	}
	if r.oldest.Load() == s {
		r.oldest.Store(r.first(func(*Script) bool { return true }))
	}
}

// first returns the script that started first among those that match, or nil. The caller holds r.mu.
func (r *Registry) first(match func(*Script) bool) *Script {
	var first *Script
	for _, s := range r.all {
		if match(s) && (first == nil || s.began.Before(first.began)) {
			first = s
		}
	}
	return first
}

// Function returns the command of the function that has been running the longest, and when it started. words is nil if no function is
// running.
func (r *Registry) Function() (words []string, began time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first := r.first(func(s *Script) bool { return s.Function })
	if first == nil {
		return nil, began
	}
	for _, a := range first.args {
		words = append(words, string(a))
	}
	return words, first.began
}

// Overdue returns the oldest running script if it has run for at least limit, and nil otherwise. A limit of 0 means no limit. It takes no
// lock: the server calls it before each command.
func (r *Registry) Overdue(limit time.Duration) *Script {
	oldest := r.oldest.Load()
	if oldest == nil || limit == 0 || time.Since(oldest.began) < limit {
		return nil
	}
	return oldest
}

// Kill stops the scripts that have run for at least limit. If functions is true, it stops only functions, and otherwise only EVAL scripts.
// It spares those that are part of a log entry.
func (r *Registry) Kill(functions bool, limit time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.kill(functions, limit)
}

// TryKill calls Kill if that would stop the script that makes the node busy, and reports whether it did. Otherwise it returns the obstacle:
// an overdue script that is part of a log entry, or else the oldest overdue script, which is then of the wrong kind (a function instead of
// an EVAL script, or the reverse). obstacle is nil if no script is overdue. A limit of 0 means no limit.
//
// TryKill and End are mutually exclusive. So after End, the result of Script.Killed is final.
func (r *Registry) TryKill(functions bool, limit time.Duration) (killed bool, obstacle *Script) {
	r.mu.Lock()
	defer r.mu.Unlock()
	oldest := r.Overdue(limit)
	if oldest == nil {
		return false, nil
	}
	if logged := r.first(func(s *Script) bool { return s.Logged && time.Since(s.began) >= limit }); logged != nil {
		return false, logged
	}
	if oldest.Function != functions {
		return false, oldest
	}
	r.kill(functions, limit)
	return true, nil
}

// kill implements Kill. The caller holds r.mu.
func (r *Registry) kill(functions bool, limit time.Duration) {
	for _, s := range r.all {
		if s.Function == functions && !s.Logged && time.Since(s.began) >= limit {
			s.killed.Store(true)
		}
	}
}
