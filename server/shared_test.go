package server

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/errs"
)

// rootAndData is a Cluster with group 0, and group 1 which has all slots. The node leads both. No controller copies the shared state.
type rootAndData struct {
	*testCluster
	data *testGroup
	node *node
}

func startRootAndData(t testing.TB, settings ...string) *rootAndData {
	t.Helper()
	n := startLoading(t, settings...)
	c := &rootAndData{testCluster: n.cluster, data: n.cluster.openGroup(1), node: n}
	serve := openDataGroup(n.srv, 1, c.data.m)
	shared, _ := c.m.SharedItem()
	a, mode := fsm.Attempt{From: 0, To: 1, Number: 1, Slots: slots.All()}, clustermap.Spread
	c.data.applyItems(shared, fsm.Arrive(a))
	c.applyItems(fsm.Leave(a), fsm.Freeze(a))
	sender, err := c.m.Send(a)
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	for item, _ := sender.Next(1 << 20); item != nil; item, _ = sender.Next(1 << 20) {
		c.data.applyItems(item)
	}
	c.applyItems(fsm.Give(a, sender.Receipt()))
	c.data.applyItems(fsm.Take(a, c.m.Ownership().Receipt))
	c.applyItems(fsm.Drop(a), fsm.ChangeMap(clustermap.Do(clustermap.Step{SetMode: &mode},
		clustermap.Step{AddGroup: &clustermap.AddGroup{Home: "n2", Founder: 1}},
		clustermap.Step{Report: &clustermap.Report{Group: 1, Status: clustermap.Status{Term: 1, Leader: "n2"}}},
		clustermap.Step{Moved: &clustermap.Moved{Slots: a.Slots, Attempt: 1, To: 1}})))
	setCluster(n.srv, c) // not Attach, which starts the controller
	serve()
	n.srv.Ready()
	return c
}

// changeElsewhere applies items as if another node had proposed them, and this node's copy of group 0 were behind: the data group gets the
// shared state now, and group 0 gets the items when somebody waits for it.
func (c *rootAndData) changeElsewhere(t testing.TB, items ...[]byte) {
	t.Helper()
	ahead := fsm.New()
	var image bytes.Buffer
	write, release, err := c.m.Snapshot()
	if err == nil {
		err = write(&image)
		release()
	}
	if err != nil || ahead.Restore(&image) != nil {
		t.Fatalf("group 0 cannot be copied: %v", err)
	}
	index, term := ahead.Applied()
	ahead.Apply(index+1, term, 1, 1, items, nil)
	shared, _ := ahead.SharedItem()
	c.data.applyItems(shared)
	catchUp := sync.OnceFunc(func() { c.applyItems(items...) })
	c.onRead(func(_ context.Context, group int) error {
		if group == 0 {
			catchUp()
		}
		return nil
	})
}

func loadLibraryLine(name string) string {
	return fmt.Sprintf(`FUNCTION LOAD "#!lua name=%s\nredis.register_function('%[1]s', function(k) return redis.call('INCR', k[1]) end)"`, name)
}

func TestSharedStateIsCopiedBeforeReply(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startRootAndData(t)
		client := c.node.dial()
		for _, lines := range [][]string{
			{"ACL SETUSER alice on"}, {"ACL DELUSER alice"}, {"CONFIG SET hash-max-listpack-entries 1"}, {loadLibraryLine("a")},
			{"FUNCTION DELETE a"}, {"FUNCTION FLUSH"}, {"SCRIPT FLUSH"}, {"MULTI", loadLibraryLine("b"), "EXEC"},
			{"MULTI", "SET k 1", "ACL SETUSER bob", "EXEC"}, {"SELECT 1", "MULTI", "SET k 1", "FUNCTION FLUSH", "EXEC", "SELECT 0"},
		} {
			before := c.m.SharedVersion()
			for _, line := range lines {
				client.do(line)
			}
			if root, data := c.m.SharedVersion(), c.data.m.SharedVersion(); root == before || data != root {
				t.Errorf("%q: the version was %d, and is %d in group 0 and %d in the data group", lines, before, root, data)
			}
		}
		client.send("SET k 1", loadLibraryLine("c"), "FCALL c 1 k", loadLibraryLine("c"), "FUNCTION DELETE c", "FCALL c 1 k")
		client.expectReplies("+OK", "c", ":2", "-ERR Library 'c' already exists", "+OK", "-ERR Function not found")

		client.send("MULTI", "INCR k", loadLibraryLine("d"), "EXEC")
		client.expectReplies("+OK", "+QUEUED", "+QUEUED",
			"-EXECABORT Transaction discarded because of: This command concerns all groups of the cluster, so it cannot be in a transaction that has keys")
		client.expect("GET k", "2")
	})
}

func TestSharedStateInParts(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startRootAndData(t, "max-item-bytes", "1mb")
		client := c.node.dial()
		entries := c.data.recordEntries()
		for _, name := range []string{"a", "b", "c"} {
			client.expect("ACL SETUSER "+name+" ~"+strings.Repeat("k", 500<<10), "+OK")
		}
		if c.data.m.Access().Users.Named("c") == nil || entries.count("redraft-run-parts") != 1 {
			t.Error("the data group has not got the last user in parts")
		}
	})
}

func TestSharedStateWithGroupDown(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startRootAndData(t, "request-timeout", "200")
		client := c.node.dial()
		c.data.failProposals(&clusterError{unknown: true})
		began := time.Now()
		client.expect("ACL SETUSER alice on", "+OK")
		if took := time.Since(began); took < 200*time.Millisecond || c.data.m.Access().Users.Named("alice") != nil {
			t.Errorf("the reply came after %v, before request-timeout", took)
		}
	})
}

func TestFunctionsSentToEveryMaster(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		client := startRootAndData(t, "cluster-enabled", "yes").node.dial()
		for _, step := range [][2]string{{loadLibraryLine("a"), "a"}, {"FUNCTION DELETE a", "+OK"}, {loadLibraryLine("a"), "a"},
			{strings.Replace(loadLibraryLine("a"), "INCR", "DECR", 1), "-ERR Library 'a' already exists"},
			{"FUNCTION DELETE b", "-ERR Library not found"}} {
			client.expect(step[0], step[1])
			client.expect(step[0], step[1])
		}
		unspread := start(t, "cluster-enabled", "yes").dial()
		unspread.expect(loadLibraryLine("a"), "a")
		unspread.expect(loadLibraryLine("a"), "-ERR Library 'a' already exists")
	})
}

// TestRightsRevokedElsewhere revokes rights through another node. Only the data group knows of it when the next command comes.
func TestRightsRevokedElsewhere(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		for _, lines := range [][]string{
			{"SET k secret"}, {"GET k"}, {"MGET k k"}, {"EVAL_RO \"return 'secret'\" 1 k"}, {"EVAL \"return 'secret'\" 1 k"},
			{"MULTI", "GET k", "EXEC"}, {"MULTI", "GETSET k 1", "EXEC"}, {"BLPOP list 1"}, {"XREAD BLOCK 1 STREAMS stream 0"},
		} {
			c := startRootAndData(t)
			client := c.node.dial()
			client.send("SET k secret", "RPUSH list secret", "XADD stream 1 f secret", "ACL SETUSER alice on nopass ~* +@all", "AUTH alice x")
			client.expectReplies("+OK", ":1", "1-0", "+OK", "+OK")
			last := len(lines) - 1
			for _, line := range lines[:last] {
				client.do(line)
			}
			c.changeElsewhere(t, fsm.SetUser("alice", []string{"resetkeys"}))
			if got := client.do(lines[last]); !strings.HasPrefix(got, "-NOPERM") && got != "-"+errs.Rights {
				t.Errorf("%q: got %s", lines, got)
			}
		}
	})
}

func TestOtherUserChangedElsewhere(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startRootAndData(t)
		client := c.node.dial()
		for i, step := range [][2]string{{"SET k v", "+OK"}, {"GET k", "v"}, {"EVAL \"return 1\" 1 k", ":1"}} {
			c.changeElsewhere(t, fsm.SetUser(fmt.Sprint("user", i), nil))
			client.expect(step[0], step[1])
		}
	})
}

func TestFrameOlderThanUsersOfDataGroup(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startRootAndData(t)
		c.changeElsewhere(t, fsm.SetUser("alice", nil))
		changed := c.data.m.Access().Index
		for known, want := range map[uint64]forward.Outcome{changed - 1: forward.StaleACL, changed: forward.Applied} {
			f := forward.Frame{Group: 1, Node: "n2", User: "default", ACLIndex: known, Protocol: 2,
				Items: [][]byte{logitem.Append(nil, 0, bytes.Fields([]byte("SET k v")))}}
			var a forward.Answer
			if err := a.Decode(c.node.srv.HandleForward(t.Context(), 1, "n2", f.Append(nil))); err != nil || a.Outcome != want {
				t.Errorf("index %d of %d: got %+v and error %v, want outcome %d", known, changed, a, err, want)
			}
		}
	})
}

const noScript = "-NOSCRIPT No matching script. Please use EVAL."

func TestScriptsOfGroup0RunInDataGroups(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startRootAndData(t)
		client := c.node.dial()
		const source = "return redis.call('INCR', KEYS[1])"
		load, call := `SCRIPT LOAD "`+source+`"`, "EVALSHA "+string(fsm.ScriptDigest([]byte(source)))+" 1 k"
		entries := c.data.recordEntries()
		client.expect(call, noScript)
		digest := client.do(load)
		for i := range 5 {
			client.expect(call, fmt.Sprint(":", i+1))
		}
		if n := entries.count(source); n != 1 {
			t.Errorf("the data group got the source %d times", n)
		}
		client.send("SCRIPT FLUSH", call, load, "MULTI", call, call, "EXEC")
		client.expectReplies("+OK", noScript, digest, "+OK", "+QUEUED", "+QUEUED", "[:6 :7]")

		reader := client.do(`SCRIPT LOAD "return redis.call('GET', KEYS[1])"`)
		client.send("MULTI", "EVALSHA_RO "+reader+" 1 k", "EXEC", "SCRIPT FLUSH", load, "EVALSHA_RO "+digest+" 1 k")
		client.expectReplies("+OK", "+QUEUED", "[7]", "+OK", digest)
		if got := client.read(); !strings.Contains(got, "Write commands are not allowed") {
			t.Errorf("EVALSHA_RO of a script that writes: got %s", got)
		}

		client.send("ACL SETUSER alice on nopass ~* +evalsha +incr", "SCRIPT FLUSH", load, "AUTH alice x", call)
		client.expectReplies("+OK", "+OK", digest, "+OK", ":8")
	})
}

func TestScriptsChangedElsewhere(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startRootAndData(t)
		client := c.node.dial()
		call := "EVALSHA " + string(fsm.ScriptDigest([]byte("return 1"))) + " 1 k"
		c.changeElsewhere(t, fsm.LoadedScript([]byte("return 1")))
		client.expect(call, ":1")
		c.changeElsewhere(t, logitem.Append(nil, 0, bytes.Fields([]byte("SCRIPT FLUSH"))))
		client.expect(call, noScript)
	})
}

func TestEvalKeepsScriptInGroup0(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := startRootAndData(t)
		client := c.node.dial()
		entries := c.recordEntries()
		for i, lines := range [][]string{{"%s"}, {"MULTI", "%s", "EXEC"}} {
			source := fmt.Sprintf("return redis.call('INCRBY', KEYS[1], %d)", i)
			for range 3 {
				for _, line := range lines {
					client.do(strings.Replace(line, "%s", `EVAL "`+source+`" 1 k`, 1))
				}
			}
			client.expect("SCRIPT EXISTS "+string(fsm.ScriptDigest([]byte(source))), "[:1]")
			if n := entries.count(source); n != 1 {
				t.Errorf("%q: group 0 got the source %d times", lines, n)
			}
		}
		c.failProposals(&clusterError{})
		client.expect(`EVAL "return redis.call('INCR', KEYS[1])" 1 k`, ":4")
	})
}
