package transport

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// awaitFullSecond lets a case begin at a multiple of all intervals.
func awaitFullSecond() { time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second))) }

// TestSleepWhileIdle: the library's sender must sleep only while it has nothing to do, and the follower must get a message every 100 ms
// meanwhile.
func TestSleepWhileIdle(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		const ms = time.Millisecond
		leader, follower := startRafts(t)
		redistest.Eventually(t, "both nodes to have the first entry of the term", func() bool {
			return leader.CommitIndex() > 1 && follower.LastIndex() == leader.LastIndex()
		})
		term, last := leader.CurrentTerm(), leader.LastIndex()
		answer := func(a fakeFuture) func(*pipeline) {
			return func(p *pipeline) {
				inner := p.AppendPipeline.(*recordingPipeline)
				inner.mu.Lock()
				defer inner.mu.Unlock()
				inner.answer = a
			}
		}
		wake := func(p *pipeline) { p.sender.entriesAppended() }
		endTerm := func(p *pipeline) {
			p.sending.Lock()
			defer p.sending.Unlock()
			p.next.Term--
		}
		for _, c := range []struct {
			name     string
			raft     *raft.Raft
			last     uint64          // of the library's message, which is sent at 30 ms
			event    func(*pipeline) // happens at 250 ms
			wantEnd  time.Duration
			wantSent int
		}{
			{"entries are appended", leader, last, wake, 250 * ms, 3},
			{"the transport is closed", leader, last, func(p *pipeline) { close(p.sender.stop) }, 250 * ms, 3},
			{"a snapshot is sent", leader, last, func(p *pipeline) { p.sender.sending.Add(1) }, 300 * ms, 4},
			{"the node is silenced", leader, last, func(p *pipeline) { p.sender.silenced.Store(true) }, 300 * ms, 3},
			{"the follower refuses", leader, last, answer(fakeFuture{refused: true}), 300 * ms, 4},
			{"the connection breaks", leader, last, answer(fakeFuture{err: io.EOF}), 300 * ms, 4},
			{"two answers are late", leader, last, answer(fakeFuture{delay: 250 * ms}), 500 * ms, 5},
			{"an entry was not sent yet", leader, last - 1, wake, 30 * ms, 1},
			{"the term is over", leader, last, endTerm, 300 * ms, 3},
			{"this node follows", follower, last, wake, 100 * ms, 1},
		} {
			awaitFullSecond()
			began := time.Now()
			tr := &sender{storage: durableStorage{},
				endpoint: &endpoint{raft: func() *raft.Raft { return c.raft }, began: began.Add(-time.Hour), stop: make(chan struct{})}}
			p, inner := newRecordedPipeline(t, tr)
			tr.pipelines.distant.Store(true) // so that no message waits for room
			tr.pipelines.add(p)
			time.AfterFunc(250*ms, func() { c.event(p) })
			time.AfterFunc(time.Minute, func() { tr.sending.Add(1) }) // ends a sleep that nothing else has ended
			time.Sleep(30 * ms)
			if _, err := p.AppendEntries(&raft.AppendEntriesRequest{Term: term, PrevLogEntry: c.last}, nil); err != nil {
				t.Fatal(err)
			}
			sent := inner.messages()
			if end := time.Since(began); end != c.wantEnd || len(sent) != c.wantSent {
				t.Errorf("%s: returned at %v after %d messages, want %v and %d", c.name, end, len(sent), c.wantEnd, c.wantSent)
			}
			time.Sleep(time.Second) // until all answers have arrived
			for _, a := range sent[1:] {
				if a.Term != term || a.PrevLogEntry != last || a.LeaderCommitIndex != last || len(a.Entries) > 0 {
					t.Errorf("%s: a message is %+v, want one without entries that follows and commits entry %d", c.name, a, last)
				}
			}
		}
	})
}

// TestDelayHeartbeat: a heartbeat must wait only while the leader is idle and the follower answers. It must not be sent if the
// leadership has ended meanwhile.
func TestDelayHeartbeat(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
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
			awaitFullSecond()
			began := time.Now()
			tr := &sender{endpoint: &endpoint{raft: func() *raft.Raft { return c.raft }, began: began.Add(-time.Hour), heartbeat: 300 * ms}}
			for at := time.Duration(0); at < min(c.answersUntil, 2*time.Second); at += 70 * ms {
				time.AfterFunc(at, func() { tr.answered.Store(raft.ServerID("b"), time.Now()) })
			}
			time.AfterFunc(c.entriesAt, func() { tr.noteEntries(&raft.AppendEntriesRequest{Entries: []*raft.Log{{}}}) })
			synctest.Wait()
			sent := tr.delayHeartbeat("b", c.term)
			if delay := time.Since(began); sent != c.wantSent || delay != c.wantDelay {
				t.Errorf("%s: returned %v after %v, want %v after %v", c.name, sent, delay, c.wantSent, c.wantDelay)
			}
		}
	})
}
