package limits

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	redisclient "github.com/redraftdb/redraft/server/resp/client"
)

// longest is the default of proto-max-bulk-len.
const longest = 512 * mib

func setAndGet(r *run, size int) string {
	return r.dial().send("SET k", argument{size: size}).send("GET k").firstError()
}

func growString(r *run, size int) string {
	return r.dial().send(fmt.Sprint("SETRANGE k ", size-1, " x")).firstError()
}

// longCommand returns a try for a command with long arguments.
func longCommand(line string) func(*run, int) string {
	return func(r *run, size int) string { return r.dial().send(line, pieces("", size, longest)...).firstError() }
}

func inlineCommand(r *run, size int) string {
	c := r.dial()
	_, _ = fmt.Fprintf(c.out, "%-*s\n", size, "PING")
	c.pending++
	return c.firstError()
}

// socketBytes is more than the buffers of two sockets can hold.
const socketBytes = 40 * mib

// unreadPipeline sends commands behind one whose reply fills the sockets.
func unreadPipeline(r *run, size int) string {
	c := r.dial().send("SET k", argument{size: mib}).must().send("MGET" + strings.Repeat(" k", 16))
	for _, key := range pieces("", size, 64*kib) {
		c.send("EXISTS", key)
	}
	return c.firstError()
}

func transaction(r *run, size int) string {
	c := r.dial().send("MULTI")
	for i, value := range pieces("", size, mib) {
		c.send(fmt.Sprint("SET ", i), value)
	}
	return c.send("EXEC").firstError()
}

// relayedCommand sends a read, because four nodes on one machine would hold five copies of a write.
func relayedCommand(r *run, size int) string {
	cluster := r.StartSpread(4, r.flags...)
	origin := cluster.Nodes[0]
	group := cluster.Find("elsewhere", func(g harness.Group) bool { return !slices.Contains(g.Members, origin.Addr) && g.Number > 0 })
	tag := "{" + cluster.KeyIn(group, "tag") + "}"
	r.nodes = cluster.Nodes
	r.began = time.Now()
	return dial(origin).send("EXISTS", pieces(tag, size, longest)...).firstError()
}

func longReply(r *run, size int) string {
	c := r.dial().send("SET k", argument{size: mib}).send("SET rest", argument{size: size % mib}).must()
	return c.send("MGET rest" + strings.Repeat(" k", size/mib)).firstError()
}

func longMessage(r *run, size int) string {
	subscriber := r.dial().send("SUBSCRIBE c").must()
	r.dial().send("PUBLISH c", argument{size: size}).must()
	return subscriber.read()
}

func manyClients(r *run, n int) string {
	first, err := r.node().Connect()
	if err != nil {
		r.Fatal(err)
	}
	defer first.Close()
	dropOthers(r, first)
	defer dropOthers(r, first) // makes room for the checks that follow
	for range n - 2 {
		r.dial().send("PING").must()
	}
	return r.dial().send("PING").firstError()
}

// dropOthers disconnects all clients but c, and waits until the node no longer counts them.
func dropOthers(r *run, c *redisclient.Conn) {
	if _, err := c.Do("CLIENT", "KILL", "TYPE", "normal"); err != nil {
		r.Fatal(err)
	}
	redistest.Eventually(r, "the other clients to be gone", func() error {
		info, err := c.Do("INFO", "clients")
		if err != nil || !strings.Contains(fmt.Sprint(info), "connected_clients:1\r\n") {
			return fmt.Errorf("INFO returned %v, %v", info, err)
		}
		return nil
	})
}

func awaitKeys(r *run, n int) string {
	keys := make([]argument, n)
	for i := range keys {
		keys[i].text = strconv.Itoa(i)
	}
	return r.dial().send("BLPOP", append(keys, argument{text: "0.01"})...).firstError()
}

func awaitLongKey(r *run, size int) string {
	return r.dial().send("BLPOP", argument{size: size}, argument{text: "0.01"}).firstError()
}

func lastDatabase(r *run, n int) string {
	return r.dial().send(fmt.Sprint("SELECT ", n-1)).firstError()
}

// work sends a transaction that writes, and reads 64 bytes for each unit.
func work(r *run, units int) string {
	c := r.dial().send("SET k", argument{size: mib}).send("MULTI").send("INCR n")
	for range units / (mib / 64) {
		c.send("BITCOUNT k")
	}
	return c.send("EXEC").firstError()
}

func draw(r *run, n int) string {
	c := r.dial().send("SADD s x").send("HSET h x 1").send("ZADD z 1 x").must()
	var texts []string
	for _, line := range []string{"SRANDMEMBER s ", "HRANDFIELD h ", "ZRANDMEMBER z "} {
		texts = append(texts, c.send(fmt.Sprint(line, -n)).firstError())
	}
	return strings.Join(slices.Compact(texts), " / ")
}

func sortWithPatterns(r *run, n int) string {
	const patterns = 1024
	c := r.dial().send("RPUSH l" + strings.Repeat(" 1", (n+patterns-1)/patterns))
	return c.send("SORT_RO l" + strings.Repeat(" GET #", patterns)).firstError()
}

// script returns a try for a script that writes, and has the size in the variable n.
func script(source string) func(*run, int) string {
	return func(r *run, n int) string {
		text := fmt.Sprint("redis.call('incr', 'n') local n = ", n, " ", source)
		return r.dial().send("EVAL", argument{text: text}, argument{text: "0"}).firstError()
	}
}

// load returns a try that loads sources of at most each bytes. format makes their texts from a number.
func load(line, format string, each int) func(*run, int) string {
	return func(r *run, size int) string {
		c := r.dial()
		for i, source := range pieces("", size, each) {
			c.send(line, argument{fmt.Sprintf(format, i), source.size})
		}
		return c.firstError()
	}
}

// evalMany runs n scripts, and then the first one by its digest.
func evalMany(r *run, n int) string {
	c := r.dial().send("MULTI").send("INCR n")
	for i := range n {
		c.send("EVAL", argument{text: fmt.Sprint("return ", i+1)}, argument{text: "0"})
	}
	return c.send("EXEC").send("EVALSHA e0e1f9fabfc9d4800c877a703b823ac0578ff8db 0").firstError()
}

func streamEntry(r *run, size int) string {
	return r.dial().send("XADD s *", pieces("", size, size/4+1)...).firstError()
}

func nestedSource(r *run, n int) string {
	return r.dial().send("SCRIPT LOAD", argument{text: "return " + strings.Repeat("(", n) + "1" + strings.Repeat(")", n)}).firstError()
}
