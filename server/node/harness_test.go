package node

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/cluster/memnet"
	"github.com/redraftdb/redraft/cluster/storage/storagetest"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/resp/client"
)

// rig starts nodes on a network in memory, in simulated time. synctest fails the test if a node leaves a goroutine behind.
type rig struct {
	*testing.T
	network *memnet.Network
	port    int // of the last node
}

func simulate(t *testing.T, test func(r *rig)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(&rig{t, memnet.New(), 7000}) })
}

// options returns the options of a new node. parameters are names and values.
func (r *rig) options(parameters ...string) Options {
	r.Helper()
	r.port++
	values := map[string]string{"dir": storagetest.MemoryDir(r), "port": strconv.Itoa(r.port)}
	values["max-log-bytes"] = "16mb" // for small segments, which are quick to create and to check
	for pair := range slices.Chunk(parameters, 2) {
		values[pair[0]] = pair[1]
	}
	c, err := config.FromMap(values)
	r.check(err)
	clock := func() time.Duration { return time.Duration(time.Now().UnixNano()) }
	return Options{Config: c, Network: r.network, Testing: Testing{LeaseClock: clock}}
}

func (r *rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// start starts a node, which is killed at the end of the test.
func (r *rig) start(o Options) *Node {
	r.Helper()
	n, err := Start(context.Background(), o)
	r.check(err)
	r.Cleanup(func() { r.check(n.Kill()) })
	return n
}

// ready starts a node, and waits until it is ready.
func (r *rig) ready(o Options) *Node {
	r.Helper()
	n := r.start(o)
	r.check(n.Ready(r.within(redistest.Timeout)))
	return n
}

func (r *rig) within(timeout time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	r.Cleanup(cancel)
	return ctx
}

// send sends a command over a new connection, and returns the reply or the error as text.
func (r *rig) send(n *Node, command string) string {
	r.Helper()
	conn, err := n.Dial(r.Context())
	r.check(err)
	defer conn.Close()
	reply, err := client.New(conn).Do(strings.Fields(command)...)
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(reply)
}

// expect sends a command. Its reply must contain want.
func (r *rig) expect(n *Node, command, want string) {
	r.Helper()
	if got := r.send(n, command); !strings.Contains(got, want) {
		r.Errorf("%s: got %q, want %q", command, got, want)
	}
}
