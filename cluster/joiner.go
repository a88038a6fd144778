package cluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/skipping"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/storage"
)

// newJoiner returns the client with which this node joins the group, or recovers in it. findMember returns the address of a member.
// lastVote is the last time at which this node may have voted in the group.
func (b *groupBase) newJoiner(findMember func(context.Context) (string, error), lastVote time.Time) *join.Client {
	n, number := b.node, b.number
	level := b.options.newestLevel()
	return &join.Client{
		Group:            number,
		NodeID:           n.id,
		IDGiven:          b.options.NodeID != "" || isRecalled(b.dir.Identity()),
		Addr:             n.Addr,
		ClientAddr:       b.options.ClientAddr,
		Level:            level,
		Settings:         b.options.JoinSettings,
		HeartbeatTimeout: b.options.HeartbeatTimeout,
		ElectionTimeout:  b.options.ElectionTimeout,
		LeaseTimeout:     b.options.LeaseTimeout,
		Dir:              b.dir,
		Storage:          b.storageOptions(),
		Find:             findMember,
		Call: func(ctx context.Context, addr string, request []byte) ([]byte, error) {
			return n.calls.Call(ctx, addr, protocol.CallMember, number, request)
		},
		Started: lastVote,
		Log:     b.log,
		OnStep:  b.options.onRecoveryStep,
		OnWait: func(what string, cause error) {
			if number == 0 {
				n.showWait(what, cause)
			}
		},
	}
}

// storageOptions returns the options of the group's stores.
func (b *groupBase) storageOptions() storage.Options {
	o := b.node.storageOptions()
	o.Kind = b.dir.Identity().LogStore
	o.Log = b.log
	return o
}

// CheckJoin asks the node that Options.Join finds whether it belongs to this node's cluster. The error is nil if it does, and includes
// link.ErrCluster if it belongs to another one. Options.Join must not be nil.
func (n *Node) CheckJoin(ctx context.Context) error { return n.joiner.SendCheck(ctx) }

// createCluster makes this node, whose directory is empty, the first member of a new cluster. The first entry of the log is
// written when the group is opened (group.checkState). Until then Identity.Bootstrapping is set, so that a restart after a crash still
// writes that entry. provisional is the value for Identity.Provisional.
func (n *Node) createCluster(provisional bool) error {
	exists, err := fileutil.Exists(n.dir.Stores())
	if err != nil {
		return err
	}
	if exists {
		return fmt.Errorf("directory %s %w", n.dir.Path(), errIdentityMissing)
	}
	err = n.dir.Save(func(id *datadir.Identity) {
		n.becomeFirstMember(id)
		id.Bootstrapping = true
		id.Provisional = provisional
	})
	if err == nil {
		n.logCreation()
	}
	return err
}

func (n *Node) logCreation() {
	n.log.Info(n.options.ClientAddr+" (this node) has created a new cluster", event.Membership.Attr())
}

// becomeFirstMember changes this node's identity so that it is the only member of a new cluster.
func (n *Node) becomeFirstMember(id *datadir.Identity) {
	id.ClusterID = datadir.RandomID()
	id.MarkNewStores()
	id.ClusterAddr = n.addr
	id.ClientAddr = n.options.ClientAddr
	id.Members = []datadir.Member{{ID: n.id, Addr: n.addr, Voter: true}}
}

// isRecalled reports whether acceptClaim has set the identity, and the node has not joined since.
func isRecalled(id datadir.Identity) bool { return id.ClusterID == "" && len(id.Members) > 0 }

// saveSkipEntries adds the names in Options.SkipEntries that belong to this group to the group's node.json.
func (b *groupBase) saveSkipEntries() error {
	names, err := skipping.EntriesOf(b.number, b.options.SkipEntries)
	if err != nil {
		return err
	}
	saved := b.dir.Identity().SkipEntries
	merged := slices.Clip(saved)
	for _, name := range names {
		if !slices.Contains(merged, name) {
			merged = append(merged, name)
		}
	}
	if len(merged) == len(saved) {
		return nil
	}
	return b.dir.Save(func(id *datadir.Identity) { id.SkipEntries = merged })
}
