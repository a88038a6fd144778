package transport

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/entry"
	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/waitlock"
)

// pipelineTimeout is how long a message may wait for its place in a pipeline. Answers have messageTimeout, so after a longer wait
// no answer can come.
const pipelineTimeout = messageTimeout + time.Second

// pipelines are the open pipelines. In the library, the goroutine that receives the answers of a pipeline ends at the first bad
// one. The goroutine that sends may then wait for ever for a place behind answers that nobody receives: the follower would get
// nothing any more, and raft could not be shut down. Closing the pipeline ends the wait.
type pipelines struct {
	mu    sync.Mutex
	open  map[*pipeline]struct{}
	count atomic.Int32 // len(open)
}

func (l *pipelines) add(p *pipeline) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open == nil {
		l.open = map[*pipeline]struct{}{}
	}
	l.open[p] = struct{}{}
	l.count.Store(int32(len(l.open)))
}

func (l *pipelines) remove(p *pipeline) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.open, p)
	l.count.Store(int32(len(l.open)))
}

// closeAll closes all pipelines.
func (l *pipelines) closeAll() { l.closeIf(func(*pipeline) bool { return true }) }

// closeStuck closes the pipelines in which a message has been waiting for longer than d.
func (l *pipelines) closeStuck(d time.Duration) {
	l.closeIf(func(p *pipeline) bool { return p.isStuck(d) })
}

func (l *pipelines) closeIf(condition func(*pipeline) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p := range l.open {
		if condition(p) {
			_ = p.AppendPipeline.Close() // the sender gets an error, and calls pipeline.Close
		}
	}
}

// CloseStuckPipelines closes the pipelines in which a message waits in vain. It must be called regularly.
func (t *Transport) CloseStuckPipelines() { t.pipelines.closeStuck(pipelineTimeout) }

// pipeline sends AppendEntries messages without waiting for each answer.
type pipeline struct {
	raft.AppendPipeline
	transport *Transport
	id        raft.ServerID // of the follower

	wakeUp     chan struct{} // ends sleepWhileIdle; it has room for one
	unaccepted atomic.Int32  // messages without entries that the follower has not accepted yet

	telling    atomic.Bool               // tellCommit runs
	told       atomic.Uint64             // the commit index in the last message
	sending    waitlock.Mutex            // held while a message is sent
	next       raft.AppendEntriesRequest // see following; zero before the first message; guarded by sending
	hadEntries bool                      // the last message had entries; guarded by sending

	mu      sync.Mutex
	waiting time.Time // since when a message has been waiting; zero if there is none
}

// AppendEntriesPipeline opens a pipeline to another node.
func (t *Transport) AppendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (_ raft.AppendPipeline, err error) {
	defer panics.Catch(t.options.Fatal, &err)
	if t.Silenced() {
		return nil, errSilenced
	}
	inner, err := t.NetworkTransport.AppendEntriesPipeline(id, t.options.Locate(id, target))
	if err != nil {
		return nil, err
	}
	p := &pipeline{AppendPipeline: inner, transport: t, id: id, wakeUp: make(chan struct{}, 1)}
	t.noteBusy()
	t.pipelines.add(p)
	select {
	case <-t.stop: // Close may have missed it
		_ = p.Close()
		return nil, errClosed
	default:
		return p, nil
	}
}

// AppendEntries sends entries, or a message without entries. After a message without entries, it may block in sleepWhileIdle.
func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (_ raft.AppendFuture, err error) {
	defer panics.Catch(p.transport.options.Fatal, &err)
	p.sending.Lock()
	future, err := p.send(args, resp)
	p.sending.Unlock()
	if err == nil && len(args.Entries) == 0 {
		p.sleepWhileIdle(args.PrevLogEntry)
	}
	return future, err
}

// emptyMessage returns a message without entries that follows the last one and has the current commit index. It returns nil if nothing
// was sent yet, or this node no longer leads in the term of the last message. The caller holds sending.
func (p *pipeline) emptyMessage() *raft.AppendEntriesRequest {
	t, a := p.transport, p.next
	a.LeaderCommitIndex = t.raft().CommitIndex()
	// If this node still leads in that term, the commit index is one that it knew as the leader. A later leader may have committed
	// other entries, which the follower does not have.
	if a.Term == 0 || !t.leadsIn(a.Term) {
		return nil
	}
	limit(&a, t.storage.DurableIndex())
	return &a
}

// send sends a message. The caller holds sending.
func (p *pipeline) send(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (_ raft.AppendFuture, err error) {
	defer panics.Catch(p.transport.options.Fatal, &err)
	if p.transport.Silenced() || slices.ContainsFunc(args.Entries, entry.IsUnreadable) {
		return nil, errSilenced
	}
	limit(args, p.transport.storage.DurableIndex())
	p.transport.noteEntries(args)
	p.next = following(args)
	p.told.Store(args.LeaderCommitIndex)
	p.setWaiting(time.Now())
	defer p.setWaiting(time.Time{})
	future, err := p.AppendPipeline.AppendEntries(args, resp) // returns when the previous message has been answered
	if p.hadEntries {
		p.transport.noteBusy()
	}
	p.hadEntries = len(args.Entries) > 0
	if err == nil && len(args.Entries) == 0 {
		p.unaccepted.Add(1)
		go panics.Guard(p.transport.options.Fatal, func() { p.noteAnswer(future) })()
	}
	return future, err
}

// noteAnswer waits for the answer to a message without entries, and updates LastAnswer and unaccepted. It returns at the latest when
// the pipeline is closed.
func (p *pipeline) noteAnswer(future raft.AppendFuture) {
	answered := future.Error() == nil
	if answered {
		p.transport.answered.Store(p.id, time.Now())
	}
	if answered && future.Response().Success {
		p.unaccepted.Add(-1)
	} else {
		p.wake()
	}
}

func (p *pipeline) setWaiting(since time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = since
}

// isStuck reports whether a message has been waiting for longer than d.
func (p *pipeline) isStuck(d time.Duration) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.waiting.IsZero() && time.Since(p.waiting) > d
}

// Close closes the pipeline.
func (p *pipeline) Close() error {
	p.transport.pipelines.remove(p)
	return p.AppendPipeline.Close()
}
