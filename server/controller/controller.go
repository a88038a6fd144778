// Package controller makes a node do what the cluster map says. Each node runs one Controller, which has three roles:
//
//   - As a host, it creates, joins and drops this node's copies of data groups (host.go).
//   - For each copy, it lets sessions use it, and runs its mover. While the node leads the group, it reports the group's status, copies the
//     shared state, and removes members that leave (hostedcopy.go, leader.go). It requests the leadership, or passes it on (leadership.go,
//     unready.go). Before the node leaves the group, it moves the sessions off the copy (leaving.go).
//   - While the node leads group 0, it carries out the decisions of package placement, and logs what they wait for (planner.go, waits.go).
//
// If preferred-leaders names the node, it also asks for the leadership of its groups, including group 0 (preferred.go).
//
// A mover moves slots from its group to other groups (package mover). The shared state is what every data group copies from group 0, such
// as the replicated parameters and the users.
//
// The Controller works in rounds. A round compares the map with the actual state, and takes the next step. The Controller remembers nothing
// that another node would need to continue its work, so a node may stop at any moment. In a cluster that is not sharded, the Controller
// normally has no timer, unless cluster-auto-balance or preferred-leaders is set.
package controller

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/panics"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/mover"
)

// Cluster is what the Controller needs from the replicated logs. server.Cluster explains the methods.
type Cluster interface {
	Leads(group int) bool
	Removed(group int) bool
	LeaderChanged(group int) <-chan struct{}
	Propose(ctx context.Context, group int, items [][]byte, local []any) (index uint64, err error)
	WaitLinearizable(ctx context.Context, group int, strict bool) error
	RemoveMember(ctx context.Context, group int, id string) error
	Promote(ctx context.Context, group int, id string) error
	Demote(ctx context.Context, group int, id string) error
	TransferLeadership(ctx context.Context, group int, id string) error
	RequestTransfer(ctx context.Context, group int, term uint64, id string) error
	OpenGroup(ctx context.Context, o GroupOptions) error
	DropGroup(number int) error
	SetGroupAside(number int) error
	StoredGroups() []int
}

// GroupOptions say how a copy of a data group is opened.
type GroupOptions struct {
	Number  int
	Machine *fsm.Machine
	// Create allows this node to create the group's log, with InitialItems, if it has no directory for the group.
	Create       bool
	InitialItems func() [][]byte
	// Members returns the IDs of the nodes to contact when this node joins the group or recovers.
	Members func() []string
	// Admit is called on the leader before a node joins. After an error that node asks again.
	Admit func(id string) error
}

// A Copy is the server's side of this node's copy of a data group.
type Copy struct {
	Machine *fsm.Machine // new and empty
	// Serve lets sessions use the copy. It is called at most once. Withdraw takes the copy out of use for good, whether or not Serve was
	// called. Withdraw may be called more than once.
	Serve, Withdraw func()
	// Vacate makes sessions relay their commands, and wakes the sessions that are blocked on the copy. It does not block. It is called
	// repeatedly until it returns true, which means that no command is running or waiting on the copy. Resume undoes it.
	Vacate func() (done bool)
	Resume func()
}

// A View is what this node knows about the Raft state of a group.
type View struct {
	Term     uint64
	Leader   string // empty if none is known
	Members  []Member
	DiskFull bool // this node has no space for the group's writes
}

// A Member is a node in the Raft configuration of a group. Only the leader knows Up and Down. For a moment after an election or a join,
// neither is set.
type Member struct {
	ID              string
	Host, Zone      string // its machine, and its availability zone if it has one
	Preferred       bool   // preferred-leaders names the member
	Voter, Up, Down bool
	Lags            bool // the member is too far behind to become a voter
	DiskFull        bool // the member has no space for the group's writes
}

// member returns the member with the given ID, or the zero Member.
func (v View) member(id string) Member {
	if i := slices.IndexFunc(v.Members, func(m Member) bool { return m.ID == id }); i >= 0 {
		return v.Members[i]
	}
	return Member{}
}

// Config is what a Controller needs. Its functions may be called from several goroutines at once.
type Config struct {
	NodeID          string
	Incarnation     uint64 // new at each start, and not 0
	ReadOnlyReplica bool   // the node was started as a read-only replica
	Archives        bool   // Deprecated: it has no effect, because a sharded cluster has an archive too.
	MaxItem         int    // maximum size of an item in bytes; a longer item is sent in parts
	Cluster         Cluster
	Root            *fsm.Machine // the machine of group 0
	Log             *slog.Logger

	// Map returns this node's cluster map.
	Map func() *clustermap.Map
	// Ready reports whether this node has applied everything that group 0 had committed when the node started, serves clients, and is not
	// shutting down.
	Ready func() bool
	// PeerUnready asks another node whether it is Ready, and returns true only if that node answers no. A nil function always reports
	// false.
	PeerUnready func(ctx context.Context, id string) bool
	// View returns the state of a group that is open.
	View func(group int) View
	// NewCopy prepares a copy of a data group.
	NewCopy func(number int) Copy
	// Propose proposes items to a group, and returns their replies and the entry's index. It is also used as mover.Config.Propose.
	Propose func(ctx context.Context, group int, items ...[]byte) (replies []byte, index uint64, err error)
	// Name returns a node's name for log messages.
	Name func(id string) string
	// ClusterMode reports whether any node of the cluster has cluster-enabled. It may ask the others. A nil function always reports false.
	ClusterMode func(ctx context.Context) bool
	// Fatal receives the panics of goroutines that the Controller has started. If it is nil, the panic propagates.
	Fatal func(error)
}

// A Controller is the controller of one node. Its methods may be called from any goroutine.
type Controller struct {
	Config
	wake      signal
	copies    copySet
	rootMover *mover.Mover
	caughtUp  atomic.Bool // CaughtUp has returned true
	planning  planning    // used only by the plan method

	homeClaimed atomic.Pointer[time.Time] // when ClaimHome was last called
	promotion   atomic.Pointer[promotion] // the election that made this node a master; nil if none, or if it should remain one
}

// copySet holds this node's copies of data groups.
type copySet struct {
	mu      sync.Mutex          // no other lock is taken under it
	byGroup map[int]*hostedCopy // only the Run goroutine changes it
}

// of returns the copy of a group, or nil.
func (s *copySet) of(group int) *hostedCopy {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byGroup[group]
}

// New returns a Controller, which does nothing until Run is called.
func New(config Config) *Controller {
	c := &Controller{Config: config, wake: newSignal(), copies: copySet{byGroup: map[int]*hostedCopy{}}}
	c.rootMover = c.newMover(0, c.Root)
	return c
}

// Wake triggers a new round. It must be called after a change to the shared state, or to the result of Config.Map or Config.Ready. It does
// not block, and may be called under a machine's lock.
func (c *Controller) Wake() {
	c.wake.raise()
	c.rootMover.Wake()
	c.copies.mu.Lock()
	defer c.copies.mu.Unlock()
	for _, hc := range c.copies.byGroup {
		hc.wake.raise()
		if m := hc.mover.Load(); m != nil {
			m.Wake()
		}
	}
}

// Mover returns this node's mover of a group, or nil if it has none. The caller must wake it when the group's ownership has changed. Mover
// may be called under a machine's lock.
func (c *Controller) Mover(group int) *mover.Mover {
	if group == 0 {
		return c.rootMover
	}
	if hc := c.copies.of(group); hc != nil {
		return hc.mover.Load()
	}
	return nil
}

// CaughtUp reports whether this node has caught up, since it started, with every group that has slots and in which this node is a voter.
// Once it has returned true, it always does. It must not be called before Config.Ready returns true.
func (c *Controller) CaughtUp() bool {
	if c.caughtUp.Load() {
		return true
	}
	m := c.Map()
	for i := range m.Groups {
		g := &m.Groups[i]
		votes := slices.Contains(g.Members, c.NodeID) && slices.Contains(g.Status.Voters, c.NodeID)
		if !votes || g.Slots.IsEmpty() || m.IsAbandoned(g.Number) {
			continue
		}
		if hc := c.copies.of(g.Number); hc == nil || !hc.served.Load() {
			return false
		}
	}
	c.caughtUp.Store(true)
	return true
}

// Run works until ctx ends, and waits for its goroutines. It leaves the groups open. It must be called once.
func (c *Controller) Run(ctx context.Context) {
	h := &host{Controller: c}
	defer h.running.Wait()
	defer panics.Catch(c.Fatal, nil) // must run before the deferred Wait, which blocks until ctx ends
	for _, number := range c.Cluster.StoredGroups() {
		h.start(ctx, number, false)
	}
	var p pace
	wasLeader := false
	for ctx.Err() == nil {
		var elected <-chan struct{}
		m := c.Map()
		active := m.IsSpread() || len(c.copies.byGroup) > 0 || c.Root.AutoBalance()
		if active || m.LastGroup > 0 {
			elected = c.Cluster.LeaderChanged(0)
			if leads := c.Cluster.Leads(0); leads != wasLeader {
				wasLeader = leads
				c.rootMover.Wake()
			}
			if c.Ready() && !c.Cluster.Removed(0) {
				h.round(ctx)
			}
		}
		hasPreference := len(c.Root.PreferredLeaders()) > 0
		if hasPreference {
			err := h.claimRoot(ctx)
			h.claiming.note(c.Log, "this node is a preferred leader, and cannot get the leadership", err)
		}
		timed := active || hasPreference || (m.LastGroup > 0 && !p.slowest())
		p.wait(ctx, c.wake, elected, timed)
	}
}

// Salvage runs mover.Mover.Salvage on behalf of an abandoned group, taking the keys from machine.
func (c *Controller) Salvage(ctx context.Context, number int, machine *fsm.Machine, available slots.Set) (mover.Salvaged, error) {
	config := c.moverConfig(number, machine)
	config.Leads = func() bool { return true }
	return mover.New(config).Salvage(ctx, available)
}

func (c *Controller) newMover(number int, machine *fsm.Machine) *mover.Mover {
	return mover.New(c.moverConfig(number, machine))
}

func (c *Controller) moverConfig(number int, machine *fsm.Machine) mover.Config {
	return mover.Config{
		Group:            number,
		Machine:          machine,
		Log:              c.Log,
		Leads:            func() bool { return c.Cluster.Leads(number) },
		Map:              c.Map,
		CanTake:          c.canTake,
		WaitLinearizable: func(ctx context.Context, group int) error { return c.Cluster.WaitLinearizable(ctx, group, false) },
		Propose:          c.Propose,
		MaxItem:          func() int { return c.MaxItem },
		Rate:             c.Root.MoveRate,
	}
}

// stepTimeout limits each request to the cluster.
const stepTimeout = 5 * time.Second

// withStepTimeout calls f with a context that ends after stepTimeout.
func withStepTimeout(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	return f(ctx)
}

// catchUp returns when this node has applied everything that a group had committed before the call.
func (c *Controller) catchUp(ctx context.Context, group int) error {
	return withStepTimeout(ctx, func(ctx context.Context) error { return c.Cluster.WaitLinearizable(ctx, group, false) })
}

// apply proposes an item to a group, and waits until it is applied. An error reply is returned as an error.
func (c *Controller) apply(ctx context.Context, group int, item []byte) error {
	return withStepTimeout(ctx, func(ctx context.Context) error {
		answer, _, err := c.Propose(ctx, group, item)
		if text, failed := strings.CutPrefix(string(answer), "-"); err == nil && failed {
			return errors.New(strings.TrimPrefix(strings.TrimSpace(text), "ERR "))
		}
		return err
	})
}

// change changes the cluster map, and waits until this node has applied the change.
func (c *Controller) change(ctx context.Context, change clustermap.Change) error {
	if err := c.apply(ctx, 0, fsm.ChangeMap(change)); err != nil {
		return err
	}
	return c.catchUp(ctx, 0)
}
