package transport

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/panics"
)

// raft sends followers the commit index with the next entries, or in an empty message after CommitTimeout. With a short timeout, a leader
// would send hundreds of useless messages per second between writes. So the timeout is long here, and a commitTeller sends a message soon
// after a commit, unless later entries have carried the commit index by then.

// commitTeller tells followers of commits.
type commitTeller struct {
	delay time.Duration // how long after a commit the followers are told

	armed atomic.Bool // the timer will fire
	mu    sync.Mutex
	timer *time.Timer // nil before the first commit
	due   uint64      // the commit index when the timer was set: followers that do not know it when it fires are told
}

// tellCommits implements Transport.TellCommits.
func (s *sender) tellCommits() {
	c := &s.teller
	if s.pipelines.count.Load() == 0 || !c.armed.CompareAndSwap(false, true) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.due = s.raft().CommitIndex()
	if c.timer == nil {
		c.timer = time.AfterFunc(c.delay, panics.Guard(s.options.Fatal, s.tellCommitsNow))
	} else {
		c.timer.Reset(c.delay)
	}
}

// tellCommitsNow sends the commit index to the followers that are still behind teller.due. Under load there are no such followers, because
// later entries have carried the commit index.
func (s *sender) tellCommitsNow() {
	s.teller.mu.Lock()
	due := s.teller.due
	s.teller.mu.Unlock()
	s.teller.armed.Store(false) // before sending, so that a later commit sets the timer again
	if s.tellLagging(due) {
		s.tellCommits()
	}
}

// tellLagging sends the commit index to each follower that was last told an index below due. It reports whether another follower still
// lacks the newest commit index, and has to be told later.
func (s *sender) tellLagging(due uint64) (later bool) {
	s.pipelines.mu.Lock() // Close locks it as well before it waits for the goroutines
	defer s.pipelines.mu.Unlock()
	select {
	case <-s.stop:
		return false
	default:
	}
	for p := range s.pipelines.open {
		told := p.told.Load()
		switch {
		case told >= due:
			later = later || told < s.raft().CommitIndex()
		case p.telling.CompareAndSwap(false, true):
			s.spawn(p.tellCommit)
		}
	}
	return later
}

// tellCommit sends a message without entries if the follower does not know the commit index yet.
func (p *pipeline) tellCommit() {
	defer p.telling.Store(false)
	p.sending.Lock()
	defer p.sending.Unlock()
	if a := p.emptyMessage(); a != nil && a.LeaderCommitIndex > p.told.Load() {
		_, _ = p.send(a, new(raft.AppendEntriesResponse)) // after an error, raft's next message fails as well
	}
}

// following returns a message without entries that could be sent after prev.
func following(prev *raft.AppendEntriesRequest) raft.AppendEntriesRequest {
	next := *prev
	next.Entries = nil
	if n := len(prev.Entries); n > 0 {
		next.PrevLogEntry = prev.Entries[n-1].Index
		next.PrevLogTerm = prev.Entries[n-1].Term
	}
	return next
}
