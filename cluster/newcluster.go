package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/internal/protocol"
	"github.com/redraftdb/redraft/cluster/internal/recall"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/link"
)

// This file keeps a node from creating a cluster at the address of a member of another cluster. Package recall has the protocol, and
// lateclaim.go deals with members that make contact too late.
//
// A member claims a node by showing that its cluster has a member at the node's address. If the claimed node is empty, it records that
// cluster's members and the claimed member's ID in node.json. Then it joins them, even after a crash, and however long they have no leader.
// A claimed node that has data stays unready until it is stopped. It stays unready even if the contact ends, because the other cluster may
// just be holding an election, or be cut off.

// errRecalled makes Open begin again, with the identity that rememberClaim has saved.
var errRecalled = errors.New("a running cluster has a member at this node's address")

// mustListenFirst reports whether the node must listen for a running cluster before it starts. It must if it is about to create a cluster,
// or to run a cluster that was created from data for the first time. data is the result of chooseFirstData.
func (n *Node) mustListenFirst(data *FirstData) bool {
	id := n.dir.Identity()
	switch {
	case n.options.FirstWait <= 0 || strings.HasSuffix(n.options.Listen, ":0"): // no cluster knows a port that the system chooses
		return false
	case id.ClusterID != "":
		return (id.Unused && len(id.Members) <= 1) || id.ClusterID == n.options.ForceNewCluster
	case data != nil:
		return true
	}
	hasStores, _ := fileutil.Exists(n.dir.Stores()) // createCluster reports this error, and rejects existing stores
	return !n.options.joins() && !hasStores
}

// beginCluster creates the cluster unless a member claims this node. It opens the cluster port, and closes it again before it returns. By
// then the node has its own cluster ID, so no connection from another cluster survives the wait.
func (n *Node) beginCluster(ctx context.Context, data *FirstData) error {
	replacesCluster := n.ClusterID() != "" // an operator has prepared the directory; see package recall
	watch, err := recall.Listen(recall.Options{Link: n.portOptions(), NoticeKind: protocol.CallRecall, PingKind: protocol.CallStatus,
		Wait: n.options.FirstWait, NeedsLeader: replacesCluster, Ask: n.askMembers})
	if err != nil {
		return err
	}
	defer watch.Close()
	n.setAddr(watch.Addr())
	empty := data == nil && !replacesCluster
	if data == nil { // otherwise the node loads the data while it listens
		if err := n.awaitClaim(ctx, watch, empty); err != nil {
			return err
		}
	}
	err = n.prepareStores(ctx, data, func() error { return unclaimed(ctx, watch) })
	if err != nil && !errors.Is(err, errClaimed) { // awaitClaim finds the claim again, and reports it
		return err
	}
	if err := n.awaitClaim(ctx, watch, empty); err != nil { // preparing the stores may have taken long
		return err
	}
	if host := watch.Caller(); host != "" {
		n.log.Warn("a node of another cluster calls this address, and has not claimed this node: this node goes on with "+
			"a new cluster. If it should be a member of the other one, start it with an empty directory and with --join", "from", host)
	}
	if empty {
		return n.createCluster(true)
	}
	return n.dir.Save(func(id *datadir.Identity) { id.Unused = false })
}

var errClaimed = errors.New("a member has claimed this node")

// unclaimed waits until the node has listened long enough. It returns errClaimed if a member claims this node.
func unclaimed(ctx context.Context, watch *recall.Watch) error {
	claim, err := watch.Await(ctx)
	if err == nil && claim != nil {
		return errClaimed
	}
	return err
}

// awaitClaim returns nil if no member claims this node. Otherwise it returns errRecalled if the node is empty, or waits until ctx ends.
func (n *Node) awaitClaim(ctx context.Context, watch *recall.Watch, empty bool) error {
	claim, err := watch.Await(ctx)
	switch {
	case err != nil || claim == nil:
		return err
	case empty:
		return n.rememberClaim(claim)
	}
	n.log.Error("a running cluster has a member at this address, so this node does not serve a new cluster. To replace that cluster, "+
		"stop all its nodes, and start this one again. To return to it, start this node with an empty directory, and without --restore",
		event.Recovery.Attr(), "contacted_by", claim.Sender, "member", claim.Member)
	n.showWait("the node serves no new cluster, because a running one has a member at its address", nil)
	<-ctx.Done()
	return fmt.Errorf("a running cluster has a member at this address: %w", context.Cause(ctx))
}

// rememberClaim saves what an empty node needs to join, and returns errRecalled.
func (n *Node) rememberClaim(claim *datadir.Claim) error {
	if err := n.dir.Save(func(id *datadir.Identity) { n.acceptClaim(id, claim) }); err != nil {
		return err
	}
	return errRecalled
}

// acceptClaim changes the identity of a node without a cluster, so that the node joins the cluster of a claim. The node takes over the
// claimed member's ID, unless Options.NodeID is set.
func (n *Node) acceptClaim(id *datadir.Identity, claim *datadir.Claim) {
	id.Joining = true
	id.Members = claim.Members
	if len(id.Members) == 0 {
		id.Members = []datadir.Member{{Addr: claim.Sender}}
	}
	if n.options.NodeID == "" {
		id.NodeID = claim.Member
	}
}

// joinRecalled joins the members that rememberClaim has saved.
func (n *Node) joinRecalled(ctx context.Context) error {
	n.log.Warn("the directory is empty, and a running cluster has a member at this address: this node joins that cluster, and fetches "+
		"its data once the others have a leader. For a new cluster instead, stop all its nodes, and empty the directory again",
		event.Recovery.Attr())
	return n.joiner.Join(ctx)
}

// findKnownMember is the Options.Join of a claimed node. It returns the address of the first member in node.json that answers.
func (n *Node) findKnownMember(ctx context.Context, _ AskFunc) (string, error) {
	failures := []error{errors.New("no member of the cluster that has called this node answers")}
	for _, m := range n.dir.Identity().Members {
		if m.Addr == n.addr {
			continue
		}
		callCtx, cancel := context.WithTimeout(ctx, protocol.ReachTimeout)
		answer, err := n.calls.Call(callCtx, link.To(m.ID, m.Addr), protocol.CallStatus, 0, nil)
		cancel()
		if err == nil {
			_, err = protocol.DecodeStatus(answer)
		}
		if err == nil {
			return m.Addr, nil
		}
		failures = append(failures, err)
	}
	return "", errors.Join(failures...)
}

// askMembers implements recall.Options.Ask, using only calls that earlier versions support.
func (n *Node) askMembers(ctx context.Context, l *link.Link, to string, mustLead bool) ([]datadir.Member, error) {
	if mustLead {
		answer, err := l.Call(ctx, to, protocol.CallReadIndex, 0, protocol.ReadStrict)
		if err != nil {
			return nil, err
		}
		if len(answer) == 0 || answer[0] != protocol.ReplyOK {
			return nil, protocol.DecodeNotLeader(answer)
		}
	}
	// The request has no address, so that the leader does not take this node for a member that has moved.
	request, _ := json.Marshal(&join.Request{Kind: join.KindCheck, ID: n.id, Version: join.ProtocolVersion, Arch: join.Architecture,
		Level: math.MaxUint64}) // cannot fail
	answer, err := l.Call(ctx, to, protocol.CallMember, 0, request)
	if err != nil {
		return nil, err
	}
	var response join.Response
	err = json.Unmarshal(answer, &response)
	return response.Members, err
}

// prepareStores creates a cluster from data, or from what is left in the directory, if the options ask for that. mayFinish is as for
// createFromData.
func (n *Node) prepareStores(ctx context.Context, data *FirstData, mayFinish func() error) error {
	root := n.rootBase()
	if err := root.saveSkipEntries(); err != nil {
		return err
	}
	if err := n.forceNewCluster(); err != nil || data == nil {
		return err
	}
	return n.createFromData(ctx, data, mayFinish)
}
