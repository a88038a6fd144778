package transport

import (
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// recordingPipeline keeps the messages that are sent.
type recordingPipeline struct {
	answers chan raft.AppendFuture
	mu      sync.Mutex
	sent    []raft.AppendEntriesRequest
	answer  fakeFuture // to each message
}

func (p *recordingPipeline) AppendEntries(a *raft.AppendEntriesRequest, _ *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.sent = append(p.sent, *a)
	answer := p.answer
	answer.request = a
	time.AfterFunc(answer.delay, func() { p.answers <- answer })
	return answer, nil
}

func (p *recordingPipeline) Consumer() <-chan raft.AppendFuture { return p.answers }
func (p *recordingPipeline) Close() error                       { return nil }

// newRecordedPipeline returns a pipeline whose answers are taken, as by the library.
func newRecordedPipeline(t testing.TB, tr *sender) (*pipeline, *recordingPipeline) {
	inner := &recordingPipeline{answers: make(chan raft.AppendFuture, 100)}
	p := newPipeline(tr, "", inner)
	t.Cleanup(func() { _ = p.Close() })
	go func() {
		for {
			select {
			case <-p.Consumer():
			case <-p.closed:
				return
			}
		}
	}()
	return p, inner
}

// fakeFuture is the future of a message whose outcome is known.
type fakeFuture struct {
	raft.AppendFuture
	request *raft.AppendEntriesRequest
	refused bool
	err     error
	delay   time.Duration // of the answer
}

func (a fakeFuture) Error() error                        { return a.err }
func (a fakeFuture) Request() *raft.AppendEntriesRequest { return a.request }

func (a fakeFuture) Response() *raft.AppendEntriesResponse {
	return &raft.AppendEntriesResponse{Success: !a.refused}
}

func (p *recordingPipeline) messages() []raft.AppendEntriesRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.sent
}

// durableStorage is the storage of a node that has everything on its disk.
type durableStorage struct{ emptyStorage }

func (durableStorage) DurableIndex() uint64 { return 1 << 60 }

// TestTellCommits: after a commit, a leader must send a message without entries, unless the follower knows the commit index, or this node
// does not lead in the term of the pipeline any more.
func TestTellCommits(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		leader, follower := startRafts(t)
		redistest.Eventually(t, "a committed entry", func() bool { return leader.CommitIndex() > 0 })
		commit, term := leader.CommitIndex(), leader.CurrentTerm()
		entries := []*raft.Log{{Index: commit, Term: term, Data: []byte("a")}, {Index: commit + 1, Term: term, Data: []byte("b")}}
		for _, c := range []struct {
			name string
			raft *raft.Raft
			term uint64
			told uint64 // the commit index in the message with the entries
			want bool
		}{
			{"the follower does not know", leader, term, commit - 1, true},
			{"the follower knows", leader, term, commit, false},
			{"this node follows", follower, term, commit - 1, false},
			{"the term is over", leader, term - 1, commit - 1, false},
		} {
			tr := &sender{storage: durableStorage{}, endpoint: &endpoint{raft: func() *raft.Raft { return c.raft }, began: time.Now()}}
			p, inner := newRecordedPipeline(t, tr)
			tr.tellCommits() // there is no pipeline yet
			tr.pipelines.add(p)
			first := &raft.AppendEntriesRequest{Term: term, Entries: entries, PrevLogEntry: commit - 1, LeaderCommitIndex: c.told}
			if _, err := p.AppendEntries(first, nil); err != nil {
				t.Fatal(err)
			}
			p.next.Term = c.term // as if the first message had been sent in that term
			for range 3 {
				tr.tellCommits()
				redistest.Eventually(t, "the timer to fire", func() bool { return !tr.teller.armed.Load() })
			}
			if c.want {
				redistest.Eventually(t, "another message", func() bool { return len(inner.messages()) > 1 })
			}
			redistest.Eventually(t, "the message to be sent", func() bool { return !p.telling.Load() })
			sent := inner.messages()[1:]
			if !c.want && len(sent) > 0 || len(sent) > 1 {
				t.Errorf("%s: %d messages were sent: %+v", c.name, len(sent), sent)
			}
			if c.want && (len(sent[0].Entries) > 0 || sent[0].PrevLogEntry != commit+1 || sent[0].PrevLogTerm != term ||
				sent[0].LeaderCommitIndex != commit) {
				t.Errorf("%s: the message is %+v, want one that follows entry %d and tells %d", c.name, sent[0], commit+1, commit)
			}
		}
	})
}
