package tokens_test

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/zeebo/xxh3"
)

func once(l *machinetest.Log, want, name, line string) {
	l.T.Helper()
	l.Expect(want, l.WithToken(name, nil, line))
}

func hasTokens(l *machinetest.Log, want int) {
	l.T.Helper()
	if got := l.M.Stats().Memory.Tokens; got != int64(want) {
		l.T.Fatalf("group %d has %d tokens, want %d", l.Core().Group(), got, want)
	}
}

// A node without a client or a subscriber keeps the same replies as the one that has answered.
func TestOnceOnAllNodes(t *testing.T) {
	t.Parallel()
	a, b := machinetest.NewLatestLog(t), machinetest.NewLatestLog(t)
	a.RecordMessages(3)
	for i, line := range []string{
		"ZADD z 1.5 a 2 b 3 c", "ZPOPMIN z 2", "SADD s a b c d e", "SPOP s 2", "PUBLISH c m", "INCR z", "LPOP none", "LPOP none 2",
		"SETRANGE long 900000 x", "APPEND long y", "GETDEL long", "DECR n;ZRANGE z 0 -1 WITHSCORES;BLPOP none 0;SPUBLISH c m",
		"EVAL redis.setresp(3)~return~{true,{map={a=1}},{double=0/0},{big_number='1'},{verbatim_string={format='txt',string='t'}}} 0",
	} {
		it := a.WithToken(fmt.Sprint(i), nil, strings.Split(line, ";")...)
		first, again := reply.Recorder{Protocol3: true}, reply.Recorder{Protocol3: true}
		a.Apply([]reply.Sink{&first}, it)
		a.Apply(nil, it)
		b.Apply(nil, it)
		b.Reload()
		b.Apply([]reply.Sink{&again}, it)
		if first.String() != again.String() || !bytes.Equal(a.Image(), b.Image()) {
			t.Fatalf("%s: the replies or the snapshots differ:\n%.200s\n%.200s", line, &first, &again)
		}
		hasTokens(a, i+1)
	}
	once(b, "*2\n  *2\n", "1", "ZPOPMIN z 2") // with RESP2
}

func TestOnceLeavesTokenUnused(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	once(l, "NOSCRIPT", "t", "EVALSHA "+strings.Repeat("0", 40)+" 0")
	once(l, "Function not found", "t", "FCALL f 0")
	for _, line := range []string{"SETRANGE k 1000000 x", "EVAL return~redis.call('set','k','v') 0"} {
		it := l.WithToken("t", nil, line)
		l.Expect("-OOM", fsm.Limited(it, 1, ""))
		if !l.M.NeedsLimit(it) {
			t.Errorf("%s gets no limit", line)
		}
	}
	watched := l.Vouch("w")
	l.Says("OK", "SET w 1")
	l.Expect("*_", l.WithToken("t", watched, "INCR w", "INCR w"))
	hasTokens(l, 0)

	it := l.WithToken("t", l.Vouch("w"), "INCR w", "INCR w")
	l.Expect(":2\n  :3", it, it)
	it = l.WithToken("u", nil, "EVAL redis.call('incr','w')~return~{err=ARGV[1]} 0 "+strings.ReplaceAll(machinetest.ErrOOM, " ", "~"))
	l.Expect("-OOM", it, it)
	l.Says(`"4"`, "GET w")

	old := machinetest.NewLogAt(t, fsm.LevelOnce-1)
	once(old, machinetest.ErrSlotRefused, "t", "INCR n")
	old.Says("_", "GET n")
	hasTokens(old, 0)
	token := fsm.NewToken([]byte("t"), "default")
	for _, inner := range [][]byte{it, fsm.TakeDigest(), machine.Item("GET", "k"), {1}} {
		if l.M.CheckItem(token.AppendItem(nil, 0, false, inner)) == nil {
			t.Errorf("%q is accepted with a token", inner)
		}
	}
}

// Beyond either limit of the leader, a new token is refused before anything runs. Retries still get their replies.
func TestOnceLimits(t *testing.T) {
	t.Parallel()
	for _, limits := range [][2]int64{{15_000, 0}, {1 << 30, 5000}} {
		l := machinetest.NewLatestLog(t)
		limited := func(it []byte) []byte { return fsm.LimitedWithTokens(it, limits[0], limits[1], "") }
		l.Says("OK", "SET page "+strings.Repeat("x", 10_000))
		first, next := l.WithToken("first", nil, "GETEX page"), l.WithToken("next", nil, "INCR n")
		l.Expect("xxx", limited(first), limited(first))
		parts, last := machinetest.InParts("id", l.WithToken("next", nil, "SET n "+strings.Repeat("1", 2000)))
		l.Expect("OK", parts...)
		l.Expect("-OOM", limited(last), limited(next), limited(l.WithToken("next", nil, "INCR n", "GET page")))
		hasTokens(l, 1)
		l.Expect(":1", next)
		if !l.M.NeedsLimit(first) {
			t.Error("a command with a token gets no limit")
		}
	}
	old := machinetest.NewLogAt(t, fsm.LevelOnce)
	old.Says(":1", "INCR n")
	old.Expect(":2", fsm.Limited(old.WithToken("t", nil, "INCR n", "GET n"), 1, ""))
}

func TestOnceLifetime(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	once(l, ":1", "t", "INCR n")
	l.Says("OK", "SWAPDB 0 1")
	l.Says("OK", "FLUSHALL")
	used := l.M.Used()
	l.Stamp += 299_999
	once(l, ":1", "t", "INCR n")
	l.Says("_", "GET n")
	l.Stamp++
	once(l, ":0", "t", "DEL n")
	l.Stamp = l.M.Due()
	l.Apply(nil)
	hasTokens(l, 0)
	if l.M.Due() != 0 || used-l.M.Used() < 50 {
		t.Errorf("without the token, something is due at %d, and %d of %d bytes are used", l.M.Due(), l.M.Used(), used)
	}
}

func TestOnceMoves(t *testing.T) {
	t.Parallel()
	a := machinetest.NewLatestLog(t)
	b, c := machinetest.NewDataLog(a, 1), machinetest.NewDataLog(a, 2)
	count := func(l *machinetest.Log, from, to int) {
		for i := from; i <= to; i++ {
			once(l, fmt.Sprintf(":%d\n", i), fmt.Sprint(i), "INCR x")
		}
	}
	count(a, 1, 2500)
	once(a, ":0", "no key", "DEL y")
	once(a, ":1", "stays", "INCR z")
	once(a, ":0", "no slot", "PUBLISH c m")

	v := machinetest.BeginMove(a, c, machinetest.SlotsOf("x")).Send() // an attempt that a flush ends
	hasTokens(c, 2500)
	c.Expect("", logitem.Header{Partial: true}.Append(nil, machinetest.Args([]string{"FLUSHALL"})))
	for c.State().Sweeping {
		c.Apply(nil)
	}
	hasTokens(c, 0)
	a.MoveStep(ownership.OK, fsm.Abort(v.Attempt))

	v = machinetest.BeginMove(a, b, machinetest.SlotsOf("x", "y"))
	b.MoveStep(ownership.OK, v.Next(4096))
	count(a, 2501, 2800)
	v.Send()
	b.Reload()
	count(a, 2801, 3000)
	v.Freeze()
	once(a, machinetest.ErrSlotRefused, "3001", "INCR x")
	a.Expect(machinetest.ErrSlotRefused, a.WithToken("reads the slot", nil, "GET x", "INCR z"))
	v.Give().Finish()
	hasTokens(a, 2)
	count(b, 1, 3001)
	once(b, "TOKENUSED", "no key", "INCR y")
	once(b, machinetest.ErrSlotRefused, "no slot", "PUBLISH c m")

	once(b, ":5", "stays", "INCRBY y 5") // this group cannot know of the other use
	machinetest.MoveSlots(b, a, machinetest.SlotsOf("y"))
	once(a, ":5", "stays", "INCRBY y 5")
	once(a, ":1", "stays", "INCR z")

	v = &machinetest.Move{From: 1, To: 2, Number: ownership.Fenced + 1, Slots: machinetest.SlotsOf("x"), Source: b,
		Target: c}
	sender, end, err := b.M.SendSalvaged(v.Attempt)
	v.Sender = sender
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	c.MoveStep(ownership.OK, fsm.Arrive(v.Attempt))
	v.Send()
	end.Items, end.Digest = sender.Receipt().Items, sender.Receipt().Digest
	c.MoveStep(ownership.Taken, fsm.Take(v.Attempt, end))
	count(c, 1, 3002)
}

// A user's tokens stay valid when the level rises, and in other groups. Only deleting the user ends that.
func TestOnceUserIdentity(t *testing.T) {
	t.Parallel()
	tokenIn := func(l *machinetest.Log) fsm.Token {
		l.Restart()
		return fsm.NewTokenFor([]byte("t"), "u", l.M.Access().Users.Named("u").Identity())
	}
	l := machinetest.NewLogAt(t, fsm.LevelOnce)
	l.Expect("OK", fsm.SetUser("u", nil))
	token := tokenIn(l)
	if binary.LittleEndian.Uint64(token[20:]) != xxh3.HashString("u") {
		t.Error("earlier versions make another token")
	}
	for range 2 {
		l.Expect("OK", fsm.SetLevel(fsm.LevelProduction), fsm.SetUser("u", []string{"reset"}), fsm.ReplaceUsers(l.M.Access().Users))
		if tokenIn(l) != token || tokenIn(machinetest.NewDataLog(l, 1)) != token {
			t.Error("the token of a user has changed")
		}
		l.Apply(nil, fsm.DeleteUsers("u"), fsm.SetUser("u", nil))
		if tokenIn(l) == token {
			t.Error("a new user has the token of a deleted user")
		}
		token = tokenIn(l)
	}
}

// BenchmarkOnce applies SETs with new tokens and without, in entries of 32.
func BenchmarkOnce(b *testing.B) {
	for _, tokens := range []bool{false, true} {
		b.Run(fmt.Sprint("tokens=", tokens), func(b *testing.B) {
			l, set, items := machinetest.NewLatestLog(b), machine.Item("SET", "key", "value"), make([][]byte, 32)
			b.ReportAllocs()
			for i := range b.N {
				if it := &items[i%len(items)]; tokens {
					token := fsm.NewToken([]byte{byte(i), byte(i >> 8), byte(i >> 16), byte(i >> 24)}, "default")
					*it = token.AppendItem((*it)[:0], 0, false, set)
				} else {
					*it = set
				}
				if i%len(items) == len(items)-1 {
					l.Apply(nil, items...)
				}
			}
		})
	}
}
