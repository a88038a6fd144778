package fsm

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// waitingClient is a client of a testLog that runs blocking commands.
type waitingClient struct {
	l       *testLog
	origin  logitem.Origin
	current *Waiter
	out     *reply.Recorder
	woken   int
}

// client returns a client with the session number n.
func (l *testLog) client(n uint64) *waitingClient {
	return &waitingClient{l: l, origin: logitem.Origin{Node: "n1", Incarnation: 7, Session: n}}
}

// start registers the client as a Waiter, and returns the item of a blocking command.
func (c *waitingClient) start(words ...string) []byte {
	c.origin.Request++
	c.out, c.woken = new(reply.Recorder), 0
	c.current = &Waiter{Origin: c.origin, Out: c.out, Wake: func() { c.woken++ }}
	c.l.m.Await(c.current)
	return Blocking(c.origin, c.l.db, bytesOf(words))
}

// ask applies a blocking command. The client may be blocked after it.
func (c *waitingClient) ask(words ...string) {
	c.l.t.Helper()
	item := c.start(words...)
	if err := c.l.m.CheckItem(item); err != nil {
		c.l.t.Fatal(err)
	}
	c.l.apply(nil, item)
	c.l.m.Sent(c.current, c.l.index)
}

// lost says that a client no longer waits, and there is no reply.
const lost = "lost"

// want fails the test unless the client has received a reply. The reply "" means that the client is still blocked.
func (c *waitingClient) want(answer string) {
	c.l.t.Helper()
	if c.current.Lost != (answer == lost) {
		c.l.t.Fatalf("client %d: Lost is %v, want %q", c.origin.Session, c.current.Lost, answer)
	}
	if answer == lost {
		if c.woken != 1 || c.out.String() != "" {
			c.l.t.Fatalf("client %d: Wake was called %d times, and the reply is %q", c.origin.Session, c.woken, c.out)
		}
		return
	}
	if got := c.out.String(); got != answer || !c.out.Complete() {
		c.l.t.Fatalf("client %d: got reply %q, want %q", c.origin.Session, got, answer)
	}
	if answered := answer != ""; answered != (c.woken == 1) || c.woken > 1 {
		c.l.t.Fatalf("client %d: Wake was called %d times", c.origin.Session, c.woken)
	}
}

func bytesOf(words []string) [][]byte {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	return args
}

// itemOf returns the item of a command.
func (l *testLog) itemOf(words ...string) []byte { return logitem.Append(nil, l.db, bytesOf(words)) }

// TestBlockingOrderOfClients checks that clients that wait for the same list are served in the order in which they
// were blocked.
func TestBlockingOrderOfClients(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	a, b, c := l.client(1), l.client(2), l.client(3)
	a.ask("BLPOP", "other", "list", "0")
	b.ask("BRPOP", "list", "0")
	c.ask("BLPOP", "list", "0")
	l.ask("RPUSH", "list", "1", "2")
	a.want("*2\n  \"list\"\n  \"1\"\n")
	b.want("*2\n  \"list\"\n  \"2\"\n")
	c.want("")
	if got := l.ask("EXISTS", "list"); got != ":0\n" {
		t.Fatalf("the list still exists: EXISTS returned %s", got)
	}
	l.ask("RPUSH", "other", "x")
	c.want("")
	l.ask("RPUSH", "list", "3")
	c.want("*2\n  \"list\"\n  \"3\"\n")
	l.check()
}

// TestBlockingChain checks that an element that serves one client may serve the next one. All of this happens
// before the next item is applied.
func TestBlockingChain(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	a, b, c := l.client(1), l.client(2), l.client(3)
	a.ask("BLMOVE", "one", "two", "LEFT", "RIGHT", "0")
	b.ask("BLMOVE", "two", "three", "LEFT", "RIGHT", "0")
	c.ask("BLPOP", "three", "0")
	out := new(reply.Recorder)
	l.apply([]reply.Sink{nil, out}, l.itemOf("RPUSH", "one", "x"), l.itemOf("EXISTS", "one", "two", "three"))
	if out.String() != ":0\n" {
		t.Fatalf("next item: EXISTS returned %s, want 0", out)
	}
	a.want("\"x\"\n")
	b.want("\"x\"\n")
	c.want("*2\n  \"three\"\n  \"x\"\n")
}

// TestBlockingInTransaction checks that blocking commands do not block in a transaction, and that clients are
// served after it.
func TestBlockingInTransaction(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	a := l.client(1)
	a.ask("BLPOP", "list", "0")
	out := new(reply.Recorder)
	l.apply([]reply.Sink{out}, Transaction(nil, nil, [][]byte{
		l.itemOf("RPUSH", "list", "x"), l.itemOf("LPOP", "list"), l.itemOf("BLPOP", "list", "0"),
		l.itemOf("BLMOVE", "list", "b", "LEFT", "LEFT", "0")}))
	if want := "*4\n  :1\n  \"x\"\n  *_\n  _\n"; out.String() != want {
		t.Fatalf("got %s, want %s", out, want)
	}
	a.want("")
	l.apply(nil, Transaction(nil, nil, [][]byte{l.itemOf("RPUSH", "list", "x"), l.itemOf("RPUSH", "list", "y"), l.itemOf("LPUSH", "list", "z")}))
	a.want("*2\n  \"list\"\n  \"z\"\n")
}

// TestBlockingOrderOfKeys fills two keys in a transaction. The client must be served from the key that was written
// first, although that key had another type then. Redis serves the key that was created first, which is "second"
// here.
func TestBlockingOrderOfKeys(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	a := l.client(1)
	a.ask("BLPOP", "first", "second", "0")
	l.ask("ZADD", "first", "1", "m")
	l.apply(nil, Transaction(nil, nil, [][]byte{l.itemOf("ZADD", "first", "2", "n"), l.itemOf("DEL", "first"),
		l.itemOf("RPUSH", "second", "x"), l.itemOf("RPUSH", "first", "y")}))
	a.want("*2\n  \"first\"\n  \"y\"\n")
	l.check()
}

// TestBlockingOfTheWrongType checks when a blocking command fails because a key is not a list, and when it
// continues to wait.
func TestBlockingOfTheWrongType(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	a, b := l.client(1), l.client(2)
	l.ask("SET", "s", "1")
	a.ask("BLPOP", "s", "0")
	a.want("-" + call.ErrWrongType + "\n")
	a.ask("BLPOP", "k", "0")
	l.ask("SET", "k", "1")
	a.want("")
	b.ask("BLMOVE", "from", "k", "LEFT", "LEFT", "0")
	l.ask("RPUSH", "from", "x")
	b.want("-" + call.ErrWrongType + "\n")
	if got := l.ask("LRANGE", "from", "0", "-1"); got != "*1\n  \"x\"\n" {
		t.Fatalf("the element was removed: LRANGE returned %s", got)
	}
	l.ask("DEL", "k")
	l.ask("RENAME", "from", "k")
	a.want("*2\n  \"k\"\n  \"x\"\n")
}

// TestBlockingTimeout checks that a client times out before the commands of an entry are applied, because the
// entry's time applies first.
func TestBlockingTimeout(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	a, b := l.client(1), l.client(2)
	a.ask("BLPOP", "list", "1.5")
	b.ask("BLPOP", "list", "1.501")
	if due := l.m.Due(); due != l.stamp+1500 {
		t.Fatalf("Due: got %d, want %d", due, l.stamp+1500)
	}
	l.stamp += 1500
	l.ask("RPUSH", "list", "x")
	a.want("*_\n")
	b.want("*2\n  \"list\"\n  \"x\"\n")
	if a.current.TimedOut != 1500 || b.current.TimedOut != 0 {
		t.Errorf("TimedOut: got %d and %d, want 1500 and 0", a.current.TimedOut, b.current.TimedOut)
	}
	if due := l.m.Due(); due != 0 {
		t.Fatalf("Due: got %d, want 0", due)
	}
}

// TestBlockingEnds checks the replies when clients are unblocked by CLIENT UNBLOCK, by the restart of their node,
// and by its removal.
func TestBlockingEnds(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	var c [5]*waitingClient
	for i := range c {
		c[i] = l.client(uint64(i))
	}
	c[3].origin.Incarnation = 6
	c[4].origin.Node = "n2"
	for i := range c {
		c[i].ask("BLPOP", "list", "0")
	}
	if !l.m.Waits("n1", 7) || !l.m.Waits("n2", 0) || l.m.Waits("n2", 7) || l.m.Waits("n3", 0) {
		t.Fatal("Waits returned the wrong result")
	}
	l.apply(nil, Unblock(c[0].origin, UnblockTimeout), l.itemOf("RPUSH", "list", "x")) // as for a client that has disconnected
	c[0].want("*_\n")
	c[1].want("*2\n  \"list\"\n  \"x\"\n")
	var out [2]reply.Recorder
	l.apply([]reply.Sink{&out[0], &out[1]}, Unblock(c[2].origin, UnblockError), Unblock(c[1].origin, UnblockError))
	if got := out[0].String() + out[1].String(); got != ":1\n:0\n" {
		t.Fatalf("got %s", got)
	}
	c[2].want("-" + errUnblocked + "\n")
	l.apply(nil, DropWaiting("n1", 7))
	c[3].want(lost)
	c[4].want("")
	l.apply(nil, ForgetNode("n2"))
	c[4].want(lost)
	l.ask("RPUSH", "list", "y")
	if got := l.ask("LLEN", "list"); got != ":1\n" {
		t.Fatalf("a client that no longer waits has taken the element: LLEN returned %s", got)
	}
}

// TestBlockingEndsWithTheTerm checks that a new term ends all blocking commands before call.LevelFailover, whether Apply or Advance reports
// it first.
func TestBlockingEndsWithTheTerm(t *testing.T) {
	t.Parallel()
	for _, skip := range []bool{false, true} {
		l := newLog(t)
		l.apply(nil, SetLevel(call.LevelFailover-1))
		a := l.client(1)
		a.ask("BLPOP", "list", "0")
		a.want("")
		l.nextTerm(skip)
		a.want(lost)
	}
}

// nextTerm begins a new term with an entry without commands, or with a change of the membership.
func (l *testLog) nextTerm(membership bool) {
	l.term = max(1, l.term) + 1
	if membership {
		l.index++
		l.m.Advance(l.index, l.term)
	} else {
		l.apply(nil)
	}
}

// TestBlockingAcrossTerms checks that blocking commands wait across a change of the leader. In the new term, a client must get nothing
// until its node has said that it is there.
func TestBlockingAcrossTerms(t *testing.T) {
	t.Parallel()
	for _, membership := range []bool{false, true} {
		l := newLog(t)
		l.apply(nil, SetLevel(call.LevelFailover))
		a := l.client(1)
		b := l.client(2)
		gone := l.client(3)
		c := l.client(4)
		a.origin.Node, c.origin.Node, gone.origin.Incarnation = "n2", "n2", 6
		told := 0
		l.m.OnAway(func() { told++ })
		for _, c := range []*waitingClient{b, gone, a} {
			c.ask("BLPOP", "list", "0")
		}
		l.stamp += time.Hour.Milliseconds() // nobody has written for long
		l.nextTerm(membership)
		if told != 1 || !l.m.NeedsReturn("n1", 7) || !l.m.NeedsReturn("n2", 7) || len(l.m.Served()) != 0 {
			t.Fatalf("in the new term, OnAway was called %d times, and %q are served", told, l.m.Served())
		}
		l.ask("RPUSH", "list", "1", "2", "3")
		for _, c := range []*waitingClient{b, gone, a} {
			c.want("")
		}
		l.apply(nil, NodeReturned("n1", 7))
		gone.want(lost)
		b.want("*2\n  \"list\"\n  \"1\"\n")
		c.ask("BLPOP", "other", "list", "0") // proves nothing about the earlier clients of its node
		c.want("*2\n  \"list\"\n  \"2\"\n")
		a.want("")
		l.apply(nil, NodeReturned("n2", 7))
		a.want("*2\n  \"list\"\n  \"3\"\n")
		l.check()
	}
}

// TestBlockingWithoutNode checks that a node that does not answer gets nothing, and that its clients stop waiting after a while.
func TestBlockingWithoutNode(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.apply(nil, SetLevel(call.LevelFailover))
	a, b := l.client(1), l.client(2)
	a.origin.Node = "n2"
	a.ask("BLPOP", "list", "0")
	b.ask("BLPOP", "list", "0")
	l.apply(nil, NodeAway("n2"))
	l.ask("RPUSH", "list", "x")
	a.want("")
	b.want("*2\n  \"list\"\n  \"x\"\n")
	if want := l.stamp + blocked.AwayMost; l.m.Due() != want {
		t.Fatalf("Due returned %d, want %d", l.m.Due(), want)
	}
	l.stamp += blocked.AwayMost - 1
	l.apply(nil)
	a.want("")
	l.stamp++
	l.apply(nil)
	a.want(lost)
	if l.m.Due() != 0 {
		t.Fatalf("Due returned %d, want 0", l.m.Due())
	}
	l.check()
}

// TestBlockingAcrossASnapshot checks that snapshots contain blocked commands in their order, and what a node that
// loads one replies to its own clients.
func TestBlockingAcrossASnapshot(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	a := l.client(1)
	b := l.client(2)
	c := l.client(3)
	d := l.client(4)
	e := l.client(5)
	a.ask("BLPOP", "list", "0")
	early := l.image()
	b.ask("BLMOVE", "list", "other", "LEFT", "LEFT", "9")
	c.ask("BLPOP", "list", "100")
	l.ask("RPUSH", "list", "x") // serves a
	image := l.image()
	behind := newLog(t) // a node that receives the snapshot instead of the last entries
	behind.t = t
	if err := behind.m.Restore(strings.NewReader(string(early))); err != nil {
		t.Fatal(err)
	}
	var others [5]*waitingClient
	for i, of := range []*waitingClient{a, b, c, d, e} {
		others[i] = behind.client(of.origin.Session)
		others[i].start("any")
	}
	behind.m.Sent(others[3].current, 4) // its entry is replaced by the snapshot
	if err := behind.m.Restore(strings.NewReader(string(image))); err != nil {
		t.Fatal(err)
	}
	behind.index, behind.stamp = l.index, l.stamp
	others[0].want("") // the node does not know yet in which entry the command is
	behind.m.Sent(others[0].current, 1)
	others[0].want(lost)
	others[3].want(lost)
	others[4].want("")
	for _, l := range []*testLog{l, behind} {
		l.ask("RPUSH", "list", "1", "2")
	}
	for _, c := range []*waitingClient{b, others[1]} {
		c.want("\"1\"\n")
	}
	for _, c := range []*waitingClient{c, others[2]} {
		c.want("*2\n  \"list\"\n  \"2\"\n")
	}
	compare(t, l, behind)
}

// TestBlockingInManyDatabases loads a snapshot in which a client waits in database 99. The node has only 16
// databases until it has read the number in the snapshot.
func TestBlockingInManyDatabases(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.apply(nil, SetParameters(Setting{ParamDatabases, "100"}))
	l.db = 99
	a := l.client(1)
	a.ask("BLPOP", "list", "0")
	l.restart()
	if !l.m.Waits("n1", 0) {
		t.Fatal("the restored machine has no blocked command")
	}
}

// TestBlockingServedInASnapshot loads a snapshot in which a client is no longer blocked. The node cannot know the
// reply, so the client gets an error.
func TestBlockingServedInASnapshot(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	a := l.client(1)
	a.ask("BLPOP", "list", "0")
	other := newLog(t)
	for range 3 {
		other.ask("SET", "k", "v")
	}
	if err := l.m.Restore(strings.NewReader(string(other.image()))); err != nil {
		t.Fatal(err)
	}
	a.want(lost)
	b := l.client(2)
	item := b.start("BLPOP", "list", "0")
	if l.m.Leave(b.current) {
		t.Fatal("Leave returned true, although there was no reply")
	}
	l.m.Apply(10, 1, l.stamp, 1, [][]byte{item, l.itemOf("RPUSH", "list", "x")}, nil)
	if b.out.String() != "" || b.woken > 0 {
		t.Fatal("a reply was written after Leave")
	}
}

// TestCheckNestedItems checks that CheckItem also checks the items in a transaction or in a blocking command.
func TestCheckNestedItems(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	get, pop := l.itemOf("GET", "k"), l.itemOf("BLPOP", "k", "0")
	wrap := func(words ...string) []byte { return l.itemOf(words...) }
	for i, bad := range [][]byte{
		wrap(nameTransaction, "", "x"),
		wrap(nameTransaction, "\xff", string(get)),
		wrap(nameTransaction, "", string(l.itemOf("NOSUCH"))),
		wrap(nameTransaction, "", string(l.itemOf("GET"))),
		wrap(nameTransaction, "", string(logitem.Append(nil, 99, bytesOf([]string{"GET", "k"})))),
		wrap(nameTransaction, "", string(SetNode("a", "b"))),
		wrap(nameTransaction, "", string(Transaction(nil, nil, [][]byte{get}))),
		wrap(nameTransaction, "\x01\xff\x7f\x01k", string(get)),
		wrap(nameBlocking, "", string(pop)),
		wrap(nameBlocking, "\x01a\x01\x02\x03x", string(pop)),
		wrap(nameBlocking, "\x01a\x01\x02\x03", string(get)),
		wrap(nameBlocking, "\x01a\x01\x02\x03", string(l.itemOf("BLPOP", "k"))),
		wrap(nameUnblock, "x", "timeout"),
	} {
		if l.m.CheckItem(bad) == nil {
			t.Errorf("invalid item %d: got no error", i)
		}
	}
	for i, good := range [][]byte{
		Transaction(nil, nil, [][]byte{get, pop}),
		wrap(nameBlocking, "\x01a\x01\x02\x03", string(pop)),
		Unblock(logitem.Origin{Node: "n"}, UnblockError),
		DropWaiting("n", 1),
	} {
		if err := l.m.CheckItem(good); err != nil {
			t.Errorf("valid item %d: got error %v", i, err)
		}
	}
}

// TestManyAwaitedKeys lets clients wait for the maximum number of keys. Commands that empty or swap databases have
// work for each of these keys, so the work limit must stop them.
func TestManyAwaitedKeys(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.apply(nil, SetLevel(NewestLevel))
	blpop := make([]string, 0, blocked.KeysMost/2+2)
	blpop = append(blpop, "BLPOP")
	for i := range blocked.KeysMost / 2 {
		blpop = append(blpop, strconv.Itoa(i))
	}
	blpop = append(blpop, "0")
	a, b, c := l.client(1), l.client(2), l.client(3)
	a.ask(blpop...)
	b.ask(blpop...)
	c.ask("BLPOP", "k", "0")
	c.want("-" + call.ErrManyWait + ". This command would add 1 keys and 12 bytes\n")
	l.ask("SET", "k", "1")
	parameters := l.m.state.parameters
	l.m.state.parameters.commandWork, l.m.state.parameters.luaSteps = blocked.KeysMost, 0
	for _, command := range []string{"FLUSHDB", "FLUSHALL", "SWAPDB 0 1"} {
		if got := l.ask(commandWords(command)...); !isTooMuchWork(got) {
			t.Errorf("%s: got %s, want an error about too much work", command, got)
		}
	}
	a.want("") // the client is still blocked
	l.m.state.parameters = parameters
	l.ask("RPUSH", "7", "x")
	a.want("*2\n  \"7\"\n  \"x\"\n")
	c.ask("BLPOP", "k2", "0")
	c.want("")
}
