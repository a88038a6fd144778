package machine_test

import (
	"bytes"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"weak"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/internal/turns"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
)

const (
	errReadStopped = "ERR the read was stopped, because it was killed or its client has left"
	scriptPatience = 2_000_000 // ns
)

// TestEveryReadOnView runs each command that reads on a view, during and after writes to its keys. It must answer as it did before.
func TestEveryReadOnView(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd, w := rand.New(rand.NewPCG(seed, 1)), machinetest.NewWorkload(t, 600)
	w.Ask("SET", "short", "abc")
	specs := machinetest.MeasuredCommands(w.Commands())
	for range testsize.Of(2, 20) {
		var out reply.Recorder
		var calls []fsm.Call
		var items [][]byte
		for _, spec := range slices.Repeat(specs, 3) {
			args := w.Invoke(rnd, spec)
			switch {
			case !spec.Accepts(len(args)) || len(args) > 20:
			case spec.IsRead():
				calls = append(calls, fsm.Call{Spec: spec, Args: args, Out: &out, User: "default", NoTouch: true})
			case len(spec.Keys) > 0 && spec.Is(command.Write):
				items = append(items, logitem.Append(nil, 0, args))
			}
		}
		rnd.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
		r := w.Core().NewReader()
		read := func() string {
			out = reply.Recorder{}
			r.ReadEach(calls, 50_000)
			return machinetest.WithoutFigures(out.String())
		}
		w.State().Settings.CommandWork, w.State().Settings.LuaSteps = 200_000, 200_000
		want := read()
		r.TakeView(calls)
		var writer sync.WaitGroup
		writer.Go(func() { w.Apply(nil, items...) })
		during := read()
		writer.Wait()
		if during != want || read() != want {
			t.Error("the replies on the view differ")
		}
		r.Close()
		w.RestoreAll()
		w.Check()
	}
}

// longRead is a command that needs more than shortReadWork, and answers with 1000.
func longRead(l *machinetest.Log) []string {
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	l.Ask("EVAL", "for i = 1, 1000 do redis.call('sadd', 's', i) end redis.call('set', 'k', 'old', 'px', 50)", "0")
	return append([]string{"SINTERCARD", "250"}, slices.Repeat([]string{"s"}, 250)...)
}

// TestLongReadLetsAllPass changes the machine in the middle of a long read, on its goroutine. With the lock held that would never return.
func TestLongReadLetsAllPass(t *testing.T) {
	t.Parallel()
	const script = "return redis.call('get', 'k') .. redis.call(unpack(ARGV)) .. redis.call('get', 'k')"
	for name, change := range map[string]func(l *machinetest.Log){
		"writes": func(l *machinetest.Log) {
			l.Apply(nil, machine.Item("SPOP", "s", "700"), machine.Item("SET", "k", "new"), machine.Item("SCRIPT", "FLUSH"))
		},
		"expiry":   func(l *machinetest.Log) { l.Stamp += 100; l.Ask("PEXPIRE", "s", "0") },
		"FLUSHALL": func(l *machinetest.Log) { l.Ask("FLUSHALL") },
		"SWAPDB":   func(l *machinetest.Log) { l.Ask("SWAPDB", "0", "1") },
		"Restore": func(l *machinetest.Log) {
			l.Ask("DEL", "s", "k")
			if err := l.M.Restore(bytes.NewReader(l.Image())); err != nil {
				t.Error(err)
			}
		},
	} {
		for form, want := range []string{":1000\n", "\"old1000old\"\n", "\"old\"\n:1000\n\"old1000old\"\n\"old\"\n"} {
			l := machinetest.NewLog(t)
			var out reply.Recorder
			words := longRead(l)
			l.Ask("SCRIPT", "LOAD", script)
			l.LimitWork(5000)
			long, get := callOf(l, &out, words...), callOf(l, &out, "GET", "k")
			scripted := callOf(l, &out, append([]string{"EVALSHA", string(fsm.ScriptDigest([]byte(script))), "0"}, words...)...)
			calls := [][]fsm.Call{{long}, {scripted}, {get, long, scripted, get}}[form]
			tracked := 0
			changed := false
			for i := range calls {
				calls[i].Then = func(c *fsm.Call) {
					if c.Reads && !changed {
						tracked++
					}
				}
			}
			readWith(l, calls, func(bool) bool {
				if !changed {
					l.LimitWork(1e6)
					change(l)
				}
				changed = true
				return false
			})
			if out.String() != want || !changed || tracked != len(calls) {
				t.Errorf("%s: got %q, want %q; %d of %d reads were tracked before the change (%t)", name, &out, want, tracked, len(calls), changed)
			}
			l.M.Tidy(1 << 20)
			if l.M.Stats().Memory.Pending != 0 {
				t.Errorf("%s: memory is still kept for the view", name)
			}
		}
	}
}

func TestLongReadEndsWithoutClient(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	long := longRead(l)
	l.Ask("SET", strings.Repeat("a", 200_000), "1")
	l.LimitWork(2_000_000)
	for _, words := range [][]string{long, {"KEYS", "*" + strings.Repeat("a", 100_000) + "b"}} {
		var out reply.Recorder
		c, early := callOf(l, &out, words...), false
		c.Gone = func(overdue bool) bool { early = early || !overdue; return overdue }
		l.M.Read(0, 1, []fsm.Call{c})
		if out.String() != "-"+errReadStopped+"\n" || !early {
			t.Errorf("%s: got %q; asked before it was overdue: %t", words[0], &out, early)
		}
	}
}

// TestScriptGoesOnAfterEntry: an entry passes a script that reads, and the script still sees the state with which it has begun.
func TestScriptGoesOnAfterEntry(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	l.Ask("SET", "k", "old")
	now := int64(0)
	l.M.Time(func() int64 { now += scriptPatience; return now }, func(string, int64) {})
	var out reply.Recorder
	c := callOf(l, &out, "EVAL_RO", "for i = 1, 100000 do end return redis.call('get', 'k')", "0")
	l.Core().AddWaitingEntry()
	c.Interrupted = func() bool {
		if l.Core().TryLock() {
			l.Core().Unlock()
			l.Apply(nil, machine.Item("SET", "k", "new"))
		}
		return false
	}
	l.M.Read(0, 1, []fsm.Call{c})
	if out.String() != "\"old\"\n" || l.Ask("GET", "k") != "\"new\"\n" {
		t.Errorf("the script got %q, and the value is %q", &out, l.Ask("GET", "k"))
	}
}

func TestLongReadWithoutEpochs(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLog(t)
	words, m := longRead(l), l.State().Databases[0].Memory()
	m.Epoch = 1 << 31
	if got := l.Ask(words...); got != ":1000\n" || m.Epoch != 1<<31 {
		t.Errorf("got %q, and the epoch %d", got, m.Epoch)
	}
	m.Epoch = math.MaxUint32 - 1
	write, release, _ := l.M.Snapshot()
	var before, after bytes.Buffer
	_ = write(&before)
	l.Apply(nil, machine.Item("SPOP", "s", "10"), machine.Item("SET", "k", "new", "KEEPTTL"))
	if _ = write(&after); !bytes.Equal(before.Bytes(), after.Bytes()) {
		t.Error("the view of the last epoch has changed")
	}
	release()
	defer func() {
		if recover() == nil {
			t.Error("the epoch has wrapped around")
		}
	}()
	l.Image()
}

// slowReads returns reads of about six million units, in each form: a command, a script, and a transaction of short commands.
func slowReads(l *machinetest.Log, out reply.Sink) [][]fsm.Call {
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel), machine.Item("SETRANGE", "k", "64000", "x"))
	l.Ask("EVAL", "for i = 1, 100 do redis.call('sadd', 's', i) end", "0")
	long := append([]string{"SINTERCARD", "6000"}, slices.Repeat([]string{"s"}, 6000)...)
	return [][]fsm.Call{{callOf(l, out, long...)},
		{callOf(l, out, append([]string{"EVAL_RO", "return redis.call(unpack(ARGV))", "0"}, long...)...)},
		slices.Repeat([]fsm.Call{callOf(l, out, "BITCOUNT", "k")}, 7000)}
}

// readWith runs a command or a transaction, with gone as Call.Gone.
func readWith(l *machinetest.Log, calls []fsm.Call, gone func(overdue bool) bool) {
	for i := range calls {
		calls[i].Gone = gone
	}
	if len(calls) == 1 {
		l.M.Read(0, 1, calls)
	} else {
		l.M.Consistent(new(watch.Watcher), 0, 1, calls)
	}
}

// TestSlowReadsRunSideBySide begins the next read as soon as one has passed on its turn. All need more than their budget.
func TestSlowReadsRunSideBySide(t *testing.T) {
	t.Parallel()
	l, begun := machinetest.NewLog(t), 0
	var read func()
	read = func() {
		var out reply.Recorder
		calls, passed := slowReads(l, &out)[begun%3], false
		l.LimitWork(3_000_000)
		l.Core().SetUsed(0) // the size of the data adds nothing to the budget
		begun++
		readWith(l, calls, func(bool) bool {
			if withTurn, _ := l.Core().LargeReads().Running(); !passed && withTurn == 0 {
				passed = true
				read()
			}
			return false
		})
		if _, text, failed := strings.Cut(out.String(), "-"); failed {
			t.Errorf("%s: %.200s", calls[0].Args[0], text)
		}
	}
	read()
	if _, slow := l.Core().LargeReads().Running(); begun != turns.MaxSlow+1 || slow != 0 {
		t.Errorf("%d reads ran at once, and %d still count", begun, slow)
	}
}

// TestUnloadEndsLongReads: when Unload returns, no read keeps the old data in memory.
func TestUnloadEndsLongReads(t *testing.T) {
	for form := range 4 {
		l := machinetest.NewLog(t)
		var out reply.Recorder
		calls := append(slowReads(l, &out), []fsm.Call{callOf(l, &out, "EVAL_RO", "while true do end", "0")})[form]
		memory := weak.Make(l.State().Databases[0].Memory().Arena)
		var unloader sync.WaitGroup
		unload := sync.OnceFunc(func() {
			unloader.Go(func() {
				l.M.Unload()
				runtime.GC()
				if memory.Value() != nil {
					t.Errorf("form %d: the database is still in memory", form)
				}
			})
		})
		if now := int64(0); form == 3 {
			l.M.Time(func() int64 { now = min(now+scriptPatience, 9*scriptPatience); return now }, func(string, int64) {})
			calls[0].Interrupted = func() bool { unload(); return false }
		}
		readWith(l, calls, func(bool) bool {
			for unload(); !l.M.Unloaded(); {
				runtime.Gosched()
			}
			return false
		})
		unloader.Wait()
		if !calls[0].Refused || form == 0 && out.String() != "" {
			t.Errorf("form %d was not refused: %.100q", form, &out)
		}
	}
}
