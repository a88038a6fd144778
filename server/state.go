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
	s.client.Untimed(func() string {
		timeout := min(core.StateTimeout, s.srv.node.Settings.RequestTimeout())
		return s.client.AwaitLevel(s.srv.groups.Root, s.client.ReadLevel(c.Leads(core.RootGroup)), timeout)
	})
}

// noteLeadership records whether this node leads. It is called when the connection is made, and for each batch of commands.
func (s *session) noteLeadership() {
	if c := s.srv.node.Cluster(); !s.client.Options.Led && c != nil && c.Leads(core.RootGroup) {
		s.client.Options.Led = true
	}
}

// awaitOwnWrites waits until this node has applied the session's own writes in group 0.
func (s *session) awaitOwnWrites() string { return s.client.AwaitOwnWrites(s.srv.groups.Root) }
