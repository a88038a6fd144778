package recall

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
)

const (
	// waitFactor is the factor by which Options.Wait is extended once a node of a cluster has connected. The longer wait covers several
	// elections.
	waitFactor = 6
	// askTimeout limits a call of Options.Ask.
	askTimeout = 2 * time.Second
	// maxGuesses is how many queries may be under way before further guessed addresses are ignored. A guess comes from a caller that has
	// not proved anything; see noteHello.
	maxGuesses = 16
)

var errRefused = errors.New("this node belongs to no cluster yet")

// Notice is what a member sends to the address of another member, in case a wiped node runs there. It is sent as JSON.
type Notice struct {
	// Sender is the cluster address of the sender.
	Sender string `json:"leader"`
	// Member is the ID of the member at the receiver's address.
	Member string `json:"member"`
	// Members are all members, as far as the sender knows. Versions up to 0.3 leave them out.
	Members []datadir.Member `json:"members,omitempty"`
}

// Claim returns what the Notice claims. from is the ID of its sender. It returns nil if the Notice does not list the sender as a member: a
// node that has been removed does not speak for the cluster.
func (n *Notice) Claim(from string) *datadir.Claim {
	if !hasMember(n.Members, from) {
		return nil
	}
	return &datadir.Claim{Sender: n.Sender, Member: n.Member, Members: n.Members}
}

func hasMember(members []datadir.Member, id string) bool {
	return slices.ContainsFunc(members, func(m datadir.Member) bool { return m.ID == id })
}

// Options configure a Watch. All fields are required.
type Options struct {
	// Link describes the cluster port. Its ClusterID, Handle and OnHello are ignored.
	Link link.Options
	// NoticeKind is the kind of the call that carries a Notice.
	NoticeKind byte
	// PingKind is the kind of call that a leader repeats until a member that it could not reach answers.
	PingKind byte
	// Wait is how long the node listens if no node of a cluster connects.
	Wait time.Duration
	// NeedsLeader says that only the leader of a cluster can claim this node. Otherwise any member can.
	NeedsLeader bool
	// Ask returns the membership as it is known to the node at an address (link.To). With mustLead, it fails unless a majority confirms
	// that the asked node leads.
	Ask func(ctx context.Context, l *link.Link, to string, mustLead bool) ([]datadir.Member, error)
}

// Watch is the cluster port of a node that is about to create a cluster. Its methods may be called from any goroutine.
type Watch struct {
	options   Options
	link      *link.Link
	transport *raft.NetworkTransport
	began     time.Time
	opened    chan struct{} // closed when link is set
	ctx       context.Context
	cancel    context.CancelFunc
	running   sync.WaitGroup
	caller    atomic.Pointer[string] // the host from which a node of a cluster has last connected

	mu      sync.Mutex
	asking  map[hint]chan struct{} // each channel is closed when the query for its hint has finished
	claim   *datadir.Claim
	claimed chan struct{} // closed when claim is set
}

// hint names a node that may be a member. member is the ID that the named node expects at this node's address. It is empty if the hint is
// a guess; see noteHello.
type hint struct{ node, addr, member string }

// Listen opens the port. The caller must call Close.
func Listen(o Options) (*Watch, error) {
	w := &Watch{options: o, opened: make(chan struct{}), asking: map[hint]chan struct{}{}, claimed: make(chan struct{})}
	w.ctx, w.cancel = context.WithCancel(context.Background())
	o.Link.ClusterID = nil
	o.Link.Handle = w.handleCall
	o.Link.OnHello = w.noteHello
	var err error
	w.link, err = link.Listen(o.Link)
	if err != nil {
		w.cancel()
		return nil, err
	}
	w.transport = raft.NewNetworkTransportWithLogger(w.link.Streams(0), 0, askTimeout, hclog.NewNullLogger())
	w.began = time.Now()
	close(w.opened)
	w.running.Go(panics.Guard(w.options.Link.Fatal, w.refuseMessages))
	return w, nil
}

// Addr returns the address at which other nodes reach this one.
func (w *Watch) Addr() string { return w.link.Addr() }

// Caller returns the host from which a node of a cluster has last connected, or "".
func (w *Watch) Caller() string {
	if host := w.caller.Load(); host != nil {
		return *host
	}
	return ""
}

// Await returns the first claim, or nil if there is none when the wait is over. The wait is measured from the call to Listen, so a second
// call usually returns at once. It returns an error if ctx ends.
func (w *Watch) Await(ctx context.Context) (*datadir.Claim, error) {
	err := w.sleep(ctx, w.options.Wait)
	if err == nil && w.Caller() != "" {
		err = w.sleep(ctx, waitFactor*w.options.Wait)
	}
	w.mu.Lock()
	pending := slices.Collect(maps.Values(w.asking))
	w.mu.Unlock()
	for _, done := range pending { // a query that is still under way may yield a claim
		select {
		case <-done:
		case <-w.claimed:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.claim, err
}

// sleep waits until there is a claim, or d has passed since Listen.
func (w *Watch) sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(time.Until(w.began.Add(d))):
	case <-w.claimed:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}

// Close closes the port and all its connections.
func (w *Watch) Close() {
	w.cancel()
	_ = w.transport.Close() // never fails
	w.link.Close()
	w.running.Wait()
}

// noteHello guesses the cluster address of a node that connects: its host, with this node's port.
func (w *Watch) noteHello(from net.Addr, clusterID, nodeID string) {
	if clusterID == "" { // a node that wants to join
		return
	}
	<-w.opened
	host, _, _ := net.SplitHostPort(from.String())
	_, port, _ := net.SplitHostPort(w.Addr())
	w.caller.Store(&host)
	w.follow(hint{node: nodeID, addr: net.JoinHostPort(host, port)})
}

// handleCall accepts a Notice, answers a ping while a hint is needed, and refuses all other calls. The caller's address is a hint.
func (w *Watch) handleCall(ctx context.Context, from string, kind byte, group int, body []byte) ([]byte, error) {
	<-w.opened
	if kind == w.options.NoticeKind {
		return nil, w.handleNotice(from, body)
	}
	if !w.needsHint() {
		return nil, errRefused
	}
	if addr := link.Caller(ctx).Addr; addr != "" {
		w.follow(hint{node: from, addr: addr})
	}
	if kind == w.options.PingKind && group == 0 {
		return nil, nil
	}
	return nil, errRefused
}

// handleNotice takes a Notice as a claim if that is enough, and otherwise as a hint.
func (w *Watch) handleNotice(from string, body []byte) error {
	var notice Notice
	if err := json.Unmarshal(body, &notice); err != nil {
		return err
	}
	host, _, _ := net.SplitHostPort(notice.Sender)
	w.caller.Store(&host)
	claim := notice.Claim(from)
	if claim == nil || w.options.NeedsLeader {
		w.follow(hint{node: from, addr: notice.Sender, member: notice.Member})
		return nil
	}
	w.accept(claim)
	return nil
}

// accept records a claim, unless it is nil or there already is a claim.
func (w *Watch) accept(claim *datadir.Claim) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if claim != nil && w.claim == nil {
		w.claim = claim
		close(w.claimed)
	}
}

// needsHint reports whether a node of a cluster has connected, and there is no claim yet.
func (w *Watch) needsHint() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.claim == nil && w.Caller() != ""
}

// refuseMessages refuses the messages of Raft until Close, and uses the address in a leader's messages as a hint.
func (w *Watch) refuseMessages() {
	for {
		select {
		case rpc := <-w.transport.Consumer():
			if m, ok := rpc.Command.(*raft.AppendEntriesRequest); ok {
				w.follow(hint{node: string(m.ID), addr: string(m.Addr), member: w.options.Link.NodeID})
			}
			rpc.Respond(nil, errRefused)
		case <-w.ctx.Done():
			return
		}
	}
}

// follow queries the hinted node in the background, unless such a query is under way or unnecessary. It does not retry: the other node will
// contact this one again, which produces a new hint.
func (w *Watch) follow(h hint) {
	w.mu.Lock()
	defer w.mu.Unlock()
	tooManyGuesses := h.member == "" && len(w.asking) >= maxGuesses
	if w.claim != nil || w.asking[h] != nil || h.addr == w.Addr() || tooManyGuesses {
		return
	}
	done := make(chan struct{})
	w.asking[h] = done
	w.running.Go(panics.Guard(w.options.Link.Fatal, func() {
		defer close(done)
		w.accept(w.ask(h))
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.asking, h)
	}))
}

// ask queries the node that a hint names. It returns nil unless that node may claim this one, and its cluster has a member at this
// node's address.
func (w *Watch) ask(h hint) *datadir.Claim {
	ctx, cancel := context.WithTimeout(w.ctx, askTimeout)
	defer cancel()
	members, err := w.options.Ask(ctx, w.link, link.To(h.node, h.addr), w.options.NeedsLeader)
	wasRemoved := len(members) > 0 && !hasMember(members, h.node)
	if err != nil || wasRemoved {
		return nil
	}
	for _, m := range members {
		if m.ID == h.member || (h.member == "" && m.Addr == w.Addr()) {
			return &datadir.Claim{Sender: h.addr, Member: m.ID, Members: members}
		}
	}
	if len(members) == 0 && h.member != "" {
		return &datadir.Claim{Sender: h.addr, Member: h.member}
	}
	return nil
}
