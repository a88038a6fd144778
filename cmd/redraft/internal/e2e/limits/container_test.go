package limits

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
)

// A containerCase is a load that would take a node past the limit of its container, unless the node streams it or refuses it.
type containerCase struct {
	what     string
	limitMiB int
	feed     bool                   // the change feed is on
	try      func(c *client) string // returns the first error, or ""
	refusal  string                 // matches that error; empty if there must be none
}

const (
	outOfMemory = `^-OOM`
	keyTooLarge = `^-OOM the next change, of the key "k"`
	discarded   = `^-EXECABORT Transaction discarded because of: `
)

var containerCases = []containerCase{
	{what: "RENAME of a Bloom filter", limitMiB: 200, feed: true, try: renameFilter},
	{what: "a transaction that grows an index", limitMiB: 80, try: growIndex, refusal: discarded + "OOM"},
	{what: "definitions of indexes", limitMiB: 100, try: defineIndexes, refusal: outOfMemory},
	{what: "a JSON path with many matches", limitMiB: 200, try: matchNestedJSON, refusal: discarded + "(OOM|the reply)"},
	{what: "replies that are kept for tokens", limitMiB: 150, try: keepReplies, refusal: outOfMemory},
	{what: "stalled consumers", limitMiB: 150, feed: true, try: stallConsumers},

	{what: "SPOP of long members", limitMiB: 200, feed: true, try: popMembers(60, mib, 55)},
	{what: "SPOP of many members", limitMiB: 200, feed: true, try: popMembers(40_000, kib, 38_000)},
	{what: "SPOP of too many members", limitMiB: 200, feed: true, try: popMembers(100_000, kib, 95_000), refusal: outOfMemory},
	{what: "LMOVE of a long element", limitMiB: 200, feed: true, try: moveElement(18*mib, 0)},
	{what: "LMOVE without room", limitMiB: 200, feed: true, try: moveElement(25*mib, 100), refusal: outOfMemory},
	{what: "SMOVE of a long member", limitMiB: 200, feed: true, try: moveMember},
	{what: "XREADGROUP of many entries", limitMiB: 100, feed: true, try: readGroup},

	{what: "a request larger than the container", limitMiB: 100, try: sendLong("SET k", 150), refusal: outOfMemory},
	{what: "a request that fits only once", limitMiB: 100, try: sendLong("SET k", 55), refusal: outOfMemory},
	{what: "a long argument of a script", limitMiB: 100, try: sendLong("EVAL return 0", 55), refusal: outOfMemory},
	{what: "many unfinished requests", limitMiB: 100, try: stallRequests},
	{what: "a long transaction", limitMiB: 100, try: queueWrites, refusal: outOfMemory},
	{what: "many unread replies", limitMiB: 100, try: stallReplies},
	{what: "many stalled subscribers", limitMiB: 100, try: stallSubscribers},
	{what: "a reply larger than the container", limitMiB: 100, try: readRepeatedly, refusal: `^-UNCERTAIN the replies need more memory`},
	{what: "SORT of a long list", limitMiB: 100, try: sortList, refusal: outOfMemory},
	{what: "a sparse string larger than the container", limitMiB: 200, try: extendSparseString, refusal: outOfMemory},
	{what: "a script that only reads", limitMiB: 100, try: fillTable, refusal: outOfMemory},

	{what: "a copy of a long string", limitMiB: 200, feed: true, try: copyFilled("APPEND k", mib, 45)},
	{what: "a copy of a long list", limitMiB: 200, feed: true, try: copyFilled("RPUSH k", kib, 45)},
	{what: "a copy that never fits", limitMiB: 200, feed: true, try: copyFilled("RPUSH k", kib, 100), refusal: keyTooLarge},
	{what: "a copy of a sparse string", limitMiB: 200, feed: true, try: copySparseString, refusal: keyTooLarge},
	{what: "a change that never fits", limitMiB: 200, feed: true, try: printRenamedFilter, refusal: `of the key "b", needs .* with --match`},
}

// TestContainer runs each case at a node whose memory the kernel limits. The node must survive the case, and the replay of its log.
func TestContainer(t *testing.T) { harness.Alone(t, testContainer) }

func testContainer(t *harness.T) {
	t.NeedsRealTime("a cgroup")
	if !harness.Nightly() {
		t.Skip("`make nightly` runs this test")
	}
	if harness.RaceDetector {
		t.Skip("skipped with the race detector, which needs memory of its own")
	}
	for _, c := range containerCases {
		t.Run(c.what, c.test)
	}
}

func (c containerCase) test(t *harness.T) {
	container := harness.NewContainer(t, c.limitMiB*mib)
	defer func() {
		if container.Kills() > 0 {
			t.Error("the kernel has killed the node for lack of memory")
		}
	}()
	node := t.NewNode("node", "--dir", dirOnDisk(t), "--request-timeout", "60000")
	if c.feed {
		node.Args = append(node.Args, "--changes-keep-bytes", "1gb")
	}
	node.On = container
	node.Start().Ready()
	if limit := node.Figure("memory", "cgroup_memory_limit"); limit != int64(c.limitMiB*mib) {
		t.Fatalf("the node sees a limit of %d bytes", limit)
	}

	got := c.try(dial(node))
	if (got == "") != (c.refusal == "") || !regexp.MustCompile(c.refusal).MatchString(got) {
		t.Errorf("got %q, want %q", got, c.refusal)
	}
	keys := node.Must("DBSIZE")
	peak, _ := usageOf(node)

	node.Kill()
	node.Start().Ready()
	if after := node.Must("DBSIZE"); after != keys {
		t.Errorf("the node had %v keys, and has %v after a restart", keys, after)
	}
	replayPeak, _ := usageOf(node)
	t.Logf("highest RSS: %d MiB, and %d MiB after a restart; %s", peak, replayPeak, got)
}

// dirOnDisk returns a data directory in the repository. The temporary directory may be a tmpfs, whose files would count as the node's memory.
func dirOnDisk(t *harness.T) string {
	dir, err := os.MkdirTemp(filepath.Dir(t.Program()), "data-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

// repeat sends n commands, each after the reply to the last one, and returns the first error. In line, # stands for the command's number.
func (c *client) repeat(n int, line string, more ...argument) string {
	for i := range n {
		if text := c.send(strings.ReplaceAll(line, "#", strconv.Itoa(i)), more...).firstError(); text != "" {
			return text
		}
	}
	return ""
}

// mustRepeat is like repeat, for commands that must succeed. It waits while garbage makes the node refuse them.
func (c *client) mustRepeat(n int, line string, more ...argument) {
	for i := range n {
		c.insist(strings.ReplaceAll(line, "#", strconv.Itoa(i)), more...)
	}
}

func (c *client) insist(line string, more ...argument) {
	redistest.Eventually(c.node.T, line+" to succeed", func() error {
		if text := c.send(line, more...).firstError(); text != "" {
			return errors.New(text)
		}
		return nil
	})
}

// collect makes the node forget the garbage of earlier commands, so that it knows how much room it has.
func (c *client) collect() *client { return c.send("MEMORY PURGE").must() }

func renameFilter(c *client) string {
	c.insist("BF.RESERVE a 0.01 60000000") // 78 MB
	c.insist("BF.MADD a", numbered(6000, 0)...)
	return c.send("RENAME a b").firstError()
}

// numbered returns n different arguments of a size.
func numbered(n, size int) (args []argument) {
	for i := range n {
		args = append(args, argument{strconv.Itoa(i), size})
	}
	return args
}

func growIndex(c *client) string {
	c.send("FT.CREATE logs SCHEMA ids TEXT NOSTEM").send("MULTI")
	for key := range 80 {
		var words strings.Builder
		for i := range 12_000 {
			fmt.Fprintf(&words, "%dr%d ", key, i)
		}
		c.send(fmt.Sprintf("HSET log:%d ids", key), argument{text: words.String()})
	}
	return c.send("EXEC").firstError()
}

func defineIndexes(c *client) string {
	definition := append(numbered(100, 4000), argument{text: "SCHEMA"}, argument{text: "f"}, argument{text: "TAG"})
	return c.repeat(1000, "FT.CREATE i# PREFIX 100", definition...)
}

func matchNestedJSON(c *client) string {
	const depth = 120
	document := strings.Repeat(`{"a":`, depth) + `"` + strings.Repeat("x", 5_000_000) + `"` + strings.Repeat("}", depth)
	c.insist("JSON.SET doc $", argument{text: document})
	return c.send("MULTI").send("INCR views").send("JSON.GET doc $..*").send("EXEC").firstError()
}

func keepReplies(c *client) string {
	c.insist("SET page", argument{size: 1_000_000})
	return c.repeat(300, "RAFT ONCE t# GETEX page EX 1000")
}

// cursor returns the cursor for the end of the feed.
func (c *client) cursor() string { return c.node.Must("RAFT", "CHANGES", "NOW").([]any)[0].(string) }

func stallConsumers(c *client) string {
	cursor := c.cursor()
	c.mustRepeat(100, "SET k", argument{size: 100 * kib})
	for range 40 {
		consumer := dial(c.node).send("RAFT CHANGES " + cursor)
		if err := consumer.out.Flush(); err != nil {
			return err.Error()
		}
		if _, err := consumer.in.Peek(1); err != nil { // the reply is complete, and the rest of it stays unread
			return err.Error()
		}
	}
	return c.send("PING").firstError()
}

func popMembers(members, size, popped int) func(*client) string {
	return func(c *client) string {
		all := numbered(members, size)
		for perCommand := max(1, 500*kib/size); len(all) > 0; all = all[min(len(all), perCommand):] {
			c.insist("SADD k", all[:min(len(all), perCommand)]...)
		}
		return c.collect().send("SPOP k " + strconv.Itoa(popped)).firstError()
	}
}

func moveElement(size, otherMiB int) func(*client) string {
	return func(c *client) string {
		c.insist("RPUSH a", argument{size: size}, argument{text: "short"})
		c.mustRepeat(2*otherMiB, "SET other#", argument{size: mib / 2})
		return c.collect().send("LMOVE a b LEFT LEFT").firstError()
	}
}

// moveMember adds its member while the feed is off. Otherwise SADD would need four times the size, which is about all the room there is.
func moveMember(c *client) string {
	member := argument{size: 30 * mib}
	c.insist("CONFIG SET changes-keep-bytes 0")
	c.insist("SADD a short", member)
	c.insist("CONFIG SET changes-keep-bytes 1gb")
	return c.collect().send("SMOVE a b", member).firstError()
}

func sendLong(command string, sizeMiB int) func(*client) string {
	return func(c *client) string { return c.send(command, argument{size: sizeMiB * mib}).firstError() }
}

func stallRequests(c *client) string {
	for range 40 {
		stalled := dial(c.node)
		_, _ = fmt.Fprintf(stalled.out, "*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$%d\r\n%s", 6*mib, make([]byte, 5*mib)) // the node may hang up
		_ = stalled.out.Flush()
	}
	return c.send("PING").firstError()
}

func queueWrites(c *client) string {
	c.send("MULTI")
	for range 15_000 {
		c.send("SET k", argument{size: 10 * kib})
	}
	return c.firstError()
}

func stallReplies(c *client) string {
	c.insist("SET k", argument{size: 10 * mib})
	for range 40 {
		stalled := dial(c.node).send("GET k")
		if err := stalled.out.Flush(); err != nil {
			return err.Error()
		}
		if _, err := stalled.in.Peek(1); err != nil {
			return err.Error()
		}
	}
	return c.send("PING").firstError()
}

func stallSubscribers(c *client) string {
	for range 40 {
		dial(c.node).send("SUBSCRIBE news").must()
	}
	for range 4000 {
		c.send("PUBLISH news", argument{size: 2 * kib})
	}
	return c.firstError()
}

func readRepeatedly(c *client) string {
	c.insist("SET k", argument{size: mib})
	return c.send("MGET" + strings.Repeat(" k", 200)).firstError()
}

func sortList(c *client) string {
	c.mustRepeat(150, "RPUSH k", numbered(10_000, 0)...)
	return c.send("SORT k LIMIT 0 1").firstError()
}

func fillTable(c *client) string {
	const script = "local t = {} for i = 1, 200 do t[i] = string.rep('x', 1000000) .. i end"
	return c.send("EVAL", argument{text: script}, argument{text: "0"}).firstError()
}

// readGroup sends a command for each entry to the feed, with the long name of the consumer.
func readGroup(c *client) string {
	c.send("XGROUP CREATE k g 0 MKSTREAM")
	for range 3000 {
		c.send("XADD k * f v")
	}
	c.must()
	return c.send("XREADGROUP GROUP g " + strings.Repeat("c", 20*kib) + " STREAMS k >").firstError()
}

// copyFilled fills a key by repeating a command with arguments of up to each bytes, and copies it.
func copyFilled(command string, each, sizeMiB int) func(*client) string {
	return func(c *client) string {
		c.mustRepeat(4*sizeMiB, command, pieces("", mib/4, each)...)
		return c.copyKeys()
	}
}

// extendSparseString asks for memory that the node does not need at once, but would need to load the key.
func extendSparseString(c *client) string {
	for size := 20; size <= 300; size += 20 {
		if text := c.send(fmt.Sprintf("SETRANGE k %d x", size*mib)).firstError(); text != "" {
			return text
		}
	}
	return ""
}

func copySparseString(c *client) string {
	for size := 20; size <= 140; size += 20 {
		c.insist(fmt.Sprintf("SETRANGE k %d x", size*mib))
	}
	return c.copyKeys()
}

// copyKeys asks for the first page of a copy, and retries as a consumer would.
func (c *client) copyKeys() (text string) {
	for deadline := time.Now().Add(redistest.Timeout); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		text = c.send("RAFT CHANGES COPY").firstError()
		if !strings.HasPrefix(text, "-TRYAGAIN") {
			break
		}
	}
	return text
}

func printRenamedFilter(c *client) string {
	cursor := c.cursor()
	t := c.node.T
	if text := renameFilter(c); text != "" {
		return text
	}
	args := []string{"changes", "-p", c.node.Port(), "--cursor", cursor, "--until-current", "--timeout", "5s"}
	t.MustRun(append(args, "--match", "a")...)
	_, notes, status := t.Redraft(args...)
	if status != 1 {
		return "the exit status is " + strconv.Itoa(status)
	}
	return notes
}
