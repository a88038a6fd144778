package clients

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/redis/rueidis"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestClientsRueidis takes rueidis through the loss of the leader. It uses client-side caching by default.
func TestClientsRueidis(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"plain", "cluster", "spread"} {
		t.Run(mode, func(t *testing.T) {
			harness.Simulated(t, func(t *harness.T) {
				t.Cleanup(func() { time.Sleep(5 * time.Second) }) // a refresh of the topology may sleep beyond the end of its client
				testRueidis(t, mode)
			})
		})
	}
	t.Run("sentinel", func(t *testing.T) {
		harness.Loopback(t, func(t *harness.T) {
			t.NeedsRealTime("a client that holds a mutex while it waits for a Sentinel")
			testRueidis(t, "sentinel")
		})
	})
}

func testRueidis(t *harness.T, mode string) {
	harness.SkipIfShort(t)
	c, options := startForRueidis(t, mode)
	connect := func() rueidis.Client {
		client, err := rueidis.NewClient(options)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		return client
	}
	reader, writer := connect(), connect()
	victim := c.Nodes[0]
	key := "cached"
	if mode == "spread" {
		key = c.KeyAt(victim, key)
	}
	expectCached(t, reader, writer, key, "first")
	expectCached(t, reader, writer, key, "second")
	victim.Kill()
	expectCached(t, reader, writer, key, "third")
	expectCached(t, reader, writer, key, "fourth")
}

// startForRueidis starts three nodes, of which the first leads. It returns them, and the options of a client in a mode.
func startForRueidis(t *harness.T, mode string) (*harness.SpreadCluster, rueidis.ClientOption) {
	c := &harness.SpreadCluster{T: t}
	options := rueidis.ClientOption{ClientNoEvict: true, ClientNoTouch: true, ClientName: "test"}
	options.DialCtxFn = func(ctx context.Context, addr string, _ *net.Dialer, _ *tls.Config) (net.Conn, error) {
		return t.DialContext(ctx, "tcp", addr)
	}
	flags := []string{"--heartbeat-timeout", "1500", "--election-timeout", "1500"} // a busy machine must not cause an election
	if mode == "cluster" || mode == "spread" {
		flags = append(flags, "--cluster-enabled", "yes")
	}
	if mode != "cluster" { // from Redis 8 on, rueidis asks for the slots with a different command
		flags = append(flags, "--redis-version", "8.6")
	}
	for i := range 3 {
		p := t.NewNode(fmt.Sprint("node", i+1), slices.Clone(flags)...)
		if i > 0 {
			p.Args = append(p.Args, "--join", c.Nodes[0].Addr)
		}
		addr := p.Addr
		if mode == "sentinel" {
			addr = withSentinelPort(p).Addr
		}
		c.Nodes = append(c.Nodes, p.Start().Ready())
		options.InitAddress = append(options.InitAddress, addr)
	}
	harness.AwaitVoters(t, c.Nodes[0], 3)
	switch mode {
	case "plain":
		options.InitAddress = options.InitAddress[2:]
	case "sentinel":
		c.Nodes[0].MustAll("ACL SETUSER finder on >pw &* +@all")
		harness.Agree(t, c.Nodes)
		options.Sentinel = rueidis.SentinelOption{MasterSet: "mymaster", Username: "finder", Password: "pw"}
	case "spread":
		c.Spread()
	}
	return c, options
}

// expectCached writes a key, and waits until the reader has the new value in its cache. The old one would stay there for an hour.
func expectCached(t *harness.T, reader, writer rueidis.Client, key, value string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), redistest.Timeout)
	defer cancel()
	redistest.Eventually(t, "the write of "+value, func() error {
		return writer.Do(ctx, writer.B().Set().Key(key).Value(value).Build()).Error()
	})
	redistest.Eventually(t, "the cache to have "+value, func() error {
		result := reader.DoCache(ctx, reader.B().Get().Key(key).Cache(), time.Hour)
		if got, err := result.ToString(); got != value || !result.IsCacheHit() {
			return fmt.Errorf("got %q, %v; from the cache: %t", got, err, result.IsCacheHit())
		}
		return nil
	})
}
