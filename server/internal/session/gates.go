package session

import (
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/server/consistency"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/router"
)

// A gate is a check that a command must pass before it runs.
type gate struct {
	// check returns the error text for the client, or an empty string if the command passes.
	check func(s *session, e *commands.Info, args [][]byte) string
	// eachCall is set if the check is needed even for the later commands of a run; see passGates.
	eachCall bool
}

// gates returns all checks, in the same order as Redis. The order decides which error a command gets if it fails several checks.
// clusterGates are the checks that apply only in cluster mode.
func gates(clusterGates ...gate) []gate {
	return slices.Concat([]gate{
		{check: arityGate, eachCall: true},
		{check: debugGate},
		{check: authGate},
		{check: multiGate},
		{check: aclGate},
		{check: busyGate},
		{check: subscriberGate},
		{check: removedGate},
		{check: startGate},
		{check: doubtGate},
		{check: sizeGate, eachCall: true}, // it depends on replicated state, which a starting node may not have applied yet
	}, clusterGates, []gate{
		{check: spreadGate, eachCall: true},
		{check: monitorGate},
		{check: sourceGate},
		{check: queueGate},
	})
}

// passGates applies the checks to a command. It returns the error text for the client, or an empty string.
//
// A run is a sequence of calls of one command that have arrived together, and join one request. They all could have been checked at the
// same instant. So the checks that do not look at the arguments are made only for the first call. A change of the ACL users
// ends the run.
func (s *session) passGates(e *commands.Info, args [][]byte) string {
	continuesRun := s.batch.run == e && s.client.Rights.Access == s.node.Access()
	s.batch.run = nil
	for _, g := range s.host.gates {
		if continuesRun && !g.eachCall {
			continue
		}
		if problem := g.check(s, e, args); problem != "" {
			if s.host.rules[e.Index].hooks.Refusal != nil {
				problem = s.host.rules[e.Index].hooks.Refusal(problem)
			}
			return problem
		}
	}
	if continuesRun || s.mayBeginRun(e) {
		s.batch.run = e
	}
	return ""
}

// mayBeginRun reports whether, after a command has passed the gates, only those with eachCall set could refuse it with other arguments.
func (s *session) mayBeginRun(e *commands.Info) bool {
	if e.Route == commands.OnSession || s.multi.open || s.batch.inOnce || s.auth.provisional || !s.node.Ready.Load() {
		return false
	}
	user := s.client.Rights.Rules
	return user != nil && user.Unrestricted()
}

func arityGate(s *session, e *commands.Info, args [][]byte) string {
	if s.node.Machine.Accepts(e.Spec, len(args)) || e.Spec.Container() {
		return ""
	}
	if !s.node.Ready.Load() && e.Spec.Accepts(len(args)) { // the machine may not have the current feature level yet
		return s.node.Start.Explain(errs.Loading)
	}
	return errs.Arity(e.Name)
}

// debugGate refuses protected commands, such as DEBUG, unless enable-debug-command allows them for this client.
func debugGate(s *session, e *commands.Info, _ [][]byte) string {
	if !e.Spec.Is(command.Protected) {
		return ""
	}
	switch s.node.Config.Get("enable-debug-command") {
	case "yes":
		return ""
	case "local":
		if s.conn.IsLocal() {
			return ""
		}
	}
	return errs.Debug
}

func multiGate(s *session, e *commands.Info, _ [][]byte) string {
	if s.multi.open && e.Spec.Is(command.NoMulti) {
		return errs.InsideMulti
	}
	return ""
}

func sizeGate(s *session, e *commands.Info, args [][]byte) string {
	if e.Writes() {
		return s.node.SizeError(e, logitem.Size(args))
	}
	return ""
}

// busyGate refuses most commands while a script exceeds busy-reply-threshold. It precedes all checks that take the machine's
// lock, because the script holds that lock.
func busyGate(s *session, e *commands.Info, _ [][]byte) string {
	if e.Spec.Is(command.AllowBusy) {
		return ""
	}
	if r := s.node.Overdue(); r != nil {
		return errs.BusyText(r)
	}
	return ""
}

func subscriberGate(s *session, e *commands.Info, _ [][]byte) string {
	if !e.Spec.Is(command.AllowSubscriber) && s.subs.subscriber.Subscribed() && s.out.Protocol() == 2 {
		return errs.Subscriber(e.Name)
	}
	return ""
}

// removedGate refuses commands on data, and subscriptions, on a node that was removed from the cluster: such a node no longer receives
// writes.
func removedGate(s *session, e *commands.Info, _ [][]byte) string {
	if !s.node.Removed.Load() {
		return ""
	}
	if e.Route != commands.OnSession || e.Writes() || e.Spec.Is(command.PubSub) {
		return errs.Removed
	}
	return ""
}

// spreadGate refuses what cannot work in a sharded cluster. While the cluster has one group, it only counts such commands.
func spreadGate(s *session, e *commands.Info, args [][]byte) string {
	m := s.node.ClusterMap()
	switch {
	case !m.IsSpread():
		if e.MayHaveObstacle && !s.multi.open { // a transaction is counted at EXEC
			s.node.CountUnshardable(e.Obstacle(s.node.Machine, s.db, args, s.batch.inOnce))
		}
		return ""
	case m.IsRestoring() && (e.Route != commands.OnSession || e.Writes()): // a restore that fails must not take acknowledged writes with it
		return errs.Restoring
	case s.batch.inOnce || s.multi.token().by != nil: // the router refuses the command, unless it was applied before the cluster was sharded
		return ""
	case s.multi.open:
		return router.SpreadRefusal(s.node.Machine, e.Spec, s.multi.db, args, true)
	}
	return router.SpreadRefusal(s.node.Machine, e.Spec, s.db, args, false)
}

// queueGate refuses to queue commands in a transaction while the leader is short of memory, disk space or replicas, as Redis does. A memory
// shortage affects every command, because the queue itself needs memory. The final decision is made when a write is proposed
// (groups.Proposal). Nodes of a sharded cluster rely on that decision alone, and followers check only memory.
func queueGate(s *session, e *commands.Info, args [][]byte) string {
	if !s.multi.open || e.Spec.Is(command.RunInMulti) {
		return ""
	}
	if s.multi.token().by != nil { // the transaction may be a retry, which needs no extra room
		return tokenGate(s, e, args)
	}
	node, root := s.node, s.host.groups.Root
	if node.ClusterMap().IsSpread() {
		return ""
	}
	if !root.Leads() {
		return followerQueueGate(s)
	}
	if root.OverMemory() {
		s.flushPending() // the pending commands may free memory
		defer s.client.Deadline.End()
		if !root.MakeRoom(s.client.Begin()) {
			return root.Capacity.OOM()
		}
	}
	switch {
	case e.Spec.Is(command.DenyOOM) && root.DisksFull():
		return errs.DisksFull
	case root.TooFewReplicas() && node.DeclaresWrite(e.Spec, args):
		return errs.NoReplicas
	}
	return ""
}

// followerQueueGate is the variant of queueGate for a follower. It catches up before it refuses a command, because memory may have been
// freed in entries that it has not applied yet.
func followerQueueGate(s *session) string {
	root := s.host.groups.Root
	if !s.node.Machine.Dialect().Scripts.FollowersAsMasters || !root.TakesWrites() || !s.host.groups.LacksRoomFor(0) {
		return ""
	}
	s.flushPending()
	if !s.multi.broken {
		problem := s.client.AwaitLevel(root, s.client.ReadLevel(false), core.StateTimeout)
		if problem != "" {
			return ""
		}
	}
	if !s.host.groups.LacksRoomFor(0) {
		return ""
	}
	return root.Capacity.OOM()
}

// sourceGate refuses writes while the cluster replicates from a migration source, and refuses reads while the cluster has only some of the
// data. The state machine refuses these commands too, but the gate keeps the writes out of the log, and makes a transaction fail as a
// whole.
//
// A follower may not have applied the end of the migration yet. It catches up first, so that every node accepts writes after a cut-over.
func sourceGate(s *session, e *commands.Info, _ [][]byte) string {
	if source := s.node.Machine.Source(); !source.Following() || s.multi.refusedBy(source, e) == "" {
		return ""
	}
	if c := s.node.Cluster(); c != nil && !c.Leads(core.RootGroup) && s.node.Ready.Load() {
		s.client.Untimed(func() string {
			defer s.client.Deadline.End()
			return errs.ReadError(c.WaitLinearizable(s.client.Deadline.Begin(core.StateTimeout), core.RootGroup, false))
		})
	}
	return s.multi.refusedBy(s.node.Machine.Source(), e)
}

// refusedBy returns the error for a command in the migration state source, or an empty string. For EXEC it checks the queued commands too.
func (t *transaction) refusedBy(source *fsm.Source, e *commands.Info) string {
	if source.Following() && e.Spec.Is(command.RunQueue) {
		for _, q := range t.queue {
			if problem := source.Refuses(q.Spec); problem != "" {
				return problem
			}
		}
	}
	return source.Refuses(e.Spec)
}

// monitorGate refuses commands on data from monitors and replicas, because CLIENT PAUSE does not apply to those clients.
func monitorGate(s *session, e *commands.Info, _ [][]byte) string {
	if !s.subs.monitoring && !s.replica.isReplica() {
		return ""
	}
	if e.Reads() || e.Writes() || e.Spec.Flags&(command.Write|command.MayReplicate) != 0 {
		return errs.ReplicaData
	}
	return ""
}

// startGate returns LOADING for commands that Redis refuses while loading, until core.Node.Attach has been called. From then until the node
// has caught up (core.Node.Ready), commands that need more than the data on this node's disk have to wait.
func startGate(s *session, e *commands.Info, args [][]byte) string {
	ready := s.node.Ready.Load()
	if ready && !s.auth.provisional {
		return ""
	}
	c := s.node.Cluster()
	outlasts := s.mayOutlastStart(e, args)
	isDoubted := administers(e) && s.host.groups.Doubts(s.client.Rights.Rules)
	switch {
	case ready: // the node became ready after authGate ran
	case e.Spec.Is(command.Loading) && !e.Writes() && !outlasts && !isDoubted:
		return ""
	case c == nil && e.Spec.Group == "connection": // liveness probes compare the whole reply to PING
		return errs.Loading
	case c == nil:
		return s.node.Start.Explain(errs.Loading)
	case outlasts, e.Spec.Spread.Wraps > 0: // these always wait for Ready, below
	case e.Route == commands.OnSession && !e.Spec.Is(command.Admin) && !e.Writes():
		return ""
	case e.Reads() && s.client.ReadLevel(c.Leads(core.RootGroup)).Kind == consistency.Stale:
		return ""
	}
	if problem := s.waiter.awaitStart(); problem != "" {
		return problem
	}
	if problem := authGate(s, e, args); problem != "" { // the ACL users may have changed meanwhile
		return problem
	}
	return aclGate(s, e, args)
}

// mayOutlastStart reports whether a command could keep running after Ready, even if its client turned out to need a password. That is the
// case if the command starts a stream of messages, if it waits for data, or if it runs queued commands that have handlers, which may wait.
func (s *session) mayOutlastStart(e *commands.Info, args [][]byte) bool {
	waitsForData := e.Route == commands.AsBlockingRead && router.WantsToWait(args)
	hasHandler := func(q queued) bool { return q.Route == commands.OnSession }
	runsHandlers := e.Spec.Is(command.RunQueue) && slices.ContainsFunc(s.multi.queue, hasHandler)
	return s.host.rules[e.Index].hooks.StartsMessages || waitsForData || runsHandlers
}
