package server

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/server/eventloop"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/pubsub"
	"github.com/redraftdb/redraft/server/push"
)

// A session is the connection of one client and its state. One goroutine at a time owns it: the worker that serves its turn (package
// eventloop). What others read or change is atomic or has a lock of its own: that is in clientStatus, lifecycle and the outbox.
//
// Each of the embedded types holds the state of one concern, and is declared in the file that deals with it.
type session struct {
	srv    *Server
	id     uint64
	conn   *clientConn
	client *router.Client // runs the commands on data

	db         int
	input      inputState
	caching    bool // CLIENT CACHING applies to the next command or transaction
	monitoring bool // MONITOR was called
	subscriber *pubsub.Subscriber
	download   download                         // RAFT BACKUP
	events     *eventloop.Conn                  // the connection in the event loop
	worker     atomic.Pointer[eventloop.Worker] // that serves the present turn

	authentication   // who the client is (rights.go)
	pendingCommands  // the current batch (requests.go)
	replyState       // replies and pushed messages that have not been sent (receiver.go)
	replyMode        // CLIENT REPLY (pipeline.go)
	transactionState // MULTI and WATCH (multi.go)
	replicaState     // SYNC and PSYNC (feed.go)
	clientStatus     // what other goroutines may read (clientstatus.go)
	lifecycle        // how the session ends
}

// lifecycle says whether a session is being ended, and by whom.
type lifecycle struct {
	closing  bool        // close the connection after the replies have been sent; only the session uses it
	meets    bool        // the node is to join another cluster because of this session, which ends; see Handover
	ended    atomic.Bool // execute no further command: the client that changed the user may have its reply already
	killed   atomic.Bool // kill was called; the session no longer counts as connected
	killOnce sync.Once
	// changesUsers is set while the session changes ACL users. If it deletes its own user, it still gets the reply.
	changesUsers atomic.Bool
	answered     atomic.Int64 // when the last batch since the server began to stop was answered, in ns since the server was created
}

func newSession(srv *Server, id uint64, conn *clientConn) *session {
	s := &session{srv: srv, id: id, conn: conn}
	s.events = srv.loop.Add(s.turn)
	s.out, s.created = output.New(2, nil), time.Now()
	s.outbox, s.subscriber = push.NewOutbox(receiver{s}), pubsub.NewSubscriber(receiver{s})
	s.outbox.Fatal = srv.node.Fatal
	s.client = srv.router.NewClient(id, conn.remote, routed{s}, s.out, s.outbox)
	s.request, s.client.Options.Clustered = s.client.NewRequest(routed{s}), srv.node.ClusterMode != nil && !conn.plain
	s.subscriber.Clustered, s.listedOnly = s.client.Options.Clustered, !s.client.Options.Clustered
	s.out.OverLimit = s.overLimit
	s.active.Store(s.created.UnixMilli())
	s.reset()
	return s
}

// reset gives the session the state of a new connection.
func (s *session) reset() {
	library := s.profile() // the client library stays the same
	s.endMulti()
	s.client.Unwatch()
	s.endMonitor()
	s.subscriptionsChanged = s.subscriptionsChanged || s.subscriber.Subscribed()
	s.srv.node.Hub.UnsubscribeAll(s.subscriber)
	s.untrack()
	s.download.close()
	s.db, s.client.Options = 0, router.Options{Clustered: s.client.Options.Clustered}
	s.noteLeadership()
	s.silent, s.skip = false, 0
	s.setProtocol(2)
	s.shown.Store(&profile{resp: 2, libName: library.libName, libVersion: library.libVersion})
	s.forgetUser()
}

// quiet reports whether the client may be silent without being idle, because it subscribes or monitors.
func (s *session) quiet() bool { return s.subscriber.Subscribed() || s.shown.Load().monitor }

// kill ends the session: it cancels its subscriptions, closes the connection, and cancels what the session waits
// for. Any goroutine may call it.
func (s *session) kill() {
	s.killOnce.Do(func() {
		s.killed.Store(true)
		s.srv.node.Hub.UnsubscribeAll(s.subscriber) // before the client sees that the connection is closed
		if !s.conn.kept.Load() {
			_ = s.conn.Close()
		}
		s.client.Deadline.Cancel() // after Close, so that a command that was waiting gets no reply
		s.events.Wake()            // for its last turn
	})
}

// hangUp sends the replies so far and closes the connection. The current command gets no reply. Only the session calls it.
func (s *session) hangUp() {
	s.flush()
	s.closing = true
	s.kill()
}

// killSoon is kill for callers that must not wait: ending millions of subscriptions takes seconds.
func (s *session) killSoon() {
	s.killed.Store(true)
	s.srv.node.Go(s.kill)
}

// sessions holds the connected sessions.
type sessions struct {
	mu   sync.Mutex
	byID map[uint64]*session
	next uint64
	wait sync.WaitGroup
}

// add adds the session that make returns.
func (l *sessions) add(make func(id uint64) *session) *session {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byID == nil {
		l.byID = map[uint64]*session{}
	}
	l.next++
	s := make(l.next)
	l.byID[s.id] = s
	l.wait.Add(1)
	return s
}

func (l *sessions) remove(s *session) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.byID[s.id] == s {
		delete(l.byID, s.id)
		l.wait.Done()
	}
}

// blocked returns what the session with this ID waits for, or nil if it does not wait or does not exist.
func (l *sessions) blocked(id uint64) *groups.Blocked {
	if s := l.get(id); s != nil {
		return s.client.Blocked.Load()
	}
	return nil
}

// get returns the session with this ID, or nil.
func (l *sessions) get(id uint64) *session {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byID[id]
}

// count returns the number of clients.
func (l *sessions) count() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.byID)
}

// all returns all sessions in no particular order, except those that are being ended.
func (l *sessions) all() []*session {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]*session, 0, len(l.byID))
	for _, s := range l.byID {
		if !s.killed.Load() {
			all = append(all, s)
		}
	}
	return all
}

// list returns the sessions, the oldest first.
func (l *sessions) list() []*session {
	list := l.all()
	slices.SortFunc(list, func(a, b *session) int { return cmp.Compare(a.id, b.id) })
	return list
}

// deadlines returns how many sessions wait with a timeout on this node only.
func (c *clients) deadlines() int {
	n := 0
	for _, ss := range c.sessions.all() {
		if b := ss.client.Blocked.Load(); b != nil && b.Timed {
			n++
		}
	}
	return n
}

// newID returns an ID that no session gets.
func (l *sessions) newID() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.next++
	return l.next
}
