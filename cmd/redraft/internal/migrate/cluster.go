package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/transfer"
	"github.com/redraftdb/redraft/server/resp/client"
)

const (
	retryFor   = time.Minute // how long a command is retried while the cluster is unavailable
	retryPause = 100 * time.Millisecond
)

// The values of migration_stage.
const (
	stageNone      = "none"
	stageWaiting   = "waiting"
	stageLoading   = "loading"
	stageStreaming = "streaming"
	stageStopped   = "stopped"
)

// A cluster sends commands to the node that the user has named, and to the other members if that node fails. Any node will do, so the
// leader need not be reachable from here. One goroutine at a time may use a cluster.
type cluster struct {
	id      string
	members []string // the client addresses that the members announce
	nodes   []*conn  // the first is in use
}

// connectCluster connects to a node, and learns the members. The caller must call close, unless there is an error.
func connectCluster(ctx context.Context, sides *transfer.Options) (*cluster, error) {
	first := newConn(sides, sides.Target)
	info, err := readInfo(ctx, first)
	first.close()
	switch {
	case err != nil:
		return nil, fmt.Errorf("connecting to the cluster at %s: %w", first.addr, first.explain(err))
	case info["redraft_version"] == "":
		return nil, fmt.Errorf("%s is not a redraft node; name the cluster with -h and -p, and the old server with --from", first.addr)
	case info["raft_cluster_id"] == "":
		return nil, fmt.Errorf("the node at %s is still starting; wait with redraft status --wait", first.addr)
	}
	c := &cluster{id: info["raft_cluster_id"], nodes: []*conn{first}}
	first.prepare = c.prepare
	reply, err := c.do(ctx, "RAFT", "MEMBERS")
	if err != nil {
		c.close()
		return nil, fmt.Errorf("asking the cluster for its members: %w", err)
	}
	for _, member := range elements(reply) {
		addr, _ := client.Field(member, "client_addr").(string)
		if addr == "" {
			continue
		}
		c.members = append(c.members, addr)
		if addr != first.addr {
			c.nodes = append(c.nodes, &conn{addr: addr, endpoint: sides.Target, sides: sides, prepare: c.prepare})
		}
	}
	return c, nil
}

// prepare checks the cluster ID, because from this machine a member's address may lead to another server. It also turns off stale reads.
func (c *cluster) prepare(open *client.Conn) error {
	reply, err := open.Do("INFO", "raft")
	if err != nil {
		return err
	}
	if parseInfo(reply)["raft_cluster_id"] != c.id {
		return errors.New("the server at that address is not a member of the cluster")
	}
	_, err = open.Do("RAFT", "CONSISTENCY", "linearizable")
	return err
}

func (c *cluster) close() {
	for _, node := range c.nodes {
		node.close()
	}
}

// do sends a command that is safe to send twice. It retries through elections and the failure of a node.
func (c *cluster) do(ctx context.Context, words ...string) (reply any, err error) {
	err = c.retry(ctx, func(node *conn) (err error) {
		reply, err = node.do(ctx, words...)
		return err
	})
	return reply, err
}

// retry calls work with one node after the other, until it succeeds or fails for good.
func (c *cluster) retry(ctx context.Context, work func(node *conn) error) error {
	for giveUp := time.Now().Add(retryFor); ; {
		node := c.nodes[0]
		err := work(node)
		if err == nil || !mayWorkElsewhere(err) {
			return err
		}
		c.nodes = append(c.nodes[1:], node)
		if time.Now().After(giveUp) {
			return fmt.Errorf("the cluster has been unavailable for %v: %s: %w", retryFor, node.addr, err)
		}
		if err := sleep(ctx, retryPause); err != nil {
			return err
		}
	}
}

// mayWorkElsewhere reports whether a command that failed may succeed later, or on another node.
func mayWorkElsewhere(err error) bool {
	codes := []string{"CLUSTERDOWN", "TRYAGAIN", "UNCERTAIN", "LOADING", "BUSY", "MOVED", "READONLY"}
	return !isReply(err) || slices.ContainsFunc(codes, func(code string) bool { return hasCode(err, code) })
}

// info returns sections of INFO, and the migration section. The replicated state in them is up to date.
func (c *cluster) info(ctx context.Context, sections ...string) (f fields, err error) {
	err = c.retry(ctx, func(node *conn) error {
		_, readErr := node.do(ctx, "SCAN", "0", "COUNT", "1") // unlike INFO, a read makes a follower catch up
		if readErr != nil && !hasCode(readErr, "LOADING") {
			return readErr
		}
		f, err = readInfo(ctx, node, append(sections, "migration")...)
		if err == nil && f["migration_stage"] == stageNone { // LOADING then means that the node is starting
			return readErr
		}
		return err
	})
	return f, err
}

// state returns the fields about the migration and the leader. If the leader has joined since connectCluster, state adds it to members.
func (c *cluster) state(ctx context.Context) (fields, error) {
	f, err := c.info(ctx, "raft")
	if leader := f["raft_leader_addr"]; leader != "" && !slices.Contains(c.members, leader) {
		c.members = append(c.members, leader)
	}
	return f, err
}

// set sets replicated parameters, given as names and values.
func (c *cluster) set(ctx context.Context, pairs ...string) error {
	if _, err := c.do(ctx, append([]string{"CONFIG", "SET"}, pairs...)...); err != nil {
		return fmt.Errorf("setting %s in the cluster: %w", pairs[0], err)
	}
	return nil
}
