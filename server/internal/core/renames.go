package core

import "github.com/redraftdb/redraft/fsm/command"

// Renames returns the names by which clients call commands. Normally they are those of the machine. Before Ready they are those of the
// configuration, if the machine lacks one of its restrictions.
func (n *Node) Renames() *command.Renames {
	ready := n.Ready.Load() // first: if it is true, the machine has the cluster's value
	r := n.Machine.Renames()
	if !ready && n.Start.ConfiguredRenames.Beyond(r) != nil {
		return n.Start.ConfiguredRenames
	}
	return r
}
