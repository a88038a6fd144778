package server

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cluster/waitlock"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// threeGroups is one node with group 0 and two data groups. Tests take the steps of moves themselves, between the requests of a command.
type threeGroups struct {
	*testCluster
	client *client
	srv    *Server
	node   *node

	stepMu waitlock.Mutex // held during the function of onRequest
}

// onRequest calls do before each proposal and each wait for a read, one call at a time. nil ends that.
func (c *threeGroups) onRequest(do func()) {
	c.stepMu.Lock()
	defer c.stepMu.Unlock()
	if do == nil {
		c.onPropose(nil)
		c.onRead(nil)
		return
	}
	step := func() error {
		c.stepMu.Lock()
		defer c.stepMu.Unlock()
		do()
		return nil
	}
	c.onPropose(func(context.Context, int, [][]byte) error { return step() })
	c.onRead(func(context.Context, int) error { return step() })
}

const spreadKeyCount = 60

// startThreeGroups returns a cluster with the keys key:0, key:1 and so on. Group 1 has the lower half of the slots, and group 2 the upper.
func startThreeGroups(t testing.TB, settings ...string) *threeGroups {
	c, spread := startBeforeSpread(t, settings...)
	spread()
	c.client.expect(fmt.Sprint("DEBUG POPULATE ", spreadKeyCount), "+OK")
	return c
}

// startBeforeSpread returns an empty cluster that is not sharded, and the function that spreads it.
func startBeforeSpread(t testing.TB, settings ...string) (c *threeGroups, spread func()) {
	return attachThreeGroups(startLoading(t, append(settings, "enable-debug-command", "yes")...))
}

// attachThreeGroups is startBeforeSpread for a node that has no cluster yet.
func attachThreeGroups(n *node) (c *threeGroups, spread func()) {
	c = &threeGroups{testCluster: n.cluster}
	setCluster(n.srv, c) // not Attach, which starts the controller
	startRootCourier(n.srv)
	n.srv.Ready()
	c.client, c.srv, c.node = n.dial(), n.srv, n
	return c, func() {
		c.change(clustermap.Step{SetMode: new(clustermap.Spread)})
		for number := 1; number <= 2; number++ {
			serve := openDataGroup(n.srv, number, c.openGroup(number).m)
			shared, _ := c.m.SharedItem()
			c.apply(number, shared)
			c.change(clustermap.Step{AddGroup: &clustermap.AddGroup{Home: fmt.Sprint("n", number), Founder: 1}})
			serve()
		}
		c.move(slots.Range(0, 8191), 0, 1)
		c.move(slots.Range(8192, 16383), 0, 2)
	}
}

func (c *threeGroups) apply(group int, item []byte) { c.groups[group].applyItems(item) }

func (c *threeGroups) change(step clustermap.Step) { c.apply(0, fsm.ChangeMap(clustermap.Do(step))) }

func (c *threeGroups) move(set slots.Set, from, to int) {
	for _, step := range c.moveSteps(set, from, to) {
		step()
	}
	if m := c.m.ClusterMap(); !set.Minus(m.Group(to).Slots).IsEmpty() {
		c.t.Fatalf("the slots have not moved: %s", m.Encode())
	}
}

// moveSteps returns the steps of an attempt. A flush may end it, and then the slots stay.
func (c *threeGroups) moveSteps(set slots.Set, from, to int) []func() {
	source, target := c.groups[from].m, c.groups[to].m
	a := fsm.Attempt{From: from, To: to, Number: source.Ownership().LastAttempt + 1, Slots: set}
	var receipt fsm.Receipt
	var taken bool
	copyKeys := func() {
		c.apply(from, fsm.Freeze(a))
		sender, err := source.Send(a)
		if err != nil {
			return
		}
		defer sender.Close()
		for item, _ := sender.Next(1 << 20); item != nil; item, _ = sender.Next(1 << 20) {
			c.apply(to, item)
		}
		receipt = sender.Receipt()
	}
	return []func(){
		func() {
			c.apply(from, fsm.Leave(a))
			c.apply(to, fsm.Arrive(a))
			c.apply(to, fsm.Arrive(a)) // the first may only have ended an earlier arrival
		},
		copyKeys,
		func() { c.apply(from, fsm.Give(a, receipt)) },
		func() {
			if o := source.Ownership(); o.Owned.Intersect(set).IsEmpty() {
				c.apply(to, fsm.Take(a, o.Receipt))
			}
			taken = !target.Ownership().Owned.Intersect(set).IsEmpty()
		},
		func() {
			if taken {
				c.change(clustermap.Step{Moved: &clustermap.Moved{Slots: set, From: from, To: to, Attempt: a.Number, TakenAt: a.Number}})
			}
		},
		func() {
			if taken {
				c.apply(from, fsm.Drop(a))
			} else {
				c.apply(from, fsm.Retake(a))
			}
		},
	}
}

// keysIn returns the populated keys that a reply names, in order, with repetitions.
func keysIn(reply string) []string {
	keys := slices.DeleteFunc(strings.Fields(reply), func(word string) bool { return !strings.HasPrefix(word, "key:") })
	slices.Sort(keys)
	return keys
}

// raw returns the reply to a command without the brackets of arrays.
func (c *threeGroups) raw(line string) string {
	return strings.NewReplacer("[", "", "]", "").Replace(c.client.do(line))
}

func (c *threeGroups) scanAll() (keys []string) {
	for cursor := "0"; ; {
		reply := c.raw("SCAN " + cursor + " COUNT 7")
		keys = append(keys, keysIn(reply)...)
		cursor = strings.Fields(reply)[0]
		if cursor == "0" {
			slices.Sort(keys)
			return keys
		} else if cursor[0] == '-' {
			c.t.Fatal(reply)
		}
	}
}

func populatedKeys(in slots.Set) (keys []string) {
	for i := range spreadKeyCount {
		if key := fmt.Sprint("key:", i); in.Has(int(command.Slot([]byte(key)))) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func (c *threeGroups) expectKeys(what string, got, want []string) {
	c.t.Helper()
	if !slices.Equal(got, want) {
		c.t.Errorf("%s returns %d keys, want %d: %v", what, len(got), len(want), got)
	}
}

// Each command runs with every number of steps of a move before it, and between its first two requests.
func TestSpreadKeysDuringMove(t *testing.T) {
	t.Parallel()
	all := populatedKeys(slots.All())
	list, count := strings.Join(all, " "), fmt.Sprint(":", spreadKeyCount)
	var values, digest string
	simulate(t, func(t testing.TB) {
		single := start(t, "enable-debug-command", "yes").dial()
		single.expect(fmt.Sprint("DEBUG POPULATE ", spreadKeyCount), "+OK")
		values, digest = single.do("MGET "+list), single.do("DEBUG DIGEST")
	})
	for name, run := range map[string]func(c *threeGroups){
		"DBSIZE":   func(c *threeGroups) { c.client.expect("DBSIZE", count) },
		"KEYS":     func(c *threeGroups) { c.expectKeys("KEYS", keysIn(c.raw("KEYS *")), all) },
		"SCAN":     func(c *threeGroups) { c.expectKeys("SCAN", c.scanAll(), all) },
		"DIGEST":   func(c *threeGroups) { c.client.expect("DEBUG DIGEST", digest) },
		"MGET":     func(c *threeGroups) { c.client.expect("MGET "+list, values) },
		"DEL":      func(c *threeGroups) { c.client.expect("DEL "+list, count) },
		"FLUSHALL": func(c *threeGroups) { c.client.expect("FLUSHALL", "+OK"); c.client.expect("DBSIZE", ":0") },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				c := startThreeGroups(t)
				moving := slots.Range(0, 4000)
				for schedule := range 2 * 7 * 7 {
					from, before, between := 1+schedule%2, schedule/2%7, schedule/14
					if owner := c.m.ClusterMap().Owner(0).Number; owner != from {
						c.move(moving, owner, from)
					}
					steps, requests := c.moveSteps(moving, from, 3-from), 0
					take := func(n int) {
						for ; n > 0 && len(steps) > 0; n, steps = n-1, steps[1:] {
							steps[0]()
						}
					}
					take(before)
					first := 1 + strings.Count(name, "DIGEST") // DEBUG DIGEST begins with group 0
					c.onRequest(func() {
						requests++
						if requests == first+1 {
							take(between)
						} else if requests > first+2 {
							take(len(steps))
						}
					})
					run(c)
					if t.Failed() {
						t.Fatalf("from group %d, with %d steps before and %d between", from, before, between)
					}
					c.onRequest(nil)
					take(len(steps))
					c.client.expect(fmt.Sprint("DEBUG POPULATE ", spreadKeyCount), "+OK")
				}
			})
		})
	}
}

func TestSplitCommands(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		g := startThreeGroups(t)
		c := g.client
		c.expect("MSET a 1 b 2 a 3 {b}x 4", "+OK") // a is in group 2, b in group 1
		c.expect("MSET a 5 b", "-"+errs.Arity("mset"))
		c.expect("EXISTS a b a nothing {b}x", ":4")
		c.expect("TOUCH a b", ":2")
		c.expect("GET a", c.do("ECHO 3"))
		c.expect("UNLINK a b a", ":2")
		c.expect("MSETNX a 1 b 2", ":1")
		c.expect("MSET"+strings.Repeat(" a "+strings.Repeat("v", 128<<10)+" b 1", 2), "+OK")

		g.groups[2].failProposals(&clusterError{tooLarge: true})
		c.expect("MSET a 5 b 6", "-"+errs.ItemLength)
		c.expect("GET b", c.do("ECHO 1"))
		g.groups[2].failProposals(&clusterError{unknown: true})
		c.expect("DEL b a", "-"+errs.Uncertain)
	})
}

// TestSplitCommandsDuringUpgrade: below fsm.LevelProduction, a command on several slots is not atomic.
func TestSplitCommandsDuringUpgrade(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		g, spread := attachThreeGroups(startAtLevel(t, configWith(t), fsm.LevelProduction-1))
		spread()
		c := g.client
		c.expect("MSET a 1 b 2 a 3", "+OK")
		c.expect("EXISTS a b a nothing", ":3")
		c.expect("MSETNX a 1 b 2", "-"+errs.CrossSlot)
		c.expect("RENAME a b", "-"+errs.CrossSlot)

		g.groups[2].failProposals(&clusterError{unknown: true})
		c.expect("DEL b a", "-"+errs.Uncertain)
		c.expect("FLUSHDB", "-"+errs.Uncertain)
		g.groups[2].failProposals(&clusterError{tooLarge: true})
		c.expect("MSET a 1 b 2", "-"+errs.Partial+errs.ItemLength)
		g.groups[1].failProposals(&clusterError{tooLarge: true})
		c.expect("MSET a 1 b 2", "-"+errs.ItemLength)
	})
}

func TestSpreadDatabases(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startThreeGroups(t).client
		for _, line := range []string{"MOVE a 1", "COPY a {a}2 DB 1", "SWAPDB 1 0"} {
			c.expect(line, "-"+errs.SpreadDatabase)
		}
		c.expect("SORT a BY w*", "-ERR BY option of SORT denied in database 0 of a spread cluster")
		c.expect("MULTI", "+OK")
		c.expect("DBSIZE", "-"+errs.SpreadMulti)
		c.expect("DISCARD", "+OK")
		c.expect("SCAN x", "-ERR invalid cursor")
		c.expect("FLUSHDB x", "-"+errs.Syntax)

		c.expect("SELECT 1", "+OK")
		c.expect("MSET a 1 b 2", "+OK")
		c.expect("MOVE a 0", "-"+errs.SpreadDatabase)
		c.expect("MOVE a 2", ":1")
		c.expect("MULTI", "+OK")
		c.expect("DBSIZE", "+QUEUED")
		c.expect("FLUSHALL", "-"+errs.SpreadMulti)
		c.expect("DISCARD", "+OK")
		c.expect("FLUSHDB", "+OK")
		c.expect("DBSIZE", ":0")
		c.expect("SELECT 0", "+OK")
		c.expect("DBSIZE", fmt.Sprint(":", spreadKeyCount))
		if key := c.do("RANDOMKEY"); !strings.Contains(key, "key:") {
			t.Errorf("RANDOMKEY returns %s", key)
		}
		c.expect("SELECT 2", "+OK")
		c.expect("FLUSHALL", "+OK")
		c.expect("DBSIZE", ":0")
		c.expect("SELECT 0", "+OK")
		c.expect("RANDOMKEY", c.do("GET a"))
	})
}

func TestSpreadShard(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		g := startThreeGroups(t, "cluster-enabled", "yes")
		g.groups[1].follows.Store(true)
		c, own := g.client, populatedKeys(slots.Range(8192, 16383))
		c.expect("DBSIZE", fmt.Sprint(":", len(own)))
		g.expectKeys("KEYS", keysIn(g.raw("KEYS *")), own)
		g.expectKeys("SCAN", g.scanAll(), own)
		c.expect("MGET a b", "-"+errs.CrossSlot)
		c.expect(fmt.Sprint("CLUSTER COUNTKEYSINSLOT ", command.Slot([]byte(own[0]))), ":1")
		c.expect(fmt.Sprint("CLUSTER COUNTKEYSINSLOT ", command.Slot([]byte(populatedKeys(slots.Range(0, 8191))[0]))), ":0")
		c.expect("FLUSHALL", "+OK")
		g.groups[1].follows.Store(false)
		g.groups[2].follows.Store(true)
		g.expectKeys("SCAN", g.scanAll(), populatedKeys(slots.Range(0, 8191)))
		g.groups[2].follows.Store(false)
		c.expect("DBSIZE", fmt.Sprint(":", spreadKeyCount-len(own)))
	})
}
