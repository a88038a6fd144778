package node_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node"
)

// This example starts a node, and uses it with go-redis within the process.
func Example() {
	ctx := context.Background()
	dir, port, cleanUp := scratch()
	defer cleanUp()

	settings, err := config.FromMap(map[string]string{"dir": dir, "port": port})
	check(err)
	n, err := node.Start(ctx, node.Options{Config: settings})
	check(err)
	defer n.Close(ctx)
	check(n.Ready(ctx))

	rdb := redis.NewClient(&redis.Options{
		Dialer: func(ctx context.Context, _, _ string) (net.Conn, error) { return n.Dial(ctx) },
	})
	defer rdb.Close()
	check(rdb.Set(ctx, "greeting", "hello", 0).Err())
	fmt.Println(rdb.Get(ctx, "greeting").Val())
	// Output: hello
}

// This example starts three nodes, and reads a key after the leader has crashed.
func Example_failover() {
	ctx := context.Background()
	var nodes []*node.Node
	join := ""
	for range 3 {
		dir, port, cleanUp := scratch()
		defer cleanUp()
		settings, err := config.FromMap(map[string]string{"dir": dir, "port": port, "join": join})
		check(err)
		n, err := node.Start(ctx, node.Options{Config: settings})
		check(err)
		defer n.Close(ctx)
		check(n.Ready(ctx))
		nodes, join = append(nodes, n), n.Addr()
	}
	for nodes[2].Status().Voters < 3 { // a new node gets its vote a moment after it is ready
		time.Sleep(10 * time.Millisecond)
	}

	rdb := redis.NewClient(&redis.Options{Addr: nodes[2].Addr()})
	defer rdb.Close()
	check(rdb.Set(ctx, "greeting", "still here", 0).Err())
	check(nodes[0].Kill()) // the node that creates a cluster is its first leader
	fmt.Println(rdb.Get(ctx, "greeting").Val())
	// Output: still here
}

// scratch returns a temporary directory and a free port. A real program has fixed ones.
func scratch() (dir, port string, cleanUp func()) {
	dir, err := os.MkdirTemp("", "redraft-example-")
	check(err)
	number, release, err := redistest.ClaimPorts(1)
	check(err)
	return dir, strconv.Itoa(number), func() {
		release()
		check(os.RemoveAll(dir))
	}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
