package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/redraftdb/redraft/cluster/internal/branch"
)

// This file stops a node whose log contradicts the leader's; see package branch. The node does not start again until an operator has
// decided which data to keep, because after a restart it would not know which entries it has committed, and the leader could overwrite
// them.

// divergedFile is the name of a file in the data directory. It records why the node stopped.
const divergedFile = "DIVERGED"

// newBranchGuard returns the Guard of a group whose stores are open.
func (g *group) newBranchGuard() *branch.Guard {
	return branch.New(branch.Options{
		Disk: g.options.Disk,
		Dir:  g.dir.Stores(),
		Log:  g.stores.Log,
		Snapshot: func() (index, term uint64) {
			newest := g.stores.Snapshots.Newest()
			return newest.Index, newest.Term
		},
		CommitIndex: g.state.CommitIndex,
		Term:        g.state.CurrentTerm,
		Stop:        g.stopAsDiverged,
	})
}

// stopAsDiverged stops this node because its log contradicts the leader's.
func (g *group) stopAsDiverged(why error) {
	n := g.node
	g.gate.Close()
	g.applier.Stop()
	reason := fmt.Sprintf("in group %d, %v", g.number, why)
	if err := n.options.Disk.WriteFile(n.divergedPath(), []byte(reason)); err != nil {
		n.log.Warn("this node cannot record why it stops, so the leader may overwrite its data at the next start", "error", err)
	}
	n.fatal(n.divergence(reason))
}

// refuseDiverged returns an error if stopAsDiverged has stopped an earlier process.
func (n *Node) refuseDiverged() error {
	reason, err := os.ReadFile(n.divergedPath())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return n.divergence(string(reason))
}

func (n *Node) divergedPath() string { return filepath.Join(n.dir.Path(), divergedFile) }

// divergence returns the error with which the node stops.
func (n *Node) divergence(reason string) error {
	return fmt.Errorf("%w: %s. The cluster was probably started from copies of directories that were made at different moments. "+
		"The data in %s is kept. To fetch the leader's data, start with an empty directory, --join and --node-id %s. To keep this data "+
		"instead, see docs/reference/copy-limits.md; the node does not start while %s exists",
		errDiverged, reason, n.dir.Path(), n.id, n.divergedPath())
}
