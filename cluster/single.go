package cluster

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/internal/apply"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

// This file lets a node join a cluster even though it has already created its own. That happens when somebody starts a new node without
// --join at first.

// errClusterGivenUp is why a node has to restart after giveUpCluster.
var errClusterGivenUp = errors.New("this node was the only member of a cluster that held nothing, and joins another one")

// otherCluster wraps an error from join.Client.Check that includes link.ErrCluster, and replaces its message with a shorter one.
type otherCluster struct {
	dir   string
	cause error
}

// Error names the directory.
func (e *otherCluster) Error() string {
	return fmt.Sprintf("directory %s %v than the node in --join", e.dir, join.ErrOtherCluster)
}

// Unwrap returns the error of Check.
func (e *otherCluster) Unwrap() error { return e.cause }

// maxEmptySnapshot is the largest size in bytes that the snapshot of an empty Machine can have.
const maxEmptySnapshot = 1 << 20

// giveUpCluster lets this node join another cluster, provided that it is the only member of its own cluster, which holds no data. refusal
// is the error that reported the mismatch between the two clusters.
//
// The node's membership is removed from node.json first, so after a crash the node joins as if its directory were empty. The node then has
// to restart, because it has already used the Machine to check that the cluster holds no data.
func (n *Node) giveUpCluster(refusal error) error {
	id := n.dir.Identity()
	switch {
	case id.Loss != nil:
		return refusal
	case !id.IsOnlyMember():
		return fmt.Errorf("%w. Give --join a member of this node's own cluster. After `redraft fork`, that is another copy, forked with the same "+
			"name. Only if `redraft recover` has replaced this node's cluster, start with an empty directory. Do not leave out --join: "+
			"a replaced cluster could go on beside the new one", refusal)
	}
	damage, err := storage.FindDamage(n.dir.Stores(), n.storageOptions())
	if err != nil {
		return errors.Join(refusal, err)
	}
	if damage != nil { // the part that cannot be read may have had keys
		return fmt.Errorf("%w: it is the only node of a cluster whose files are damaged (%v). To keep what is left, "+
			"run redraft recover without --join. To discard it and join, start with an empty directory", refusal, damage)
	}
	held, err := n.contents()
	if err != nil {
		return errors.Join(refusal, err)
	}
	if held != "" {
		return fmt.Errorf("%w: it is the only node of a cluster that holds %s. To keep that, leave out --join; "+
			"to give it up, and join, start with an empty directory", refusal, held)
	}
	err = n.dir.Save(func(id *datadir.Identity) {
		*id = datadir.Identity{NodeID: id.NodeID, LogStore: id.LogStore, LeaseMS: id.LeaseMS, StoresCreated: id.StoresCreated, Joining: true}
	})
	if err == nil {
		err = n.options.Disk.RemoveAll(n.dir.Stores())
	}
	if err != nil {
		return err
	}
	return &restartNeeded{cause: errClusterGivenUp, immediately: true}
}

// contents loads the data on this node's disk into the Machine, and returns a description of it; see Options.Contents. It changes none of
// the group's files.
func (n *Node) contents() (string, error) {
	const unknown = "data"
	if n.options.Contents == nil {
		return unknown, nil
	}
	held := unknown
	err := n.examine(n.dir.Stores(), func(dir string, salvaged *storage.Salvaged) error {
		store, err := snapshots.Open(dir, snapshots.Options{Disk: n.options.Disk, Log: n.log})
		if err != nil || salvaged.Why != "" || store.Newest().Size > maxEmptySnapshot {
			return err
		}
		loaded := false
		err = n.replay(dir, salvaged, func(a *apply.Applier) raft.FSM { return &loader{Applier: a, loaded: &loaded} })
		if !loaded {
			return err
		}
		held = n.options.Contents()
		return nil
	})
	return held, err
}

// examine salvages the group's files in srcDir, without changing them, and passes the result to inspect. That function may create
// stores in dir, a temporary directory that holds the newest snapshot.
func (n *Node) examine(srcDir string, inspect func(dir string, salvaged *storage.Salvaged) error) error {
	dir := n.dir.Stores() + ".examined"
	defer func() { _ = n.options.Disk.RemoveAll(dir) }()
	if err := errors.Join(n.options.Disk.RemoveAll(dir), n.options.Disk.MkdirAll(dir, 0o700)); err != nil {
		return err
	}
	salvaged, err := storage.Salvage(srcDir, dir, n.storageOptions())
	if err != nil {
		return err
	}
	defer func() { _ = salvaged.Close() }() // it was only read
	return inspect(dir, salvaged)
}

// loader is an applier that takes no snapshot.
type loader struct {
	*apply.Applier
	loaded *bool
}

// Snapshot is called when everything has been applied. It sets loaded, and returns an error so that no snapshot is written.
func (l *loader) Snapshot() (raft.FSMSnapshot, error) {
	*l.loaded = true
	return nil, errors.New("only the data were asked for")
}
