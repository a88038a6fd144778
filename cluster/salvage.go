package cluster

import (
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/apply"
	"github.com/redraftdb/redraft/cluster/liblog"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

// This file creates a new cluster from the data of one node. That is the only way forward when a majority of the voters is gone for
// good, or has lost what it had acknowledged.
//
// In that case nobody can tell which writes were acknowledged. The new cluster has this node's newest undamaged snapshot, and the entries
// after it, in order, up to the first one that cannot be read. It lacks acknowledged writes that came after that entry, and those that only
// the lost nodes had. It may have writes that were never acknowledged. So the new cluster is created only if an operator asks for it. It
// has a new id, so that the nodes of the old cluster do not talk to it.

// forceNewCluster creates a new cluster if Options.ForceNewCluster names this node's cluster. A crash may interrupt its steps
// anywhere:
//
//  1. It records a loss in node.json and moves the group's files aside, as package join does. From then on those files are only read.
//  2. It creates new stores from them under another name: a snapshot of all that can be read, with this node as the only member;
//     an empty log; and a term that is not lower than that of any entry.
//  3. It replaces the old stores with the new ones.
//  4. It writes the id of the new cluster to node.json. The option names the old cluster, so it no longer has any effect.
func (n *Node) forceNewCluster() error {
	id := n.dir.Identity()
	wanted := n.options.ForceNewCluster
	if wanted == "" {
		return nil
	}
	if id.ClusterID == "" {
		return fmt.Errorf("directory %s has no data of cluster %s, which --force-new-cluster names: choose the right --dir", n.dir.Path(), wanted)
	}
	if id.ClusterID != wanted {
		n.log.Warn("--force-new-cluster names another cluster than that of the directory, and has no effect: leave it out",
			"named", wanted, "cluster", id.ClusterID)
		return nil
	}
	loss, err := n.joiner.DetectLoss()
	if err == nil && loss == nil {
		loss, err = n.dir.RecordLoss("a new cluster was asked for", 0)
	}
	if err != nil {
		return err
	}
	if err := n.dir.MoveAside(loss); err != nil {
		return fmt.Errorf("moving the files aside: %w", err)
	}
	if err := n.options.onRecoveryStep("set aside"); err != nil {
		return err
	}
	from := n.dir.KeptPath(loss)
	last := uint64(0)
	err = n.dir.ReplaceStores(n.log, func(fresh string) (err error) {
		last, err = n.salvage(from, fresh)
		return err
	})
	if err != nil {
		return fmt.Errorf("creating a new cluster from what can be read in %s: %w", from, err)
	}
	err = n.dir.Save(func(id *datadir.Identity) {
		id.ClusterID = datadir.RandomID()
		id.Loss = nil
		id.Members = nil
		id.Joining = false
		id.Unused = true
		id.Provisional = false
		id.Claim = nil
		id.ClusterAddr = n.addr
		id.Confirmed, id.Removed = datadir.Position{}, false // they are about the old cluster
		id.Place = datadir.Place{}
		id.MarkNewStores()
	})
	if err != nil {
		return err
	}
	n.log.Warn("this node is a new cluster, with the data that could be read: let the other nodes join it with empty directories",
		event.Recovery.Attr(), "cluster", n.ClusterID(), "old", wanted, "last", last, "kept", from)
	return n.options.onRecoveryStep("done")
}

// salvage creates stores in dstDir from what can be read in srcDir. It returns the index of the last entry.
func (n *Node) salvage(srcDir, dstDir string) (last uint64, err error) {
	salvaged, err := storage.Salvage(srcDir, dstDir, n.storageOptions())
	if err != nil {
		return 0, err
	}
	defer func() { _ = salvaged.Close() }() // it was only read
	if salvaged.Last == 0 {
		return 0, errors.New("there is no snapshot and no entry that can be read")
	}
	if err := storage.Create(dstDir, n.storageOptions(), salvaged.Term, ""); err != nil {
		return 0, err
	}
	n.log.Info("reading what is left", "snapshot", salvaged.Snapshot, "last", salvaged.Last, "ended_by", salvaged.Why)
	return salvaged.Last, n.replay(dstDir, salvaged, func(a *apply.Applier) raft.FSM { return a })
}

// replay applies the salvaged snapshot and entries to the Machine. Then it writes a new snapshot to the stores in dir, with this node as
// the only member. wrap returns either the applier itself, or a wrapper that takes no snapshot.
func (n *Node) replay(dir string, salvaged *storage.Salvaged, wrap func(*apply.Applier) raft.FSM) (err error) {
	g := newGroup(n.rootBase())
	defer g.tasks.Cancel()
	g.skipper.Standalone = true
	raftLogger := liblog.New(g.log, "raft")
	g.stores.Stable, err = storage.OpenStableOn(n.options.Disk, dir, n.fatal)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, g.stores.Stable.Close()) }()
	g.stores.Snapshots, err = snapshots.Open(dir, snapshots.Options{Disk: n.options.Disk, Log: g.log})
	if err != nil {
		return err
	}
	g.stores.Log = salvaged.Log()
	self := raft.Server{ID: n.raftID(), Address: raft.ServerAddress(n.addr)}
	_, addrEncoder := raft.NewInmemTransport(self.Address) // hashicorp/raft uses it only to encode addresses
	return raft.RecoverCluster(g.config(raftLogger), wrap(g.applier), salvaged, g.stores.Stable, g.stores.Snapshots, addrEncoder,
		raft.Configuration{Servers: []raft.Server{self}})
}
