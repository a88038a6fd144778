package waiting_test

import (
	"bytes"
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/components/waiting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
)

const errStreamGone = "UNBLOCKED the stream key no longer exists"

// TestStreamWaiters lets a consumer and a reader wait for two streams, on a machine and on redis-server, and runs
// commands on these streams. Both clients must get the same reply as in Redis, or none.
func TestStreamWaiters(t *testing.T) {
	t.Parallel()
	socket := machinetest.StartRedis(t, t.TempDir())
	writer := machinetest.DialRedis(t, socket)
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
		l := machinetest.NewLog(t)
		writer.Ask("FLUSHALL")
		for _, line := range []string{"XADD s 1-1 x y", "XGROUP CREATE s g $", "XGROUP CREATE t g $ MKSTREAM", "XADD other 5-1 p q"} {
			l.RunLine(line)
			writer.Ask(machinetest.CommandWords(line)...)
		}
		group, plain := machinetest.DialRedis(t, socket), machinetest.DialRedis(t, socket)
		groupID, plainID := clientID(group), clientID(plain)
		groupWords := machinetest.CommandWords("XREADGROUP GROUP g c BLOCK 0 STREAMS t s > >")
		plainWords := machinetest.CommandWords("XREAD BLOCK 0 STREAMS t s $ $")
		consumer := l.NewClient(1)
		consumer.Ask(groupWords...)
		var ours reply.Recorder
		_, woken := l.Follow(&ours, plainWords...)
		for _, c := range []*machinetest.RedisClient{group, plain} {
			blocked := countBlocked(writer)
			c.Queue(map[*machinetest.RedisClient][]string{group: groupWords, plain: plainWords}[c]...)
			c.Send()
			if !waitForMoreBlocked(writer, blocked) {
				t.Fatalf("%q: a client is not blocked in Redis", lines)
			}
		}
		runBoth(l, writer, lines)
		for _, w := range []struct {
			name     string
			answered bool
			ours     string
			theirs   *machinetest.RedisClient
			id       string
		}{
			{"consumer", consumer.Woken > 0, consumer.Out.String(), group, groupID},
			{"reader", *woken > 0, ours.String(), plain, plainID},
		} {
			if !w.answered { // then redis-server must not reply before the client is unblocked
				writer.Ask("CLIENT", "UNBLOCK", w.id)
				w.ours = "*_\n"
			}
			var out reply.Recorder
			_ = w.theirs.Conn.SetReadDeadline(time.Now().Add(20 * time.Second))
			w.theirs.Receive(&out)
			if got := out.String(); got != w.ours {
				t.Errorf("%q: %s: got\n%sRedis replies\n%s", lines, w.name, w.ours, got)
			}
		}
		l.Check()
	}
}

// clientID returns the ID of a connection.
func clientID(c *machinetest.RedisClient) string { return strings.Trim(c.Ask("CLIENT", "ID"), ":\n") }

// runBoth runs commands on both sides. Those between MULTI and EXEC are a transaction.
func runBoth(l *machinetest.Log, c *machinetest.RedisClient, lines []string) {
	var items [][]byte
	for _, line := range lines {
		c.Ask(machinetest.CommandWords(line)...)
		switch {
		case line == "EXEC":
			l.Apply(nil, fsm.Transaction(nil, nil, items))
		case lines[0] == "MULTI" && line != "MULTI":
			items = append(items, l.ItemOf(machinetest.CommandWords(line)...))
		case line != "MULTI":
			l.RunLine(line)
		}
	}
}

// TestTailAcrossARestore restores a snapshot that contains what a client waits for. The client must get one reply.
// A client that has left must get none.
func TestTailAcrossARestore(t *testing.T) {
	t.Parallel()
	l, ahead := machinetest.NewLog(t), machinetest.NewLog(t)
	ahead.Ask("XADD", "s", "1-1", "a", "b")
	if err := l.M.Restore(bytes.NewReader(ahead.Image())); err != nil {
		t.Fatal(err)
	}
	var out, left reply.Recorder
	_, woken := l.Follow(&out, "XREAD", "BLOCK", "0", "STREAMS", "none", "s", "$", "$")
	gone, _ := l.Follow(&left, "XREAD", "BLOCK", "0", "STREAMS", "s", "$")
	if l.M.Unfollow(gone) {
		t.Error("Unfollow returned true, although there was no reply")
	}
	ahead.Ask("XADD", "s", "1-2", "c", "d")
	if err := l.M.Restore(bytes.NewReader(ahead.Image())); err != nil {
		t.Fatal(err)
	}
	if want := "*1\n  *2\n    \"s\"\n    *1\n      *2\n        \"1-2\"\n        *2\n          \"c\"\n          \"d\"\n"; out.String() != want || *woken != 1 {
		t.Errorf("got %d replies, want one; got %s, want %s", *woken, out.String(), want)
	}
	if left.String() != "" || waiting.Of(l.Core()).HasTails() {
		t.Error("a client got a reply after it had left, or is still registered")
	}
}

// TestStreamWaiterExpires checks that a blocked XREADGROUP ends when its stream expires, although no command runs.
func TestStreamWaiterExpires(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Ask("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
	l.Ask("PEXPIRE", "s", "10")
	c := l.NewClient(1)
	c.Ask("XREADGROUP", "GROUP", "g", "c", "BLOCK", "100", "STREAMS", "s", ">")
	l.Stamp += 10
	l.Reload()
	l.Apply(nil)
	c.Want("-" + errStreamGone + "\n")
}

// TestTailsShareALimit checks that all readers that an entry serves share one work limit. Readers above the limit
// get an error, and the next entry has a new limit.
func TestTailsShareALimit(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	for i := range 100 {
		l.Ask("XADD", "s", "1-"+strconv.Itoa(i+1), "a", "b")
	}
	l.Follow(reply.Discard, "XREAD", "BLOCK", "0", "STREAMS", "first", "0")
	l.Ask("RENAME", "s", "first")
	one := l.State().ReadWork() - waiting.Of(l.Core()).TailBudget()
	l.State().Settings.LuaSteps, l.State().Settings.CommandWork = 0, 3*one+one/2
	const readers = 10
	outs := make([]reply.Recorder, readers)
	for i := range outs {
		l.Follow(&outs[i], "XREAD", "BLOCK", "0", "STREAMS", "other", "0")
	}
	l.Ask("RENAME", "first", "other")
	served := 0
	for i := range outs {
		out := outs[i].String()
		switch {
		case out == "":
			t.Error("a reader has no reply")
		case !machinetest.IsTooMuchWork(out):
			served++
		}
	}
	if served == 0 || served > 3 {
		t.Errorf("%d of %d readers were served, want 1 to 3, because the work limit is enough for 3", served, readers)
	}
	var late reply.Recorder
	l.Follow(&late, "XREAD", "BLOCK", "0", "STREAMS", "other", "$")
	l.Ask("XADD", "other", "2-1", "a", "b")
	if !strings.Contains(late.String(), "2-1") {
		t.Errorf("next entry: got %q, want the entry 2-1", late.String())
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
	l := machinetest.NewLog(t)
	var pushes [][]byte
	for _, key := range keys {
		pushes = append(pushes, machine.Item("RPUSH", key, "a"))
	}
	l.Apply(nil, pushes...)
	l.DB = 1
	c := l.NewClient(1)
	c.Ask(slices.Concat([]string{"BLPOP"}, keys, []string{"0"})...)
	l.Follow(reply.Discard, slices.Concat([]string{"XREAD", "BLOCK", "0", "STREAMS"}, keys, slices.Repeat([]string{"0"}, many))...)
	for _, words := range [][]string{{"SWAPDB", "0", "1"}, set} {
		began := machinetest.ThreadTime()
		l.Ask(words...)
		if took := time.Duration(machinetest.ThreadTime() - began); took > 3*time.Second {
			t.Errorf("%s with %d keys for which clients wait: took %v, want at most 3s", words[0], many, took)
		}
	}
	c.Want("*2\n  \"" + keys[0] + "\"\n  \"a\"\n")
}

// TestManySwapsWithReaders swaps databases many times in a script while a client waits for many streams. The
// machine must visit the keys of the client once for the whole command, and not for each swap.
func TestManySwapsWithReaders(t *testing.T) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	l := machinetest.NewLog(t)
	keys := make([]string, 20_000)
	for i := range keys {
		keys[i] = fmt.Sprint("s", i)
	}
	l.Follow(reply.Discard, slices.Concat([]string{"XREAD", "BLOCK", "0", "STREAMS"}, keys, slices.Repeat([]string{"0"}, len(keys)))...)
	began := machinetest.ThreadTime()
	l.Ask("EVAL", "for i = 1, 20000 do redis.call('swapdb', 0, 1) end", "0")
	if took := time.Duration(machinetest.ThreadTime() - began); took > 5*time.Second { // otherwise it would take at least half a minute
		t.Errorf("20,000 swaps took %v, want at most 5s", took)
	}
}

// TestReaderAfterSwap lets a client wait for a stream after databases were swapped. The next swap must serve it.
func TestReaderAfterSwap(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Ask("XADD", "s", "1-1", "a", "b")
	l.Ask("SWAPDB", "0", "1")
	var out reply.Recorder
	l.Follow(&out, "XREAD", "BLOCK", "0", "STREAMS", "s", "0")
	l.Ask("SWAPDB", "0", "1")
	if out.String() == "" {
		t.Error("the stream exists in the client's database, but there is no reply")
	}
}
