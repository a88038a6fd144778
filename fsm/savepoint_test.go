package fsm_test

import (
	"bytes"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/watch"
)

func scriptItem(source string, keys ...string) []byte {
	return fsm.ForScript("default", machine.Item(slices.Concat([]string{"EVAL", source, string(rune('0' + len(keys)))}, keys)...))
}

func commandsOf(lines ...string) (commands [][][]byte) {
	for _, line := range lines {
		commands = append(commands, wordsOf(line))
	}
	return commands
}

// stoppedAfter returns a transaction that exceeds workLimit after some commands.
func stoppedAfter(lines ...string) []byte {
	return asTransaction(0, append(commandsOf(lines...), tooMuchWork()))
}

func newLimitedLog(t *testing.T) *machinetest.Log {
	l := machinetest.NewLatestLog(t)
	l.LimitWork(workLimit)
	return l
}

func TestWhichErrorsRollBack(t *testing.T) {
	t.Parallel()
	ofServer := &command.Spec{Name: "slowlog", Group: "server", Summary: "Stand in for the server", Since: "1.0.0", Complexity: "O(1)",
		Handler: func() {}}
	callable, err := command.NewTable(append(fsm.Commands(), ofServer)...)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ code, reply, kept string }{
		{"while true do end", "lua-max-steps", "0"},
		{"pcall(function() while true do end end)", "lua-max-steps", "0"},
		{"pcall(string.rep, 'x', 2^30)", "lua-max-memory", "0"},
		{"coroutine.resume(coroutine.create(function() redis.call('SETRANGE', 'b', 1e8, 'x') end))", "more work", "0"},
		{"xpcall(function() redis.call('SETRANGE', 'b', 1e8, 'x') end, function() redis.call('SET', 'a', 2) end)", "more work", "0"},
		{"redis.pcall('SETRANGE', 'b', 1e8, 'x')", "more work", "0"},
		{"redis.call('SADD', 's', 1) redis.pcall('SRANDMEMBER', 's', -2e7)", "the limit is", "0"},
		{"redis.pcall('CMS.INITBYDIM', 'b', 2^31, 9)", "Insufficient memory", "0"},
		{"redis.pcall('FT.DICTADD', 'words', string.rep('x', 9999))", "at most", "0"},
		{"redis.call('TS.CREATE', 't', 'RETENSION', 1)", "unknown argument", "0"},
		{"redis.call('TS.CREATE', 't', 'LABELS', 'a', 'b', 'RETENTION', 1)", "before LABELS", "0"},
		{`redis.call('JSON.SET', 'j', '$', '["x"]') redis.call('JSON.DEL', 'j', [[$[?@=~'\\pL'] ]])`, "not supported", "0"},
		{"redis.call('OBJECT', 'IDLETIME', 'a')", "not allowed from script", "0"},
		{"redis.call('SLOWLOG')", "not allowed from script", "0"},
		{"return redis.pcall('SLOWLOG')", "not allowed from script", "0"},
		{"return redis.pcall('SLOWLOG')[1] + 1", "script", "0"},
		{"redis.pcall('SLOWLOG') return 'handled'", "handled", "1"},
		{"redis.call('EVAL', 'return 1', 0)", "not allowed from script", "1"},
		{"error('mine')", "mine", "1"},
		{"redis.call('LPUSH', 'a', 1)", "WRONGTYPE", "1"},
		{"return redis.pcall('SETRANGE', 'a', 2^29, 'x')", "proto-max-bulk-len", "1"},
		{"return redis.error_reply('ERR Script stopped: it has executed lua-max-steps instructions')", "lua-max-steps", "1"},
	} {
		l := machinetest.NewLatestLog(t)
		l.M.SetCommandTable(callable)
		l.LimitWork(100_000)
		script := scriptItem("redis.call('SET', 'a', 1) " + c.code)
		l.Expect(c.reply, script)
		l.Says(":"+c.kept, "DEL a")

		got := machinetest.Replies(l, [][]byte{fsm.Transaction(nil, nil, [][]byte{machine.Item("SET", "first", "1"), script})})
		if !strings.Contains(got, c.reply) || strings.HasPrefix(got, "-EXECABORT") != (c.kept == "0") {
			t.Errorf("a transaction with %s answers %s", c.code, got)
		}
		l.Says(":"+c.kept, "DEL first")
	}
}

// Old logs must be replayed as they were applied.
func TestNoRollbackAtEarlierLevels(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, fsm.LevelProduction)
	l.LimitWork(100_000)
	l.Expect("lua-max-steps", scriptItem("redis.call('SET', 'a', 1) while true do end"))
	l.Expect("+OK", stoppedAfter("SET b 1"))
	l.Says(":2", "EXISTS a b")
}

func TestRollbackOfFunctions(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	l.LimitWork(100_000)
	l.Ask("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('spin', function() redis.call('SET', 'a', 1) while true do end end)")
	before := l.Ask("FUNCTION", "DUMP")
	l.Expect("lua-max-steps", fsm.ForScript("default", machine.Item("FCALL", "spin", "0")))
	l.Says(":0", "EXISTS a")

	tooDeep := "return " + strings.Repeat("(", 2000) + "1" + strings.Repeat(")", 2000)
	l.LimitWork(workLimit)
	l.Expect("EXECABORT", fsm.Transaction(nil, nil, [][]byte{machine.Item("FUNCTION", "FLUSH"), scriptItem(tooDeep)}))
	if l.Ask("FUNCTION", "DUMP") != before {
		t.Error("the libraries have changed")
	}
}

func TestRollbackIsInvisibleToClients(t *testing.T) {
	t.Parallel()
	l := newLimitedLog(t)
	l.Says("OK", "SET watched 1")
	var w watch.Watcher
	l.M.Watch(&w, 0, wordsOf("watched absent"))
	vouched := l.Vouch("watched", "absent")
	blocked := l.NewClient(1)
	blocked.Ask("BLPOP", "jobs", "0")

	l.Expect("EXECABORT", stoppedAfter("INCR watched", "SET absent 1", "RPUSH jobs lost"), stoppedAfter("FLUSHALL"), stoppedAfter("SWAPDB 0 1"))
	blocked.Want("")
	if l.M.Marked(&w) {
		t.Error("the watched keys count as changed")
	}
	l.Expect(":2", fsm.Transaction(nil, vouched, [][]byte{machine.Item("INCR", "watched"), machine.Item("RPUSH", "jobs", "kept")}))
	l.Says(":0", "LLEN jobs")
	if !l.M.Marked(&w) || !strings.Contains(blocked.Out.String(), "kept") {
		t.Errorf("after a commit, Marked returns %v, and BLPOP %s", l.M.Marked(&w), blocked.Out)
	}
}

func TestRollbackInWrappers(t *testing.T) {
	t.Parallel()
	l := newLimitedLog(t)
	once := l.WithToken("token", nil, "INCR a", "SETRANGE b 536000000 x")
	l.Expect("EXECABORT", once, once)

	parts, last := fsm.Split("upload", stoppedAfter("INCR a", "SET b "+strings.Repeat("x", 9000)), 2000)
	for part := range parts {
		l.Apply(nil, part)
	}
	l.Expect("EXECABORT", last)
	l.Says(":0", "EXISTS a b")
	if n := l.M.UploadedBytes(); n != 0 {
		t.Errorf("%d bytes of the upload remain", n)
	}
}

func TestRollbackForLackOfRoom(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	once := l.WithToken("token", nil, "INCR a", "SETRANGE b 9000000 x")
	for _, item := range [][]byte{
		scriptItem("redis.call('INCR', 'a') redis.pcall('SETRANGE', 'b', 9000000, 'x')"),
		scriptItem("for i = 1, 99999 do redis.pcall('RPUSH', 'a', string.rep('x', 999)) end"),
		asTransaction(0, commandsOf("INCR a", "SETRANGE b 9000000 x")),
		once,
	} {
		if got := l.Admit(item, 4<<20); !strings.HasPrefix(got, "-") || !strings.Contains(got, headroom.ErrOOM) {
			t.Errorf("%.80q answers %s", item, got)
		}
		l.Says(":0", "EXISTS a b")
	}
	l.Expect(":9000001", once) // the token is still unused
}

func TestRollbackForKeyOfAnotherGroup(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLatestLog(t)
	machinetest.MoveSlots(l, machinetest.NewDataLog(l, 1), machinetest.SlotsOf("away"))
	l.Expect("non local key", scriptItem("redis.call('SET', KEYS[1], 1) redis.pcall('SET', 'away', 1)", "a"))
	l.Says(":0", "EXISTS a")
}

// These commands succeed on a single Redis server.
func TestRollbackForRules(t *testing.T) {
	t.Parallel()
	root := machinetest.NewLatestLog(t)
	l := machinetest.NewDataLog(root, 1)
	machinetest.MoveSlots(root, l, machinetest.SlotsOf("t", "other", "free", "renamed", "done"))
	for _, line := range []string{
		"TS.CREATE other", "TS.CREATE {t}old", "TS.CREATE {t}sums", "TS.CREATERULE {t}old {t}sums AGGREGATION sum 1000", "TS.ADD {t}old 5 1",
		"DEL {t}old", "TS.CREATE {t}new", "TS.CREATERULE {t}new {t}sums AGGREGATION sum 1000", "TS.ADD {t}new 10 1", "TS.CREATE free",
	} {
		l.Says("", line)
	}
	for line, reason := range map[string]string{
		"TS.ADD {t}new 3 1":                           "no longer has all samples",
		"TS.MADD {t}new 20 1 {t}new 3 1":              "no longer has all samples",
		"TS.CREATERULE other free AGGREGATION sum 10": "CROSSSLOT",
		"RENAME {t}sums renamed":                      "CROSSSLOT",
	} {
		got := machinetest.Replies(l, [][]byte{asTransaction(0, commandsOf("INCR done", line))})
		if !strings.HasPrefix(got, "-EXECABORT") || !strings.Contains(got, reason) {
			t.Errorf("a transaction with %s answers %s", line, got)
		}
		l.Says(":0", "DEL done")
	}
}

// The target of a move must get exactly the changes that were committed.
func TestRollbackDuringMove(t *testing.T) {
	t.Parallel()
	move := machinetest.BeginLargeMove(t)
	l, rnd := move.Source, rand.New(rand.NewPCG(1, 2))
	l.LimitWork(workLimit)
	specs := slices.DeleteFunc(machinetest.CommandsWithKeys(l.M), func(s *command.Spec) bool {
		return !s.IsLogged() || s.InModule() || s.Spread.NamesDatabases
	})
	for round := range 300 {
		var commands [][][]byte
		for len(commands) < 4 {
			spec := specs[rnd.IntN(len(specs))]
			if args, _ := machinetest.CommandOnLarge(rnd, spec); spec.Accepts(len(args)) {
				commands = append(commands, args)
			}
		}
		l.Apply(nil, asTransaction(0, commands[:1]), asTransaction(0, append(commands[1:], tooMuchWork())))
		if page := move.Next(machinetest.SmallPage); page != nil {
			move.Target.Apply(nil, page)
		}
		if round%50 == 49 {
			move.CatchUp(commands, machinetest.LargeKeys()...)
		}
	}
}

// A large change is handed to the feed's sink before its unit ends.
func TestRollbackOfLargeChanges(t *testing.T) {
	t.Parallel()
	for _, journalLimit := range []int{value.JournalLimit, 0} {
		a, b := newObservedLog(t), newObservedLog(t)
		a.Core().SetJournalLimit(journalLimit)
		large := strings.Repeat("x", 3<<20)
		changes := []string{"SETRANGE long 70000 " + large, "APPEND long " + large, "SETBIT long 9 1", "RPUSH list " + large, "DEL long"}
		for l, undone := range map[*observedLog][]string{a: changes, b: nil} {
			l.Apply(nil, machine.Item("SETRANGE", "long", "5000000", "end"), stoppedAfter(undone...), machine.Item("APPEND", "long", "more"))
		}
		if a.takeNews() != b.takeNews() || !bytes.Equal(a.Image(), b.Image()) || a.DataBytes() != b.DataBytes() {
			t.Errorf("with a journal of %d bytes, the machines differ", journalLimit)
		}
	}
}

// It is not parallel, because it counts the allocations of the process.
func TestSavepointCopiesNoLargeValues(t *testing.T) {
	const script = `redis.call('LPUSH', 'list', 1) redis.call('HSET', 'hash', 1, 2) redis.call('ZADD', 'zset', 7.5, 1)
		redis.call('SADD', 'set', 'new') redis.call('SETBIT', 'string', 7, 1) redis.call('XADD', 'stream', '*', 'f', 'v')`
	l := newLimitedLog(t)
	l.Ask("EVAL", `for i = 1, 20000 do redis.call('LPUSH', 'list', 'element' .. i) redis.call('HSET', 'hash', i, i) redis.call('ZADD', 'zset', i, i)
		redis.call('SADD', 'set', i) redis.call('XADD', 'stream', '*', 'f', i) end redis.call('SETRANGE', 'string', 500000, 'x')`, "0")
	items := [][]byte{scriptItem(script + " redis.call('SETRANGE', 'stop', 536000000, 'x')"), scriptItem(script)}
	allocated := func() uint64 {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		l.Apply(nil, items...)
		runtime.ReadMemStats(&after)
		return after.TotalAlloc - before.TotalAlloc
	}
	least := allocated() // the race detector empties the pool of interpreters at random
	for range 20 {
		least = min(least, allocated())
	}
	if least > 20_000 {
		t.Errorf("a rollback and a commit allocate %d bytes", least)
	}
}
