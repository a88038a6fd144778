package server

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/session"
	"github.com/redraftdb/redraft/server/listen"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/server/running"
	"github.com/redraftdb/redraft/server/sentinel"
)

// This file contains all that tests with a running server need of its unexported parts. Use the wire or the exported API where they
// suffice.

// setStartWait sets for how long after the start new connections wait for Ready.
func setStartWait(s *Server, d time.Duration) { s.sessions.StartWait.Store(int64(d)) }

// setElectionLimit sets how long a write may wait before it is dropped if its connection has ended.
func setElectionLimit(s *Server, d time.Duration) { s.node.Settings.Election.Store(int64(d)) }

// setHandshakeTimeout sets how long the TLS handshake of a client may take.
func setHandshakeTimeout(s *Server, d time.Duration) { s.sessions.HandshakeTimeout.Store(int64(d)) }

// setEntryBudget sets how much work an entry of group 0 may spend on messages.
func setEntryBudget(s *Server, limit int) {
	s.groups.Root.Budget.Limit = limit
}

// prolongClose makes Close wait an hour for busy clients. It adds extraQuiet to the time for which Close keeps a quiet client.
func prolongClose(s *Server, extraQuiet time.Duration) {
	s.closeTimes = closeTimes{quiet: s.closeTimes.quiet + extraQuiet, hurry: time.Hour, finish: time.Hour}
}

// changeConnLimits changes the limits of all connections. The periodic work restores them, so send DEBUG PAUSE-CRON 1 first.
func changeConnLimits(s *Server, change func(*resp.Limits)) {
	limits := *s.limits.input.Load()
	change(&limits)
	s.limits.input.Store(&limits)
}

// setCluster gives a server its cluster, or replaces it. Unlike Attach, it does not run the controller.
func setCluster(s *Server, c Cluster) {
	if s.node.Cluster() == nil {
		s.node.ID = c.Status(0).NodeID
		s.groups.Controller.Store(s.groups.NewController(c, s.leaders.AnyClusterMode))
	}
	s.node.Attach(c)
	for _, g := range s.groups.HostedGroups() {
		g.ForgetLeader()
	}
}

// openDataGroup gives a server a copy of a data group. Sessions use the copy after the call of serve.
func openDataGroup(s *Server, number int, m *fsm.Machine) (serve func()) {
	g := s.groups.NewGroup(number, m)
	return func() { s.groups.AddGroup(g) }
}

// startRootCourier lets group 0 take part in transactions across groups, as Attach does.
func startRootCourier(s *Server) { s.node.Go(s.groups.Root.DeliverMessages) }

// deliverRootMessages lets subscribers get the messages of group 0, as Attach does.
func deliverRootMessages(s *Server) { s.groups.Root.TellAfter(0) }

// dropDataGroup removes a copy that sessions use.
func dropDataGroup(s *Server, number int) { s.groups.RemoveGroup(s.groups.Hosted(number)) }

// proposeEmptyEntry proposes an entry without items to group 0, as the controller does.
func proposeEmptyEntry(ctx context.Context, s *Server) (index uint64, err error) {
	_, index, err = s.groups.ProposeTo(ctx, 0)
	return index, err
}

// stagesOfClose returns functions that each put the server into one stage of Close, but close no connection.
func stagesOfClose(s *Server) (stop, hurry, cancel func()) {
	return func() { s.node.Stopping.Store(true) }, s.sessions.Hurry, s.cancel
}

// goroutinesEnded returns a channel that Close closes when all goroutines of the server have ended.
func goroutinesEnded(s *Server) <-chan struct{} { return s.shutdown.ended }

// goInServer runs f in a goroutine of the server.
func goInServer(s *Server, f func()) { s.node.Go(f) }

// manualTick returns a function that does the periodic work once, and reports whether the server is busy.
func manualTick(s *Server) func() (busy bool) {
	var state tickState
	return func() bool { return s.doPeriodicWork(time.Now(), &state) }
}

// pauseDirectly suspends all clients. unpause bypasses the event loop and the log, so it can overtake the end of a connection.
func pauseDirectly(s *Server) (unpause func()) { return s.sessions.Sleep(time.Minute) }

// commandTables returns the table of commands, and the table of those that only cluster mode has. The second may be nil.
func commandTables(s *Server) (listed, unlisted *command.Table) {
	return s.node.Commands.Specs, s.node.Commands.Unlisted
}

// runningScripts returns the registry of the scripts that run on the server.
func runningScripts(s *Server) *running.Registry { return &s.node.Scripts }

// sentinelParts returns the listeners of the Sentinel port, and its view of the node.
func sentinelParts(s *Server) (*listen.Set, sentinel.Node) { return s.sentinel.listeners, &s.sentinel }

// sessionsAtRest reports whether each session is blocked, or has nothing to execute and nothing to send.
func sessionsAtRest(s *Server) bool {
	return !slices.ContainsFunc(s.sessions.Probes(), session.Probe.Busy)
}

// watchReplyPeak returns a function that reads rbp of CLIENT LIST for the oldest client, even after it is disconnected.
func watchReplyPeak(s *Server) func() int64 { return s.sessions.Probes()[0].ReplyPeak }

// countFreedSessions returns a counter of the current sessions that the garbage collector has freed.
func countFreedSessions(s *Server) *atomic.Int64 {
	freed := new(atomic.Int64)
	for _, p := range s.sessions.Probes() {
		p.OnFree(func() { freed.Add(1) })
	}
	return freed
}

// hasBegunRequest reports whether a session has begun a request, which before Ready is to wait for it.
func hasBegunRequest(s *Server) bool {
	return slices.ContainsFunc(s.sessions.Probes(), session.Probe.HasBegunRequest)
}
