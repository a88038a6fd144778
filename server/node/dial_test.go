package node_test

import (
	"context"
	"net"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/config"
	"github.com/redraftdb/redraft/server/node"
)

// TestLargePipelineThroughDial: go-redis sends a whole pipeline before it reads a reply. That must work without the buffers of a socket.
func TestLargePipelineThroughDial(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	settings, err := config.FromMap(map[string]string{"dir": t.TempDir(), "port": strconv.Itoa(redistest.FreePorts(t, 1))})
	check(err)
	n, err := node.Start(ctx, node.Options{Config: settings})
	check(err)
	defer n.Close(ctx)
	check(n.Ready(ctx))
	rdb := redis.NewClient(&redis.Options{
		Dialer:      func(ctx context.Context, _, _ string) (net.Conn, error) { return n.Dial(ctx) },
		ReadTimeout: redistest.Timeout,
		MaxRetries:  -1,
	})
	defer rdb.Close()
	pipeline, text := rdb.Pipeline(), strings.Repeat("x", 10_000)
	var last *redis.StringCmd
	for range 2000 {
		last = pipeline.Echo(ctx, text)
	}
	if _, err := pipeline.Exec(ctx); err != nil || last.Val() != text {
		t.Errorf("the last reply has %d bytes, and the error is %v", len(last.Val()), err)
	}
}
