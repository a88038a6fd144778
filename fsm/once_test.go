package fsm

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"github.com/zeebo/xxh3"

	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/reply"
)

// withToken returns the item of a RESP3 client for a command, or for a transaction of several. ~ is a space within an argument.
func (l partsLog) withToken(name string, watched []byte, lines ...string) []byte {
	l.t.Helper()
	token := NewToken([]byte(name), "default")
	var items []logitem.Draft
	for _, line := range lines {
		var d logitem.Draft
		for word := range strings.FieldsSeq(line) {
			d.Args = append(d.Args, []byte(strings.ReplaceAll(word, "~", " ")))
		}
		spec, _ := l.m.table.Lookup(d.Args)
		token.Add(spec, 0, d.Args)
		if spec.Script != 0 {
			d = DraftScript("default", d)
		}
		items = append(items, d)
	}
	d := token.Draft(true, items[0])
	if len(items) > 1 {
		d = token.Draft(true, DraftTransaction(nil, watched, items))
	}
	if err := l.m.CheckItem(d.Encode()); err != nil {
		l.t.Fatal(err)
	}
	return d.Encode()
}

func (l partsLog) once(want, name, line string) {
	l.t.Helper()
	l.expect(want, l.withToken(name, nil, line))
}

func (l partsLog) hasTokens(want int) {
	l.t.Helper()
	if got := l.m.Stats().Memory.Tokens; got != int64(want) {
		l.t.Fatalf("group %d has %d tokens, want %d", l.m.group, got, want)
	}
}

// A node without a client or a subscriber keeps the same replies as the one that has answered.
func TestOnceOnAllNodes(t *testing.T) {
	t.Parallel()
	a, b := newPartsLog(t), newPartsLog(t)
	a.record(3)
	for i, line := range []string{
		"ZADD z 1.5 a 2 b 3 c", "ZPOPMIN z 2", "SADD s a b c d e", "SPOP s 2", "PUBLISH c m", "INCR z", "LPOP none", "LPOP none 2",
		"SETRANGE long 900000 x", "APPEND long y", "GETDEL long", "DECR n;ZRANGE z 0 -1 WITHSCORES;BLPOP none 0;SPUBLISH c m",
		"EVAL redis.setresp(3)~return~{true,{map={a=1}},{double=0/0},{big_number='1'},{verbatim_string={format='txt',string='t'}}} 0",
	} {
		it := a.withToken(fmt.Sprint(i), nil, strings.Split(line, ";")...)
		first, again := reply.Recorder{Protocol3: true}, reply.Recorder{Protocol3: true}
		a.apply([]reply.Sink{&first}, it)
		a.apply(nil, it)
		b.apply(nil, it)
		b.reload()
		b.apply([]reply.Sink{&again}, it)
		if first.String() != again.String() || !bytes.Equal(a.image(), b.image()) {
			t.Fatalf("%s: the replies or the snapshots differ:\n%.200s\n%.200s", line, &first, &again)
		}
		a.hasTokens(i + 1)
	}
	b.once("*2\n  *2\n", "1", "ZPOPMIN z 2") // with RESP2
}

func TestOnceLeavesTokenUnused(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.once("NOSCRIPT", "t", "EVALSHA "+strings.Repeat("0", 40)+" 0")
	l.once("Function not found", "t", "FCALL f 0")
	for _, line := range []string{"SETRANGE k 1000000 x", "EVAL return~redis.call('set','k','v') 0"} {
		it := l.withToken("t", nil, line)
		l.expect("-OOM", Limited(it, 1, ""))
		if !l.m.NeedsLimit(it) {
			t.Errorf("%s gets no limit", line)
		}
	}
	watched := l.vouch("w")
	l.says("OK", "SET w 1")
	l.expect("*_", l.withToken("t", watched, "INCR w", "INCR w"))
	l.hasTokens(0)

	it := l.withToken("t", l.vouch("w"), "INCR w", "INCR w")
	l.expect(":2\n  :3", it, it)
	it = l.withToken("u", nil, "EVAL redis.call('incr','w')~return~{err=ARGV[1]} 0 "+strings.ReplaceAll(errOOM, " ", "~"))
	l.expect("-OOM", it, it)
	l.says(`"4"`, "GET w")

	old := partsLog{logAtLevel(t, LevelOnce-1)}
	old.once(errSlotRefused, "t", "INCR n")
	old.says("_", "GET n")
	old.hasTokens(0)
	token := NewToken([]byte("t"), "default")
	for _, inner := range [][]byte{it, TakeDigest(), item("GET", "k"), {1}} {
		if l.m.CheckItem(token.AppendItem(nil, 0, false, inner)) == nil {
			t.Errorf("%q is accepted with a token", inner)
		}
	}
}

// Beyond either limit of the leader, a new token is refused before anything runs. Retries still get their replies.
func TestOnceLimits(t *testing.T) {
	t.Parallel()
	for _, limits := range [][2]int64{{15_000, 0}, {1 << 30, 5000}} {
		l := newPartsLog(t)
		limited := func(it []byte) []byte { return LimitedWithTokens(it, limits[0], limits[1], "") }
		l.says("OK", "SET page "+strings.Repeat("x", 10_000))
		first, next := l.withToken("first", nil, "GETEX page"), l.withToken("next", nil, "INCR n")
		l.expect("xxx", limited(first), limited(first))
		parts, last := inParts("id", l.withToken("next", nil, "SET n "+strings.Repeat("1", 2000)))
		l.expect("OK", parts...)
		l.expect("-OOM", limited(last), limited(next), limited(l.withToken("next", nil, "INCR n", "GET page")))
		l.hasTokens(1)
		l.expect(":1", next)
		if !l.m.NeedsLimit(first) {
			t.Error("a command with a token gets no limit")
		}
	}
	old := partsLog{logAtLevel(t, LevelOnce)}
	old.says(":1", "INCR n")
	old.expect(":2", Limited(old.withToken("t", nil, "INCR n", "GET n"), 1, ""))
}

func TestOnceLifetime(t *testing.T) {
	t.Parallel()
	l := newPartsLog(t)
	l.once(":1", "t", "INCR n")
	l.says("OK", "SWAPDB 0 1")
	l.says("OK", "FLUSHALL")
	used := l.m.Used()
	l.stamp += 299_999
	l.once(":1", "t", "INCR n")
	l.says("_", "GET n")
	l.stamp++
	l.once(":0", "t", "DEL n")
	l.stamp = l.m.Due()
	l.apply(nil)
	l.hasTokens(0)
	if l.m.Due() != 0 || used-l.m.Used() < 50 {
		t.Errorf("without the token, something is due at %d, and %d of %d bytes are used", l.m.Due(), l.m.Used(), used)
	}
}

func TestOnceMoves(t *testing.T) {
	t.Parallel()
	a := newPartsLog(t)
	b, c := newDataLog(a, 1), newDataLog(a, 2)
	count := func(l partsLog, from, to int) {
		for i := from; i <= to; i++ {
			l.once(fmt.Sprintf(":%d\n", i), fmt.Sprint(i), "INCR x")
		}
	}
	count(a, 1, 2500)
	a.once(":0", "no key", "DEL y")
	a.once(":1", "stays", "INCR z")
	a.once(":0", "no slot", "PUBLISH c m")

	v := beginMove(a, c, slotsOf("x")).send() // an attempt that a flush ends
	c.hasTokens(2500)
	c.expect("", logitem.Header{Partial: true}.Append(nil, bytesOf([]string{"FLUSHALL"})))
	for c.m.state.sweeping {
		c.apply(nil)
	}
	c.hasTokens(0)
	a.step(ownership.OK, Abort(v.Attempt))

	v = beginMove(a, b, slotsOf("x", "y"))
	b.step(ownership.OK, v.next(4096))
	count(a, 2501, 2800)
	v.send()
	b.reload()
	count(a, 2801, 3000)
	v.freeze()
	a.once(errSlotRefused, "3001", "INCR x")
	a.expect(errSlotRefused, a.withToken("reads the slot", nil, "GET x", "INCR z"))
	v.give().finish()
	a.hasTokens(2)
	count(b, 1, 3001)
	b.once("TOKENUSED", "no key", "INCR y")
	b.once(errSlotRefused, "no slot", "PUBLISH c m")

	b.once(":5", "stays", "INCRBY y 5") // this group cannot know of the other use
	moveSlots(b, a, slotsOf("y"))
	a.once(":5", "stays", "INCRBY y 5")
	a.once(":1", "stays", "INCR z")

	v = &testMove{Attempt: Attempt{From: 1, To: 2, Number: ownership.Fenced + 1, Slots: slotsOf("x")}, from: b, to: c}
	sender, end, err := b.m.SendSalvaged(v.Attempt)
	v.sender = sender
	if err != nil {
		t.Fatal(err)
	}
	defer sender.Close()
	c.step(ownership.OK, Arrive(v.Attempt))
	v.send()
	end.Items, end.Digest = sender.Receipt().Items, sender.Receipt().Digest
	c.step(ownership.Taken, Take(v.Attempt, end))
	count(c, 1, 3002)
}

// A user's tokens stay valid when the level rises, and in other groups. Only deleting the user ends that.
func TestOnceUserIdentity(t *testing.T) {
	t.Parallel()
	tokenIn := func(l partsLog) Token {
		l.restart()
		return NewTokenFor([]byte("t"), "u", l.m.Access().Users.Named("u").Identity())
	}
	l := partsLog{logAtLevel(t, LevelOnce)}
	l.expect("OK", SetUser("u", nil))
	token := tokenIn(l)
	if binary.LittleEndian.Uint64(token[20:]) != xxh3.HashString("u") {
		t.Error("earlier versions make another token")
	}
	for range 2 {
		l.expect("OK", SetLevel(LevelProduction), SetUser("u", []string{"reset"}), ReplaceUsers(l.m.Access().Users))
		if tokenIn(l) != token || tokenIn(newDataLog(l, 1)) != token {
			t.Error("the token of a user has changed")
		}
		l.apply(nil, DeleteUsers("u"), SetUser("u", nil))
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
			l, set, items := newestLog(b), item("SET", "key", "value"), make([][]byte, 32)
			b.ReportAllocs()
			for i := range b.N {
				if it := &items[i%len(items)]; tokens {
					token := NewToken([]byte{byte(i), byte(i >> 8), byte(i >> 16), byte(i >> 24)}, "default")
					*it = token.AppendItem((*it)[:0], 0, false, set)
				} else {
					*it = set
				}
				if i%len(items) == len(items)-1 {
					l.apply(nil, items...)
				}
			}
		})
	}
}
