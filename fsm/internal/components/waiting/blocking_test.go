package waiting_test

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

const errUnblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK"

// TestBlockingOrderOfClients checks that clients that wait for the same list are served in the order in which they
// were blocked.
func TestBlockingOrderOfClients(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	a, b, c := l.NewClient(1), l.NewClient(2), l.NewClient(3)
	a.Ask("BLPOP", "other", "list", "0")
	b.Ask("BRPOP", "list", "0")
	c.Ask("BLPOP", "list", "0")
	l.Ask("RPUSH", "list", "1", "2")
	a.Want("*2\n  \"list\"\n  \"1\"\n")
	b.Want("*2\n  \"list\"\n  \"2\"\n")
	c.Want("")
	if got := l.Ask("EXISTS", "list"); got != ":0\n" {
		t.Fatalf("the list still exists: EXISTS returned %s", got)
	}
	l.Ask("RPUSH", "other", "x")
	c.Want("")
	l.Ask("RPUSH", "list", "3")
	c.Want("*2\n  \"list\"\n  \"3\"\n")
	l.Check()
}

// TestBlockingChain checks that an element that serves one client may serve the next one. All of this happens
// before the next item is applied.
func TestBlockingChain(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	a, b, c := l.NewClient(1), l.NewClient(2), l.NewClient(3)
	a.Ask("BLMOVE", "one", "two", "LEFT", "RIGHT", "0")
	b.Ask("BLMOVE", "two", "three", "LEFT", "RIGHT", "0")
	c.Ask("BLPOP", "three", "0")
	out := new(reply.Recorder)
	l.Apply([]reply.Sink{nil, out}, l.ItemOf("RPUSH", "one", "x"), l.ItemOf("EXISTS", "one", "two", "three"))
	if out.String() != ":0\n" {
		t.Fatalf("next item: EXISTS returned %s, want 0", out)
	}
	a.Want("\"x\"\n")
	b.Want("\"x\"\n")
	c.Want("*2\n  \"three\"\n  \"x\"\n")
}

// TestBlockingInTransaction checks that blocking commands do not block in a transaction, and that clients are
// served after it.
func TestBlockingInTransaction(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	a := l.NewClient(1)
	a.Ask("BLPOP", "list", "0")
	out := new(reply.Recorder)
	l.Apply([]reply.Sink{out}, fsm.Transaction(nil, nil, [][]byte{
		l.ItemOf("RPUSH", "list", "x"), l.ItemOf("LPOP", "list"), l.ItemOf("BLPOP", "list", "0"),
		l.ItemOf("BLMOVE", "list", "b", "LEFT", "LEFT", "0")}))
	if want := "*4\n  :1\n  \"x\"\n  *_\n  _\n"; out.String() != want {
		t.Fatalf("got %s, want %s", out, want)
	}
	a.Want("")
	l.Apply(nil, fsm.Transaction(nil, nil,
		[][]byte{l.ItemOf("RPUSH", "list", "x"), l.ItemOf("RPUSH", "list", "y"), l.ItemOf("LPUSH", "list", "z")}))
	a.Want("*2\n  \"list\"\n  \"z\"\n")
}

// TestBlockingOrderOfKeys fills two keys in a transaction. The client must be served from the key that was written
// first, although that key had another type then. Redis serves the key that was created first, which is "second"
// here.
func TestBlockingOrderOfKeys(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	a := l.NewClient(1)
	a.Ask("BLPOP", "first", "second", "0")
	l.Ask("ZADD", "first", "1", "m")
	l.Apply(nil, fsm.Transaction(nil, nil, [][]byte{l.ItemOf("ZADD", "first", "2", "n"), l.ItemOf("DEL", "first"),
		l.ItemOf("RPUSH", "second", "x"), l.ItemOf("RPUSH", "first", "y")}))
	a.Want("*2\n  \"first\"\n  \"y\"\n")
	l.Check()
}

// TestBlockingOfTheWrongType checks when a blocking command fails because a key is not a list, and when it
// continues to wait.
func TestBlockingOfTheWrongType(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	a, b := l.NewClient(1), l.NewClient(2)
	l.Ask("SET", "s", "1")
	a.Ask("BLPOP", "s", "0")
	a.Want("-" + call.ErrWrongType + "\n")
	a.Ask("BLPOP", "k", "0")
	l.Ask("SET", "k", "1")
	a.Want("")
	b.Ask("BLMOVE", "from", "k", "LEFT", "LEFT", "0")
	l.Ask("RPUSH", "from", "x")
	b.Want("-" + call.ErrWrongType + "\n")
	if got := l.Ask("LRANGE", "from", "0", "-1"); got != "*1\n  \"x\"\n" {
		t.Fatalf("the element was removed: LRANGE returned %s", got)
	}
	l.Ask("DEL", "k")
	l.Ask("RENAME", "from", "k")
	a.Want("*2\n  \"k\"\n  \"x\"\n")
}

// TestBlockingTimeout checks that a client times out before the commands of an entry are applied, because the
// entry's time applies first.
func TestBlockingTimeout(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	a, b := l.NewClient(1), l.NewClient(2)
	a.Ask("BLPOP", "list", "1.5")
	b.Ask("BLPOP", "list", "1.501")
	if due := l.M.Due(); due != l.Stamp+1500 {
		t.Fatalf("Due: got %d, want %d", due, l.Stamp+1500)
	}
	l.Stamp += 1500
	l.Ask("RPUSH", "list", "x")
	a.Want("*_\n")
	b.Want("*2\n  \"list\"\n  \"x\"\n")
	if a.Current.TimedOut != 1500 || b.Current.TimedOut != 0 {
		t.Errorf("TimedOut: got %d and %d, want 1500 and 0", a.Current.TimedOut, b.Current.TimedOut)
	}
	if due := l.M.Due(); due != 0 {
		t.Fatalf("Due: got %d, want 0", due)
	}
}

// TestBlockingEnds checks the replies when clients are unblocked by CLIENT UNBLOCK, by the restart of their node,
// and by its removal.
func TestBlockingEnds(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	var c [5]*machinetest.WaitingClient
	for i := range c {
		c[i] = l.NewClient(uint64(i))
	}
	c[3].Origin.Incarnation = 6
	c[4].Origin.Node = "n2"
	for i := range c {
		c[i].Ask("BLPOP", "list", "0")
	}
	if !l.M.Waits("n1", 7) || !l.M.Waits("n2", 0) || l.M.Waits("n2", 7) || l.M.Waits("n3", 0) {
		t.Fatal("Waits returned the wrong result")
	}
	l.Apply(nil, fsm.Unblock(c[0].Origin, fsm.UnblockTimeout), l.ItemOf("RPUSH", "list", "x")) // as for a client that has disconnected
	c[0].Want("*_\n")
	c[1].Want("*2\n  \"list\"\n  \"x\"\n")
	var out [2]reply.Recorder
	l.Apply([]reply.Sink{&out[0], &out[1]}, fsm.Unblock(c[2].Origin, fsm.UnblockError), fsm.Unblock(c[1].Origin, fsm.UnblockError))
	if got := out[0].String() + out[1].String(); got != ":1\n:0\n" {
		t.Fatalf("got %s", got)
	}
	c[2].Want("-" + errUnblocked + "\n")
	l.Apply(nil, fsm.DropWaiting("n1", 7))
	c[3].Want(machinetest.LostReply)
	c[4].Want("")
	l.Apply(nil, fsm.ForgetNode("n2"))
	c[4].Want(machinetest.LostReply)
	l.Ask("RPUSH", "list", "y")
	if got := l.Ask("LLEN", "list"); got != ":1\n" {
		t.Fatalf("a client that no longer waits has taken the element: LLEN returned %s", got)
	}
}

// TestBlockingEndsWithTheTerm checks that a new term ends all blocking commands before call.LevelFailover, whether Apply or Advance reports
// it first.
func TestBlockingEndsWithTheTerm(t *testing.T) {
	t.Parallel()
	for _, skip := range []bool{false, true} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(call.LevelFailover-1))
		a := l.NewClient(1)
		a.Ask("BLPOP", "list", "0")
		a.Want("")
		nextTerm(l, skip)
		a.Want(machinetest.LostReply)
	}
}

// nextTerm begins a new term with an entry without commands, or with a change of the membership.
func nextTerm(l *machinetest.Log, membership bool) {
	l.Term = max(1, l.Term) + 1
	if membership {
		l.Index++
		l.M.Advance(l.Index, l.Term)
	} else {
		l.Apply(nil)
	}
}

// TestBlockingAcrossTerms checks that blocking commands wait across a change of the leader. In the new term, a client must get nothing
// until its node has said that it is there.
func TestBlockingAcrossTerms(t *testing.T) {
	t.Parallel()
	for _, membership := range []bool{false, true} {
		l := machinetest.NewLog(t)
		l.Apply(nil, fsm.SetLevel(call.LevelFailover))
		a := l.NewClient(1)
		b := l.NewClient(2)
		gone := l.NewClient(3)
		c := l.NewClient(4)
		a.Origin.Node, c.Origin.Node, gone.Origin.Incarnation = "n2", "n2", 6
		told := 0
		l.M.OnAway(func() { told++ })
		for _, c := range []*machinetest.WaitingClient{b, gone, a} {
			c.Ask("BLPOP", "list", "0")
		}
		l.Stamp += time.Hour.Milliseconds() // nobody has written for long
		nextTerm(l, membership)
		if told != 1 || !l.M.NeedsReturn("n1", 7) || !l.M.NeedsReturn("n2", 7) || len(l.M.Served()) != 0 {
			t.Fatalf("in the new term, OnAway was called %d times, and %q are served", told, l.M.Served())
		}
		l.Ask("RPUSH", "list", "1", "2", "3")
		for _, c := range []*machinetest.WaitingClient{b, gone, a} {
			c.Want("")
		}
		l.Apply(nil, fsm.NodeReturned("n1", 7))
		gone.Want(machinetest.LostReply)
		b.Want("*2\n  \"list\"\n  \"1\"\n")
		c.Ask("BLPOP", "other", "list", "0") // proves nothing about the earlier clients of its node
		c.Want("*2\n  \"list\"\n  \"2\"\n")
		a.Want("")
		l.Apply(nil, fsm.NodeReturned("n2", 7))
		a.Want("*2\n  \"list\"\n  \"3\"\n")
		l.Check()
	}
}

// TestBlockingWithoutNode checks that a node that does not answer gets nothing, and that its clients stop waiting after a while.
func TestBlockingWithoutNode(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(call.LevelFailover))
	a, b := l.NewClient(1), l.NewClient(2)
	a.Origin.Node = "n2"
	a.Ask("BLPOP", "list", "0")
	b.Ask("BLPOP", "list", "0")
	l.Apply(nil, fsm.NodeAway("n2"))
	l.Ask("RPUSH", "list", "x")
	a.Want("")
	b.Want("*2\n  \"list\"\n  \"x\"\n")
	if want := l.Stamp + blocked.AwayMost; l.M.Due() != want {
		t.Fatalf("Due returned %d, want %d", l.M.Due(), want)
	}
	l.Stamp += blocked.AwayMost - 1
	l.Apply(nil)
	a.Want("")
	l.Stamp++
	l.Apply(nil)
	a.Want(machinetest.LostReply)
	if l.M.Due() != 0 {
		t.Fatalf("Due returned %d, want 0", l.M.Due())
	}
	l.Check()
}

// TestBlockingAcrossASnapshot checks that snapshots contain blocked commands in their order, and what a node that
// loads one replies to its own clients.
func TestBlockingAcrossASnapshot(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	a := l.NewClient(1)
	b := l.NewClient(2)
	c := l.NewClient(3)
	d := l.NewClient(4)
	e := l.NewClient(5)
	a.Ask("BLPOP", "list", "0")
	early := l.Image()
	b.Ask("BLMOVE", "list", "other", "LEFT", "LEFT", "9")
	c.Ask("BLPOP", "list", "100")
	l.Ask("RPUSH", "list", "x") // serves a
	image := l.Image()
	behind := machinetest.NewLog(t) // a node that receives the snapshot instead of the last entries
	behind.T = t
	if err := behind.M.Restore(strings.NewReader(string(early))); err != nil {
		t.Fatal(err)
	}
	var others [5]*machinetest.WaitingClient
	for i, of := range []*machinetest.WaitingClient{a, b, c, d, e} {
		others[i] = behind.NewClient(of.Origin.Session)
		others[i].Start("any")
	}
	behind.M.Sent(others[3].Current, 4) // its entry is replaced by the snapshot
	if err := behind.M.Restore(strings.NewReader(string(image))); err != nil {
		t.Fatal(err)
	}
	behind.Index, behind.Stamp = l.Index, l.Stamp
	others[0].Want("") // the node does not know yet in which entry the command is
	behind.M.Sent(others[0].Current, 1)
	others[0].Want(machinetest.LostReply)
	others[3].Want(machinetest.LostReply)
	others[4].Want("")
	for _, l := range []*machinetest.Log{l, behind} {
		l.Ask("RPUSH", "list", "1", "2")
	}
	for _, c := range []*machinetest.WaitingClient{b, others[1]} {
		c.Want("\"1\"\n")
	}
	for _, c := range []*machinetest.WaitingClient{c, others[2]} {
		c.Want("*2\n  \"list\"\n  \"2\"\n")
	}
	machinetest.RequireEqual(t, l, behind)
}

// TestBlockingInManyDatabases loads a snapshot in which a client waits in database 99. The node has only 16
// databases until it has read the number in the snapshot.
func TestBlockingInManyDatabases(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamDatabases, Value: "100"}))
	l.DB = 99
	a := l.NewClient(1)
	a.Ask("BLPOP", "list", "0")
	l.Restart()
	if !l.M.Waits("n1", 0) {
		t.Fatal("the restored machine has no blocked command")
	}
}

// TestBlockingServedInASnapshot loads a snapshot in which a client is no longer blocked. The node cannot know the
// reply, so the client gets an error.
func TestBlockingServedInASnapshot(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	a := l.NewClient(1)
	a.Ask("BLPOP", "list", "0")
	other := machinetest.NewLog(t)
	for range 3 {
		other.Ask("SET", "k", "v")
	}
	if err := l.M.Restore(strings.NewReader(string(other.Image()))); err != nil {
		t.Fatal(err)
	}
	a.Want(machinetest.LostReply)
	b := l.NewClient(2)
	item := b.Start("BLPOP", "list", "0")
	if l.M.Leave(b.Current) {
		t.Fatal("Leave returned true, although there was no reply")
	}
	l.M.Apply(10, 1, l.Stamp, 1, [][]byte{item, l.ItemOf("RPUSH", "list", "x")}, nil)
	if b.Out.String() != "" || b.Woken > 0 {
		t.Fatal("a reply was written after Leave")
	}
}

// TestCheckNestedItems checks that CheckItem also checks the items in a transaction or in a blocking command.
func TestCheckNestedItems(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	get, pop := l.ItemOf("GET", "k"), l.ItemOf("BLPOP", "k", "0")
	wrap := func(words ...string) []byte { return l.ItemOf(words...) }
	for i, bad := range [][]byte{
		wrap("redraft-transaction", "", "x"),
		wrap("redraft-transaction", "\xff", string(get)),
		wrap("redraft-transaction", "", string(l.ItemOf("NOSUCH"))),
		wrap("redraft-transaction", "", string(l.ItemOf("GET"))),
		wrap("redraft-transaction", "", string(logitem.Append(nil, 99, machinetest.Args([]string{"GET", "k"})))),
		wrap("redraft-transaction", "", string(fsm.SetNode("a", "b"))),
		wrap("redraft-transaction", "", string(fsm.Transaction(nil, nil, [][]byte{get}))),
		wrap("redraft-transaction", "\x01\xff\x7f\x01k", string(get)),
		wrap("redraft-blocking", "", string(pop)),
		wrap("redraft-blocking", "\x01a\x01\x02\x03x", string(pop)),
		wrap("redraft-blocking", "\x01a\x01\x02\x03", string(get)),
		wrap("redraft-blocking", "\x01a\x01\x02\x03", string(l.ItemOf("BLPOP", "k"))),
		wrap("redraft-unblock", "x", "timeout"),
	} {
		if l.M.CheckItem(bad) == nil {
			t.Errorf("invalid item %d: got no error", i)
		}
	}
	for i, good := range [][]byte{
		fsm.Transaction(nil, nil, [][]byte{get, pop}),
		wrap("redraft-blocking", "\x01a\x01\x02\x03", string(pop)),
		fsm.Unblock(logitem.Origin{Node: "n"}, fsm.UnblockError),
		fsm.DropWaiting("n", 1),
	} {
		if err := l.M.CheckItem(good); err != nil {
			t.Errorf("valid item %d: got error %v", i, err)
		}
	}
}

// TestManyAwaitedKeys lets clients wait for the maximum number of keys. Commands that empty or swap databases have
// work for each of these keys, so the work limit must stop them.
func TestManyAwaitedKeys(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	blpop := make([]string, 0, blocked.KeysMost/2+2)
	blpop = append(blpop, "BLPOP")
	for i := range blocked.KeysMost / 2 {
		blpop = append(blpop, strconv.Itoa(i))
	}
	blpop = append(blpop, "0")
	a, b, c := l.NewClient(1), l.NewClient(2), l.NewClient(3)
	a.Ask(blpop...)
	b.Ask(blpop...)
	c.Ask("BLPOP", "k", "0")
	c.Want("-" + call.ErrManyWait + ". This command would add 1 keys and 12 bytes\n")
	l.Ask("SET", "k", "1")
	parameters := l.State().Settings
	l.State().Settings.CommandWork, l.State().Settings.LuaSteps = blocked.KeysMost, 0
	for _, command := range []string{"FLUSHDB", "FLUSHALL", "SWAPDB 0 1"} {
		if got := l.Ask(machinetest.CommandWords(command)...); !machinetest.IsTooMuchWork(got) {
			t.Errorf("%s: got %s, want an error about too much work", command, got)
		}
	}
	a.Want("") // the client is still blocked
	l.State().Settings = parameters
	l.Ask("RPUSH", "7", "x")
	a.Want("*2\n  \"7\"\n  \"x\"\n")
	c.Ask("BLPOP", "k2", "0")
	c.Want("")
}
