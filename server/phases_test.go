package server

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// loadSpread gives a node that is loading the state of a sharded cluster, as a snapshot of group 0 does. The node has no data group yet.
// Group 1 has the key bar, and group 2 the key foo.
func loadSpread(n *node) *threeGroups {
	c := &threeGroups{testCluster: n.cluster, srv: n.srv}
	c.change(clustermap.Step{SetMode: new(clustermap.Spread)})
	for number := 1; number <= 2; number++ {
		c.openGroup(number)
		shared, _ := c.m.SharedItem()
		c.apply(number, shared)
		c.change(clustermap.Step{AddGroup: &clustermap.AddGroup{Home: fmt.Sprint("n", number), Founder: 1}})
	}
	c.move(slots.Range(0, 8191), 0, 1)
	c.move(slots.Range(8192, 16383), 0, 2)
	return c
}

// TestKeysOfOtherNodeWhileLoading: these commands are allowed while a node loads, but it cannot reach the group of their keys yet.
func TestKeysOfOtherNodeWhileLoading(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := startLoading(t, "enable-debug-command", "yes")
		loadSpread(n)
		c := n.dial()
		for _, line := range []string{"WATCH foo", "DEBUG OBJECT foo", "DEBUG DIGEST-VALUE foo"} {
			c.expect(line, "-"+errs.Loading)
		}
	})
}

// TestUsersChangeWhileLoading: a node that loads may learn of other users between the check of a command and its relay.
func TestUsersChangeWhileLoading(t *testing.T) {
	t.Parallel()
	n := startLoading(t)
	loadSpread(n)
	var stop atomic.Bool
	var loader sync.WaitGroup
	defer loader.Wait()
	defer stop.Store(true)
	loader.Go(func() {
		for !stop.Load() {
			n.replay(fsm.SetUser("other", []string{"on"}))
		}
	})
	c, lines := n.dial(), slices.Repeat([]string{"WATCH foo"}, 500)
	for range 20 {
		c.send(lines...)
		c.expectReplies(slices.Repeat([]string{"-" + errs.Loading}, len(lines))...)
	}
}

// A phase is a part of the life of a server. enter leads to it from the phase before.
type phase struct {
	name  string
	enter func()
}

// phasesOf returns the phases of a node that is loading, in their order. In a sharded cluster the node gets a copy of group 1 only.
func phasesOf(n *node, spread bool) []phase {
	var cluster Cluster = n.cluster
	openGroup, dropGroup := func() {}, func() {}
	if spread {
		c := loadSpread(n)
		cluster = hiddenGroups{n.cluster}
		openGroup = func() { openDataGroup(n.srv, 1, c.groups[1].m)() }
		dropGroup = func() { dropDataGroup(n.srv, 1) }
	}
	stop, hurry, cancel := stagesOfClose(n.srv)
	return []phase{
		{"loading", func() {}},
		{"attached", func() { n.srv.Attach(cluster) }},
		{"ready", n.srv.Ready},
		{"with data groups", openGroup},
		{"stopping", stop},
		{"hurrying", hurry},
		{"canceled", func() { cancel(); dropGroup() }},
	}
}

// everyCommand returns two calls of each command and subcommand, one with each key. Each host in them is this one, and each port is
// port. The calls that disconnect other clients or make the node a replica are in last.
func everyCommand(n *node, rnd *rand.Rand, port string) (calls, last [][]string) {
	listed, unlisted := commandTables(n.srv)
	specs := listed.All()
	if unlisted != nil {
		specs = slices.Concat(specs, unlisted.All())
	}
	for _, key := range []string{"foo", "bar"} {
		value := func(a *usage.Argument) []byte {
			switch {
			case strings.Contains(a.Name, "port"):
				return []byte(port)
			case a.Type == usage.Key:
				return []byte(key)
			case a.Type == usage.String:
				return []byte("127.0.0.1")
			}
			return []byte("1")
		}
		for _, spec := range specs {
			if call := callOf(spec, rnd, value); slices.Contains([]string{"client|kill", "replicaof", "slaveof"}, spec.FullName()) {
				last = append(last, call)
			} else {
				calls = append(calls, call)
			}
		}
		calls = append(calls, debugCalls(n, key)...)
		calls = append(calls, []string{"EVAL", "return redis.call('incr', KEYS[1])", "1", key}, []string{"CLIENT", "TRACKING", "ON", "BCAST"},
			[]string{"INFO", "EVERYTHING"})
	}
	return calls, last
}

// debugCalls returns a call of each subcommand that DEBUG HELP lists.
func debugCalls(n *node, key string) (calls [][]string) {
	c := n.dial()
	defer c.conn.Close()
	lines := strings.Split(c.do("DEBUG HELP"), " +")
	for i := 1; i < len(lines); i += 2 { // a description follows each subcommand
		name, syntax, _ := strings.Cut(lines[i], " ")
		call := []string{"DEBUG", name}
		switch {
		case strings.Contains(syntax, "<key>"):
			call = append(call, key)
		case name == "SLEEP":
			call = append(call, "0")
		case name == "REPLYBUFFER":
			call = append(call, "1", "1")
		case syntax != "":
			call = append(call, "1")
		}
		calls = append(calls, call)
	}
	if len(calls) < 16 {
		n.t.Fatalf("DEBUG HELP returns only %q", lines)
	}
	return calls
}

// callOf returns the words of a random call of a command.
func callOf(spec *command.Spec, rnd *rand.Rand, value func(*usage.Argument) []byte) (call []string) {
	for _, word := range spec.Random(rnd.IntN, value) {
		call = append(call, string(word))
	}
	return call
}

// TestEveryCommandInEveryPhase: no command may crash a node or hang, at any time between its start and its end.
func TestEveryCommandInEveryPhase(t *testing.T) {
	// Not parallel: each MEMORY PURGE would collect the garbage of all other tests, and return their free memory to the system.
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	var phases []phase
	simulate(t, func(t testing.TB) { phases = phasesOf(startLoading(t), false) })
	for _, spread := range []bool{false, true} {
		for i, p := range phases {
			for _, clusterMode := range sample(t, 1, "no", "yes") {
				t.Run(fmt.Sprintf("spread=%v/cluster-enabled=%s/%s", spread, clusterMode, p.name), func(t *testing.T) {
					simulate(t, func(t testing.TB) {
						_, port, _ := strings.Cut(deadAddress(t), " ")
						n := startLoading(t, "enable-debug-command", "yes", "request-timeout", "10", "cluster-enabled", clusterMode)
						calls, last := everyCommand(n, rand.New(rand.NewPCG(seed, uint64(i))), port)
						clients := make([]*client, len(calls)+len(last)) // a node that stops accepts no connections
						for j := range clients {
							clients[j] = n.dial()
						}
						clients[len(clients)-1].expect("PING", "-"+errs.Loading)
						ready := false
						for _, p := range phasesOf(n, spread)[:i+1] {
							p.enter()
							ready = ready || p.name == "ready"
						}
						if ready { // PFSELFTEST uses nothing of the node, and computes for a second
							calls = slices.DeleteFunc(calls, func(call []string) bool { return strings.EqualFold(call[0], "pfselftest") })
						}
						sendEach(t, clients, calls)
						sendEach(t, clients[len(calls):], last)
					})
				})
			}
		}
	}
}

// sendEach sends each call on a connection of its own, alone and in a transaction, and waits until the sessions have ended.
func sendEach(t testing.TB, clients []*client, calls [][]string) {
	for i, call := range calls { // an error means that CLIENT KILL has been faster
		_ = clients[i].conn.SetDeadline(time.Now().Add(clientTimeout))
		_, _ = io.WriteString(clients[i].conn, request(call...)+request("MULTI")+request(call...)+request("EXEC"))
		_ = clients[i].conn.(interface{ CloseWrite() error }).CloseWrite()
	}
	for i, call := range calls {
		if _, err := io.Copy(io.Discard, clients[i].in); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("%q hangs", call)
		}
	}
}
