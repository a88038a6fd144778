package admin

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/commandinfo"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/rediscluster"
	"github.com/redraftdb/redraft/server/topology"
)

// This file contains the CLUSTER subcommands that assign and move slots. A slot always has an owner. What Redis calls an unassigned slot
// corresponds to a slot that is still in group 0, and that no node has claimed.

// parseSlotArgs reads slots or, if ranges is set, pairs of a first and a last slot. It returns an error text if a slot is invalid or
// repeated.
func parseSlotArgs(words [][]byte, ranges bool) (set slots.Set, problem string) {
	numbers := make([]int, len(words))
	for i, word := range words {
		n, ok := fsm.ParseInt(word)
		if !ok || n < 0 || n >= slots.Count {
			return set, errs.SlotRange
		}
		numbers[i] = int(n)
	}
	width := 1
	if ranges {
		width = 2
	}
	for r := range slices.Chunk(numbers, width) {
		first, last := r[0], r[len(r)-1]
		if first > last {
			return set, fmt.Sprintf("ERR start slot number %d is greater than end slot number %d", first, last)
		}
		for slot := first; slot <= last; slot++ {
			if set.Has(slot) {
				return set, fmt.Sprintf(errs.SlotRepeated, slot)
			}
			set.Add(slot)
		}
	}
	return set, ""
}

// withSlots returns the handler of a subcommand whose arguments are slots, or ranges of slots. run returns an error text.
func withSlots(ranges bool, run func(caller session.Caller, set slots.Set) string) session.Handler {
	return func(caller session.Caller, args [][]byte, out reply.Sink) {
		if ranges && len(args)%2 == 1 {
			out.Error(errs.Arity("cluster|" + string(bytes.ToLower(args[1]))))
			return
		}
		set, problem := parseSlotArgs(args[2:], ranges)
		if problem == "" {
			problem = caller.Client().Untimed(caller.AwaitCluster)
		}
		if problem == "" {
			problem = run(caller, set)
		}
		okOrError(out, problem)
	}
}

// slotError returns an error that names the lowest slot of a set, or nil if the set is empty.
func slotError(format string, set slots.Set) error {
	if slot, ok := set.Next(0); ok {
		return fmt.Errorf(format, slot)
	}
	return nil
}

// addSlots implements ADDSLOTS and ADDSLOTSRANGE. A node that is alone (see isAlone) only remembers the slots and does not change the
// cluster map, so that it can still join another cluster.
func (cl *Cluster) addSlots(caller session.Caller, set slots.Set) string {
	if cl.isAlone() {
		earlier := cl.tools.claimed()
		busy := set.Intersect(earlier)
		if cl.holdsKeys() {
			busy = set
		}
		if err := slotError(errs.SlotBusy, busy); err != nil {
			return err.Error()
		}
		cl.tools.claim(earlier.Union(set))
		return ""
	}
	if home := cl.Node.ClusterMap().HomeGroup(cl.Node.ID); home != nil {
		// Reject the slots that this node already has. claimSteps accepts them, so that it can be retried.
		if err := slotError(errs.SlotBusy, set.Intersect(home.Slots)); err != nil {
			return err.Error()
		}
	}
	claimed := false
	problem := cl.awaitGoal(caller, changeTimeout, func(m *clustermap.Map) ([]clustermap.Step, error) {
		if !claimed {
			steps, err := cl.claimSteps(m, set)
			claimed = len(steps) == 0 && err == nil
			if !claimed {
				return steps, err
			}
		}
		if home := m.HomeGroup(cl.Node.ID); home == nil || !set.Minus(home.Slots).IsEmpty() {
			return nil, errPending
		}
		return nil, nil
	})
	if claimed { // the claim is in the map, so the slots will move even if the wait has failed
		return ""
	}
	return problem
}

// seesNewNode reports whether CLUSTER NODES should list only the slots from ADDSLOTS, as a new Redis node does.
//
// A node that is alone and empty serves all slots, and client libraries must see that. But redis-cli --cluster create adds its plan to the
// slots that a node lists, so each node would claim all slots. redis-cli can be told apart from the libraries because it sets neither a
// client name nor a library name, and sends INFO first.
func (cl *Cluster) seesNewNode(caller session.Caller) bool {
	return caller.LooksLikeCLI() && cl.Node.Cluster() != nil && cl.isAlone() && !cl.holdsKeys()
}

// holdsKeys reports whether group 0 has keys in database 0.
func (cl *Cluster) holdsKeys() bool {
	return slices.ContainsFunc(cl.Node.Machine.Stats().Databases, func(db fsm.DatabaseStats) bool { return db.Number == 0 })
}

// claimSteps returns the steps with which this node claims slots, or no steps if it has already claimed them. It returns an error if a slot
// is taken. All slots count as taken during a rebalance, and in a cluster that is not sharded and holds keys.
func (cl *Cluster) claimSteps(m *clustermap.Map, set slots.Set) (steps []clustermap.Step, err error) {
	role := m.Role(cl.Node.ID)
	set = set.Minus(role.Claim)
	if home := m.HomeGroup(cl.Node.ID); home != nil {
		set = set.Minus(home.Slots).Minus(home.Incoming)
	}
	free := m.Groups[0].Slots.Minus(m.Moving())
	for i := range m.Roles {
		free = free.Minus(m.Roles[i].Claim)
	}
	switch {
	case set.IsEmpty():
		return nil, nil
	case role.ReplicaOf != 0 || role.Draining || cl.Node.Config.Bool("replica"):
		return nil, errors.New(errs.ReplicaSlots)
	case m.Balancing || (!m.IsSpread() && cl.holdsKeys()):
		free = slots.Set{}
	case !m.IsSpread():
		steps = spreadSteps()
	}
	if err := slotError(errs.SlotBusy, set.Minus(free)); err != nil {
		return nil, err
	}
	role.Claim = role.Claim.Union(set)
	return append(steps, clustermap.Step{SetRole: &role}), nil
}

// delSlots implements DELSLOTS and DELSLOTSRANGE. It can only remove slots that addSlots has remembered on a node that is alone.
func (cl *Cluster) delSlots(_ session.Caller, set slots.Set) string {
	claim := cl.tools.claimed()
	if !cl.isAlone() || cl.holdsKeys() {
		return errs.NoOwner
	}
	if err := slotError(errs.SlotUnassigned, set.Minus(claim)); err != nil {
		return err.Error()
	}
	cl.tools.claim(claim.Minus(set))
	return ""
}

// clusterFlushSlots succeeds on a node that has no slots, and on a node that is alone and empty.
func (cl *Cluster) clusterFlushSlots(caller session.Caller, _ [][]byte, out reply.Sink) {
	problem := caller.Client().Untimed(caller.AwaitCluster)
	switch {
	case problem != "":
	case cl.isAlone() && cl.holdsKeys():
		problem = errs.FlushSlots
	case cl.isAlone():
		cl.tools.claim(slots.Set{})
	case !cl.slotsOf(cl.Node.ID).IsEmpty():
		problem = errs.NoOwner
	}
	okOrError(out, problem)
}

// slotsOf returns the slots whose master is the node with the given ID.
func (cl *Cluster) slotsOf(id string) (set slots.Set) {
	m := cl.Node.ClusterMap()
	for i := range m.Groups {
		if leader, _ := cl.Leaders.LeaderID(&m.Groups[i]); leader == id {
			set = set.Union(m.Groups[i].Slots)
		}
	}
	return set
}

// nodeNamed returns the node with the given name, as CLUSTER NODES shows it.
func (cl *Cluster) nodeNamed(name []byte) (topology.Node, bool) {
	_, n, ok := rediscluster.Find(cl.Leaders.Topology(), string(name))
	return n, ok
}

// clusterSetSlot implements SETSLOT. Redis Cluster tools send IMPORTING to the target, MIGRATING to the source, and then NODE to all
// masters. Between MIGRATING and NODE, they migrate the keys that GETKEYSINSLOT returns. In redraft the cluster moves the slot itself, so
// GETKEYSINSLOT returns no keys for a moving slot.
func (cl *Cluster) clusterSetSlot(caller session.Caller, args [][]byte, out reply.Sink) {
	set, problem := parseSlotArgs(args[2:3], false)
	args, limit, limitProblem := cutTimeout(args)
	problem = cmp.Or(problem, limitProblem)
	if problem != "" {
		out.Error(problem)
		return
	}
	var g goal
	switch action := args[3]; {
	case command.IsWord(action, "STABLE") && len(args) == 4:
		g = cancelMoves(set)
	case command.IsWord(action, "IMPORTING") && len(args) == 5:
		g = cl.importSlot(set, args[4])
	case command.IsWord(action, "MIGRATING") && len(args) == 5:
		g = cl.migrateSlots(set, args[4])
	case command.IsWord(action, "NODE") && len(args) == 5:
		g = cl.assignSlot(set, args[4])
	default:
		out.Error(errs.SetSlot)
		return
	}
	okOrError(out, cl.awaitGoal(caller, limit, g))
}

// cutTimeout removes Valkey's TIMEOUT option from the arguments of SETSLOT. It returns how long the command may wait, or an error text.
func cutTimeout(args [][]byte) (rest [][]byte, limit time.Duration, problem string) {
	at := 5
	if command.IsWord(args[3], "STABLE") {
		at = 4
	}
	if len(args) <= at || len(args) > at+2 || !command.IsWord(args[at], "TIMEOUT") {
		return args, moveTimeout, ""
	}
	ms, ok := fsm.ParseInt(args[len(args)-1])
	switch {
	case len(args) == at+1:
		return nil, 0, errs.MissingTimeout
	case !ok:
		return nil, 0, errs.Timeout
	case ms < 0:
		return nil, 0, errs.TimeoutNegative
	default:
		// TIMEOUT 0 means the default, which is also the maximum.
		return args[:at], cmp.Or(min(core.Milliseconds(ms), moveTimeout), moveTimeout), ""
	}
}

func errDontKnowNode(name []byte) error {
	return errors.New("ERR I don't know about node " + commandinfo.CText(name, commandinfo.QuotedBytes))
}

// cancelMoves returns a goal that is reached when no slot in set is planned to move.
func cancelMoves(set slots.Set) goal {
	return func(m *clustermap.Map) ([]clustermap.Step, error) {
		if moving := m.Moving().Intersect(set); !moving.IsEmpty() {
			return []clustermap.Step{{CancelMove: &clustermap.CancelMove{Slots: moving}}}, nil
		}
		return nil, nil
	}
}

// importSlot only checks the arguments of IMPORTING: a target needs no preparation.
func (cl *Cluster) importSlot(set slots.Set, source []byte) goal {
	return func(*clustermap.Map) ([]clustermap.Step, error) {
		if err := slotError(errs.OwnerAlready, set.Intersect(cl.slotsOf(cl.Node.ID))); err != nil {
			return nil, err
		}
		if _, ok := cl.nodeNamed(source); !ok {
			return nil, errDontKnowNode(source)
		}
		return nil, nil
	}
}

// migrateSlots returns a goal that is reached when the slots in set, which this node must own, are on their way to another node, or have
// arrived.
func (cl *Cluster) migrateSlots(set slots.Set, target []byte) goal {
	checked := false
	return func(m *clustermap.Map) ([]clustermap.Step, error) {
		if err := slotError(errs.NotOwner, set.Minus(cl.slotsOf(cl.Node.ID))); err != nil && !checked {
			return nil, err
		}
		checked = true
		n, ok := cl.nodeNamed(target)
		if !ok {
			return nil, errDontKnowNode(target)
		}
		return planSteps(m, set, n.ID)
	}
}

// planSteps returns the steps that plan the move of slots to the home group of a node, or no steps if the slots are already there or the
// move is already planned.
func planSteps(m *clustermap.Map, set slots.Set, node string) ([]clustermap.Step, error) {
	role, home := m.Role(node), m.HomeGroup(node)
	switch {
	case !m.IsSpread():
		return spreadSteps(), nil
	case role.ReplicaOf != 0 || role.Draining:
		return nil, errors.New(errs.TargetNoMaster)
	case m.Mode == clustermap.Gathering:
		return nil, errors.New(errs.SlotsGathering)
	case home == nil:
		return nil, errPending
	}
	staying := home.Slots.Minus(m.Moving())
	missing := set.Minus(staying).Minus(home.Incoming)
	if missing.IsEmpty() {
		return nil, nil
	}
	return []clustermap.Step{{PlanMove: &clustermap.PlanMove{Slots: set, To: home.Number}}}, nil
}

// assignSlot returns a goal that is reached when the target node is the master of the slot in set. It fails if the move is abandoned or
// cancelled.
func (cl *Cluster) assignSlot(set slots.Set, target []byte) goal {
	var plannedAt uint64 // epoch of the map in which the goal first found or proposed the plan
	seen := false        // a map has contained the plan
	return func(m *clustermap.Map) ([]clustermap.Step, error) {
		n, ok := cl.nodeNamed(target)
		if !ok {
			return nil, errors.New(errUnknownNode(target))
		}
		home := m.HomeGroup(n.ID)
		notMoving := set.Intersect(m.Moving()).IsEmpty()
		atHome := home != nil && set.Minus(home.Slots).IsEmpty()
		if notMoving && (set.Minus(cl.slotsOf(n.ID)).IsEmpty() || atHome) {
			return nil, nil
		}
		if f := &m.Failure; plannedAt != 0 && f.Epoch > plannedAt && !f.Slots.Intersect(set).IsEmpty() {
			return nil, errors.New(errs.MoveFailed + errs.OneLine(f.Reason))
		}
		steps, err := planSteps(m, set, n.ID)
		switch {
		case err != nil || !m.IsSpread():
			return steps, err
		case len(steps) == 0:
			seen = true
			err = errPending
		case seen:
			return nil, errors.New(errs.MoveFailed + "it was cancelled, or the slot was planned for another node")
		}
		plannedAt = cmp.Or(plannedAt, m.Epoch)
		return steps, err
	}
}

// isMoving reports whether a slot is moving, or is planned to move. Tools must not see such a slot's keys, or they would migrate them.
func (cl *Cluster) isMoving(slot int) bool {
	moving := cl.Node.ClusterMap().Moving()
	return moving.Has(slot)
}
