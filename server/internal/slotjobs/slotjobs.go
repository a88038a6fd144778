// Package slotjobs remembers the slot moves that clients have requested from a node, and reports them as Redis 8 and Valkey 9 do.
//
// A job does no work. The cluster map has the plan, and the controllers carry it out. A job only compares later maps with what was asked
// for, and keeps the outcome. Jobs live in one node's memory; the move continues if that node restarts.
package slotjobs

import (
	"crypto/rand"
	"encoding/hex"
	"slices"
	"sync"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
)

// maxJobs is how many jobs a List keeps.
const maxJobs = 1000

type state int

const (
	running state = iota
	succeeded
	cancelled
	failed
)

// A Job is a request to move slots to one node.
type Job struct {
	ID             string // set by List.Add
	Slots          slots.Set
	Ranges         string // Slots as shown to clients, such as "0-9 20-20". valkey-cli finds its job by this text
	Source, Target string // names of nodes, as in CLUSTER NODES
	Import         bool   // the request was sent to the target rather than the source
	Group          int    // the group that should receive the slots
	Epoch          uint64 // epoch of a map that contains the plan

	state          state
	reason         string // why the job failed
	created, ended time.Time
}

// Pending returns the slots of the job that have yet to move, according to m.
func (j *Job) Pending(m *clustermap.Map) (set slots.Set) {
	if g := m.Group(j.Group); g != nil && j.Running() {
		set = g.Incoming.Intersect(j.Slots)
	}
	return set
}

// Running reports whether the job has no outcome yet.
func (j *Job) Running() bool { return j.state == running }

// update records the job's outcome, if m shows that the move has ended.
func (j *Job) update(m *clustermap.Map, now time.Time) {
	if !j.Running() || m.Epoch < j.Epoch {
		return
	}
	if f := &m.Failure; f.Epoch >= j.Epoch && !f.Slots.Intersect(j.Slots).IsEmpty() {
		j.reason = f.Reason
	}
	g := m.Group(j.Group)
	switch {
	case !j.Pending(m).IsEmpty():
		return
	case g != nil && j.Slots.Minus(g.Slots).IsEmpty():
		j.state, j.reason = succeeded, ""
	case j.reason != "":
		j.state = failed
	default:
		j.state = cancelled
	}
	j.ended = now
}

// A List holds the latest jobs of a node. The zero value is empty. Its methods may be called from any goroutine.
type List struct {
	mu   sync.Mutex
	jobs []*Job // the newest first
}

// Add adds a job, and returns its new ID. If the list is full, it drops the oldest job, preferably a finished one.
func (l *List) Add(j Job) string {
	var id [20]byte
	_, _ = rand.Read(id[:]) // never fails
	j.ID = hex.EncodeToString(id[:])
	j.created = time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.jobs) == maxJobs {
		drop := maxJobs - 1
		for i, old := range l.jobs {
			if !old.Running() {
				drop = i
			}
		}
		l.jobs = slices.Delete(l.jobs, drop, drop+1)
	}
	l.jobs = slices.Insert(l.jobs, 0, &j)
	return j.ID
}

// Update records the outcome of each job that has ended according to m. It must be called for every new cluster map, because slots that
// have reached their target may move again, and the job would miss its success.
func (l *List) Update(m *clustermap.Map) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	for _, j := range l.jobs {
		j.update(m, now)
	}
}

// Jobs returns copies of the jobs that match, the newest first. match may be nil to match all jobs.
func (l *List) Jobs(match func(*Job) bool) (jobs []Job) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, j := range l.jobs {
		if match == nil || match(j) {
			jobs = append(jobs, *j)
		}
	}
	return jobs
}
