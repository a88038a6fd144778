package state

import "github.com/redraftdb/redraft/fsm/command"

// An Upstream is a server that the cluster may follow as a replica. While the cluster follows it, only that server's commands change
// the data.
type Upstream interface {
	// Following reports whether the cluster follows the server now.
	Following() bool
	// Refuses returns the error for a client's command that must not run now, or an empty string.
	Refuses(spec *command.Spec) string
}

// Following reports whether the cluster follows another server.
func (st *State) Following() bool { return st.Upstream != nil && st.Upstream.Following() }

// Refuses returns the error for a command that must not run because the cluster follows another server, or an empty string. It never
// refuses a command that comes from that server.
func (st *State) Refuses(spec *command.Spec) string {
	if st.Foreign || st.Upstream == nil {
		return ""
	}
	return st.Upstream.Refuses(spec)
}

// OnlySourceMayWrite reports whether the running command must not change the data, because the cluster follows another server and the
// command does not come from there.
func (st *State) OnlySourceMayWrite() bool { return st.Following() && !st.Foreign }

// ExpiresActively reports whether entries delete the keys and fields that have expired.
func (st *State) ExpiresActively() bool {
	return st.Settings.Data.ActiveExpire && !st.Settings.Data.ImportMode && !st.Following()
}
