package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

// This file creates a cluster that starts out with data. The data becomes its first snapshot, and its log begins after that snapshot. So a
// node that joins receives the data like any other snapshot.

// errLoadUnfinished is the advice for a directory in which the creation of a cluster from data was interrupted.
var errLoadUnfinished = errors.New("repeat the command that has begun it; to start without these data, empty the directory")

// chooseFirstData calls Options.ChooseFirstData. It returns nil unless this node has to create a cluster with data.
func (n *Node) chooseFirstData() (*FirstData, error) {
	id := n.dir.Identity()
	s := Start{Member: id.ClusterID != "", Joins: id.ClusterID == "" && n.options.joins(), Origin: id.Origin}
	if !s.Member && !s.Joins && id.Loading == nil {
		exists, err := fileutil.Exists(n.dir.Stores())
		if exists || err != nil {
			return nil, err // the stores have lost their node.json, and createCluster refuses them
		}
	}
	data, err := n.options.ChooseFirstData(s)
	switch {
	case err != nil || s.Member:
		return nil, err
	case s.Joins && id.Loading != nil:
		return nil, n.abandonLoad()
	case s.Joins:
		return nil, nil
	case data == nil && id.Loading != nil:
		return nil, fmt.Errorf("directory %s has a cluster whose creation from %s was not finished: %w",
			n.dir.Path(), id.Loading.Name, errLoadUnfinished)
	}
	return data, nil
}

// abandonLoad removes what an unfinished call of createFromData has left.
func (n *Node) abandonLoad() error {
	if err := n.dir.RemoveStores(); err != nil {
		return err
	}
	return n.dir.Save(func(id *datadir.Identity) { id.Loading = nil })
}

// createFromData makes this node, which belongs to no cluster, the first member of a new one with data. A crash may interrupt its steps
// anywhere:
//
//  1. It records in node.json that data is being loaded. From now on the node refuses to create an empty cluster.
//  2. It loads the data into the Machine. If that fails, it undoes step 1.
//  3. It creates the stores: a snapshot of the Machine with this node as the only member, an empty log, and a term.
//  4. It writes the id of the new cluster to node.json, and removes the record of step 1.
//
// Before step 4, no client and no other node has seen the data. So a start after a crash begins with step 1 again. mayFinish is
// called before step 4, and may wait. If it returns an error, the earlier steps are undone.
func (n *Node) createFromData(ctx context.Context, data *FirstData, mayFinish func() error) error {
	undo, err := n.loadFirstData(ctx, data)
	if err != nil {
		return err
	}
	if err := n.dir.RemoveStores(); err != nil {
		return err
	}
	if err := n.dir.ReplaceStores(n.log, n.createFirstStores); err != nil {
		return fmt.Errorf("writing the first snapshot of the cluster: %w", err)
	}
	if refusal := mayFinish(); refusal != nil {
		if err := n.dir.RemoveStores(); err != nil {
			return err
		}
		return cmp.Or(undo(), refusal)
	}
	err = n.dir.Save(func(id *datadir.Identity) {
		n.becomeFirstMember(id)
		id.Origin = &data.Origin
		id.Loading = nil
		id.Joining = false
		id.Unused = true
	})
	if err != nil {
		return err
	}
	n.createdFromData = true
	n.logCreation()
	return n.options.onRecoveryStep("done")
}

// loadFirstData performs steps 1 and 2 of createFromData. It returns a function that undoes step 1.
func (n *Node) loadFirstData(ctx context.Context, data *FirstData) (undo func() error, err error) {
	undo, err = n.dir.SaveWithUndo(func(id *datadir.Identity) { id.Loading = &data.Origin })
	if err != nil {
		return nil, err
	}
	if err := n.options.onRecoveryStep("recorded"); err != nil {
		return nil, err
	}
	if err := data.Load(ctx); err != nil {
		if ctx.Err() != nil { // the node was stopped, and nothing is wrong with the data
			return nil, err
		}
		return nil, errors.Join(err, undo())
	}
	return undo, n.options.onRecoveryStep("loaded")
}

// finishWithoutWaiting is the argument mayFinish of createFromData for a node that has nothing to wait for.
func finishWithoutWaiting() error { return nil }

// createFirstStores performs step 3 of createFromData, in dir. First it applies an entry that tells the Machine this node's address.
func (n *Node) createFirstStores(dir string) error {
	m := n.options.Machine
	index, term := m.Applied()
	index++
	term = max(term, 1)
	var items [][]byte
	if item := n.options.NodeItem(n.id, n.options.ClientAddr); item != nil {
		items = append(items, item)
	}
	m.ApplyAt(index, term, max(m.Clock(), n.options.WallClock().UnixMilli()), nil, rand.Uint64(), items, make([]any, len(items)))

	if err := storage.Create(dir, n.storageOptions(), term, ""); err != nil {
		return err
	}
	if err := n.writeFirstSnapshot(dir, index, term); err != nil {
		return errors.Join(err, n.options.Disk.RemoveAll(dir)) // the disk may be full
	}
	return n.options.Disk.Sync(dir)
}

// writeFirstSnapshot writes a snapshot of the Machine to the stores in dir, with this node as the only member.
func (n *Node) writeFirstSnapshot(dir string, index, term uint64) error {
	store, err := snapshots.Open(dir, snapshots.Options{Disk: n.options.Disk, Log: n.log})
	if err != nil {
		return err
	}
	write, release, err := n.options.Machine.Snapshot()
	if err != nil {
		return err
	}
	defer release()
	members := raft.Configuration{Servers: []raft.Server{{ID: n.raftID(), Address: raft.ServerAddress(n.addr)}}}
	sink, err := store.Create(raft.SnapshotVersionMax, index, term, members, index, nil)
	if err != nil {
		return err
	}
	defer func() { _ = sink.Cancel() }() // cleans up after a panic; otherwise it does nothing
	n.log.Info("writing the first snapshot of the cluster")
	if err := write(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}
