package routing

import (
	"bytes"
	"flag"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp"
)

var (
	firstSeed = flag.Uint64("pipelines.seed", 0, "the seed of the first random pipeline; by default 1, or a random one in the long form")
	pipelines = flag.Int("pipelines.count", harness.Size(6, 100), "the number of random pipelines")
)

// sample is a random pipeline, and the bytes with which redis-server answers it.
type sample struct {
	seed           uint64
	commands, want []byte
}

// TestRandomPipelines: mixed pipelines get the same bytes as from redis-server. Each goes to every node, and so to every place.
func TestRandomPipelines(t *testing.T) {
	t.Parallel()
	samples := recordSamples(t)
	t.Run("simulated", func(t *testing.T) {
		harness.AlwaysSimulated(t, func(t *harness.T) {
			c := startCluster(t, 4)
			replay(t, "one group", samples, c.place(t, leader).node, c.place(t, follower).node)
			if !testing.Short() {
				c.Spread()
				replay(t, "spread", samples, c.Nodes...)
			}
		})
	})
	t.Run("sockets", func(t *testing.T) {
		harness.Loopback(t, func(t *harness.T) {
			t.NeedsRealTime("epoll: the event loop polls only real sockets")
			replay(t, "one group", samples, t.StartCluster(2, harness.AvoidElections()...)...)
		})
	})
}

func recordSamples(t *testing.T) (samples []sample) {
	server := redistest.Start(t, "--hz", "100") // for the timeout of BLPOP
	server.RequireVersion("7.0.")
	conn, err := net.Dial("unix", server.Socket)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	first := *firstSeed
	if first == 0 {
		first = harness.Size(1, rand.Uint64N(1<<50))
	}
	t.Logf("-pipelines.seed %d -pipelines.count %d", first, *pipelines)
	for i := range uint64(*pipelines) {
		s := sample{seed: first + i, commands: harness.Encode(randomPipeline(first + i)...)}
		s.want, err = exchange(conn, s.commands, len(s.commands))
		if err != nil {
			t.Fatalf("seed %d: redis-server: %v", s.seed, err)
		}
		samples = append(samples, s)
	}
	return samples
}

// replay sends all samples to each node. Those with an even seed arrive in pieces, while earlier writes are in flight.
func replay(t *harness.T, what string, samples []sample, nodes ...*harness.Node) {
	for _, n := range nodes {
		conn := t.DialWire(n.Addr, 2).Conn
		for _, s := range samples {
			piece := len(s.commands)
			if s.seed%2 == 0 {
				piece = piece/40 + 1
			}
			got, err := exchange(conn, s.commands, piece)
			if err != nil {
				t.Fatalf("seed %d, %s, %s: %v after %d of %d bytes", s.seed, what, n.Name, err, len(got), len(s.want))
			}
			if !bytes.Equal(got, s.want) {
				i, got, want := firstDifference(got, s.want)
				t.Fatalf("seed %d, %s, %s: from reply %d on, got %.100q, want %.100q\n%.70q", s.seed, what, n.Name, i, got, want,
					randomPipeline(s.seed))
			}
		}
	}
}

// firstDifference returns the index of the first reply that differs, and the bytes from there on.
func firstDifference(a, b []byte) (i int, restA, restB []byte) {
	for n := resp.ReplyLen(b); n > 0 && bytes.HasPrefix(a, b[:n]); n = resp.ReplyLen(b) {
		i, a, b = i+1, a[n:], b[n:]
	}
	return i, a, b
}

// exchange sends commands in pieces of a size, and then reads up to lastReply.
func exchange(conn net.Conn, commands []byte, size int) (replies []byte, err error) {
	_ = conn.SetDeadline(time.Now().Add(redistest.Timeout))
	for piece := range slices.Chunk(commands, size) {
		if _, err := conn.Write(piece); err != nil {
			return nil, err
		}
		time.Sleep(300 * time.Microsecond)
	}
	for buf := make([]byte, 64<<10); err == nil && !bytes.HasSuffix(replies, []byte(lastReply+"\r\n")); {
		var n int
		n, err = conn.Read(buf)
		replies = append(replies, buf[:n]...)
	}
	return replies, err
}
