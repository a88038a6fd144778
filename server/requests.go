package server

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/router"
)

// pendingCommands is the state of the commands that have arrived together.
type pendingCommands struct {
	request    *router.Request // consecutive commands on data that have not run yet
	mixed      bool            // request may have both reads and writes
	arrived    groups.Moment   // by which the commands had arrived, or the last one before request had run
	argStorage argRoom         // storage for their arguments
	executed   int             // number of those that have run
	unparsed   bool            // some were left when the session began to close

	published            bool         // awaitPublished has waited
	publishedAfter       uint64       // index of the session's last write at that time
	subscriptionsChanged bool         // subscriptions have begun or ended; see awaitSubscriptions
	destinations         destinations // in cluster mode: where the commands belong

	last       *command.Spec // the result of the last lookup, with its entry in the command table
	lastEntry  *commands.Info
	listedOnly bool // commands.Table.Unlisted are unknown, because the client is not in cluster mode
}

// mixes reports whether a command may share a request with commands of other kinds. A subscriber needs each message at its place among the
// replies.
func (s *session) mixes(remember bool) bool {
	return s.client.Mixes(remember) && !s.subscriber.Subscribed()
}

// addCall adds a command on data to the request. It runs the request first if the command cannot join it.
func (s *session) addCall(call *router.Call) {
	mixes := s.mixes(call.Remember)
	if last := s.request.Last(); last != nil {
		sameKind := last.Writes() == call.Writes() && last.Remember == call.Remember
		if call.Waits() || s.request.IsFull() || mixes != s.mixed || !mixes && !sameKind {
			s.flushPending()
		}
	}
	s.mixed = mixes
	s.monitored(call.Info, s.db, call.Args)
	if s.request.Add(*call); s.command.Load() != call.Info {
		s.command.Store(call.Info)
	}
	if call.Waits() || call.Route == commands.AsScript && s.srv.node.Monitors.Count.Load() > 0 {
		s.flushPending()
	}
}

// addReply writes a reply behind those of the request.
func (s *session) addReply(reply []byte) {
	if s.request.Last() != nil {
		s.request.AddReply(reply)
		return
	}
	s.client.AppendPushes()
	s.out.WriteRaw(reply)
}

// flushPending runs the request. Later reads also see what others write until it has run.
func (s *session) flushPending() {
	if s.hasRequest() {
		s.request.Run(s.arrived)
		s.arrived = s.srv.groups.Now()
	}
}

// hasRequest reports whether there is a request to run. It drops one that is behind a command that was not executed.
func (s *session) hasRequest() bool {
	if s.client.Delays.Abandoned() {
		s.closing = true
		s.request.Clear()
	}
	return s.request.Last() != nil
}

// proposeItem proposes an internal item to group 0, and returns its reply or an error text.
func (s *session) proposeItem(item []byte) (reply []byte, text string) {
	if text := s.client.Untimed(s.awaitCluster); text != "" {
		return nil, text
	}
	result := &s.client.Propose(s.srv.groups.Root, item)[0]
	if result.Failure != "" {
		return nil, result.Failure
	}
	return result.Reply, ""
}
