// Package history keeps the figures of a node's last hour, for INFO history and the charts of the console.
//
// Time is divided into steps, and a [Ring] has one [Point] for each step. The server's tick adds the points, so the package has no timer.
// Points carry no time: a list of them always ends now. So the lists of several nodes line up even if their clocks differ.
package history

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// Step is the time that a Point covers.
	Step = 5 * time.Second
	// Length is the number of points that are kept.
	Length = int(time.Hour / Step)
	// Unknown is the value of a figure that was not measured.
	Unknown = -1
)

// A Point holds the figures of one step, in the order of Names. Nodes exchange points, so new figures must go at the end.
type Point [figures]int64

// The indexes of a Point. The figures before SlowestCommit are sums over the step.
const (
	Reads           = iota // commands of this node's clients that read data
	Writes                 // commands of this node's clients that may change data
	ExecutionMicros        // execution time of both
	Commits                // entries that this node has proposed and applied, as a leader
	CommitMicros           // total time from proposal to apply, for all these entries
	SlowestCommit          // the longest of these times, in µs
	Memory                 // used_memory, without deleted data that has not been freed yet
	Clients                // connections
	Lag                    // entries by which the slowest follower is behind, in the groups that this node leads
	Resident               // used_memory_rss
	figures
)

// Names returns the names of the figures in INFO.
func Names() [figures]string {
	return [...]string{"reads", "writes", "execution_usec", "commits", "commit_usec", "commit_max_usec", "memory", "clients", "lag", "resident"}
}

// A Ring holds the newest points of this node. The zero value is empty. Any goroutine may call its methods, but only one may call Advance.
type Ring struct {
	commits, commitMicros, slowestCommit atomic.Int64

	mu     sync.Mutex
	points [Length]Point
	added  int       // the number of points so far
	end    time.Time // end of the newest point; zero before the first Advance
	totals Point     // what Advance measured for the newest point, with running totals for the sums
}

// NoteCommit counts an entry of the log. It does not block.
func (r *Ring) NoteCommit(took time.Duration) {
	micros := took.Microseconds()
	r.commits.Add(1)
	r.commitMicros.Add(micros)
	for old := r.slowestCommit.Load(); micros > old && !r.slowestCommit.CompareAndSwap(old, micros); {
		old = r.slowestCommit.Load()
	}
}

// Advance adds a point for each step that has ended. It calls measure only if a step has ended. measure returns the current figures, with
// running totals for the figures that are sums. The Ring fills in the commit figures itself. After a stall, the sums are divided evenly
// among the missed steps.
func (r *Ring) Advance(now time.Time, measure func() Point) {
	if now.Sub(r.end) < Step {
		return
	}
	totals := measure()
	totals[Commits] = r.commits.Load()
	totals[CommitMicros] = r.commitMicros.Load()
	totals[SlowestCommit] = r.slowestCommit.Swap(0)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.end.IsZero() {
		// Round down to a multiple of Step, so that the steps of all nodes end together. Add keeps the monotonic clock reading, which
		// Truncate alone would drop.
		r.end = now.Add(now.Truncate(Step).Sub(now))
		r.totals = totals
		return
	}
	steps, p := now.Sub(r.end)/Step, totals
	for i := range SlowestCommit {
		if totals[i] >= r.totals[i] { // otherwise CONFIG RESETSTAT has reset the total
			p[i] -= r.totals[i]
		}
		p[i] /= int64(steps)
	}
	for range min(int(steps), Length) {
		r.points[r.added%Length] = p
		r.added++
	}
	r.end = r.end.Add(steps * Step)
	r.totals = totals
}

// Points returns the points up to now, the oldest first.
func (r *Ring) Points(now time.Time) []Point {
	points, _ := r.PointsAndEnd(now)
	return points
}

// PointsAndEnd is like Points, and also returns when the step of the last point ended, by the same wall clock as now.
func (r *Ring) PointsAndEnd(now time.Time) (points []Point, end time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	next := r.added % Length
	list := slices.Concat(r.points[next:min(r.added, Length)], r.points[:next])
	age := now.Sub(r.end)
	gap := age - Step/2 // Advance may be a little late
	points = aged(list, gap)
	if len(points) == 0 {
		return nil, now.Truncate(Step)
	}
	return points, now.Add(max(0, gap).Truncate(Step) - age)
}

// aged appends an Unknown point for each full step in gap, which is a period without measurements. It keeps only the newest Length points.
func aged(points []Point, gap time.Duration) []Point {
	missed := int(max(0, gap) / Step)
	if missed >= Length || len(points) == 0 {
		return nil
	}
	var unknown Point
	for i := range unknown {
		unknown[i] = Unknown
	}
	points = slices.Concat(points, slices.Repeat([]Point{unknown}, missed))
	return points[max(0, len(points)-Length):]
}
