package join

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/event"
	"github.com/redraftdb/redraft/cluster/link"
	"github.com/redraftdb/redraft/cluster/proposal"
	"github.com/redraftdb/redraft/cluster/storage"
)

// Client asks the leader of a cluster to admit this node, or to readmit it after a loss of data. Join and Recover have to return before
// Raft starts. The other methods may be called from any goroutine at any time.
type Client struct {
	// Group is the number of the group that this node joins.
	Group int
	// NodeID is the id of this node. IDGiven says that an operator has chosen it, so it may belong to an existing member.
	NodeID  string
	IDGiven bool
	// Addr returns this node's cluster address. It is not called until Join, Check, Recover or NewRequest needs it.
	Addr func() string
	// ClientAddr is this node's address for clients.
	ClientAddr string
	// Level is the newest feature level that this node can apply.
	Level uint64
	// Settings are opaque bytes that the leader checks when this node joins. They may be nil.
	Settings []byte
	// HeartbeatTimeout, ElectionTimeout and LeaseTimeout are this node's timeouts.
	HeartbeatTimeout, ElectionTimeout, LeaseTimeout time.Duration
	// Dir is this node's data directory, and Storage has the options of its stores.
	Dir     *datadir.Dir
	Storage storage.Options
	// Find returns the cluster address of a member. It may be nil if Join and Check are not called.
	Find func(ctx context.Context) (addr string, err error)
	// Call sends a request to the node at addr, and returns the answer.
	Call func(ctx context.Context, addr string, request []byte) (answer []byte, err error)
	// Started is when this node was started. It may have voted before then.
	Started time.Time
	Log     *slog.Logger
	// OnStep, which must be set, is called after each step of a recovery. An error stops the recovery at that step, as a crash would.
	OnStep func(name string) error
	// OnWait, if not nil, is told why Join or Recover waits; see cluster.Options.OnWait.
	OnWait func(what string, cause error)

	recovering recoveringNodes // the other nodes that are known to be in recovery
	confirmed  uint64          // see Confirmed
	addedBy    string          // see AddedBy
}

// AddedBy returns the cluster address of the leader that has made this node a new member in Join, or "". It may be called when Join has
// returned, even after an error.
func (c *Client) AddedBy() string { return c.addedBy }

// Confirmed returns the index of the entry with which the leader confirmed this node's join or recovery. It is 0 if the node has neither
// joined nor recovered since it started. It may be called once Join and Recover have returned.
func (c *Client) Confirmed() uint64 { return c.confirmed }

// ErrOtherCluster is wrapped by the error from Check, whose message has it after "directory PATH".
var ErrOtherCluster = errors.New("belongs to another cluster")

const (
	// joinRetryMin and joinRetryMax are the initial and the maximum pause between two attempts to join.
	joinRetryMin = 100 * time.Millisecond
	joinRetryMax = 5 * time.Second
	// checkTimeout is how long Check waits for the node that Client.Find returns.
	checkTimeout = time.Second
)

// Join makes this node, whose directory is empty, a member without a vote. It tries again until it succeeds, ctx ends, or the request is
// permanently refused.
func (c *Client) Join(ctx context.Context) error {
	// The node's id is saved before others know it, so that the node has the same id after a crash.
	err := c.Dir.Save(func(id *datadir.Identity) { id.Joining = true })
	if err != nil {
		return err
	}
	if c.IDGiven { // it may be the id of a member whose directory was emptied
		if err := c.waitOutElection(ctx); err != nil {
			return err
		}
	}
	waiting := newWaitLog(time.Now(), joinPatience)
	defer c.showWait("", nil)
	for pause := joinRetryMin; ; pause = min(2*pause, c.longestPause(joinRetryMax)) {
		response, err := c.requestJoin(ctx)
		if err == nil {
			if response.Added {
				c.addedBy = response.Candidate
			}
			// The id may belong to a member that has lost everything, so the stores are created as in a recovery. If the node crashes
			// before node.json says that it belongs to the cluster, it joins again.
			if err := c.resetStores(response); err != nil {
				return err
			}
			c.Log.Info(c.ClientAddr+" (this node) has joined "+event.Subject(c.Group), event.Membership.Attr())
			return c.Dir.Save(func(id *datadir.Identity) {
				id.ClusterID = response.ClusterID
				id.Confirmed = datadir.Position{Term: response.Term, Index: response.Index}
				id.MarkNewStores()
				id.Place = datadir.Place{}
				id.ClusterAddr = c.Addr()
				id.ClientAddr = c.ClientAddr
			})
		}
		if permanent := c.permanentJoinError(err); permanent != nil {
			return fmt.Errorf("joining: %w", permanent)
		}
		c.logJoinFailure(ctx, waiting, err)
		c.showWait("the node cannot join its cluster", err)
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return fmt.Errorf("joining: %w (last: %w)", context.Cause(ctx), err)
		}
	}
}

// groupRetryMax is the longest pause between two requests to a data group. Its members are known to be running, or about to start.
const groupRetryMax = 500 * time.Millisecond

// longestPause returns the longest pause between two requests: rootMax for group 0, and groupRetryMax for a data group.
func (c *Client) longestPause(rootMax time.Duration) time.Duration {
	if c.Group != 0 {
		return groupRetryMax
	}
	return rootMax
}

// Check returns an error if this node's directory and the node that Find returns belong to different clusters. If that node cannot be
// reached, Check returns nil, and this node starts with the data in its directory.
func (c *Client) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	err := c.SendCheck(ctx)
	if permanent := Permanent(err); permanent != nil {
		return fmt.Errorf("directory %s %w: %w", c.Dir.Path(), ErrOtherCluster, permanent)
	}
	if err != nil {
		c.Log.Info("no node given with --join has answered the request: this node starts with the data in its directory", "error", err)
	}
	return nil
}

// SendCheck sends KindCheck to the node that Find returns. Unlike Check, it returns every error.
func (c *Client) SendCheck(ctx context.Context) error {
	addr, err := c.Find(ctx)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, proposal.Timeout)
	defer cancel()
	_, err = c.Send(ctx, addr, c.NewRequest(KindCheck, 0))
	return err
}

// permanentJoinError is like Permanent, for a node with an empty directory. For such a node, another process with the same ID is a
// permanent error too.
func (c *Client) permanentJoinError(err error) error {
	var failed *link.Error
	if errors.Is(err, link.ErrSameID) && errors.As(err, &failed) {
		return &permanentError{fmt.Sprintf("node id %s is in use by the node at %s, which runs: choose another --node-id", c.NodeID, failed.Addr)}
	}
	return Permanent(err)
}

// requestJoin asks the leader to let this node join. It finds the leader through the node that Find returns.
func (c *Client) requestJoin(ctx context.Context) (*Response, error) {
	addr, err := c.Find(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, proposal.Timeout)
	defer cancel()
	request := c.NewRequest(KindJoin, 0)
	request.Settings = c.Settings
	return c.Send(ctx, addr, request)
}
