package stats

import (
	"bytes"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	slowlogArgs  = 32  // arguments that an entry keeps
	slowlogBytes = 128 // bytes of each argument
)

// Slowlog keeps the most recent slow commands. SetThreshold and SetMaxLen must be called first.
//
// It also serves as the log of large requests or of large replies. In that case the threshold and SlowlogEntry.Micros are sizes in bytes.
type Slowlog struct {
	threshold atomic.Int64 // µs

	mu      sync.Mutex
	maxLen  int64
	entries []SlowlogEntry // oldest first
	nextID  int64
}

// SlowlogEntry records a slow command.
type SlowlogEntry struct {
	ID     int64
	Time   time.Time
	Micros int64    // execution time
	Args   [][]byte // shortened if there are many, or if they are long
	Addr   string   // the client's address
	Name   string   // the client's name, from CLIENT SETNAME
}

// SetThreshold sets slowlog-log-slower-than, in µs. A negative value turns the log off.
func (l *Slowlog) SetThreshold(micros int64) { l.threshold.Store(micros) }

// Threshold returns the value passed to SetThreshold. Add does not check the threshold, so the caller must compare it with the command's
// execution time first.
func (l *Slowlog) Threshold() int64 { return l.threshold.Load() }

// Wants reports whether a value reaches the threshold.
func (l *Slowlog) Wants(value int64) bool {
	threshold := l.Threshold()
	return threshold >= 0 && value >= threshold
}

// SetMaxLen sets slowlog-max-len, the number of entries to keep.
func (l *Slowlog) SetMaxLen(n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.maxLen = n
	l.trim()
}

// Add adds a command. It copies args, which must not contain secrets.
func (l *Slowlog) Add(micros int64, args [][]byte, addr, name string) {
	e := SlowlogEntry{Time: time.Now(), Micros: micros, Args: shorten(args), Addr: addr, Name: Truncate(name)}
	l.mu.Lock()
	defer l.mu.Unlock()
	e.ID = l.nextID
	l.nextID++
	l.entries = append(l.entries, e)
	l.trim()
}

// trim removes the oldest entries until at most maxLen remain.
func (l *Slowlog) trim() {
	if over := len(l.entries) - int(l.maxLen); over > 0 {
		clear(l.entries[:over])
		l.entries = l.entries[over:]
	}
}

// shorten copies the arguments and replaces the excess with a note, as Redis does.
func shorten(args [][]byte) [][]byte {
	kept := make([][]byte, 0, min(len(args), slowlogArgs))
	for i, a := range args {
		switch {
		case i == slowlogArgs-1 && len(args) > slowlogArgs:
			return append(kept, []byte("... ("+strconv.Itoa(len(args)-i)+" more arguments)"))
		case len(a) > slowlogBytes:
			kept = append(kept, []byte(string(a[:slowlogBytes])+"... ("+strconv.Itoa(len(a)-slowlogBytes)+" more bytes)"))
		default:
			kept = append(kept, bytes.Clone(a))
		}
	}
	return kept
}

// Newest returns up to n entries, newest first.
func (l *Slowlog) Newest(n int64) []SlowlogEntry {
	l.mu.Lock()
	defer l.mu.Unlock()
	newest := slices.Clone(l.entries[len(l.entries)-int(min(n, int64(len(l.entries)))):])
	slices.Reverse(newest)
	return newest
}

// Len returns the number of entries.
func (l *Slowlog) Len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.entries)
}

// Reset removes all entries.
func (l *Slowlog) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = nil
}
