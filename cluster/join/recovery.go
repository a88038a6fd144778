package join

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/cluster/storage/snapshots"
)

// Reasons why a node that has lost data has to ask again.
var (
	errStillLeader    = errors.New("the other nodes still take this node for their leader, and will elect another one")
	errLeaderOlder    = errors.New("the leader runs an older version, which cannot help a node that has lost data: upgrade the other nodes first")
	errNoMembersKnown = errors.New("this node knows no other member: give one with --join")
)

// recoveryRetryMin and recoveryRetryMax are the initial and the maximum pause between two requests during recovery.
const (
	recoveryRetryMin = 100 * time.Millisecond
	recoveryRetryMax = 5 * time.Second
)

// recoveryLeaderTimeouts is how many heartbeat timeouts the other nodes may be without a leader before this node concludes
// that they cannot elect one.
const recoveryLeaderTimeouts = 10

// Recover blocks until this node may start Raft. It returns at once if there is no sign that the directory has lost data.
func (c *Client) Recover(ctx context.Context) error {
	loss, err := c.DetectLoss()
	if err != nil || loss == nil {
		c.logKeptFiles()
		return err
	}
	if err := c.Dir.MoveAside(loss); err != nil {
		return fmt.Errorf("moving the damaged files aside: %w", err)
	}
	if err := c.OnStep("set aside"); err != nil {
		return err
	}
	files := c.Dir.KeptPath(loss)
	c.Log.Error("this node has lost data"+event.Of(c.Group)+" that it had acknowledged: it takes no part until a majority of the others "+
		"has confirmed that it has everything; what was left is kept", event.Recovery.Attr(), "lost", loss.What, "kept", files)
	if err := c.waitOutElection(ctx); err != nil {
		return err
	}
	response, err := c.awaitConfirmation(ctx, loss)
	if err != nil {
		return err
	}
	if err := c.resetStores(response); err != nil {
		return err
	}
	err = c.Dir.Save(func(id *datadir.Identity) {
		id.Loss = nil
		id.ClusterAddr = c.Addr()
		id.Place = datadir.Place{}
		id.Confirmed = datadir.Position{Term: response.Term, Index: response.Index}
		id.MarkNewStores()
	})
	if err != nil {
		return err
	}
	c.Log.Info("a majority of the others has everything that was acknowledged: this node takes part again, and fetches its data "+
		"from the leader; what was kept is not needed any more", event.Recovery.Attr(), "term", response.Term, "index", response.Index, "kept", files)
	return c.OnStep("done")
}

// waitOutElection waits until every election in which this node may have voted before its restart must be over, because the node has
// forgotten how it voted. Otherwise, if a second node has forgotten its vote too, a candidate that lacks writes could win with those two
// votes.
func (c *Client) waitOutElection(ctx context.Context) error {
	select {
	case <-time.After(time.Until(c.Started.Add(2 * c.ElectionTimeout))): // the longest election in Raft
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// DetectLoss returns what this node has lost, according to node.json or to its files. It returns nil if nothing was lost. A loss has been
// recorded in node.json by the time DetectLoss returns.
func (c *Client) DetectLoss() (*datadir.Loss, error) {
	id := c.Dir.Identity()
	if id.Loss != nil || id.Bootstrapping { // the first log of a new cluster may be unfinished, and has nothing to lose
		return id.Loss, nil
	}
	dir := c.Dir.Stores()
	found, err := storage.FindDamage(dir, c.Storage)
	if err != nil {
		return nil, fmt.Errorf("looking for damage in %s: %w", dir, err)
	}
	if found == nil {
		return nil, nil
	}
	loss, err := c.Dir.RecordLoss(found.Error(), 0)
	if err != nil {
		return nil, err
	}
	return loss, c.OnStep("noticed")
}

// awaitConfirmation keeps asking the leader until the leader confirms that a majority of the other voters has everything. It returns an
// error if that is impossible.
func (c *Client) awaitConfirmation(ctx context.Context, loss *datadir.Loss) (*Response, error) {
	members := c.knownMembers(loss)
	began := time.Now()
	waiting := newWaitLog(began, 0)
	defer c.showWait("", nil)
	for pause := recoveryRetryMin; ; pause = min(2*pause, c.longestPause(recoveryRetryMax)) {
		response, err := c.requestRecovery(ctx, members)
		if err == nil {
			return response, nil
		}
		if permanent, ok := errors.AsType[*permanentError](err); ok {
			return nil, fmt.Errorf("this node has lost data that it had acknowledged (%s; what was left is in %s), "+
				"and the cluster does not take it back: %w", loss.What, c.Dir.KeptPath(loss), permanent)
		}
		waited := time.Since(began) >= recoveryLeaderTimeouts*c.HeartbeatTimeout
		if c.cannotRecover(members) && (waited || errors.Is(err, errNoMembersKnown)) {
			return nil, c.cannotRecoverError(loss, len(members) == 0)
		}
		c.showWait("the node has lost data, and waits for a majority of the other voters", err)
		if due, _ := waiting.note(time.Now(), err); due {
			c.Log.Warn("this node has lost data and waits for the others to have a leader: see that a majority of the voters runs, "+
				"this one not counted, and can be reached from here", "error", err)
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return nil, fmt.Errorf("waiting for the others to confirm that they have what this node has lost: %w (last: %w)",
				context.Cause(ctx), err)
		}
	}
}

// requestRecovery asks each member in turn, and follows its redirect to the leader.
func (c *Client) requestRecovery(ctx context.Context, members []datadir.Member) (*Response, error) {
	var addrs []string
	for _, m := range members {
		if m.ID != c.NodeID {
			addrs = append(addrs, m.Addr)
		}
	}
	var failures []error
	if c.Find != nil {
		findCtx, cancel := context.WithTimeout(ctx, recoveryRetryMax)
		addr, err := c.Find(findCtx)
		cancel()
		if err != nil {
			failures = append(failures, err)
		} else {
			addrs = append(addrs, addr)
		}
	}
	if len(addrs)+len(failures) == 0 {
		return nil, errNoMembersKnown
	}
	for _, addr := range addrs {
		sendCtx, cancel := context.WithTimeout(ctx, proposal.Timeout)
		response, err := c.Send(sendCtx, addr, c.NewRequest(KindRecover, 0))
		cancel()
		if err == nil {
			return response, nil
		}
		if strings.Contains(err.Error(), UnknownKind) {
			err = errLeaderOlder
		}
		failures = append(failures, fmt.Errorf("%s: %w", addr, err))
	}
	return nil, errors.Join(failures...)
}

// cannotRecover reports whether too many voters have lost data, as far as this node knows. In that case the intact voters are not a
// majority, and cannot confirm a recovery.
func (c *Client) cannotRecover(members []datadir.Member) bool {
	voters, intact := 0, 0
	for _, m := range members {
		if !m.Voter {
			continue
		}
		voters++
		if m.ID != c.NodeID && !c.recovering.has(m.ID) {
			intact++
		}
	}
	if voters == 0 { // the members are not known
		return c.Find == nil
	}
	return intact < voters/2+1
}

// cannotRecoverError returns the error for a node that the others cannot help. The message says what an operator can do. noMembersKnown is
// true if this node knows no other member.
func (c *Client) cannotRecoverError(loss *datadir.Loss, noMembersKnown bool) error {
	if c.Group != 0 {
		return fmt.Errorf("this node has lost data of group %d that it had acknowledged (%s), and too few other voters of the group "+
			"are left to know what it was; what was left is in %s", c.Group, loss.What, c.Dir.KeptPath(loss))
	}
	advice := ""
	if noMembersKnown {
		advice = " If there are other nodes, give the address of one with --join."
	}
	return fmt.Errorf("this node has lost data that it had acknowledged (%s), and too few other voters are left to know "+
		"what it was; what was left is in %s.%s `redraft recover` shows what each node has. docs/recovery.md says how to create a new "+
		"cluster from this data, with --force-new-cluster %s",
		loss.What, c.Dir.KeptPath(loss), advice, c.Dir.Identity().ClusterID)
}

// knownMembers returns the members that this node last knew. If node.json comes from an older version that does not list them, it returns
// the members in the newest snapshot.
func (c *Client) knownMembers(loss *datadir.Loss) []datadir.Member {
	if known := c.Dir.Identity().Members; len(known) > 0 {
		return known
	}
	return datadir.Members(snapshots.Members(c.Dir.KeptPath(loss)))
}

// logKeptFiles reminds the operator of files that an earlier start has kept, because they take space.
func (c *Client) logKeptFiles() {
	if kept := c.Dir.Kept(); len(kept) > 0 {
		c.Log.Info("files from a loss of data are still kept: delete them when you do not need them any more", "kept", kept)
	}
}

// resetStores gives this node new stores: an empty log, the leader's term, and a vote for the leader in that term. Raft must not be running
// yet.
func (c *Client) resetStores(leader *Response) error {
	c.confirmed = leader.Index
	return c.Dir.ReplaceStores(c.Log, func(fresh string) error {
		return storage.Create(fresh, c.Storage, leader.Term, leader.Candidate) // a leader of an earlier version sends term 0
	})
}

// recoveringNodes is the set of other nodes that cannot confirm a recovery: they have answered that they are in recovery, or have asked to
// join or recover while this node was in recovery.
type recoveringNodes struct {
	mu  sync.Mutex
	ids map[string]bool
}

func (l *recoveringNodes) add(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ids == nil {
		l.ids = map[string]bool{}
	}
	l.ids[id] = true
}

func (l *recoveringNodes) has(id string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ids[id]
}

// Answer answers the request of another node while this one is in recovery.
func (c *Client) Answer(from string, body []byte) ([]byte, error) {
	var request Request
	if err := json.Unmarshal(body, &request); err != nil {
		return nil, err
	}
	if request.Kind == KindRecover || request.Kind == KindJoin {
		c.recovering.add(from)
	}
	return json.Marshal(&Response{
		ClusterID:  c.Dir.Identity().ClusterID,
		Refused:    fmt.Sprintf("node %s has lost data itself, and waits for the others", cmp.Or(c.ClientAddr, c.NodeID)),
		Recovering: c.NodeID,
	})
}
