package routing

import (
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
)

func TestRelayedPipelines(t *testing.T) {
	harness.AlwaysSimulated(t, func(t *harness.T) {
		c := startSpread(t, 4)
		c.runAs([]role{relay}, check{"reads run once", readsRunOnce})
		c.runAs([]role{home, localCopy, relay}, check{"script cache", scriptLoadedInPipeline}, check{"silent overflow", silentOverflow})
	})
}

// readsRunOnce: the rounds that another group needs do not repeat relayed reads.
func readsRunOnce(p place) {
	const n = 200
	c := p.dial()
	local := p.place(p.t, home).tag
	c.Run("SET @k v", "OK", "SET @pad "+strings.Repeat("v", 300_000), "OK") // the query buffer grows
	p.Node(p.group.Leader).Must("CONFIG", "RESETSTAT")
	c.Send(slices.Repeat([]string{"SET " + local + " v", "PFCOUNT " + local + "h", "GET @k"}, n)...)
	c.Expect(slices.Repeat([]string{"OK", "0", "v"}, n)...)
	member := harness.NewPipeline(p.t, p.Node(p.group.Leader), p.tag)
	member.Send("INFO stats")
	if _, rest, _ := strings.Cut(member.Reply(), "keyspace_hits:"); strings.Fields(rest)[0] != "200" {
		p.t.Errorf("the member has run %s reads for %d GETs", strings.Fields(rest)[0], n)
	}
}

func TestUnreadRelayedReplies(t *testing.T) {
	harness.SimulatedAlone(t, func(t *harness.T) {
		startSpread(t, 4).runAs([]role{relay}, check{"unread replies", unreadReplies})
	})
}

func heapMiB() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc >> 20)
}

// unreadReplies: the origin holds few relayed replies, even if another group needs a second round.
func unreadReplies(p place) {
	c := p.dial()
	local := p.place(p.t, home).tag
	c.Run("SET @large "+strings.Repeat("v", 1<<20), "OK")
	before := heapMiB()
	c.Send(slices.Concat([]string{"INCR " + local, "PFCOUNT " + local + "h", "INCR " + local},
		slices.Repeat([]string{"GET @large"}, 150), []string{"INCR @n"})...)
	time.Sleep(2 * time.Second)
	grown := heapMiB() - before
	p.t.Logf("a client that reads nothing costs %d MiB", grown)
	if grown > 50 {
		p.t.Errorf("want at most 50 MiB")
	}
	_ = c.Close()
}

// scriptLoadedInPipeline: EVALSHA finds the script of the SCRIPT LOAD before it.
func scriptLoadedInPipeline(p place) {
	const digest = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
	c := p.dial()
	c.Run("SCRIPT FLUSH", "OK")
	c.Run("SCRIPT LOAD return_1", digest, "SET @k v", "OK", "EVALSHA "+digest+" 1 @k", "1")
}

// silentOverflow: a reply that nobody wants does not cause the writes after it to be lost.
func silentOverflow(p place) {
	c := p.dial()
	c.Run("SET @large "+strings.Repeat("v", 200_000), "OK")
	for _, n := range p.Nodes {
		n.Must("CONFIG", "SET", "client-output-buffer-limit", "normal 100000 0 0")
		defer n.Must("CONFIG", "SET", "client-output-buffer-limit", "normal 0 0 0")
	}
	if err := c.Check("CLIENT REPLY OFF", "", "GET @large", "", "INCR @n", "", "CLIENT REPLY ON", "OK", "GET @n", "1"); err != nil {
		p.t.Errorf("%v", err)
	}
}
