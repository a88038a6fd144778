package groups

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/remote"
	"github.com/redraftdb/redraft/server/internal/seeded"
	"github.com/redraftdb/redraft/server/push"
)

// This file connects package remote to the cluster. While this node has subscribers, it runs a remote.Fetcher for each data group. The
// Fetcher is idle as long as the node's own copy delivers the group's messages.

// fetchLinger is how long the Fetchers keep running after a SUBSCRIBE, even without subscribers. The next SUBSCRIBE need not wait for them.
const fetchLinger = 10 * time.Second

// fetching holds the sources of messages. Any goroutine may use it.
type fetching struct {
	set  *Set
	wake chan struct{} // has a capacity of 1; makes FetchMessages look again

	mu           sync.Mutex
	sources      map[int]*groupSource // by group
	subscribedAt time.Time            // when AwaitMessages was last called
}

// A groupSource is where this node gets the messages of one data group from. It outlives this node's copies, and the group.
type groupSource struct {
	cursor  *remote.Cursor
	backlog atomic.Pointer[remote.Backlog] // of the latest copy, even if it was dropped: other nodes may still need its last messages
	stop    func()                         // stops the Fetcher and waits for it; nil if none was started. Only FetchMessages uses it
}

func (f *fetching) init(s *Set) {
	f.set = s
	f.wake = make(chan struct{}, 1)
	f.sources = map[int]*groupSource{}
}

// fetchesMessages reports whether all nodes fetch the messages of other groups. Until then they rely on passon.go.
func (s *Set) fetchesMessages() bool { return s.node.Machine.HasLevel(fsm.LevelDefaults) }

// sourceOf returns the source of a group's messages, and creates it if necessary.
func (f *fetching) sourceOf(number int) *groupSource {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.sources[number] == nil {
		node := f.set.node
		isCurrent := node.Ready.Load() // an earlier map may be very old
		mapped := node.ClusterMap().Group(number)
		isNew := isCurrent && mapped != nil && !hasHadSlots(mapped)
		f.sources[number] = &groupSource{cursor: remote.NewCursor(isNew, func() { f.set.skippedMessages(number) })}
	}
	return f.sources[number]
}

// all returns the sources by group.
func (f *fetching) all() map[int]*groupSource {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.sources)
}

// hasHadSlots reports whether a group may have had messages.
func hasHadSlots(g *clustermap.Group) bool {
	return !g.Slots.IsEmpty() || g.TakenAt != 0 || g.LastAttempt != 0
}

// isFetched reports whether a group of the map may have messages that group 0 does not deliver.
func isFetched(m *clustermap.Map, g *clustermap.Group) bool {
	return g.Number != core.RootGroup && hasHadSlots(g) && !m.IsAbandoned(g.Number)
}

// skippedMessages disconnects the subscribers, because they may have missed messages of a group.
func (s *Set) skippedMessages(number int) {
	n := s.node.Hub.Len()
	if n == 0 || !s.fetchesMessages() || seeded.Bug == seeded.SkipMessages {
		return
	}
	s.node.Log.Warn("subscribers disconnected: this node may have missed messages of a group", "group", number, "subscriptions", n)
	s.node.Hub.DisconnectAll()
}

// isNeeded reports whether this node has subscribers, or is about to get some.
func (f *fetching) isNeeded() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.set.node.Hub.Len() > 0 || time.Since(f.subscribedAt) < fetchLinger
}

// signal makes FetchMessages look again. It does not block.
func (f *fetching) signal() {
	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// FetchMessages starts and stops the Fetchers until the server closes. It is called once, when the node is ready.
func (s *Set) FetchMessages() {
	f := &s.fetching
	for {
		changed := s.MapChanged()
		f.adjust(s.node.ClusterMap())
		select {
		case <-changed:
		case <-f.wake:
		case <-s.node.Ctx.Done():
			return
		}
	}
}

// adjust starts the Fetchers that are needed, and stops the others.
func (f *fetching) adjust(m *clustermap.Map) {
	needed := f.isNeeded() && f.set.fetchesMessages()
	for i := range m.Groups[1:] {
		g := &m.Groups[i+1]
		source := f.sourceOf(g.Number)
		if needed && source.stop == nil && isFetched(m, g) {
			source.stop = f.set.startFetcher(g, source.cursor)
		}
	}
	if needed {
		return
	}
	for number, source := range f.all() {
		if source.stop != nil {
			source.stop()
			source.stop = nil
		}
		if g := m.Group(number); g != nil && hasHadSlots(g) {
			source.cursor.Reset()
		}
	}
}

// startFetcher starts the Fetcher of a group. It returns a function that stops the Fetcher, and waits for it.
func (s *Set) startFetcher(mapped *clustermap.Group, cursor *remote.Cursor) (stop func()) {
	number := mapped.Number
	var entry uint64
	budget := push.NewBudget(func() uint64 { return entry })
	fetcher := &remote.Fetcher{Group: number, Cursor: cursor, Hub: s.node.Hub, Ask: s.askForMessages, Patience: s.patience}
	fetcher.Members = func() ([]string, bool) {
		m := s.node.ClusterMap()
		current := m.Group(number)
		if current != nil {
			mapped = current
		}
		return s.messageHolders(mapped), current != nil && !m.IsAbandoned(number)
	}
	fetcher.WantsEvents = func() bool {
		mode := s.node.ClusterMode
		return mode == nil || mode.PlainPort || s.Hosted(number) != nil // see audience
	}
	fetcher.Deliver = func(p fsm.Publication) {
		entry = p.Index
		s.deliver(number, p.Index, s.audience(p, s.Hosted(number)), p, budget)
	}
	fetcher.Disconnect = func(reason error) { s.disconnectSubscribers(number, reason) }
	if seeded.Bug == seeded.SkipMessages {
		fetcher.Ask = func(ctx context.Context, id string, request []byte) ([]byte, error) {
			answer, err := s.askForMessages(ctx, id, request)
			if err != nil && ctx.Err() != context.Canceled {
				time.Sleep(2 * time.Second)
				cursor.Reset()
			}
			return answer, err
		}
	}
	ctx, cancel := context.WithCancel(s.node.Ctx)
	done := make(chan struct{})
	s.node.Go(func() {
		defer close(done)
		fetcher.Run(ctx)
	})
	return func() {
		cancel()
		<-done
	}
}

// messageHolders returns the nodes that may have the recent messages of a group: this node if it has or had a copy, the leader, and the
// other members.
func (s *Set) messageHolders(g *clustermap.Group) (ids []string) {
	for _, id := range slices.Concat([]string{g.Status.Leader}, g.Members, g.Leaving) {
		if id != "" && id != s.node.ID && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	if s.Hosted(g.Number) != nil {
		return slices.Insert(ids, 0, s.node.ID)
	}
	if s.fetching.sourceOf(g.Number).backlog.Load() != nil {
		return append(ids, s.node.ID)
	}
	return ids
}

// askForMessages sends a request to AnswerMessages on a node, which may be this node. It returns the answer of the remote.Backlog once this
// node's users are as recent as the member's. Otherwise a subscriber could get messages from after it has lost its rights.
func (s *Set) askForMessages(ctx context.Context, id string, request []byte) (answer []byte, err error) {
	if id == s.node.ID {
		answer, err = s.AnswerMessages(ctx, request[1:])
	} else {
		answer, err = s.node.AskSlow(ctx, id, request)
	}
	if err != nil {
		return nil, err
	}
	usersAt, size := binary.Uvarint(answer)
	if size <= 0 {
		return nil, io.ErrUnexpectedEOF
	}
	return answer[size:], s.node.AwaitUsers(ctx, usersAt)
}

var errNoBacklog = errors.New("the node has no copy of the group that has caught up")

// AnswerMessages answers a request that begins with remote.Ask. body is the rest of the request. The answer begins with the index of the
// last change of the users that this node knows of.
func (s *Set) AnswerMessages(ctx context.Context, body []byte) ([]byte, error) {
	q, err := remote.ParseRequest(body)
	if err != nil {
		return nil, err
	}
	s.fetching.mu.Lock()
	source := s.fetching.sources[q.Group]
	s.fetching.mu.Unlock()
	if source == nil || source.backlog.Load() == nil {
		return nil, errNoBacklog
	}
	answer, err := source.backlog.Load().Answer(ctx, q)
	if err != nil {
		return nil, err
	}
	usersAt := cmp.Or(s.Hosted(q.Group), s.Root).UsersChangedAt()
	return append(binary.AppendUvarint(nil, usersAt), answer...), nil
}

// AwaitMessages waits until this node has delivered the messages that the data groups had committed before the call, and is sure to get
// the next ones. If ctx ends before it is sure, its subscribers are disconnected later, because they may miss messages until then. It
// reports whether it has caught up with all groups.
func (s *Set) AwaitMessages(ctx context.Context) (caughtUp bool) {
	f := &s.fetching
	f.mu.Lock()
	f.subscribedAt = time.Now()
	f.mu.Unlock()
	m := s.node.ClusterMap()
	if len(m.Groups) == 1 || !s.fetchesMessages() {
		return true
	}
	f.signal()
	var waiting sync.WaitGroup
	var failed atomic.Bool
	for i := range m.Groups {
		g := &m.Groups[i]
		if !isFetched(m, g) {
			continue
		}
		waiting.Add(1)
		s.node.Go(func() {
			defer waiting.Done()
			err := s.catchUpMessages(ctx, g.Number)
			if err != nil {
				failed.Store(true)
			}
		})
	}
	waiting.Wait()
	return !failed.Load()
}

// TidyMessages drops the messages that other nodes no longer need, and stops the Fetchers if the subscribers are gone. It is called every
// second.
func (s *Set) TidyMessages() {
	sources := s.fetching.all()
	for _, source := range sources {
		if b := source.backlog.Load(); b != nil {
			b.Trim(2 * s.patience())
		}
	}
	if len(sources) > 0 {
		s.fetching.signal()
	}
}

// BacklogBytes returns the memory of the messages that this node keeps for other nodes, or holds back.
func (s *Set) BacklogBytes() (bytes int64) {
	bytes = s.sequencer.Bytes()
	for _, source := range s.fetching.all() {
		if b := source.backlog.Load(); b != nil {
			bytes += b.Size()
		}
	}
	return bytes
}

// backlogCopy is a Copy as its remote.Backlog sees it.
type backlogCopy struct{ g *Copy }

// State implements remote.Copy.
func (b backlogCopy) State() remote.State {
	g := b.g
	state := remote.State{Sealed: g.Machine.Ownership().Sealed, Doubtful: g.contact.failing.Load()}
	state.Applied = g.node.Cluster().Status(g.Number).Applied
	if g.Ctx.Err() == nil { // checked last: a copy that is being dropped may apply entries without reporting their messages
		return state
	}
	if last := g.lastState.Load(); last != nil {
		return *last
	}
	return remote.State{Doubtful: true}
}

// WaitApplied implements remote.Copy.
func (b backlogCopy) WaitApplied(ctx context.Context, index uint64) error {
	return b.g.node.Cluster().WaitApplied(ctx, b.g.Number, index)
}

// WaitCurrent implements remote.Copy.
func (b backlogCopy) WaitCurrent(ctx context.Context) error {
	return b.g.node.Cluster().WaitLinearizable(ctx, b.g.Number, false)
}
