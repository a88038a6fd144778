package fsm

import (
	"bytes"
	"flag"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
)

var (
	determinismCommands = flag.Int("determinism.commands", testsize.Of(10_000, 20_000), "number of random commands in TestDeterminism")
	determinismSeed     = flag.Uint64("determinism.seed", 0, "seed of TestDeterminism; 0 means a random one")
)

// TestDeterminism applies the same random entries to two machines. From time to time, one of them is replaced by a
// machine that is restored from its snapshot. That one also has views, and frees memory at other times. Replies, replication streams,
// change feeds, sizes, digests and snapshots must be the same.
func TestDeterminism(t *testing.T) {
	seed := *determinismSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("repeat with -determinism.seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	a, b := newLog(t), newLog(t)
	work := []string{"20000", "2000"}[rnd.IntN(2)] // small limits, so that many commands are stopped
	small := []string{"1", "128"}[rnd.IntN(2)]     // elements of a compact encoding
	for _, l := range []*testLog{a, b} {
		l.apply(nil, SetLevel(NewestLevel))
		l.apply(nil, SetParameters(Setting{paramLuaSteps, work}, Setting{paramWork, work}, Setting{paramLuaMemory, "1048576"},
			Setting{paramHashEntries, small}, Setting{paramZSetEntries, small}, Setting{paramIntset, small}, Setting{paramListFill, small}))
	}
	streamA, streamB := &streamLog{testLog: a}, &streamLog{testLog: b}
	streamA.listen()
	streamB.listen()
	feedA, feedB := &feedLog{testLog: a}, &feedLog{testLog: b}
	ChangeFeedOf(a.m).SetSink(feedA)
	ChangeFeedOf(b.m).SetSink(feedB)
	specs := growStreams(writes(a.m.table), 1)
	wrapped := wrapper{rnd: rnd, l: a}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	commands := *determinismCommands
	if testing.Short() {
		commands /= 5
	}
	stopped, release := 0, func() {}
	for done := 0; done < commands; {
		runtime.GOMAXPROCS(1 + rnd.IntN(4))
		var items [][]byte
		for range 1 + rnd.IntN(20) {
			args := randomCommand(rnd, specs)
			items = append(items, logitem.Append(nil, rnd.IntN(3), args))
			done++
		}
		items = wrapped.limit(wrapped.wrap(items))
		if rnd.IntN(20) == 0 {
			items = append(append(items, randomEncodings(rnd)), indexesOnAll()...)
			items = append(items, SetParameters(Setting{paramFeedBytes, strconv.Itoa(50_000 * rnd.IntN(4))}))
		}
		if rnd.IntN(4) == 0 {
			release()
			release = b.freeze(rnd.IntN(3))
			b.m.Tidy(rnd.IntN(10))
		}
		a.stamp += int64(rnd.IntN(3000))
		b.stamp, b.term = a.stamp, a.term
		gotA, gotB := replies(a, items), replies(b, items)
		stopped += strings.Count(gotA, errTooMuchWork)
		if gotA != gotB {
			t.Fatalf("entry %d: one machine replied\n%s\nthe other\n%s", a.index, gotA, gotB)
		}
		if streamA.at != streamB.at || !bytes.Equal(streamA.data, streamB.data) {
			t.Fatalf("entry %d: one machine sends its replicas\n%s\nthe other\n%s", a.index, streamA.sent(), streamB.sent())
		}
		if !bytes.Equal(feedA.frames, feedB.frames) {
			t.Fatalf("entry %d: one machine has the changes\n%s\nthe other\n%s", a.index, feedA.text(), feedB.text())
		}
		streamA.data = nil
		streamB.data = nil
		feedA.frames = nil
		feedB.frames = nil
		compareSizes(t, a, b)
		if rnd.IntN(100) == 0 {
			b.restart()
			streamB.listen()
			ChangeFeedOf(b.m).SetSink(feedB)
			compare(t, a, b)
		}
	}
	compare(t, a, b)
	a.check()
	b.check()
	t.Logf("%d keys at the end, %d blocked commands, %d commands stopped by the work limit", a.m.state.Databases[0].Len(),
		a.m.state.Blocked.Len(), stopped)
	if stopped == 0 {
		t.Error("the work limit did not stop any command")
	}
}

// wrapper turns random items into blocking commands, scripts and transactions.
type wrapper struct {
	rnd      *rand.Rand
	l        *testLog
	requests uint64
	watched  []byte // keys that were watched some entries ago
}

// wrap returns the items of an entry: those in items, partly wrapped, and sometimes others that the server
// creates.
func (w *wrapper) wrap(items [][]byte) [][]byte {
	var out, together [][]byte
	for _, it := range items {
		if w.rnd.IntN(6) == 0 {
			it = w.script(it)
		}
		if w.l.m.checkMayWait(16, it) == nil && w.rnd.IntN(4) > 0 {
			w.requests++
			o := logitem.Origin{Node: fmt.Sprintf("n%d", w.rnd.IntN(3)), Incarnation: uint64(w.rnd.IntN(2)), Session: 1, Request: w.requests}
			it = logitem.Append(nil, 0, [][]byte{[]byte(nameBlocking), o.Append(nil), it})
		} else if w.rnd.IntN(4) == 0 {
			together = append(together, it)
			continue
		}
		out = append(out, it)
	}
	if len(together) > 0 {
		out = append(out, Transaction(nil, w.watched, together))
	}
	if w.rnd.IntN(3) == 0 {
		var watchers watch.Watchers
		var client watch.Watcher
		for range 1 + w.rnd.IntN(3) {
			key := watch.Key{DB: w.rnd.IntN(3), Name: fmt.Sprintf("key:%d", w.rnd.IntN(300))}
			watchers.Add(&client, key, w.l.m.state.lookup)
		}
		w.watched = client.AppendKeys(nil, w.l.m.state.index, w.l.m.state.lookup)
	}
	switch w.rnd.IntN(40) {
	case 3:
		out = append(out, randomUserItem(w.rnd))
	case 0:
		out = append(out, DropWaiting(fmt.Sprintf("n%d", w.rnd.IntN(3)), 1))
	case 4:
		out = append(out, NodeAway(fmt.Sprintf("n%d", w.rnd.IntN(3))))
	case 5:
		out = append(out, NodeReturned(fmt.Sprintf("n%d", w.rnd.IntN(3)), uint64(w.rnd.IntN(2))))
	case 6:
		out = append(out, [][]byte{StartReplication(), PingReplicas()}[w.rnd.IntN(2)])
	case 1:
		out = append(out, Unblock(logitem.Origin{Node: "n1", Session: 1, Request: w.requests}, UnblockTimeout))
	case 2:
		w.l.term++
	}
	return out
}

// limit gives the items limits of growth, some of which are too low. The errors contain the size in the middle of the item.
func (w *wrapper) limit(items [][]byte) [][]byte {
	for i, it := range items {
		if w.l.m.NeedsLimit(it) {
			items[i] = Limited(it, w.l.dataBytes()+1<<w.rnd.IntN(40), "")
		}
	}
	return items
}

// script returns an item with a script that runs the command of it. The script is sent with EVAL, or called by its
// digest.
func (w *wrapper) script(it []byte) []byte {
	h, args, err := logitem.Read(it, nil)
	if err != nil {
		w.l.t.Fatal(err)
	}
	sources := []string{
		"return redis.pcall(unpack(ARGV))",
		"redis.setresp(3) local v = redis.pcall(unpack(ARGV)) return {tostring(v), cjson.encode(ARGV)}",
		"local t = {} for i = 1, #ARGV do t[ARGV[i]] = i end local s = '' for k, v in pairs(t) do s = s .. k .. v end " +
			"redis.call('set', KEYS[1], s) return redis.pcall(unpack(ARGV))",
		"redis.pcall(unpack(ARGV)) return {math.random(1000000), redis.call('time'), tostring({}), collectgarbage('count') * 1024}",
		"redis.pcall(unpack(ARGV)) local s = 'x' while true do s = s .. s end",
		"redis.pcall(unpack(ARGV)) while true do redis.call('incr', KEYS[1]) end",
		"local co = coroutine.wrap(function(...) coroutine.yield(redis.pcall(...)) error('end') end) co(unpack(ARGV)) return co()",
	}
	source := []byte(sources[w.rnd.IntN(len(sources))])
	words := [][]byte{[]byte("eval"), source, []byte("1"), fmt.Appendf(nil, "string:%d", w.rnd.IntN(60))}
	if w.rnd.IntN(3) == 0 {
		words[0], words[1] = []byte("evalsha"), []byte(lua.Digest(source))
	}
	return ForScript("default", logitem.Append(nil, h.DB, append(words, args...)))
}

// freeze takes a view of a database.
func (l *testLog) freeze(db int) (release func()) {
	m, view := l.m, l.m.state.Databases[db].Freeze()
	return func() { m.releaseDatabase(view) }
}

// dataBytes returns the size that Apply compares with a limit of growth.
func (l *testLog) dataBytes() int64 { return l.m.state.dataBytes() }

func compareSizes(t *testing.T, a, b *testLog) {
	t.Helper()
	if x, y := a.dataBytes(), b.dataBytes(); x != y {
		t.Fatalf("entry %d: the data take %d and %d bytes", a.index, x, y)
	}
}

// compare fails the test unless both machines have the same size and digest, and write the same snapshot.
func compare(t *testing.T, a, b *testLog) {
	t.Helper()
	compareSizes(t, a, b)
	if x, y := a.m.DebugDigest(), b.m.DebugDigest(); x != y {
		t.Fatalf("entry %d: digests differ: %s, %s", a.index, x, y)
	}
	if x, y := a.image(), b.image(); !bytes.Equal(x, y) {
		t.Fatalf("entry %d: snapshots differ, %d and %d bytes", a.index, len(x), len(y))
	}
}

// restart replaces the machine by a new one that is restored from its snapshot.
func (l *testLog) restart() {
	l.t.Helper()
	fresh := New()
	if err := fresh.Restore(bytes.NewReader(l.image())); err != nil {
		l.t.Fatal(err)
	}
	l.m = fresh
}

// replies applies an entry and returns the replies to its items.
func replies(l *testLog, items [][]byte) string {
	sinks := make([]reply.Sink, len(items))
	recs := make([]reply.Recorder, len(items))
	for i := range sinks {
		sinks[i] = &recs[i]
	}
	l.apply(sinks, items...)
	var all string
	for i := range recs {
		if !recs[i].Complete() || recs[i].String() == "" {
			l.t.Fatalf("entry %d, item %q: got an incomplete reply: %q", l.index, items[i], recs[i].String())
		}
		all += recs[i].String()
	}
	return all
}

// writes returns all commands that are logged, except those that empty or swap whole databases. They would run too
// often.
func writes(table *command.Table) []*command.Spec {
	var out []*command.Spec
	for _, s := range table.Public() {
		if s.IsLogged() && !s.Container() && s.Name != "flushall" && s.Name != "flushdb" && s.Name != "swapdb" {
			out = append(out, s)
		}
	}
	return out
}

// randomCommand returns a random command with arguments that match its usage line. It uses few keys, so that
// commands often find one.
func randomCommand(rnd *rand.Rand, specs []*command.Spec) [][]byte {
	if rnd.IntN(2000) == 0 {
		return [][][]byte{{[]byte("swapdb"), []byte("0"), []byte("1")}, {[]byte("flushdb")}}[rnd.IntN(2)]
	}
	spec := specs[rnd.IntN(len(specs))]
	return spec.Random(rnd.IntN, func(a *usage.Argument) []byte {
		if spec.Group == "stream" && rnd.IntN(20) != 0 {
			if arg := streamArgument(rnd, spec, a); arg != nil {
				return arg
			}
		}
		return randomArgument(rnd, spec, a)
	})
}

// randomArgument returns a random argument of a command, or nil if Spec.Random should choose one.
func randomArgument(rnd *rand.Rand, spec *command.Spec, a *usage.Argument) []byte {
	word := func(format string, n int) []byte { return fmt.Appendf(nil, format, rnd.IntN(n)) }
	if spec.InModule() && a.Type != usage.Key {
		return moduleArgument(rnd.IntN, spec, a)
	}
	switch a.Name {
	case "bit", "operation", "encoding":
		return nil
	case "subcommand":
		return []byte([]string{"GETREG", "DECODE", "ENCODING", "TODENSE"}[rnd.IntN(4)])
	}
	switch a.Type {
	case usage.Key:
		if isZSetGroup(spec.Group) && rnd.IntN(20) != 0 {
			return word("zset:%d", 60)
		}
		if spec.Group == "generic" || rnd.IntN(20) == 0 {
			return word([]string{"string:%d", "hash:%d", "list:%d", "set:%d", "zset:%d", "json:%d", "bloom:%d"}[rnd.IntN(7)], 60)
		}
		return word(spec.Group+":%d", 60)
	case usage.UnixTime, usage.Integer:
		if spec.Group == "hash" && unknownToRedis70(spec) { // the deadline of fields
			return soonTime(rnd, a.Name)
		}
	}
	switch a.Type {
	case usage.Integer:
		return word("%d", []int{12, 1 << 20}[rnd.IntN(2)])
	case usage.UnixTime:
		return word("17000000%d", 999999)
	}
	if b := zsetArgument(rnd, spec, a); b != nil && !strings.HasPrefix(a.Name, "member") {
		return b
	}
	if a.Name == "field" {
		return word("field:%d", 700)
	}
	if spec.Group == "set" || isZSetGroup(spec.Group) || a.Name == "pivot" {
		return word([]string{"member:%d", "%d"}[rnd.IntN(2)], 800)
	}
	switch rnd.IntN(8) {
	case 0:
		return bytes.Repeat([]byte{'x'}, rnd.IntN(100))
	case 1:
		return bytes.Repeat([]byte{'y'}, rnd.IntN(40000))
	case 2:
		return fmt.Appendf(nil, "%g", rnd.NormFloat64())
	}
	return word("%d", 1000)
}
