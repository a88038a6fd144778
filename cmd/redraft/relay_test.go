package main

import (
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/redraftdb/redraft/server/identity/authority"
)

// relayCase is a group, and a node that has no copy of it.
type relayCase struct {
	*spreadCluster
	origin, home *process
	tag          string // a hash tag of the group, in braces
}

// startRelay starts a spread cluster of five nodes, in which the origin has no copy of the home group of home. The nodes use TLS
// with each other. The other tests of spread clusters have relays without it.
func startRelay(t *testing.T) relayCase {
	ca := authority.New(t)
	cert, key := ca.Issue(authority.Leaf{Name: "node"})
	c := startSpread(t, 5, "--max-item-bytes", strconv.Itoa(maxReplySize),
		"--tls-cluster", "yes", "--tls-cert-file", cert, "--tls-key-file", key, "--tls-ca-cert-file", ca.File)
	r := relayCase{spreadCluster: c, home: c.nodes[4]}
	members := c.home(r.home).members
	r.origin = c.nodes[slices.IndexFunc(c.nodes, func(p *process) bool { return !slices.Contains(members, p.addr) })]
	r.tag = "{" + c.keyAt(r.home, "tag") + "}"
	return r
}

// relayClient is a connection. In the commands that it sends, @ stands for the hash tag, and _ for a space within an argument.
type relayClient struct {
	*client
	t   *testing.T
	tag string
}

func (r relayCase) dial(t *testing.T, p *process) relayClient {
	t.Helper()
	conn, err := p.connect()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.close)
	return relayClient{conn, t, r.tag}
}

// send sends inline commands in one write.
func (c relayClient) send(lines ...string) {
	c.t.Helper()
	_ = c.conn.SetDeadline(time.Now().Add(testTimeout))
	var b strings.Builder
	for _, line := range lines {
		words := strings.Split(strings.ReplaceAll(line, "@", c.tag), " ")
		fmt.Fprintf(&b, "*%d\r\n", len(words))
		for _, w := range words {
			fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), strings.ReplaceAll(w, "_", " "))
		}
	}
	if _, err := io.WriteString(c.conn, b.String()); err != nil {
		c.t.Fatal(err)
	}
}

// reply returns the next reply as text. Of an error it returns the first word, and "closed" if the connection has ended.
func (c relayClient) reply() string {
	_ = c.conn.SetDeadline(time.Now().Add(testTimeout))
	answer, err := c.read(0)
	var refusal replyError
	switch {
	case errors.As(err, &refusal):
		word, _, _ := strings.Cut(string(refusal), " ")
		return word
	case errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET):
		return "closed"
	case err != nil:
		return err.Error()
	}
	return strings.ReplaceAll(fmt.Sprint(answer), c.tag, "@")
}

func (c relayClient) expect(replies ...string) {
	c.t.Helper()
	for _, want := range replies {
		if got := c.reply(); got != want {
			c.t.Fatalf("got %.200q, want %.200q", got, want)
		}
	}
}

// run sends commands at once, and checks their replies. Commands and replies alternate.
func (c relayClient) run(pairs ...string) {
	c.t.Helper()
	var lines, replies []string
	for pair := range slices.Chunk(pairs, 2) {
		lines, replies = append(lines, pair[0]), append(replies, pair[1])
	}
	c.send(lines...)
	c.expect(replies...)
}

func (c relayClient) id() string {
	c.send("CLIENT ID")
	return c.reply()
}

// block sends a command through the origin, and waits until that has so many blocked clients.
func (r relayCase) block(t *testing.T, line string, blocked int) (c relayClient, id string) {
	c = r.dial(t, r.origin)
	id = c.id()
	c.send(line)
	r.origin.awaitInfo("blocked_clients", strconv.Itoa(blocked))
	return c, id
}

// track returns a client of the origin that tracks with options, and the one that gets its invalidations.
func (r relayCase) track(t *testing.T, options string) (c, listener relayClient) {
	c, listener = r.dial(t, r.origin), r.dial(t, r.origin)
	id := listener.id()
	listener.send("SUBSCRIBE x")
	listener.reply()
	c.run("CLIENT TRACKING on REDIRECT "+id+options, "OK")
	return c, listener
}

func invalidated(keys string) string { return "[message __redis__:invalidate " + keys + "]" }

// TestRelay: clients of a node without a copy of a group can do what they can at a member, also when the member fails.
func TestRelay(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	r := startRelay(t)
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"commands", r.commands}, {"large", r.large}, {"transactions", r.transactions}, {"blocking", r.blocking}, {"tracking", r.tracking},
		{"users", r.users}, {"counting", r.counting}, {"slot moves", r.slotMoves},
		{"member hangs", r.memberHangs}, {"member dies", r.memberDies}, {"member stops", r.memberStops},
		{"member is drained", r.memberIsDrained},
	} {
		if !t.Run(part.name, part.run) {
			return
		}
	}
}

func (r relayCase) commands(t *testing.T) {
	c := r.dial(t, r.origin)
	var pairs []string
	for i := range 200 {
		pairs = append(pairs, fmt.Sprintf("SET k%d %d", i, i), "OK")
	}
	for i := range 200 {
		pairs = append(pairs, fmt.Sprintf("GET k%d", i), strconv.Itoa(i))
	}
	c.run(pairs...)
	c.run("RAFT CONSISTENCY session", "OK", "INCR @n", "1", "GET @n", "1", "LPUSH @n x", "WRONGTYPE",
		"WAIT 2 0", "2", "WAITAOF 1 2 0", "[1 2]",
		"EVAL return_redis.call('incr',KEYS[1]) 1 @n", "2", "EVAL return_redis.call('get',KEYS[1]) 1 @n", "2",
		"EVAL return_{err='\\r'} 1 @n", "") // not the marker of a refusal, which would be repeated and end with TRYAGAIN
	c.send("HSET @h f v", "HELLO 3", "HGETALL @h")
	for want := "%1\r\n"; ; {
		if line, err := c.in.ReadString('\n'); err != nil {
			t.Fatalf("no map in RESP3: %v", err)
		} else if line == want {
			break
		}
	}
}

func (r relayCase) large(t *testing.T) {
	random := make([]byte, 400_000)
	_, _ = rand.Read(random) // never fails
	c, value := r.dial(t, r.origin), hex.EncodeToString(random)
	c.run("SET @large "+value, "OK", "GET @large", value, "GET @n", "2", "GET @large", value, "GET @large", value)
	c.run("APPEND @long "+value, "800000", "APPEND @long "+value, "1600000")
	c.send("DUMP @long")
	var size int
	if _, err := fmt.Fscanf(c.in, "$%d\n", &size); err != nil || size <= maxReplySize {
		t.Fatalf("a payload of %d bytes needs no parts: %v", size, err)
	}
	payload := make([]byte, size+2)
	if _, err := io.ReadFull(c.in, payload); err != nil {
		t.Fatal(err)
	}
	if _, err := c.do("RESTORE", r.tag+"copy", "0", string(payload[:size])); err != nil {
		t.Fatal(err)
	}
	c.run("GETRANGE @copy 800000 -1", value)
	for _, p := range []*process{r.origin, r.home} {
		p.must("CONFIG", "SET", "client-output-buffer-limit", "normal 500000 0 0")
		r.dial(t, r.origin).run("GET @large", "closed")
		p.must("CONFIG", "SET", "client-output-buffer-limit", "normal 0 0 0")
	}
}

func (r relayCase) transactions(t *testing.T) {
	c, other := r.dial(t, r.origin), r.dial(t, r.origin)
	c.run("MULTI", "OK", "SET @t 1", "QUEUED", "PING", "QUEUED", "INCR @t", "QUEUED", "EXEC", "[OK PONG 2]")
	c.run("WATCH @t", "OK", "WATCH @u", "OK", "GET @t", "2", "MULTI", "OK", "INCR @t", "QUEUED", "EXEC", "[3]")
	c.run("WATCH @t", "OK", "WATCH @u", "OK", "GET @t", "3")
	other.run("INCR @t", "4")
	c.run("MULTI", "OK", "INCR @t", "QUEUED", "EXEC", "<nil>", "WATCH @t", "OK", "UNWATCH", "OK")
	other.run("INCR @t", "5")
	c.run("MULTI", "OK", "GET @t", "QUEUED", "EXEC", "[5]")
}

func (r relayCase) blocking(t *testing.T) {
	other := r.dial(t, r.origin)
	other.run("BLPOP @list 0.01", "<nil>", "RPUSH @list a", "1", "BLPOP @list 0", "[@list a]")
	first, _ := r.block(t, "BLPOP @list 0", 1)
	second, id := r.block(t, "BLPOP @list 0", 2)
	other.run("RPUSH @list b", "1", "CLIENT UNBLOCK "+id+" ERROR", "1")
	first.expect("[@list b]")
	second.expect("UNBLOCKED")

	reader, id := r.block(t, "XREAD BLOCK 0 STREAMS @stream $", 1)
	other.run("CLIENT UNBLOCK "+id, "1")
	reader.expect("<nil>")
	reader, _ = r.block(t, "XREAD BLOCK 0 STREAMS @stream $", 1)
	other.run("XADD @stream 1-1 f v", "1-1")
	reader.expect("[[@stream [[1-1 [f v]]]]]")

	gone, _ := r.block(t, "BLPOP @list 0", 1)
	before := r.appliedAtHome()
	gone.close()
	eventually(t, "the log to end the waiting", func() error {
		if r.appliedAtHome() == before {
			return errors.New("the group has no new entry")
		}
		return nil
	})
	other.run("RPUSH @list c", "1", "LLEN @list", "1")
}

// appliedAtHome returns the index of the last entry of the group.
func (r relayCase) appliedAtHome() int64 {
	groups, err := r.home.groups()
	if err != nil {
		r.t.Fatal(err)
	}
	return groups[slices.IndexFunc(groups, func(g groupInfo) bool { return g.home == r.home.addr })].applied
}

func (r relayCase) tracking(t *testing.T) {
	other := r.dial(t, r.home)
	c, listener := r.track(t, " OPTIN")
	c.run("GET @a", "<nil>", "CLIENT CACHING yes", "OK", "GET @b", "<nil>")
	other.run("SET @a 1", "OK", "SET @b 1", "OK")
	listener.expect(invalidated("[@b]"))

	c, listener = r.track(t, " BCAST NOLOOP PREFIX p")
	for _, p := range r.nodes { // each change once, whichever nodes have its group
		key := r.keyAt(p, "p")
		c.run("SET "+r.keyAt(p, "pown")+" 1", "OK")
		other.run("SET "+key+" 1", "OK")
		listener.expect(invalidated("[" + key + "]"))
	}
}

func (r relayCase) users(t *testing.T) {
	c := r.dial(t, r.origin)
	r.origin.must("ACL", "SETUSER", "reader", "on", ">secret", "~*", "+get", "+eval")
	c.run("AUTH reader secret", "OK", "GET @n", "2", "SET @n 3", "NOPERM", "EVAL return_redis.call('incr',KEYS[1]) 1 @n", "ERR")
	r.dial(t, r.origin).run("INCR @n", "3")
}

func (r relayCase) counting(t *testing.T) {
	monitors := []relayClient{r.dial(t, r.origin), r.dial(t, r.home)}
	for _, m := range monitors {
		m.run("MONITOR", "OK")
	}
	r.dial(t, r.origin).run("SETRANGE @r 0 x", "1", "STRLEN @r", "1", "STRLEN @h", "WRONGTYPE")
	r.home.must("ECHO", "end")
	if here, there := monitors[0].reply(), monitors[1].reply(); !strings.Contains(here, "SETRANGE") || !strings.Contains(there, "ECHO") {
		t.Errorf("the monitor of the origin got %q, and that of the member %q", here, there)
	}
	here, there := r.origin.must("INFO", "commandstats").(string), r.home.must("INFO", "commandstats").(string)
	if !strings.Contains(here, "setrange:calls=1,") || !strings.Contains(here, "strlen:calls=2,") || strings.Contains(there, "strlen") {
		t.Errorf("the origin has counted\n%s\nand the member\n%s", here, there)
	}
	monitors[1].close()
	r.home.awaitInfo("connected_clients", "1")
	if list := r.home.must("CLIENT", "LIST").(string); strings.Contains(list, "fd=-1") {
		t.Errorf("relayed sessions are listed:\n%s", list)
	}
}

// slotMoves moves the slot to the origin, and back, while clients wait and write.
func (r relayCase) slotMoves(t *testing.T) {
	waiter, _ := r.block(t, "BLPOP @moving 0", 1)
	reader, _ := r.block(t, "XREAD BLOCK 0 STREAMS @stream $", 2)
	c, n := r.dial(t, r.origin), 0
	for _, to := range []*process{r.origin, r.home} {
		r.admin("RAFT", "MOVE", strconv.Itoa(keySlot(r.tag)), "TO", to.addr)
		for limit := time.Now().Add(settleTimeout); r.owner(r.tag).home != to.addr && time.Now().Before(limit); n += 2 {
			c.run("INCR @moves", strconv.Itoa(n+1), "INCR @moves", strconv.Itoa(n+2), "GET @moves", strconv.Itoa(n+2))
		}
		r.settle()
	}
	c.run("RPUSH @moving a", "1", "XADD @stream 2-1 f v", "2-1")
	waiter.expect("[@moving a]")
	reader.expect("[[@stream [[2-1 [f v]]]]]")
}

// memberHangs stops the process of the member. Its connections stay open.
func (r relayCase) memberHangs(t *testing.T) {
	reader, writer, watcher := r.dial(t, r.origin), r.dial(t, r.origin), r.dial(t, r.origin)
	tracker, listener := r.track(t, "")
	_, broadcast := r.track(t, " BCAST PREFIX @")
	waiter, _ := r.block(t, "BLPOP @empty 0", 1)
	watcher.run("WATCH @n", "OK")
	tracker.run("GET @n", "3")
	writer.run("WATCH @w", "OK") // so that it has a stream already
	sendSignal(t, r.home, syscall.SIGSTOP)
	defer sendSignal(t, r.home, syscall.SIGCONT)
	writer.send("INCR @w")
	reader.run("GET @n", "3")
	if got := writer.reply(); got != "UNCERTAIN" && got != "1" { // 1 if this test was so slow that the origin knew
		t.Errorf("a write to a member that hangs: %s", got)
	}
	waiter.expect("closed")
	listener.expect(invalidated("<nil>"))
	watcher.run("MULTI", "OK", "INCR @n", "QUEUED", "EXEC", "<nil>")
	broadcast.expect(invalidated("<nil>"), invalidated("<nil>")) // when the member is lost, and when there is another one
	eventually(t, "a change to be reported by another member", func() error {
		reader.send("SET @again 1")
		if got := reader.reply() + broadcast.reply(); got != "OK"+invalidated("[@again]") {
			return errors.New(got)
		}
		return nil
	})
}

// memberDies: the idle streams to a member that was killed must not make the next write uncertain.
func (r relayCase) memberDies(t *testing.T) {
	r.settle()
	c, listener := r.track(t, "")
	other := r.dial(t, r.origin)
	c.send("CLIENT GETREDIR")
	redirect := "CLIENT TRACKING on REDIRECT " + c.reply()
	r.home.awaitInfo("tracking_clients", "0")
	eventually(t, "the origin to use the member again", func() error {
		c.run("CLIENT TRACKING off", "OK", redirect, "OK", "GET @n", "3")
		if n, err := r.home.infoField("tracking_clients"); n == "0" || err != nil {
			return fmt.Errorf("%s clients track there: %w", n, err)
		}
		return nil
	})
	other.run("INCR @dies", "1")
	r.home.kill()
	listener.expect(invalidated("<nil>"))
	other.run("INCR @dies", "2", "GET @dies", "2")
	r.home.start().ready()
}

// memberIsDrained: clients must not notice that the group loses its slots and its members.
func (r relayCase) memberIsDrained(t *testing.T) {
	r.home.start().ready()
	r.settle()
	c := r.dial(t, r.origin)
	waiter, _ := r.block(t, "BLPOP @drained 0", 1)
	r.admin("RAFT", "DRAIN", r.home.addr)
	for i, limit := 1, time.Now().Add(settleTimeout); r.unsettled() != nil && time.Now().Before(limit); i++ {
		c.run("INCR @drain", strconv.Itoa(i), "GET @drain", strconv.Itoa(i))
	}
	r.settle()
	c.run("RPUSH @drained a", "1")
	waiter.expect("[@drained a]")
}

// memberStops: a client that writes all the time must not notice that the member is shut down.
func (r relayCase) memberStops(t *testing.T) {
	r.settle()
	c := r.dial(t, r.origin)
	c.run("INCR @counter", "1")
	sendSignal(t, r.home, syscall.SIGTERM)
	for i, after := 2, 0; after < 20; i++ {
		if c.run("INCR @counter", strconv.Itoa(i)); len(r.running()) < len(r.nodes) {
			after++
		}
	}
}
