package fsm

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/reply"
)

// follow runs a blocking XREAD on this machine. woken counts the replies.
func (l *testLog) follow(out reply.Sink, words ...string) (t *Tail, woken *int) {
	l.t.Helper()
	args := bytesOf(words)
	spec, _ := l.m.table.Lookup(args)
	woken = new(int)
	t = &Tail{Call: Call{Spec: spec, DB: l.db, Args: args, Out: out}, Wake: func() { *woken++ }}
	if _, waits := l.m.Follow(t, 0, 1); !waits {
		*woken++
	}
	return t, woken
}

// TestStreamWaiters lets a consumer and a reader wait for two streams, on a machine and on redis-server, and runs
// commands on these streams. Both clients must get the same reply as in Redis, or none.
func TestStreamWaiters(t *testing.T) {
	t.Parallel()
	socket := startRedis(t, t.TempDir())
	writer := dialRedis(t, socket)
	for _, lines := range [][]string{
		{"XADD s 9-1 a b"},
		{"XADD t 9-1 a b", "XADD s 9-1 a b"},
		{"DEL s"},
		{"SET s 1"},
		{"RENAME s t"},
		{"RPUSH l 1", "RENAME l s"},
		{"FLUSHALL"},
		{"FLUSHDB"},
		{"SWAPDB 0 1"},
		{"XGROUP DESTROY s g"},
		{"XGROUP SETID s g 0"},
		{"XDEL s 1-1"},
		{"XTRIM s MAXLEN 0"},
		{"UNLINK s"},
		{"MOVE s 1"},
		{"COPY other s REPLACE"},
		{"PEXPIREAT s 1"},
		{"MULTI", "DEL s", "XADD s 8-1 a b", "EXEC"},
		{"MULTI", "DEL s", "XGROUP CREATE s g $ MKSTREAM", "XADD s 8-1 a b", "EXEC"},
		{"MULTI", "DEL s", "SET s 1", "EXEC"},
		{"MULTI", "XADD s 9-1 a b", "XADD t 9-1 c d", "EXEC"},
		{"MULTI", "XADD t 9-1 c d", "XADD s 9-1 a b", "XADD s 9-2 a b", "EXEC"},
	} {
		l := newLog(t)
		writer.ask("FLUSHALL")
		for _, line := range []string{"XADD s 1-1 x y", "XGROUP CREATE s g $", "XGROUP CREATE t g $ MKSTREAM", "XADD other 5-1 p q"} {
			l.line(line)
			writer.ask(commandWords(line)...)
		}
		group, plain := dialRedis(t, socket), dialRedis(t, socket)
		groupID, plainID := clientID(group), clientID(plain)
		groupWords := commandWords("XREADGROUP GROUP g c BLOCK 0 STREAMS t s > >")
		plainWords := commandWords("XREAD BLOCK 0 STREAMS t s $ $")
		consumer := l.client(1)
		consumer.ask(groupWords...)
		var ours reply.Recorder
		_, woken := l.follow(&ours, plainWords...)
		for _, c := range []*redisClient{group, plain} {
			blocked := countBlocked(writer)
			c.queue(map[*redisClient][]string{group: groupWords, plain: plainWords}[c]...)
			c.send()
			if !waitForMoreBlocked(writer, blocked) {
				t.Fatalf("%q: a client is not blocked in Redis", lines)
			}
		}
		runBoth(l, writer, lines)
		for _, w := range []struct {
			name     string
			answered bool
			ours     string
			theirs   *redisClient
			id       string
		}{
			{"consumer", consumer.woken > 0, consumer.out.String(), group, groupID},
			{"reader", *woken > 0, ours.String(), plain, plainID},
		} {
			if !w.answered { // then redis-server must not reply before the client is unblocked
				writer.ask("CLIENT", "UNBLOCK", w.id)
				w.ours = "*_\n"
			}
			var out reply.Recorder
			_ = w.theirs.conn.SetReadDeadline(time.Now().Add(20 * time.Second))
			w.theirs.receive(&out)
			if got := out.String(); got != w.ours {
				t.Errorf("%q: %s: got\n%sRedis replies\n%s", lines, w.name, w.ours, got)
			}
		}
		l.check()
	}
}

// clientID returns the ID of a connection.
func clientID(c *redisClient) string { return strings.Trim(c.ask("CLIENT", "ID"), ":\n") }

// runBoth runs commands on both sides. Those between MULTI and EXEC are a transaction.
func runBoth(l *testLog, c *redisClient, lines []string) {
	var items [][]byte
	for _, line := range lines {
		c.ask(commandWords(line)...)
		switch {
		case line == "EXEC":
			l.apply(nil, Transaction(nil, nil, items))
		case lines[0] == "MULTI" && line != "MULTI":
			items = append(items, l.itemOf(commandWords(line)...))
		case line != "MULTI":
			l.line(line)
		}
	}
}

// commandWords returns the words of a command.
func commandWords(line string) []string {
	var words []string
	for _, w := range bytes.Fields([]byte(line)) {
		words = append(words, string(w))
	}
	return words
}

// TestTailAcrossARestore restores a snapshot that contains what a client waits for. The client must get one reply.
// A client that has left must get none.
func TestTailAcrossARestore(t *testing.T) {
	t.Parallel()
	l, ahead := newLog(t), newLog(t)
	ahead.ask("XADD", "s", "1-1", "a", "b")
	if err := l.m.Restore(bytes.NewReader(ahead.image())); err != nil {
		t.Fatal(err)
	}
	var out, left reply.Recorder
	_, woken := l.follow(&out, "XREAD", "BLOCK", "0", "STREAMS", "none", "s", "$", "$")
	gone, _ := l.follow(&left, "XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	if l.m.Unfollow(gone) {
		t.Error("Unfollow returned true, although there was no reply")
	}
	ahead.ask("XADD", "s", "1-2", "c", "d")
	if err := l.m.Restore(bytes.NewReader(ahead.image())); err != nil {
		t.Fatal(err)
	}
	if want := "*1\n  *2\n    \"s\"\n    *1\n      *2\n        \"1-2\"\n        *2\n          \"c\"\n          \"d\"\n"; out.String() != want || *woken != 1 {
		t.Errorf("got %d replies, want one; got %s, want %s", *woken, out.String(), want)
	}
	if left.String() != "" || len(l.m.tails.all)+len(l.m.tails.byKey) != 0 {
		t.Error("a client got a reply after it had left, or is still registered")
	}
}

// TestStreamWaiterExpires checks that a blocked XREADGROUP ends when its stream expires, although no command runs.
func TestStreamWaiterExpires(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.ask("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
	l.ask("PEXPIRE", "s", "10")
	c := l.client(1)
	c.ask("XREADGROUP", "GROUP", "g", "c", "BLOCK", "100", "STREAMS", "s", ">")
	l.stamp += 10
	l.reload()
	l.apply(nil)
	c.want("-" + errStreamGone + "\n")
}

// reload lets the machine restore its own snapshot.
func (l *testLog) reload() {
	l.t.Helper()
	image := l.image()
	if err := l.m.Restore(bytes.NewReader(image)); err != nil {
		l.t.Fatal(err)
	}
	if !slices.Equal(image, l.image()) {
		l.t.Fatal("the restored machine writes another snapshot")
	}
}

// TestTailsShareALimit checks that all readers that an entry serves share one work limit. Readers above the limit
// get an error, and the next entry has a new limit.
func TestTailsShareALimit(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	for i := range 100 {
		l.ask("XADD", "s", "1-"+strconv.Itoa(i+1), "a", "b")
	}
	l.follow(reply.Discard, "XREAD", "BLOCK", "0", "STREAMS", "first", "0")
	l.ask("RENAME", "s", "first")
	one := l.m.state.readWork() - l.m.tails.budget
	l.m.state.parameters.luaSteps, l.m.state.parameters.commandWork = 0, 3*one+one/2
	const readers = 10
	outs := make([]reply.Recorder, readers)
	for i := range outs {
		l.follow(&outs[i], "XREAD", "BLOCK", "0", "STREAMS", "other", "0")
	}
	l.ask("RENAME", "first", "other")
	served := 0
	for i := range outs {
		switch out := outs[i].String(); {
		case out == "":
			t.Error("a reader has no reply")
		case !isTooMuchWork(out):
			served++
		}
	}
	if served == 0 || served > 3 {
		t.Errorf("%d of %d readers were served, want 1 to 3, because the work limit is enough for 3", served, readers)
	}
	var late reply.Recorder
	l.follow(&late, "XREAD", "BLOCK", "0", "STREAMS", "other", "$")
	l.ask("XADD", "other", "2-1", "a", "b")
	if !strings.Contains(late.String(), "2-1") {
		t.Errorf("next entry: got %q, want the entry 2-1", late.String())
	}
}

// TestLargeTailTakesItsTurn checks that a blocking XREAD that finds much data runs only when no other large read
// runs. An entry waits for one of these at most.
func TestLargeTailTakesItsTurn(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	for range 2000 {
		l.ask("XADD", "s", "*", "a", "b")
	}
	words := []string{"XREAD", "BLOCK", "0", "STREAMS"}
	const times = 100
	for range times {
		words = append(words, "s")
	}
	for range times {
		words = append(words, "0")
	}
	var out reply.Recorder
	place := l.m.large.Wait()
	done := make(chan struct{})
	go func() {
		defer close(done)
		l.follow(&out, words...)
	}()
	select {
	case <-done:
		t.Error("the command did not wait for the other large read")
	case <-time.After(500 * time.Millisecond):
	}
	l.ask("SET", "a", "1")
	place.Release()
	<-done
	if !strings.HasPrefix(out.String(), "*100\n") {
		t.Errorf("got %.200q, want a reply for 100 streams", out.String())
	}
}

// TestManyTouchedKeys changes and swaps databases while clients wait for very many keys. The time must grow with
// their number, and not with its square.
func TestManyTouchedKeys(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	const many = 100_000
	keys := make([]string, many)
	set := []string{"MSET"}
	for i := range keys {
		keys[i] = fmt.Sprintf("key:%08d", i)
		set = append(set, keys[i], "1")
	}
	l := newLog(t)
	var pushes [][]byte
	for _, key := range keys {
		pushes = append(pushes, item("RPUSH", key, "a"))
	}
	l.apply(nil, pushes...)
	l.db = 1
	c := l.client(1)
	c.ask(slices.Concat([]string{"BLPOP"}, keys, []string{"0"})...)
	l.follow(reply.Discard, slices.Concat([]string{"XREAD", "BLOCK", "0", "STREAMS"}, keys, slices.Repeat([]string{"0"}, many))...)
	for _, words := range [][]string{{"SWAPDB", "0", "1"}, set} {
		began := threadTime()
		l.ask(words...)
		if took := time.Duration(threadTime() - began); took > 3*time.Second {
			t.Errorf("%s with %d keys for which clients wait: took %v, want at most 3s", words[0], many, took)
		}
	}
	c.want("*2\n  \"" + keys[0] + "\"\n  \"a\"\n")
}

// TestManySwapsWithReaders swaps databases many times in a script while a client waits for many streams. The
// machine must visit the keys of the client once for the whole command, and not for each swap.
func TestManySwapsWithReaders(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	l := newLog(t)
	keys := make([]string, 20_000)
	for i := range keys {
		keys[i] = fmt.Sprint("s", i)
	}
	l.follow(reply.Discard, slices.Concat([]string{"XREAD", "BLOCK", "0", "STREAMS"}, keys, slices.Repeat([]string{"0"}, len(keys)))...)
	began := threadTime()
	l.ask("EVAL", "for i = 1, 20000 do redis.call('swapdb', 0, 1) end", "0")
	if took := time.Duration(threadTime() - began); took > 5*time.Second { // otherwise it would take at least half a minute
		t.Errorf("20,000 swaps took %v, want at most 5s", took)
	}
}

// TestReaderAfterSwap lets a client wait for a stream after databases were swapped. The next swap must serve it.
func TestReaderAfterSwap(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.ask("XADD", "s", "1-1", "a", "b")
	l.ask("SWAPDB", "0", "1")
	var out reply.Recorder
	l.follow(&out, "XREAD", "BLOCK", "0", "STREAMS", "s", "0")
	l.ask("SWAPDB", "0", "1")
	if out.String() == "" {
		t.Error("the stream exists in the client's database, but there is no reply")
	}
}
