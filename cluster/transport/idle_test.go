package transport

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestDelayHeartbeat: a heartbeat must wait only while the leader is idle and the follower answers. It must not be sent if the
// leadership has ended meanwhile.
func TestDelayHeartbeat(t *testing.T) {
	const ms, never = time.Millisecond, time.Hour
	leader, follower := startRafts(t)
	term := leader.CurrentTerm()
	for _, c := range []struct {
		name         string
		raft         *raft.Raft
		term         uint64
		answersUntil time.Duration // until then, the follower answers every 70 ms
		entriesAt    time.Duration
		wantDelay    time.Duration
		wantSent     bool
	}{
		{"entries were just sent", leader, term, never, 0, 0, true},
		{"the follower answers", leader, term, never, never, time.Second, true},
		{"the follower does not answer", leader, term, 0, never, 100 * ms, true},
		{"the follower stops answering", leader, term, 220 * ms, never, 400 * ms, true},
		{"entries are sent meanwhile", leader, term, never, 250 * ms, 300 * ms, true},
		{"the term is over", leader, term - 1, never, never, 100 * ms, false},
		{"this node follows", follower, term, never, never, 100 * ms, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			tr := &Transport{raft: func() *raft.Raft { return c.raft }, began: began.Add(-time.Hour), heartbeat: 300 * ms}
			for at := time.Duration(0); at < min(c.answersUntil, 2*time.Second); at += 70 * ms {
				time.AfterFunc(at, func() { tr.answered.Store(raft.ServerID("b"), time.Now()) })
			}
			time.AfterFunc(c.entriesAt, func() { tr.noteEntries(&raft.AppendEntriesRequest{Entries: []*raft.Log{{}}}) })
			synctest.Wait()
			sent := tr.delayHeartbeat("b", c.term)
			if delay := time.Since(began); sent != c.wantSent || delay != c.wantDelay {
				t.Errorf("%s: returned %v after %v, want %v after %v", c.name, sent, delay, c.wantSent, c.wantDelay)
			}
		})
	}
}
