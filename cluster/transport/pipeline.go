package transport

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/cluster/waitlock"
)

// pipelineTimeout is how long a message may wait for its place in a pipeline. Answers time out after messageTimeout, so after a longer wait
// no answer will come to make room.
const pipelineTimeout = messageTimeout + time.Second

// How many messages in a pipeline may be unanswered. A follower syncs its disk for each message. With a small window, a slow follower gets
// many entries per message, and keeps up. A distant follower needs room for the entries of a round trip, and for the messages about their
// commits.
const (
	nearWindow    = 2
	distantWindow = 16
)

// pipelines is the set of open pipelines. In hashicorp/raft, the goroutine that receives a pipeline's answers exits at the first bad
// answer. The sending goroutine may then wait forever for room in the pipeline: the follower would get nothing more, and raft could not
// shut down. Closing the pipeline ends the wait.
type pipelines struct {
	mu    sync.Mutex
	open  map[*pipeline]struct{}
	count atomic.Int32 // len(open)

	distant atomic.Bool // see SetDistant
}

// window returns how many messages of a pipeline may be without an answer.
func (l *pipelines) window() int32 {
	if l.distant.Load() {
		return distantWindow
	}
	return nearWindow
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
			_ = p.shut() // the sender gets an error, and calls pipeline.Close
		}
	}
}

// pipeline sends AppendEntries messages without waiting for each answer.
type pipeline struct {
	raft.AppendPipeline
	sender *sender
	id     raft.ServerID // of the follower

	answers    chan raft.AppendFuture // for raft
	unanswered atomic.Int32           // messages whose answers raft has not taken yet
	room       chan struct{}          // signals that unanswered has decreased; capacity 1
	closed     chan struct{}
	closeOnce  sync.Once

	pause      sparePause
	wakeUp     chan struct{} // interrupts sleepWhileIdle; capacity 1
	unaccepted atomic.Int32  // messages without entries that the follower has not accepted yet

	telling atomic.Bool               // tellCommit is running
	told    atomic.Uint64             // the commit index in the last message
	sending waitlock.Mutex            // held while a message is sent
	next    raft.AppendEntriesRequest // template for the next empty message; zero before the first message; guarded by sending

	mu      sync.Mutex
	waiting time.Time // when the message being sent began to wait; zero if there is none
}

// newPipeline wraps one of raft's pipelines. The caller must call Close.
func newPipeline(s *sender, id raft.ServerID, inner raft.AppendPipeline) *pipeline {
	p := &pipeline{AppendPipeline: inner, sender: s, id: id, answers: make(chan raft.AppendFuture), room: make(chan struct{}, 1),
		closed: make(chan struct{}), wakeUp: make(chan struct{}, 1)}
	p.pause.changed = make(chan struct{}, 1)
	go panics.Guard(s.options.Fatal, p.passAnswers)()
	return p
}

// appendEntriesPipeline implements Transport.AppendEntriesPipeline.
func (s *sender) appendEntriesPipeline(id raft.ServerID, target raft.ServerAddress) (_ raft.AppendPipeline, err error) {
	defer panics.Catch(s.options.Fatal, &err)
	if s.silenced.Load() {
		return nil, errSilenced
	}
	inner, err := s.network.AppendEntriesPipeline(id, s.options.Locate(id, target))
	if err != nil {
		return nil, err
	}
	p := newPipeline(s, id, inner)
	s.noteBusy()
	s.pipelines.add(p)
	select {
	case <-s.stop: // Transport.Close may have missed this pipeline
		_ = p.Close()
		return nil, errClosed
	default:
		return p, nil
	}
}

// AppendEntries sends entries, or a message without entries. Afterwards it may block in pauseIfSpare or sleepWhileIdle.
func (p *pipeline) AppendEntries(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (_ raft.AppendFuture, err error) {
	defer panics.Catch(p.sender.options.Fatal, &err)
	offered := len(args.Entries)
	p.sending.Lock()
	future, err := p.send(args, resp)
	p.sending.Unlock()
	switch {
	case err != nil: // nothing was sent, so don't pause
	case len(args.Entries) == 0:
		p.sleepWhileIdle(args.PrevLogEntry)
	case len(args.Entries) == offered && offered < maxSpareEntries: // otherwise the follower has to catch up
		p.pauseIfSpare()
	}
	return future, err
}

// emptyMessage returns a message without entries that follows the last message sent, and has the current commit index. It returns nil if
// nothing was sent yet, or this node no longer leads in the term of the last message. The caller holds sending.
func (p *pipeline) emptyMessage() *raft.AppendEntriesRequest {
	s := p.sender
	a := p.next
	a.LeaderCommitIndex = s.raft().CommitIndex()
	// If this node still leads in that term, it read the commit index as the leader. Otherwise the index may come from a later leader, and
	// cover different entries than the follower has.
	if a.Term == 0 || !s.leadsIn(a.Term) {
		return nil
	}
	limit(&a, s.storage.DurableIndex())
	return &a
}

// send sends a message. The caller holds sending.
func (p *pipeline) send(args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (_ raft.AppendFuture, err error) {
	defer panics.Catch(p.sender.options.Fatal, &err)
	if err := p.sender.prepare(args); err != nil {
		return nil, err
	}
	p.next = following(args)
	p.told.Store(args.LeaderCommitIndex)
	p.setWaiting(time.Now())
	defer p.setWaiting(time.Time{})
	if len(args.Entries) == 0 {
		p.unaccepted.Add(1)
	}
	p.unanswered.Add(1)
	future, err := p.AppendPipeline.AppendEntries(args, resp)
	if err != nil {
		return nil, err
	}
	return future, p.awaitRoom()
}

// awaitRoom waits until the window has room for another message. It is called after a send, not before, so that raft puts all entries that
// arrive during the wait into the next message.
func (p *pipeline) awaitRoom() error {
	for p.unanswered.Load() >= p.sender.pipelines.window() {
		select {
		case <-p.room:
		case <-p.closed:
			return raft.ErrPipelineShutdown
		}
	}
	return nil
}

// Consumer returns the channel from which raft takes the answers.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// passAnswers counts the answers and passes them to raft, until the pipeline is closed.
func (p *pipeline) passAnswers() {
	for {
		var future raft.AppendFuture
		select {
		case future = <-p.AppendPipeline.Consumer():
		case <-p.closed:
			return
		}
		p.noteAnswer(future)
		select {
		case p.answers <- future:
		case <-p.closed:
			return
		}
		p.unanswered.Add(-1)
		signal(p.room)
	}
}

// noteAnswer updates LastAnswer, LastAccepted and unaccepted, and ends sleepWhileIdle if raft may have something to do.
func (p *pipeline) noteAnswer(future raft.AppendFuture) {
	if future.Error() == nil && future.Response().Success {
		p.sender.accepted.Store(p.id, time.Now())
	}
	switch {
	case len(future.Request().Entries) > 0:
		p.sender.noteBusy()
		p.noteSpare(lastOf(future.Request()))
	case future.Error() == nil:
		p.sender.answered.Store(p.id, time.Now())
		if future.Response().Success {
			p.unaccepted.Add(-1)
			return
		}
	}
	p.wake()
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
	p.sender.pipelines.remove(p)
	return p.shut()
}

// shut closes the connection, and unblocks the goroutines that wait for the pipeline.
func (p *pipeline) shut() error {
	p.closeOnce.Do(func() { close(p.closed) })
	return p.AppendPipeline.Close()
}
