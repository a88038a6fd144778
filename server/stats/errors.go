package stats

import (
	"iter"
	"slices"
	"strings"
	"sync"
)

// maxErrorKinds limits how many kinds of errors are counted separately. The kind of an error is its first word. Errors of further kinds
// count only towards the total, unless isOwnKind is true for them.
const maxErrorKinds = 128

// isOwnKind reports whether the server itself sends errors with this first word. Alerts depend on the counts of these kinds, so they are
// counted even if scripts have made up maxErrorKinds other kinds.
func isOwnKind(kind string) bool {
	switch kind {
	case "BUSY", "BUSYGROUP", "BUSYKEY", "CLUSTERDOWN", "CROSSSLOT", "DENIED", "ERR", "EXECABORT", "INVALIDOBJ", "IOERR", "LOADING", "MASTERDOWN",
		"MISCONF", "MOVED", "NOAUTH", "NOGROUP", "NOMASTERLINK", "NOPERM", "NOPROTO", "NOREPLICAS", "NOSCRIPT", "NOTBUSY", "OOM", "READONLY",
		"TOOLARGE", "TRYAGAIN", "UNBLOCKED", "UNCERTAIN", "UNKILLABLE", "WRONGPASS", "WRONGTYPE":
		return true
	}
	return false
}

// Errors counts error replies, in total and by their first word, such as WRONGTYPE. The zero Errors is ready to use.
type Errors struct {
	mu     sync.Mutex
	total  uint64
	byKind map[string]uint64
}

// errorKind returns the first word of an error. It truncates the word, because scripts can produce errors with a first word of any length.
func errorKind(text string) string {
	word, _, _ := strings.Cut(text, " ")
	return Truncate(word)
}

// Add counts an error.
func (e *Errors) Add(text string) {
	kind := errorKind(text)
	e.mu.Lock()
	defer e.mu.Unlock()
	e.total++
	if e.byKind == nil {
		e.byKind = map[string]uint64{}
	}
	if _, known := e.byKind[kind]; known || len(e.byKind) < maxErrorKinds || isOwnKind(kind) {
		e.byKind[strings.Clone(kind)]++
	}
}

// Undo reverts an Add. Scripts use it when the error of a command becomes the error of the script, which is counted when it is
// sent. No count falls below zero: a Reset may have followed the Add, or the Add may have counted only in the total.
func (e *Errors) Undo(text string) {
	kind := errorKind(text)
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.total > 0 {
		e.total--
	}
	if e.byKind[kind] > 1 {
		e.byKind[kind]--
	} else {
		delete(e.byKind, kind)
	}
}

// Reset sets all counts to zero.
func (e *Errors) Reset() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.total = 0
	e.byKind = nil
}

// Total returns the total number of errors.
func (e *Errors) Total() uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.total
}

// ByKind returns the first words in alphabetical order, with their counts. e is locked during the iteration.
func (e *Errors) ByKind() iter.Seq2[string, uint64] {
	return func(yield func(kind string, count uint64) bool) {
		e.mu.Lock()
		defer e.mu.Unlock()
		kinds := make([]string, 0, len(e.byKind))
		for kind := range e.byKind {
			kinds = append(kinds, kind)
		}
		slices.Sort(kinds)
		for _, kind := range kinds {
			if !yield(kind, e.byKind[kind]) {
				return
			}
		}
	}
}
