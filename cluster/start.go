package cluster

import (
	"context"
	"errors"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/panics"
)

// This file starts a node, step by step. The details of each step are in other files.

// Open starts a node. If Options.Dir belongs to a cluster, the node continues there. Otherwise it joins the cluster of
// Options.Join, or creates one; see also Options.FirstWait. It tries to join until it succeeds, ctx ends, or it is refused for good. The
// caller must call Close or Abort. After an error, there is nothing to clean up.
func Open(ctx context.Context, o Options) (*Node, error) {
	n, err := newNode(o)
	if err != nil {
		return nil, err
	}
	if err := n.start(ctx); err != nil {
		if ctx.Err() == nil {
			n.Withdraw(ctx)
		}
		_ = n.stop() // the first error is the cause
		if errors.Is(err, errRecalled) {
			return Open(ctx, o)
		}
		return nil, err
	}
	return n, nil
}

// start opens the cluster port, makes sure that this node is a member, recovers from a loss of data if there was one, and starts
// group 0.
func (n *Node) start(ctx context.Context) (err error) {
	defer panics.Catch(n.fatal, &err)
	if err := n.refuseDiverged(); err != nil {
		return err
	}
	data, err := n.chooseFirstData()
	if err != nil {
		return err
	}
	if err := n.openPort(ctx, data); err != nil {
		return err
	}
	if data == nil {
		if err := n.yieldToClaim(); err != nil {
			return err
		}
		if err := n.refuseCopy(ctx); err != nil {
			return err
		}
		stopNotices := n.noticeMembersMeanwhile(ctx)
		defer stopNotices()
		if err := n.ensureMembership(ctx); err != nil {
			return err
		}
		if err := n.detectEarlyCopy(ctx); err != nil {
			return err
		}
		if err := n.joiner.Recover(ctx); err != nil {
			return err
		}
	}
	if err := n.saveLeaseDuration(); err != nil {
		return err
	}
	if err := n.dir.TidyGroups(n.log); err != nil {
		return err
	}
	if report := n.options.OnCluster; report != nil {
		report(n.ClusterID())
	}
	return n.runGroup(n.rootBase())
}

// openPort opens the cluster port, and calls prepareStores.
func (n *Node) openPort(ctx context.Context, data *FirstData) error {
	if n.mustListenFirst(data) {
		if err := n.beginCluster(ctx, data); err != nil {
			return err
		}
		return n.bind()
	}
	if err := n.bind(); err != nil {
		return err
	}
	return n.prepareStores(ctx, data, finishWithoutWaiting)
}

// saveLeaseDuration records in node.json the longest lease that this node may grant, before it grants any. After a start, the
// node has forgotten its grants, and votes for nobody for as long as a lease of that duration may last (package lease).
//
// If node.json records longer leases, they may not have expired yet. In that case the record is kept, and enrollment.Registration lowers it
// later.
func (n *Node) saveLeaseDuration() error {
	leaseMS := n.options.LeaseTimeout.Milliseconds()
	if n.dir.Identity().LeaseMS >= leaseMS {
		return nil
	}
	return n.dir.Save(func(id *datadir.Identity) { id.LeaseMS = leaseMS })
}

// ensureMembership makes this node a member of a cluster, unless it already is one.
func (n *Node) ensureMembership(ctx context.Context) error {
	isMember := n.dir.Identity().ClusterID != ""
	switch {
	case isMember && n.options.joins():
		return n.checkJoinTarget(ctx)
	case isMember:
		return nil
	case n.options.Discovery != nil:
		return n.foundOrJoin(ctx)
	case isRecalled(n.dir.Identity()):
		return n.joinRecalled(ctx)
	case n.options.Join != nil:
		return n.joiner.Join(ctx)
	default:
		return n.createCluster(false)
	}
}

// checkJoinTarget makes sure that the node in Options.Join does not belong to another cluster. If it does, it may be a wiped member that
// gives up its cluster when it hears from this node.
func (n *Node) checkJoinTarget(ctx context.Context) error {
	err := n.joiner.Check(ctx)
	if !errors.Is(err, link.ErrCluster) {
		return err
	}
	if n.noticeMembers(ctx) {
		return nil
	}
	err = n.joiner.Check(ctx) // the other node may have restarted before it could answer
	if errors.Is(err, link.ErrCluster) {
		return n.giveUpCluster(&otherCluster{dir: n.dir.Path(), cause: err})
	}
	return err
}

// detectEarlyCopy records a loss if the directory is a copy that was made while this node was the only member, and Options.Join finds a
// member with a newer log. It checks only a node that starts at a new address. Such a copy needs no other node's vote, so it would elect
// itself before any leader could answer it.
func (n *Node) detectEarlyCopy(ctx context.Context) error {
	id := n.dir.Identity()
	if id.ClusterAddr == n.addr || !id.IsOnlyMember() || id.Loss != nil {
		return nil
	}
	found := map[string]*Survivor{}
	n.surveyContact(ctx, found)
	for _, other := range found {
		var own Survivor
		_, err := n.surveyOwn(id, &own)
		if err != nil {
			return err
		}
		if len(own.members) == 1 && other.Compare(&own) > 0 { // a member that was removed has an older log
			_, err := n.dir.RecordLoss("the directory is an old copy, from when this node was the only member", 0)
			return err
		}
	}
	return nil
}
