package core

import "github.com/redraftdb/redraft/fsm/command"

// Renames returns the names by which clients call commands. Normally these come from the machine. Before Ready, they come from the
// configuration if the machine lacks one of the configuration's restrictions.
func (n *Node) Renames() *command.Renames {
	ready := n.Ready.Load() // read first: if it is true, the machine has the cluster's value
	r := n.Machine.Renames()
	if !ready && n.Start.ConfiguredRenames.Beyond(r) != nil {
		return n.Start.ConfiguredRenames
	}
	return r
}
