package mirror

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/faults/node"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// newMirror returns a mirror, and a second redis-server that stands for its cluster.
func newMirror(t *testing.T) (*Mirror, *redistest.Server) {
	t.Helper()
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", addr)
	}
	cluster := redistest.Start(t, "--enable-debug-command", "yes")
	target := redistest.Start(t, "--enable-debug-command", "yes")
	return &Mirror{Target: &node.Node{Addr: target.Socket, Dialer: dial}, Nodes: []string{cluster.Socket}, Dial: dial, Start: Now,
		Rand: rand.New(rand.NewPCG(1, 1)), Journaled: []string{"j:"}, Transient: func(error) bool { return false }}, cluster
}

// pageOf returns a page with a change for each of the given commands, which are separated by commas.
func pageOf(t *testing.T, cursor, commands string) page {
	t.Helper()
	var changes []any
	for command := range strings.SplitSeq(commands, ",") {
		var words []any
		for word := range strings.FieldsSeq(command) {
			words = append(words, word)
		}
		changes = append(changes, []any{"id", int64(1), int64(0), words[1], "write", []any{words}})
	}
	p, err := parsePage([]any{cursor, changes, "current"})
	if err != nil {
		t.Fatal(err)
	}
	return p
}

// TestCompare: each way in which a feed can be wrong must be an error that names the key.
func TestCompare(t *testing.T) {
	const writes = "INCR n, SET s v, PEXPIREAT s 9000000000000, APPEND j:a \xff"
	for more, want := range map[string]string{
		"PEXPIREAT n 1, PERSIST n":    "<nil>",
		"INCR n":                      `1 keys of database 0 differ: "n"`,
		"DEL s":                       `1 keys of database 0 differ: "s"`,
		"SET other v":                 `1 keys of database 0 differ: "other"`,
		"PEXPIREAT s 9000000000001":   `"s" has 9000000000001 by the feed, and 9000000000000`,
		"APPEND j:a x":                `differ: "j:a"`,
		"SET j:b x":                   `differ: "j:b"`,
		"PEXPIREAT j:a 9000000000000": `differ: "j:a"`,
		"LPUSH s x":                   `["LPUSH" "s" "x"]: WRONGTYPE`,
	} {
		m, cluster := newMirror(t)
		for command := range strings.SplitSeq(writes, ",") {
			cluster.Do(strings.Fields(command)...)
		}
		err := m.consume(t.Context(), func(c *consumer) error { return c.apply(pageOf(t, "1", writes+","+more)) })
		if err == nil {
			err = m.Compare()
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %s", more, err, want)
		}
	}
}

// TestKilledConsumer: wherever a transaction is cut, the next consumer finds the cursor that belongs to the data.
func TestKilledConsumer(t *testing.T) {
	m, _ := newMirror(t)
	for range 100 {
		err := m.consume(t.Context(), func(c *consumer) error { return c.dieApplying(pageOf(t, c.cursor+"+", "INCR n")) })
		if !errors.Is(err, errKilled) {
			t.Fatal(err)
		}
	}
	var pages int
	err := m.consume(t.Context(), func(c *consumer) error {
		pages = strings.Count(c.cursor, "+") + 1
		return c.apply(pageOf(t, "last", "INCR n"))
	})
	n, errGet := m.Target.Ask(quietTimeout, "GET", "n")
	if err != nil || errGet != nil || n != fmt.Sprint(pages) || m.Changes != pages || pages > 100 {
		t.Errorf("%d pages gave %d changes and the counter %v; errors: %v, %v", pages, m.Changes, n, err, errGet)
	}
}

// TestFollowEndsAtRefusal: an error that is not transient must not be retried silently.
func TestFollowEndsAtRefusal(t *testing.T) {
	m, _ := newMirror(t)
	m.Transient = func(err error) bool { return !errors.As(err, new(node.ErrorReply)) }
	if err := m.Follow(t.Context()); !strings.Contains(fmt.Sprint(err), "ERR unknown command") {
		t.Errorf("got %v", err)
	}
}
