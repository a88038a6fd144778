package replicas

import (
	"errors"
	"fmt"
	"math"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

func TestFullResync(t *testing.T) {
	t.Parallel()
	n := startNode(t, defaults())
	data := numbered(3*fileChunk + 5)
	n.add(data)
	c := n.attach(psync("?", -2))
	c.expectLine(fmt.Sprintf("+FULLRESYNC named-a %d", len(data)))
	n.add("during")
	c.expectSnapshot(data)
	n.add("after")
	c.expect("duringafter")
	c.replica.Acknowledge(7)
	c.replica.Acknowledge(3)
	st := n.status()
	if r := st.Replicas[0]; r.State != Online || r.Offset != 7 || st.Full != 1 || st.PartialRefused != 0 || st.End.ID != "named-a" {
		t.Errorf("status: %+v", st)
	}
	redistest.Eventually(t, "the file to be closed", func() bool { return n.openFiles() == 0 })
}

func TestPartialResync(t *testing.T) {
	t.Parallel()
	s := defaults()
	s.BacklogBytes = 6
	n := startNode(t, s)
	n.add("0123456789")
	for _, offset := range []int64{4, 7, 10} {
		c := n.attach(psync("NAMED-a", offset))
		c.expectLine("+CONTINUE named-a")
		c.expect("0123456789"[offset:])
	}
	old := n.attach(Request{PSYNC: true, From: Position{"named-a", 9}})
	old.expectLine("+CONTINUE")
	old.expect("9")
	for _, q := range []Request{psync("named-a", 3), psync("named-a", 11), psync("named-b", 7), psync("a", 7)} {
		if n.hub.CanContinue(q) {
			t.Errorf("%v can continue", q.From)
		}
		n.attach(q).expectLine("+FULLRESYNC named-a 10")
	}
	if st := n.status(); st.Partial != 4 || st.PartialRefused != 4 || st.Full != 4 || st.Backlog != 6 {
		t.Errorf("status: %+v", st)
	}
}

// TestWritesBeforeFreeze: the stream of a replica must begin exactly where its snapshot ends, even with the smallest backlog.
func TestWritesBeforeFreeze(t *testing.T) {
	t.Parallel()
	s := defaults()
	s.BacklogBytes = 1
	n := startNode(t, s)
	data := numbered(5 * blockBytes)
	n.beforeFreeze = func() { n.add(data[:2*blockBytes+3]) }
	n.beforeWrite = func() { n.add(data[2*blockBytes+3:]) }
	c := n.attach(psync("?", -2))
	c.expectLine(fmt.Sprintf("+FULLRESYNC named-a %d", 2*blockBytes+3))
	c.expectSnapshot(data[:2*blockBytes+3])
	c.expect(data[2*blockBytes+3:])
}

// TestSharedExport: replicas that wait together share an export, and so does one that comes while it is written. Clients that rely on
// the snapshot alone need one that is newer than their request.
func TestSharedExport(t *testing.T) {
	t.Parallel()
	s := defaults()
	s.Delay, s.MaxWaiting = time.Hour, 2
	n := startNode(t, s)
	frozen, release := n.holdExports()
	n.add("old")
	sharing := []*client{n.attach(psync("?", -2)), n.attach(psync("?", -2))}
	<-frozen
	n.add("new")
	sharing = append(sharing, n.attach(psync("?", -2)))
	backup, tool := n.attach(Request{OnlySnapshot: true}), n.attach(Request{})
	functions := n.attach(Request{OnlySnapshot: true, Content: OnlyFunctions})
	release()
	for _, c := range sharing {
		c.expectLine("+FULLRESYNC named-a 3")
		c.expectSnapshot("old")
		c.expect("new")
	}
	backup.expectSnapshot("oldnew")
	backup.expectEnd()
	tool.expectSnapshot("oldnew")
	functions.expectSnapshot("filtered")
	if st := n.status(); st.Exports != 3 || st.Full != 6 {
		t.Errorf("%d exports for %d requests, want 3 for 6", st.Exports, st.Full)
	}
}

// TestDelay: a replica gets newlines while it waits for others. An urgent one does not wait.
func TestDelay(t *testing.T) {
	t.Parallel()
	s := defaults()
	s.Delay = time.Hour
	n := startNode(t, s)
	patient := n.attach(psync("?", -2))
	patient.expect("\n")
	q := psync("?", -2)
	q.Urgent = true
	n.attach(q).expectLine("+FULLRESYNC named-a 0")
	patient.expectLine("+FULLRESYNC named-a 0")
}

// TestSelectAfterSync: a client of SYNC must learn the database of the stream. A client of PSYNC counts bytes, and must get no others.
func TestSelectAfterSync(t *testing.T) {
	t.Parallel()
	n := startNode(t, defaults())
	n.db = 12
	tool, replica := n.attach(Request{}), n.attach(psync("?", -2))
	replica.expectLine("+FULLRESYNC named-a 0")
	tool.expectSnapshot("")
	replica.expectSnapshot("")
	n.add("x")
	tool.expect("*2\r\n$6\r\nSELECT\r\n$2\r\n12\r\nx")
	replica.expect("x")
}

// TestRestart: after a gap in the stream, or with another id, neither replicas nor the backlog may continue.
func TestRestart(t *testing.T) {
	t.Parallel()
	for _, at := range []Position{{"a", 9}, {"b", 3}, {}} {
		n := startNode(t, defaults())
		frozen, release := n.holdExports()
		n.add("abc")
		online := n.attach(psync("named-a", 3))
		syncing := n.attach(psync("?", -2))
		backup := n.attach(Request{OnlySnapshot: true})
		<-frozen
		n.hub.Append(9, Position{"a", 3}, nil)
		online.expectConnected(true, "at the same position")
		n.hub.Append(9, at, nil)
		online.expectConnected(false, fmt.Sprint("at ", at))
		syncing.expectConnected(false, fmt.Sprint("at ", at))
		backup.expectConnected(true, fmt.Sprint("at ", at))
		if n.hub.CanContinue(psync("named-a", 3)) || n.hub.CanContinue(psync("named-"+at.ID, at.Offset)) != (at.ID != "") {
			t.Errorf("at %v: status %+v", at, n.status())
		}
		release()
	}
}

// TestStreamOffAtFreeze: a replica must not get a snapshot that no stream follows.
func TestStreamOffAtFreeze(t *testing.T) {
	t.Parallel()
	n := startNode(t, defaults())
	n.id = ""
	n.add("")
	n.attach(psync("?", -2)).expectEnd()
}

func TestLimits(t *testing.T) {
	t.Parallel()
	s := defaults()
	s.BacklogBytes, s.Limit = 200, Limit{Hard: 100, Soft: 50, SoftFor: 10 * time.Second}
	n := startNode(t, s)
	slow, fast := n.attach(psync("named-a", 0)), n.attach(psync("named-a", 0))
	fast.expectLine("+CONTINUE named-a")
	add := func(bytes int) {
		n.add(numbered(bytes))
		fast.read(bytes)
		redistest.Eventually(t, "the fast replica", func() bool { return fast.replica.Pending() == 0 })
	}
	add(200)
	slow.expectConnected(true, "above the hard limit, but within the size of the backlog")
	late := n.attach(psync("named-a", 140))
	add(1)
	slow.expectConnected(false, "above the hard limit")
	now := time.Now()
	n.hub.Check(now)
	n.hub.Check(now.Add(9 * time.Second))
	late.expectConnected(true, "9 s above the soft limit")
	n.hub.Check(now.Add(11 * time.Second))
	late.expectConnected(false, "11 s above the soft limit")
	fast.expectConnected(true, "without a lag")
}

func TestTimeout(t *testing.T) {
	t.Parallel()
	n := startNode(t, defaults())
	n.add(numbered(100))
	silent, loading := n.attach(psync("named-a", 100)), n.attach(psync("named-a", 100))
	tool, stuck := n.attach(Request{}), n.attach(Request{OnlySnapshot: true})
	tool.expectSnapshot(numbered(100))
	stuck.expectLine("$100")
	redistest.Eventually(t, "the tool to be online", func() bool { return n.status().Replicas[2].State == Online })
	later := time.Now().Add(2 * time.Minute)
	loading.conn.received.Store(later.UnixNano())
	n.hub.Check(later)
	silent.expectConnected(false, "a silent replica")
	stuck.expectConnected(false, "a client that does not read its snapshot")
	loading.expectConnected(true, "a replica that sends newlines")
	tool.expectConnected(true, "a client of SYNC, which never acknowledges")
}

func TestDisconnect(t *testing.T) {
	t.Parallel()
	n := startNode(t, defaults())
	replica, backup := n.attach(psync("named-a", 0)), n.attach(Request{OnlySnapshot: true})
	if !n.hub.HasStreamReplicas() {
		t.Error("no followers")
	}
	n.hub.Disconnect(errors.New("cut off"))
	replica.expectConnected(false, "a replica")
	if n.hub.HasStreamReplicas() {
		t.Error("a client that wants only a snapshot counts as a follower")
	}
	backup.expectSnapshot("")
}

// TestAbandonedExport: the file of an export has no name, and is closed when its last replica leaves.
func TestAbandonedExport(t *testing.T) {
	t.Parallel()
	n := startNode(t, defaults())
	frozen, release := n.holdExports()
	n.add("data")
	c := n.attach(psync("?", -2))
	<-frozen
	if names, err := os.ReadDir(n.dir); err != nil || len(names) > 0 || runtime.GOOS == "linux" && n.openFiles() != 1 {
		t.Errorf("the directory has %v (error %v), and %d files are open", names, err, n.openFiles())
	}
	c.replica.Close()
	n.hub.Wait()
	release()
	redistest.Eventually(t, "the file to be closed", func() bool { return n.openFiles() == 0 })
	n.attach(Request{}).expectSnapshot("data")
	if st := n.status(); st.Exports != 1 {
		t.Errorf("%d exports were completed, want 1", st.Exports)
	}
}

func TestFullDisk(t *testing.T) {
	t.Parallel()
	n := startNode(t, defaults())
	n.reserved.Store(math.MaxInt64)
	n.add(numbered(spaceCheckBytes))
	c := n.attach(Request{})
	if got := c.line(); !strings.HasPrefix(got, "-NOMASTERLINK") || !strings.Contains(got, "disk is too full") {
		t.Errorf("got %q", got)
	}
	c.expectEnd()
}
