package server

import "github.com/redraftdb/redraft/server/internal/core"

// awaitState waits until the state of this node is as new as the session's reads require. It is for commands about the node or the
// connection whose replies depend on replicated state, such as CONFIG GET and AUTH. They also work without a leader, so after
// core.StateTimeout they use the state that the node has.
func (s *session) awaitState() {
	c := s.srv.node.Cluster()
	if c == nil || !s.srv.node.Ready.Load() || c.Status(core.RootGroup).LeaderID == "" {
		return
	}
	s.untimed(func() string {
		ctx := s.deadline.Begin(min(core.StateTimeout, s.srv.node.Settings.RequestTimeout()))
		defer s.deadline.End()
		_ = s.waitFor(ctx, s.srv.groups.Root, s.readLevel(c.Leads(core.RootGroup)))
		return ""
	})
}
