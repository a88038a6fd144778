package fsm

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

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/internal/turns"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/watch"
)

// TestEveryReadOnView runs each command that reads on a view, during and after writes to its keys. It must answer as it did before.
func TestEveryReadOnView(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd, w := rand.New(rand.NewPCG(seed, 1)), newWorkload(t, 600)
	w.ask("SET", "short", "abc")
	specs := measuredCommands(w.m.table)
	for range testsize.Of(2, 20) {
		var out reply.Recorder
		var calls []Call
		var items [][]byte
		for _, spec := range slices.Repeat(specs, 3) {
			switch args := w.invoke(rnd, spec); {
			case !spec.Accepts(len(args)) || len(args) > 20:
			case spec.IsRead():
				calls = append(calls, Call{Spec: spec, Args: args, Out: &out, User: "default", NoTouch: true})
			case len(spec.Keys) > 0 && spec.Is(command.Write):
				items = append(items, logitem.Append(nil, 0, args))
			}
		}
		rnd.Shuffle(len(items), func(i, j int) { items[i], items[j] = items[j], items[i] })
		r := w.m.newReader(false)
		read := func() string {
			out, r.together, r.ctx.retries = reply.Recorder{}, true, false
			for i := range calls {
				r.ctx.Budget = 50_000
				r.read(0, 1, calls[i:i+1])
			}
			return withoutFigures(out.String())
		}
		w.m.state.parameters.commandWork, w.m.state.parameters.luaSteps = 200_000, 200_000
		want := read()
		r.pending = calls
		r.unlock()
		var writer sync.WaitGroup
		writer.Go(func() { w.apply(nil, items...) })
		during := read()
		writer.Wait()
		if during != want || read() != want {
			t.Error("the replies on the view differ")
		}
		r.close()
		w.restoreAll()
		w.check()
	}
}

// longRead is a command that needs more than readAtOnce, and answers with 1000.
func longRead(l *testLog) []string {
	l.apply(nil, SetLevel(NewestLevel))
	l.ask("EVAL", "for i = 1, 1000 do redis.call('sadd', 's', i) end redis.call('set', 'k', 'old', 'px', 50)", "0")
	return append([]string{"SINTERCARD", "250"}, slices.Repeat([]string{"s"}, 250)...)
}

// TestLongReadLetsAllPass changes the machine in the middle of a long read, on its goroutine. With the lock held that would never return.
func TestLongReadLetsAllPass(t *testing.T) {
	t.Parallel()
	const script = "return redis.call('get', 'k') .. redis.call(unpack(ARGV)) .. redis.call('get', 'k')"
	for name, change := range map[string]func(l *testLog){
		"writes": func(l *testLog) {
			l.apply(nil, item("SPOP", "s", "700"), item("SET", "k", "new"), item("SCRIPT", "FLUSH"))
		},
		"expiry":   func(l *testLog) { l.stamp += 100; l.ask("PEXPIRE", "s", "0") },
		"FLUSHALL": func(l *testLog) { l.ask("FLUSHALL") },
		"SWAPDB":   func(l *testLog) { l.ask("SWAPDB", "0", "1") },
		"Restore": func(l *testLog) {
			l.ask("DEL", "s", "k")
			if err := l.m.Restore(bytes.NewReader(l.image())); err != nil {
				t.Error(err)
			}
		},
	} {
		for form, want := range []string{":1000\n", "\"old1000old\"\n", "\"old\"\n:1000\n\"old1000old\"\n\"old\"\n"} {
			l := newLog(t)
			var out reply.Recorder
			words := longRead(l)
			l.ask("SCRIPT", "LOAD", script)
			l.limitWork(5000)
			long, get := l.callOf(&out, words...), l.callOf(&out, "GET", "k")
			scripted := l.callOf(&out, append([]string{"EVALSHA", string(ScriptDigest([]byte(script))), "0"}, words...)...)
			calls := [][]Call{{long}, {scripted}, {get, long, scripted, get}}[form]
			tracked := 0
			changed := false
			for i := range calls {
				calls[i].Then = func(c *Call) {
					if c.Reads && !changed {
						tracked++
					}
				}
			}
			l.readWith(calls, func(bool) bool {
				if !changed {
					l.limitWork(1e6)
					change(l)
				}
				changed = true
				return false
			})
			if out.String() != want || !changed || tracked != len(calls) {
				t.Errorf("%s: got %q, want %q; %d of %d reads were tracked before the change (%t)", name, &out, want, tracked, len(calls), changed)
			}
			l.m.Tidy(1 << 20)
			if l.m.state.memory().Pending != 0 {
				t.Errorf("%s: memory is still kept for the view", name)
			}
		}
	}
}

func TestLongReadEndsWithoutClient(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	long := longRead(l)
	l.ask("SET", strings.Repeat("a", 200_000), "1")
	l.limitWork(2_000_000)
	for _, words := range [][]string{long, {"KEYS", "*" + strings.Repeat("a", 100_000) + "b"}} {
		var out reply.Recorder
		c, early := l.callOf(&out, words...), false
		c.Gone = func(overdue bool) bool { early = early || !overdue; return overdue }
		l.m.Read(0, 1, []Call{c})
		if out.String() != "-"+errReadStopped+"\n" || !early {
			t.Errorf("%s: got %q; asked before it was overdue: %t", words[0], &out, early)
		}
	}
}

// TestScriptGoesOnAfterEntry: an entry passes a script that reads, and the script still sees the state with which it has begun.
func TestScriptGoesOnAfterEntry(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	l.ask("SET", "k", "old")
	now := int64(0)
	l.m.Time(func() int64 { now += scriptPatience; return now }, func(string, int64) {})
	var out reply.Recorder
	c := l.callOf(&out, "EVAL_RO", "for i = 1, 100000 do end return redis.call('get', 'k')", "0")
	l.m.entryWaits.Add(1)
	c.Interrupted = func() bool {
		if l.m.mu.TryLock() {
			l.m.mu.Unlock()
			l.apply(nil, item("SET", "k", "new"))
		}
		return false
	}
	l.m.Read(0, 1, []Call{c})
	if out.String() != "\"old\"\n" || l.ask("GET", "k") != "\"new\"\n" {
		t.Errorf("the script got %q, and the value is %q", &out, l.ask("GET", "k"))
	}
}

func TestLongReadWithoutEpochs(t *testing.T) {
	t.Parallel()
	l := newLog(t)
	words, m := longRead(l), l.m.state.Databases[0].Memory()
	m.Epoch = 1 << 31
	if got := l.ask(words...); got != ":1000\n" || m.Epoch != 1<<31 {
		t.Errorf("got %q, and the epoch %d", got, m.Epoch)
	}
	m.Epoch = math.MaxUint32 - 1
	write, release, _ := l.m.Snapshot()
	var before, after bytes.Buffer
	_ = write(&before)
	l.apply(nil, item("SPOP", "s", "10"), item("SET", "k", "new", "KEEPTTL"))
	if _ = write(&after); !bytes.Equal(before.Bytes(), after.Bytes()) {
		t.Error("the view of the last epoch has changed")
	}
	release()
	defer func() {
		if recover() == nil {
			t.Error("the epoch has wrapped around")
		}
	}()
	l.image()
}

// slowReads returns reads of about six million units, in each form: a command, a script, and a transaction of short commands.
func slowReads(l *testLog, out reply.Sink) [][]Call {
	l.apply(nil, SetLevel(NewestLevel), item("SETRANGE", "k", "64000", "x"))
	l.ask("EVAL", "for i = 1, 100 do redis.call('sadd', 's', i) end", "0")
	long := append([]string{"SINTERCARD", "6000"}, slices.Repeat([]string{"s"}, 6000)...)
	return [][]Call{{l.callOf(out, long...)},
		{l.callOf(out, append([]string{"EVAL_RO", "return redis.call(unpack(ARGV))", "0"}, long...)...)},
		slices.Repeat([]Call{l.callOf(out, "BITCOUNT", "k")}, 7000)}
}

// readWith runs a command or a transaction, with gone as Call.Gone.
func (l *testLog) readWith(calls []Call, gone func(overdue bool) bool) {
	for i := range calls {
		calls[i].Gone = gone
	}
	if len(calls) == 1 {
		l.m.Read(0, 1, calls)
	} else {
		l.m.Consistent(new(watch.Watcher), 0, 1, calls)
	}
}

// TestSlowReadsRunSideBySide begins the next read as soon as one has passed on its turn. All need more than their budget.
func TestSlowReadsRunSideBySide(t *testing.T) {
	t.Parallel()
	l, begun := newLog(t), 0
	var read func()
	read = func() {
		var out reply.Recorder
		calls, passed := slowReads(l, &out)[begun%3], false
		l.limitWork(3_000_000)
		l.m.used.Store(0) // the size of the data adds nothing to the budget
		begun++
		l.readWith(calls, func(bool) bool {
			if withTurn, _ := l.m.large.Running(); !passed && withTurn == 0 {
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
	if _, slow := l.m.large.Running(); begun != turns.MostSlow+1 || slow != 0 {
		t.Errorf("%d reads ran at once, and %d still count", begun, slow)
	}
}

// TestUnloadEndsLongReads: when Unload returns, no read keeps the old data in memory.
func TestUnloadEndsLongReads(t *testing.T) {
	for form := range 4 {
		l := newLog(t)
		var out reply.Recorder
		calls := append(slowReads(l, &out), []Call{l.callOf(&out, "EVAL_RO", "while true do end", "0")})[form]
		memory := weak.Make(l.m.state.Databases[0].Memory().Arena)
		var unloader sync.WaitGroup
		unload := sync.OnceFunc(func() {
			unloader.Go(func() {
				l.m.Unload()
				runtime.GC()
				if memory.Value() != nil {
					t.Errorf("form %d: the database is still in memory", form)
				}
			})
		})
		if now := int64(0); form == 3 {
			l.m.Time(func() int64 { now = min(now+scriptPatience, 9*scriptPatience); return now }, func(string, int64) {})
			calls[0].Interrupted = func() bool { unload(); return false }
		}
		l.readWith(calls, func(bool) bool {
			for unload(); !l.m.Unloaded(); {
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
