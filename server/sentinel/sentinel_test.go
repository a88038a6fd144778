package sentinel

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/topology"
)

const askMaster = "sentinel get-master-addr-by-name mymaster"

func TestDescription(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.change(func() {
		f.group.Leader = "b"
		f.group.Nodes[2].Down = true
		f.group.Nodes[2].Voter = false
		f.group.Nodes[0].Applied = 77
	})
	c := f.dial()
	c.expect(askMaster, "*2|$127.0.0.2|$2")
	c.expect("sentinel masters", "*1|*40|$name|$mymaster|$ip|$127.0.0.2|$port|$2|", "$flags|$master|",
		"$config-epoch|$2|$num-slaves|$2|$num-other-sentinels|$1|$quorum|$2|")
	c.expect("sentinel replicas mymaster", "*2|*42|$name|$127.0.0.1:1|", "$flags|$slave|", "$slave-priority|$100|$slave-repl-offset|$77|",
		"*44|$name|$127.0.0.3:3|", "$flags|$s_down,slave,disconnected|", "$err|$master-host|$127.0.0.2|$master-port|$2|$slave-priority|$0|")
	c.expect("sentinel sentinels mymaster", "*1|*28|", "$ip|$127.0.0.2|$port|$22|")
	c.expect("sentinel myid", "$"+topology.Node{ID: "a"}.Name())
	c.expect("info", "redis_mode:sentinel\r\n", "master0:name=mymaster,status=ok,address=127.0.0.2:2,slaves=2,sentinels=2\r\n")
	c.expect("sentinel ckquorum mymaster", "+OK 2 usable")
	f.change(func() { f.group.Nodes[1].Down = true })
	c.expect("sentinel ckquorum mymaster", "-NOQUORUM 1 usable")
}

// TestAnswerWaitsForElection: a client that asks during an election gets the new leader, and not the old one.
func TestAnswerWaitsForElection(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.change(func() { f.group.Electing = true })
	c := f.dial()
	c.send(askMaster)
	redistest.Eventually(t, "the question to arrive", func() bool { return f.viewCount() > 0 })
	f.change(func() { f.group.Electing, f.group.Leader = false, "c" })
	if got := c.read(); !slices.Equal(got, []string{"*2", "$127.0.0.3", "$3"}) {
		t.Errorf("the master is %q, want the new leader", got)
	}
}

// TestGoRedisAvoidsLeader follows the steps in goredis.go.
func TestGoRedisAvoidsLeader(t *testing.T) {
	t.Parallel()
	f := start(t)
	dial := func(library string) *testClient {
		c := f.dial()
		c.expect("client setinfo lib-name "+library, "+OK")
		return c
	}
	f.change(func() { f.group.Leader = "b" })
	old, other := dial("go-redis(,go1.26)"), dial("redis-py")
	old.expect(askMaster, "127.0.0.2")
	other.expect(askMaster, "127.0.0.2")

	f.change(func() { f.group.Leader = "a" })
	old.expect(askMaster, "*-1")
	other.expect(askMaster, "127.0.0.1")
	fresh, began := dial("go-redis(,go1.26)"), time.Now()
	fresh.expect(askMaster, "127.0.0.1")
	if took := time.Since(began); took < leaderDelay {
		t.Errorf("the leader has answered a new connection after %v, want %v", took, leaderDelay)
	}
	fresh.expect(askMaster, "127.0.0.1")

	f.change(func() { f.group.Nodes[1].Down = true }) // no other Sentinel is left
	old.expect(askMaster, "127.0.0.1")
}

// TestWithoutLeader: a node that may be cut off, is starting, or was removed must send clients to the next Sentinel.
func TestWithoutLeader(t *testing.T) {
	t.Parallel()
	f := start(t)
	c := f.dial()
	for _, silence := range []time.Duration{time.Hour - 10*time.Millisecond, 2 * time.Hour, -1} {
		f.change(func() { f.group.Electing, f.silence = true, silence })
		c.expect(askMaster, "*-1")
		c.expect("sentinel masters", "$flags|$s_down,o_down,master,disconnected|")
		c.expect("sentinel failover mymaster", "-MASTERDOWN")
		if got := c.do("sentinel replicas mymaster"); strings.Count(got, "$s_down,slave") != 2 {
			t.Errorf("want two replicas that are down: %s", got)
		}
	}
	c.expect("info sentinel", "status=odown")
	f.change(func() { f.absent = true })
	c.expect(askMaster, "*-1")
	c.expect("sentinel masters", "*0")
	c.expect("sentinel replicas mymaster", "-MASTERDOWN")
	c.expect("info sentinel", "sentinel_masters:0")
	c.expect("role", "$sentinel")
}

func TestEvents(t *testing.T) {
	t.Parallel()
	f := start(t)
	all, one := f.dial(), f.dial()
	all.expect("psubscribe *", ":1")
	one.expect("hello 3", "%6")
	one.expect("subscribe +switch-master", ">3|$subscribe")
	f.change(func() { f.group.Electing = true })
	f.change(func() {
		f.group.Electing = false
		f.group.Leader = "b"
		f.group.Term = 3
		f.group.Nodes[2].Down = true
	})
	const at = " @ mymaster 127.0.0.2 2"
	all.expectEvents("+new-epoch 3", "+switch-master mymaster 127.0.0.1 1 127.0.0.2 2", "+slave slave 127.0.0.1:1 127.0.0.1 1"+at,
		"+sdown slave 127.0.0.3:3 127.0.0.3 3"+at)
	if got := strings.Join(one.read(), "|"); got != ">3|$message|$+switch-master|$mymaster 127.0.0.1 1 127.0.0.2 2" {
		t.Errorf("the subscriber of one channel got %s", got)
	}

	f.mu.Lock() // without a notice: only the periodic check finds these changes
	f.group.Nodes[2].Down, f.group.Nodes[2].SentinelPort = false, 23
	f.mu.Unlock()
	all.expectEvents("-sdown slave 127.0.0.3:3 127.0.0.3 3"+at, "+sentinel sentinel "+topology.Node{ID: "c"}.Name()+" 127.0.0.3 23"+at)

	for _, sign := range []string{"+", "-"} {
		f.change(func() { f.group.Electing, f.silence = sign == "+", 2*time.Hour })
		all.expectEvents(sign+"sdown master mymaster 127.0.0.2 2", sign+"odown master mymaster 127.0.0.2 2",
			sign+"sdown slave 127.0.0.1:1 127.0.0.1 1"+at, sign+"sdown slave 127.0.0.3:3 127.0.0.3 3"+at)
	}
	one.expect("ping", "+PONG") // and no other event before it
}

// TestSubscriberBeforeLeader: a client that subscribes while there is no leader learns the next one, even if that has led before.
func TestSubscriberBeforeLeader(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.change(func() { f.group.Electing = true })
	c := f.dial()
	c.expect("subscribe +switch-master", ":1")
	f.change(func() { f.group.Electing = false })
	c.expectEvents("+switch-master mymaster 127.0.0.1 1 127.0.0.1 1")
}

// TestNothingRunsWithoutSubscribers: the goroutines for events end with the last subscription, however that ends.
func TestNothingRunsWithoutSubscribers(t *testing.T) {
	t.Parallel()
	f := start(t)
	for _, last := range []string{"unsubscribe", "reset", "quit", "ping"} {
		c := f.dial()
		c.expect("subscribe a", ":1")
		c.do(last)
		_ = c.conn.Close()
	}
	ended := make(chan struct{})
	go func() {
		f.srv.running.Wait()
		close(ended)
	}()
	select {
	case <-ended:
	case <-time.After(testTimeout):
		t.Fatal("goroutines still run")
	}
}

// TestSlowSubscriber: a subscriber that does not read is disconnected, and does not delay the others.
func TestSlowSubscriber(t *testing.T) {
	t.Parallel()
	f := start(t)
	slow, fast := f.dial(), f.dial()
	slow.expect("psubscribe *", ":1")
	fast.expect("subscribe +new-epoch", ":1")
	began := time.Now()
	for term := uint64(3); term < 3+2*maxPendingEvents; term++ {
		f.change(func() { f.group.Term = term })
		fast.expectEvents(fmt.Sprint("+new-epoch ", term))
	}
	redistest.Eventually(t, "the slow subscriber to be disconnected", func() bool { return f.srv.Clients() == 1 })
	if took := time.Since(began); redistest.TooSlow(took, networkTimeout) {
		t.Errorf("only the timeout for writes has disconnected it, after %v", took)
	}
}

func TestFailover(t *testing.T) {
	t.Parallel()
	f := start(t)
	c := f.dial()
	const failover = "sentinel failover mymaster"
	f.change(func() { f.group.Nodes[1].Applied, f.group.Nodes[2].Applied = 5, 6 })
	c.expect(failover, "+OK")
	f.change(func() { f.group.Nodes[2].Down, f.failure = true, errors.New("too slow") })
	c.expect(failover, "-"+errFailoverFailed+"too slow")
	f.change(func() { f.group.Nodes[1].Voter = false })
	c.expect(failover, "-"+errNoGoodReplica)
	f.change(func() { f.group.Nodes[1].Voter, f.access.MayFailOver = true, false })
	c.expect(failover, "-"+errFailoverDenied)
	f.change(func() {
		if !slices.Equal(f.transfers, []string{"2 c", "2 b"}) {
			t.Errorf("the transfers were %q", f.transfers)
		}
	})
}

func TestAccess(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.change(func() { f.access.Password = "sesame" })
	c := f.dial()
	c.expect("auth sesame", "+OK")
	c.expect("hello 3 setname me", "%6")
	c.expect("client setinfo lib-name go", "+OK")
	c.expect("client info", "name=me ", "resp=3 lib-name=go ")
	c.expect("reset", "+RESET")
	c.expect(askMaster, "-"+errNoAuth)
	c.expect("quit", "+OK")
	c.expectClosed()

	f.change(func() { f.access.Refusal = "DENIED" })
	c = f.dial()
	if got := c.read(); got[0] != "-DENIED" {
		t.Errorf("a refused client got %q", got)
	}
	c.expectClosed()
}

// TestNewPasswordGivesNoRights: a client that has connected before there was a password must send it to cause a failover.
func TestNewPasswordGivesNoRights(t *testing.T) {
	t.Parallel()
	const failover = "sentinel failover mymaster"
	f := start(t)
	f.change(func() { f.access = Access{} })
	c := f.dial()
	c.expect("auth default guess", "+OK")
	f.change(func() { f.access = Access{Password: "sesame", MayFailOver: true} })
	c.expect("ping", "+PONG")
	c.expect(failover, "-"+errNoAuth)
	c.expect("auth sesame", "+OK")
	c.expect(failover, "+OK")
}

// TestLongReplyIsSentInParts: a short command must not make the server hold a long reply for a client that does not read.
func TestLongReplyIsSentInParts(t *testing.T) {
	t.Parallel()
	f := start(t)
	for _, command := range []string{"command docs", "command info"} {
		c := f.dial()
		c.send(command + strings.Repeat(" sentinel", maxArguments-2))
		if n, err := c.conn.Read(make([]byte, 1<<20)); err != nil || n > 2*flushBytes { // a pipe returns one write
			t.Errorf("%s: the first write has %d bytes, %v", command, n, err)
		}
	}
}

func TestLimits(t *testing.T) {
	t.Parallel()
	f := start(t)
	c := f.dial()
	c.expect("info"+strings.Repeat(" x", maxArguments), "-"+errArity("info"))
	c.expect("subscribe "+strings.Repeat("x", maxNameBytes+1), "-"+errNameLength)
	for i := range maxSubscriptions {
		c.expect(fmt.Sprint("subscribe ", i), fmt.Sprint(":", i+1))
	}
	c.expect("psubscribe more", "-"+errSubscriptions)
	c.expect("subscribe 0", fmt.Sprint(":", maxSubscriptions))
	for _, header := range []string{fmt.Sprint("*", maxArguments+1), fmt.Sprint("*1\r\n$", maxArgumentBytes+1)} {
		c = f.dial()
		c.expect(header, "-ERR Protocol error")
		c.expectClosed()
	}
	c = f.dial()
	argument := fmt.Sprintf("$%d\r\n%s\r\n", maxArgumentBytes, strings.Repeat("x", maxArgumentBytes))
	if _, err := io.WriteString(c.conn, "*20\r\n"+strings.Repeat(argument, 19)); !errors.Is(err, io.ErrClosedPipe) {
		t.Errorf("writing a long command: %v, want the end of the connection", err)
	}
}

// TestEveryCommandAnswers calls each command with few and with many arguments, with and without a leader.
func TestEveryCommandAnswers(t *testing.T) {
	t.Parallel()
	f := start(t)
	names := f.dial()
	names.send("command list")
	for _, name := range names.read()[1:] {
		for n := range 12 {
			f.change(func() { f.absent = n%2 == 0 })
			c := f.dial()
			c.do(strings.Replace(name[1:], "|", " ", 1) + strings.Repeat(" mymaster", n/2))
			_ = c.conn.Close()
		}
	}
	names.expect("sentinel monitor other 127.0.0.1 6379 2", "-ERR SENTINEL MONITOR is not supported", "RAFT ADD")
	names.expect("command docs sentinel|failover nothing", "*2|$sentinel|failover|")
}
