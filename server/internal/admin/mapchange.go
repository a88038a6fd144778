package admin

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/placement"
	"github.com/redraftdb/redraft/server/topology"
)

// This file changes the cluster map for the CLUSTER subcommands. They only record the desired state in the map, and wait until the
// controllers have reached it. A command that gives up waiting can be sent again. The subcommands of RAFT do not wait; see Raft.replan.

const (
	// changeTimeout is how long a command waits for a change of roles or members. moveTimeout is how long it waits for slots to move.
	changeTimeout = time.Minute
	moveTimeout   = 10 * time.Minute
	// goalPause is how often a goal is checked while the map does not change.
	goalPause = 50 * time.Millisecond
)

// A goal compares a map with the desired state. It returns the steps that lead to that state, or errPending if there is nothing to do but
// wait. If it returns no steps and no error, the goal is reached. The text of any other error is the reply to the client.
type goal func(m *clustermap.Map) ([]clustermap.Step, error)

var errPending = errors.New(errs.StillChanging)

// reach proposes the steps of a goal until it is reached, or ctx ends. Steps take effect only on the map that they were derived from, so a
// lost or late proposal does no harm. Every map that the goal sees includes the changes that were made before reach was called.
func (cl *Cluster) reach(ctx context.Context, g goal) error {
	for stale := true; ; {
		if stale {
			readCtx, cancel := context.WithTimeout(ctx, cl.Node.Settings.RequestTimeout())
			problem := errs.ReadError(cl.Node.Cluster().WaitLinearizable(readCtx, core.RootGroup, false))
			cancel()
			if problem != "" {
				return errors.New(problem)
			}
		}
		changed := cl.Groups.MapChanged()
		m := cl.Node.ClusterMap()
		steps, err := g(m)
		stale = len(steps) > 0
		if stale {
			err = cl.proposeSteps(m, steps)
		}
		if !errors.Is(err, errPending) {
			return err
		}
		select {
		case <-changed:
		case <-time.After(goalPause):
		case <-ctx.Done():
		}
		if ctx.Err() != nil || cl.Node.Stopping.Load() {
			return errPending
		}
	}
}

// proposeSteps proposes a change of m. It returns errPending once it has made the proposal, or else the reason why the change is not
// possible.
func (cl *Cluster) proposeSteps(m *clustermap.Map, steps []clustermap.Step) error {
	change := clustermap.Change{IfEpoch: new(m.Epoch), Steps: placement.Request(m, steps...)}
	if !cl.Node.Machine.HasLevel(fsm.LevelGroups) {
		return errors.New(errs.SlotsNeedUpgrade)
	}
	if m.IsRestoring() {
		return errors.New(errs.Restoring)
	}
	if m.Mode == clustermap.Gathering {
		return errors.New(errs.SlotsGathering)
	}
	if !m.IsSpread() { // so the steps begin with spreadSteps
		if err := cl.Groups.Controller.Load().CheckSpread(); err != nil {
			return errors.New("ERR " + err.Error())
		}
	}
	if _, err := m.Apply(change); err != nil {
		return errors.New("ERR " + err.Error())
	}
	cl.Groups.Root.TryItem(fsm.ChangeMap(change))
	return errPending
}

// spreadSteps returns the step that switches a cluster to sharded mode, without moving any slots.
func spreadSteps() []clustermap.Step { return []clustermap.Step{{SetMode: new(clustermap.Spread)}} }

// await calls work on behalf of a command, with a context that ends after timeout. It returns an error text, or "" on success. Other
// sessions are served meanwhile.
func await(caller session.Caller, timeout time.Duration, work func(ctx context.Context) error) string {
	return caller.Client().Untimed(func() string {
		if problem := caller.AwaitCluster(); problem != "" {
			return problem
		}
		caller.HandOff()
		ctx, cancel := context.WithCancel(caller.Client().Deadline.Begin(timeout))
		defer caller.Client().Deadline.End()
		defer cancel()
		if err := work(ctx); err != nil {
			return err.Error()
		}
		return ""
	})
}

// awaitGoal drives the cluster towards goal g. It returns an error text if the goal is not reached within timeout.
func (cl *Cluster) awaitGoal(caller session.Caller, timeout time.Duration, g goal) string {
	return await(caller, timeout, func(ctx context.Context) error { return cl.reach(ctx, g) })
}

// toolState is what a node remembers between the commands of a Redis Cluster tool. It is not stored on disk.
type toolState struct {
	hasClaim atomic.Bool
	claiming atomic.Bool // ProposeClaim is running

	mu     sync.Mutex
	slots  slots.Set       // slots from ADDSLOTS while the node was alone; not in the map yet
	listed map[string]bool // names of the nodes that CLUSTER NODES has ever listed
}

// claim sets the slots that this node should get as soon as it is no longer alone.
func (t *toolState) claim(s slots.Set) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.slots = s
	t.hasClaim.Store(!s.IsEmpty())
}

func (t *toolState) claimed() slots.Set {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.slots
}

// list records the names of the nodes in m, for wasListed.
func (t *toolState) list(m topology.Map) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.listed == nil {
		t.listed = map[string]bool{}
	}
	for _, g := range m.Groups {
		for _, n := range g.Nodes {
			t.listed[n.Name()] = true
		}
	}
}

func (t *toolState) wasListed(name []byte) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.listed[string(name)]
}

// isAlone reports whether this node is the only member of a cluster that is not sharded.
func (cl *Cluster) isAlone() bool {
	return len(cl.Node.Cluster().Members(core.RootGroup)) == 1 && !cl.Node.ClusterMap().IsSpread()
}

// ProposeClaim puts the slots that this node has claimed with CLUSTER ADDSLOTS into the map, if the node is no longer alone. The server's
// tick calls it.
func (cl *Cluster) ProposeClaim() {
	if !cl.tools.hasClaim.Load() || cl.isAlone() {
		return
	}
	cl.Node.StartTask(&cl.tools.claiming, func() {
		ctx, cancel := context.WithTimeout(cl.Node.Ctx, changeTimeout)
		defer cancel()
		claim := cl.tools.claimed()
		var refusal error
		err := cl.reach(ctx, func(m *clustermap.Map) (steps []clustermap.Step, _ error) {
			steps, refusal = cl.claimSteps(m, claim)
			return steps, nil
		})
		if err != nil {
			return // the next tick tries again
		}
		if refusal != nil {
			cl.Node.Log.Warn("this node does not get the slots that it was given with CLUSTER ADDSLOTS before it has joined",
				"reason", refusal)
		}
		cl.tools.claim(slots.Set{})
	})
}

// AwaitMasterRole waits until a node that joined through MEET is what the tools expect: a master with the slots that it has claimed. It
// gives up after changeTimeout, and the change then continues in the background.
func (cl *Cluster) AwaitMasterRole(claim slots.Set) {
	ctx, cancel := context.WithTimeout(cl.Node.Ctx, changeTimeout)
	defer cancel()
	cl.ProposeClaim()
	_ = cl.reach(ctx, func(m *clustermap.Map) ([]clustermap.Step, error) {
		if cl.tools.hasClaim.Load() {
			return nil, errPending
		}
		if m.Mode != clustermap.Spread || cl.Node.Config.Bool("replica") {
			return nil, nil
		}
		home := m.HomeGroup(cl.Node.ID)
		homeIsReady := home != nil && home.Founder == 0
		claimIsPending := !claim.IsEmpty() && !claimsDone(m)
		if !homeIsReady || claimIsPending {
			return nil, errPending
		}
		return nil, nil
	})
}

// claimsDone reports whether all claimed slots have been turned into planned moves, and no slots remain to be moved out of group 0.
func claimsDone(m *clustermap.Map) bool {
	for i := range m.Roles {
		if !m.Roles[i].Claim.IsEmpty() {
			return false
		}
	}
	return m.Moving().Intersect(m.Groups[0].Slots).IsEmpty()
}

// Claim returns the slots from ADDSLOTS that are not in the cluster map yet.
func (cl *Cluster) Claim() slots.Set { return cl.tools.claimed() }

// SetClaim restores a result of Claim. It is used when a new server replaces the previous server within the same process.
func (cl *Cluster) SetClaim(set slots.Set) { cl.tools.claim(set) }
