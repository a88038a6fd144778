package cluster

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/datadir"
	"github.com/redraftdb/redraft/cluster/internal/reconfig"
	"github.com/redraftdb/redraft/cluster/internal/simtest"
	"github.com/redraftdb/redraft/cluster/join"
	"github.com/redraftdb/redraft/cluster/storage"
	"github.com/redraftdb/redraft/fsm/redistest"
)

func TestDirectoryLock(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		o := testOptions(t)
		o.Dir = c.nodes[0].options.Dir
		_, err := openTestNode(t, nil, o)
		if !errors.Is(err, datadir.ErrInUse) || !strings.Contains(err.Error(), "is used by another process") {
			t.Fatal(err)
		}
	})
}

func TestDirectoryOfAnotherCluster(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		one, two := newTestCluster(t, 1, nil), newTestCluster(t, 1, nil)
		n := one.nodes[0]
		n.kill()
		o := n.options
		o.Machine = nil
		o.Join = func(context.Context, AskFunc) (string, error) { return two.nodes[0].Addr(), nil }
		_, err := openTestNode(t, nil, o)
		if !errors.Is(err, join.ErrOtherCluster) {
			t.Fatal(err)
		}
	})
}

func TestDirectoryWithoutLog(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.nodes[0]
		n.kill()
		if err := os.RemoveAll(filepath.Join(n.options.Dir, "group-0")); err != nil {
			t.Fatal(err)
		}
		o := n.options
		o.Machine = nil
		if _, err := openTestNode(t, nil, o); err == nil || !strings.Contains(err.Error(), "has neither a log nor") {
			t.Fatal(err)
		}
	})
}

func TestJoinRefusals(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		join := func(change func(*Options)) error {
			o := testOptions(t)
			o.Join = c.joinAddr
			change(&o)
			n, err := openTestNode(t, nil, o)
			if err == nil {
				n.kill()
			}
			return err
		}
		if err := join(func(o *Options) { o.NodeID = "twin" }); err != nil {
			t.Fatal(err)
		}
		if err := join(func(o *Options) { o.NodeID, o.Listen = "twin", "127.0.0.2:0" }); err == nil ||
			!strings.Contains(err.Error(), reconfig.ErrMemberID.Error()) {
			t.Errorf("joining with the id of another member: %v", err)
		}
		leads := c.nodes[0].ID()
		if err := join(func(o *Options) { o.NodeID = leads }); err == nil || !strings.Contains(err.Error(), "node id "+leads+" is in use") {
			t.Errorf("joining with the leader's id: %v", err)
		}
	})
}

// TestRestartJoinsItself: the --join address of a member is outdated and is now the member's own address. The member must start
// from its directory all the same.
func TestRestartJoinsItself(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.nodes[0]
		n.kill()
		c.restart(n, func(o *Options) { o.Join = func(context.Context, AskFunc) (string, error) { return o.Listen, nil } })
		c.put("a=1")
	})
}

func TestJoinWaitsForTheCluster(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		tries := 0
		o := testOptions(t)
		o.Join = func(ctx context.Context, ask AskFunc) (string, error) {
			tries++
			if tries < 3 {
				return "", errors.New("no node is running yet")
			}
			return c.joinAddr(ctx, ask)
		}
		n, err := openTestNode(t, c.net, o)
		if err != nil {
			t.Fatal(err)
		}
		c.nodes = append(c.nodes, n)
		redistest.Eventually(t, "the node to become a voter", func() bool { return n.Status(0).Voter })
		redistest.Eventually(t, "the node to finish joining", func() bool { return !n.dir.Identity().Joining })
	})
}

func TestIncompatibleNode(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		c := newTestCluster(t, 1, nil)
		n := c.leader()
		g := n.groups()[0]
		for name, change := range map[string]func(*join.Request){
			"architecture": func(a *join.Request) { a.Arch = "s390x" },
			"version":      func(a *join.Request) { a.Version++ },
			"cluster":      func(a *join.Request) { a.ClusterID = "other" },
		} {
			request := n.joiner.NewRequest(join.KindJoin, 0)
			change(request)
			if response := g.requests.Handle(testContext(t), request, nil); response.Refused == "" || !response.Permanent {
				t.Errorf("a joining node with another %s: %+v, want a permanent refusal", name, response)
			}
		}
		request := n.joiner.NewRequest(join.KindJoin, 0)
		request.ID, request.Addr = "far", "192.0.2.1:7000"
		if response := g.requests.Handle(testContext(t), request, nil); !strings.Contains(response.Refused, "loopback") ||
			response.Permanent {
			t.Errorf("a remote node joins a leader on the loopback interface: %+v, want a temporary refusal", response)
		}
	})
}

func TestJoinEndsWithItsContext(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		o := testOptions(t)
		o.Machine = newTestMachine()
		o.Join = func(context.Context, AskFunc) (string, error) { return "", errors.New("no node there") }
		ctx, cancel := context.WithTimeout(context.Background(), 50*time.Millisecond)
		defer cancel()
		if _, err := Open(ctx, o); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatal(err)
		}
	})
}

// brokenLog is a log that fails to store entries.
type brokenLog struct{ storage.Backend }

func (brokenLog) StoreLogs([]*raft.Log) error { return errors.New("the test breaks the log") }

// TestBootstrapContinues: a node crashes while it creates a cluster, after raft has written the term and before it has written
// the first entry. The next start must complete the cluster.
func TestBootstrapContinues(t *testing.T) {
	simtest.Run(t, func(t *simtest.T) {
		o := testOptions(t)
		broken := o
		broken.wrapLog = func(l storage.Backend) storage.Backend { return brokenLog{l} }
		if _, err := openTestNode(t, nil, broken); err == nil {
			t.Fatal("the node started although it cannot write its log")
		}
		n, err := openTestNode(t, nil, o)
		if err != nil {
			t.Fatal(err)
		}
		defer n.kill()
		redistest.Eventually(t, "the node to become the leader", func() bool { return n.Status(0).Ready })
	})
}
