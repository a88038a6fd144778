package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/storage"
)

// newJoiner returns what makes this node a member of the group, and lets it recover. find returns the address of a member. started is the
// last time at which this node may have voted in the group.
func (b *groupBase) newJoiner(find func(context.Context) (string, error), started time.Time) *join.Client {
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
		Find:             find,
		Call: func(ctx context.Context, addr string, request []byte) ([]byte, error) {
			return n.calls.Call(ctx, addr, protocol.CallMember, number, request)
		},
		Started: started,
		Log:     b.log,
		OnStep:  b.options.onRecoveryStep,
		OnWait: func(what string, cause error) {
			if number == 0 {
				n.showWait(what, cause)
			}
		},
	}
}

// showWait calls Options.OnWait, if there is one.
func (n *Node) showWait(what string, cause error) {
	if n.options.OnWait != nil {
		n.options.OnWait(what, cause)
	}
}

// storageOptions returns the options of the group's stores.
func (b *groupBase) storageOptions() storage.Options {
	o := b.node.storageOptions()
	o.Kind, o.Log = b.dir.Identity().LogStore, b.log
	return o
}

// findMember returns the function that finds a member, or nil if the node knows no way to find one.
func (n *Node) findMember() func(context.Context) (string, error) {
	if n.options.Discovery != nil {
		return n.discoverMember
	}
	if n.options.Join == nil && isRecalled(n.dir.Identity()) {
		return n.findKnownMember
	}
	if n.options.Join == nil {
		return nil
	}
	return func(ctx context.Context) (string, error) { return n.options.Join(ctx, n.askClientAddr) }
}

// askClientAddr implements AskFunc.
func (n *Node) askClientAddr(ctx context.Context, addr string) (string, error) {
	answer, err := n.calls.Call(ctx, link.To("", addr), protocol.CallStatus, 0, nil)
	if err != nil {
		return "", err
	}
	s, err := protocol.DecodeStatus(answer)
	return s.ClientAddr, err
}

// CheckJoin asks the node that Options.Join finds whether it belongs to this node's cluster. The error is nil if it does, and includes
// link.ErrCluster if it belongs to another one. Options.Join must not be nil.
func (n *Node) CheckJoin(ctx context.Context) error { return n.joiner.SendCheck(ctx) }

// ensureMembership makes this node a member of a cluster, if it is none yet.
func (n *Node) ensureMembership(ctx context.Context) error {
	known := n.dir.Identity().ClusterID != ""
	switch {
	case known && n.options.joins():
		stop := n.callMembersMeanwhile(ctx)
		err := n.joiner.Check(ctx)
		stop()
		if errors.Is(err, link.ErrCluster) {
			return n.giveUpCluster(&otherCluster{dir: n.dir.Path(), cause: err})
		}
		return err
	case known:
		return nil
	case n.options.Discovery != nil:
		return n.foundOrJoin(ctx)
	case n.options.Join != nil:
		return n.joiner.Join(ctx)
	case isRecalled(n.dir.Identity()):
		return n.joinRecalled(ctx)
	default:
		return n.createCluster()
	}
}

// createCluster makes this node, whose directory is empty, the first member of a new cluster. The first entry of the log is
// written when the group is opened (group.checkState). Until then Identity.Bootstrapping is set, and a start after a crash
// continues there.
func (n *Node) createCluster() error {
	if there, err := fileutil.Exists(n.dir.Stores()); err != nil {
		return err
	} else if there {
		return fmt.Errorf("directory %s %w", n.dir.Path(), errIdentityMissing)
	}
	err := n.dir.Save(func(id *datadir.Identity) {
		n.becomeFirstMember(id)
		id.Bootstrapping = true
	})
	if err == nil {
		n.logCreation()
	}
	return err
}

func (n *Node) logCreation() {
	n.log.Info(n.options.ClientAddr+" (this node) has created a new cluster", event.Membership.Attr())
}

// becomeFirstMember changes this node's identity to that of the only member of a new cluster.
func (n *Node) becomeFirstMember(id *datadir.Identity) {
	id.ClusterID = datadir.RandomID()
	id.MarkNewStores()
	id.ClusterAddr = n.addr
	id.ClientAddr = n.options.ClientAddr
	id.Members = []datadir.Member{{ID: n.id, Addr: n.addr, Voter: true}}
}

// initialItems returns the first items in the log of a new group.
func (g *group) initialItems() [][]byte {
	items := g.options.InitialItems()
	if item := g.options.NodeItem(g.node.id, g.options.ClientAddr); item != nil {
		items = append(items, item)
	}
	return items
}

// discardState stops this node, and makes its next start discard the group's state and fetch the leader's. storesCreated is the newest
// Identity.StoresCreated of this node that another node knows, or 0.
func (g *group) discardState(why string, storesCreated int64) {
	if _, err := g.dir.RecordLoss(why, storesCreated); err != nil {
		g.fatal(fmt.Errorf("%s; and node.json, which must say so, cannot be written: %w", why, err))
		return
	}
	g.fatal(&restartNeeded{cause: errors.New(why), immediately: true})
}
