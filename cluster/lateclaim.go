package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/recall"
	"github.com/redraftdb/redraft/cluster/panics"
)

// This file ends a second master. A wiped node creates an empty cluster if no member of its old cluster reaches it in time (newcluster.go).
// That cluster is provisional until another node joins it, which shows that an operator wants it.
//
//  1. A member that starts, or finds another cluster at a member's address, sends a recall.Notice there, as an outsider.
//  2. A provisional node records the claim in node.json, and restarts. From then on it never serves its own cluster.
//  3. If its cluster holds no data, it discards the cluster, and joins the other one like a node that was claimed in time.
//  4. Otherwise it refuses to start, and keeps its files, because they have acknowledged writes. The operator empties the directory, or
//     forks it.
//
// Other nodes ignore the Notice. Otherwise a forgotten node, a copy or a replaced cluster could stop a cluster that is in use.

var (
	errClaimedLate   = errors.New("an older cluster has a member at this node's address")
	errClusterUndone = errors.New("this node has discarded its empty cluster, and returns to the older one")
)

// noticePause is how long noticeMembersMeanwhile pauses before each Notice. It is well below the usual Options.FirstWait.
const noticePause = 250 * time.Millisecond

// sendNotice tells the node at the address of member that this node's cluster has that member. It reports whether the node gives up a
// cluster of its own because of that. The caller sends the Notice again if necessary.
func (n *Node) sendNotice(ctx context.Context, member datadir.Member, members []datadir.Member) (yields bool) {
	ctx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
	defer cancel()
	notice, _ := json.Marshal(&recall.Notice{Sender: n.addr, Member: member.ID, Members: members}) // cannot fail
	answer, err := n.link.CallAsOutsider(ctx, member.Addr, protocol.CallRecall, notice)
	return err == nil && len(answer) > 0 && answer[0] == protocol.ReplyOK
}

// forOtherMembers calls f concurrently for each other member in node.json, and waits for the calls. f also gets all members.
func (n *Node) forOtherMembers(f func(member datadir.Member, members []datadir.Member)) {
	var calls sync.WaitGroup
	members := n.dir.Identity().Members
	for _, m := range members {
		if m.ID != n.id && m.Addr != n.addr {
			calls.Go(panics.Guard(n.fatal, func() { f(m, members) }))
		}
	}
	calls.Wait()
}

// noticeMembers sends a Notice to each other member in node.json. It reports whether any of them gives up a cluster of its own.
func (n *Node) noticeMembers(ctx context.Context) bool {
	var yields atomic.Bool
	n.forOtherMembers(func(member datadir.Member, members []datadir.Member) {
		if n.sendNotice(ctx, member, members) {
			yields.Store(true)
		}
	})
	return yields.Load()
}

// noticeMembersMeanwhile keeps sending a Notice to each other member in node.json, until stop is called. It is for a member that does not
// run Raft yet, because it is loading its data or waiting for other nodes. Nothing else would tell a wiped node about it.
func (n *Node) noticeMembersMeanwhile(ctx context.Context) (stop func()) {
	if n.ClusterID() == "" {
		return func() {}
	}
	ctx, cancel := context.WithCancel(ctx)
	repeat := func(member datadir.Member, members []datadir.Member) {
		for {
			select {
			case <-time.After(noticePause):
				n.sendNotice(ctx, member, members)
			case <-ctx.Done():
				return
			}
		}
	}
	var sending sync.WaitGroup
	sending.Go(func() { n.forOtherMembers(repeat) })
	return func() {
		cancel()
		sending.Wait()
	}
}

// handleNotice answers protocol.CallRecall, and performs step 2. from is the ID of the sender.
func (n *Node) handleNotice(from string, body []byte) ([]byte, error) {
	id := n.dir.Identity()
	if id.Claim != nil {
		return []byte{protocol.ReplyOK}, nil
	}
	if !id.Provisional || n.hasOtherMembers() { // node.json learns of a new member a moment later
		return nil, nil
	}
	var notice recall.Notice
	if err := json.Unmarshal(body, &notice); err != nil {
		return nil, err
	}
	claim := notice.Claim(from)
	if claim == nil {
		return nil, nil
	}
	if err := n.dir.Save(func(id *datadir.Identity) { id.Claim = claim }); err != nil {
		return nil, err
	}
	n.fatal(&restartNeeded{cause: errClaimedLate, immediately: true})
	return []byte{protocol.ReplyOK}, nil
}

// hasOtherMembers reports whether group 0 runs, and has more than one member.
func (n *Node) hasOtherMembers() bool {
	g, err := n.group(0)
	return err == nil && len(g.members.All()) > 1
}

// yieldToClaim performs steps 3 and 4 if node.json has a claim, and then returns an error. After step 3 the node has to restart, because it
// has used the Machine to check that the cluster holds no data.
func (n *Node) yieldToClaim() error {
	claim := n.dir.Identity().Claim
	if claim == nil {
		return nil
	}
	held, err := n.contents()
	if err != nil {
		return errors.Join(errClaimedLate, err)
	}
	if held != "" {
		return fmt.Errorf("%w, says the node at %s. This node had started with an empty directory and created a second cluster, which "+
			"holds %s. To return to the older cluster without that data, start with an empty directory. To keep the data as a "+
			"separate cluster, run `redraft fork --dir %s NAME`", errClaimedLate, claim.Sender, held, n.dir.Path())
	}
	n.log.Warn(errClusterUndone.Error(), event.Recovery.Attr(), "contacted_by", claim.Sender)
	err = n.dir.Save(func(id *datadir.Identity) {
		*id = datadir.Identity{NodeID: id.NodeID, LogStore: id.LogStore, LeaseMS: id.LeaseMS, StoresCreated: id.StoresCreated}
		n.acceptClaim(id, claim)
	})
	if err == nil {
		err = n.dir.RemoveStores()
	}
	if err != nil {
		return err
	}
	return &restartNeeded{cause: errClusterUndone, immediately: true}
}
