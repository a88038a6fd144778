package fsm

import (
	"bytes"
	"flag"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

var feedSeed = flag.Uint64("feed.seed", testsize.Of[uint64](1, 0), "seed of the random tests of the change feed; 0 for a random one")

// A mirror is a machine that applies changes with another clock. Nothing expires there.
type mirror struct{ *testLog }

func newMirror(t *testing.T) mirror {
	l := newLog(t)
	l.apply(nil, SetLevel(NewestLevel))
	return mirror{l}
}

func (l mirror) follow(changes []changefeed.Record) {
	l.t.Helper()
	for _, r := range changes {
		for _, words := range commandsOf(&r) {
			key, spec, ok := call.KeyOfEffect(l.m.table, words)
			if r.Kind.HasKey() && (!ok || !bytes.Equal(key, r.Key) || spec.Spread.NamesDatabases) {
				l.t.Fatalf("a change of %q has the command %.300q", r.Key, words)
			}
			if err := l.m.RunForeign(&ForeignStream{DB: r.DB}, r.Time+12345, words); err != nil {
				l.t.Fatal(err)
			}
		}
	}
}

func (l mirror) copyOf(source *Machine) {
	for page := (changefeed.Page{}); page.Next.DB < source.Databases(); {
		page, _ = ChangeFeedOf(source).Page(page.Next, 50, func([]byte) (bool, bool) { return true, true })
		l.follow(recordsIn(l.t, page.Frames))
	}
}

// compareMirror compares all that describeKeys has, and the deadlines of fields.
func compareMirror(t *testing.T, source, target *Machine) {
	t.Helper()
	describe := func(m *Machine) map[string]string {
		all := describeKeys(m)
		for number, db := range m.state.Databases {
			db.Each(func(ref keyspace.Ref) {
				if db.FieldDeadlines(ref) == 0 {
					return
				}
				h := db.HashAt(ref)
				h.Each(func(field, _ value.Value) bool {
					at, _ := h.Deadline(field.Bytes(nil))
					all[strconv.Itoa(number)+" "+string(db.Key(ref))+" "+string(field.Bytes(nil))] = strconv.FormatInt(at, 10)
					return true
				})
			})
		}
		return all
	}
	a, b := describe(source), describe(target)
	for _, keys := range []map[string]string{a, b} {
		for key := range keys {
			if a[key] != b[key] {
				t.Fatalf("entry %d, key %s:\nthe source has %.3000s\nthe target has %.3000s", source.state.index, key, a[key], b[key])
			}
		}
	}
}

// randomChanges applies random entries to a machine, and calls check after every 500 commands.
func randomChanges(t *testing.T, l *feedLog, specs []*command.Spec, versions []string, check func()) {
	seed := *feedSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("repeat with -feed.seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	l.limitWork(20_000)
	l.apply(nil, SetParameters(Setting{paramLuaMemory, "1048576"}))
	wrapped := wrapper{rnd: rnd, l: l.testLog}
	for range testsize.Of(30, 200) {
		l.apply(nil, SetParameters(Setting{ParamActiveExpire, strconv.Itoa(rnd.IntN(2))}, Setting{paramBacklogTTL, "1"},
			Setting{ParamRedisVersion, versions[rnd.IntN(len(versions))]}))
		for range 50 {
			var items [][]byte
			for range 10 {
				items = append(items, logitem.Append(nil, rnd.IntN(2), replicatedCommand(rnd, specs)))
			}
			l.stamp += int64(rnd.IntN(3000))
			l.apply(nil, wrapped.wrap(items)...)
		}
		check()
	}
}

// TestFeedOfRandomCommands: the changes give the same data on a machine with another clock and other random numbers, and so does a copy.
func TestFeedOfRandomCommands(t *testing.T) {
	t.Parallel()
	l, follower := newFeedLog(t), newMirror(t)
	randomChanges(t, l, growStreams(replicatedCommands(l.m.table), 1), []string{"7.0", "8.6"}, func() {
		follower.follow(l.take())
		compareMirror(t, l.m, follower.m)
	})
	copied := newMirror(t)
	copied.copyOf(l.m)
	compareMirror(t, l.m, copied.m)
}

// TestFeedForRedis86 is the same with a Redis that is no replica. The consumer postpones all deadlines, which have long passed.
func TestFeedForRedis86(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	redis, l := dialRedis(t, startServer(t, redistest.Redis86.Program(t, "server"), dir)), newFeedLog(t)
	follower := newMirror(t)
	specs := slices.DeleteFunc(growStreams(replicatedCommands(l.m.table), 1), (*command.Spec).InModule)
	randomChanges(t, l, specs, []string{"8.6"}, func() {
		for _, r := range l.take() {
			redis.ask("SELECT", strconv.Itoa(r.DB))
			for _, args := range commandsOf(&r) {
				if isOneOf(args[0], "PEXPIREAT", "HPEXPIREAT") && len(args[2]) == len("1700000000000") {
					args[2][0] = '9' // in the record
				}
				var words []string
				for _, a := range args {
					words = append(words, string(a))
				}
				if answer := redis.ask(words...); strings.HasPrefix(answer, "-") {
					t.Fatalf("%.300q: %s", words, answer)
				}
			}
			follower.follow([]changefeed.Record{r})
		}
		redis.ask("SAVE")
		theirs := New()
		file, err := os.ReadFile(filepath.Join(dir, "dump.rdb"))
		if err == nil {
			err = theirs.Restore(bytes.NewReader(file))
		}
		if err != nil {
			t.Fatal(err)
		}
		forgetEntriesRead(follower.m, theirs)
		compareMirror(t, follower.m, theirs)
	})
}

// forgetEntriesRead clears a counter of consumer groups. Random commands can set it above the number of entries, and Redis 8.6 lowers it then.
func forgetEntriesRead(machines ...*Machine) {
	for _, m := range machines {
		for _, db := range m.state.Databases {
			db.Each(func(ref keyspace.Ref) {
				if ref.Type() == keyspace.TypeStream {
					db.StreamAt(ref).EachGroup(func(g *stream.Group) { g.EntriesRead = 0 })
				}
			})
		}
	}
}

// TestFeedBesideAMove: only the leader has a Sender, which collects effects too. Its feed must be that of a follower, also for large keys.
func TestFeedBesideAMove(t *testing.T) {
	t.Parallel()
	var feeds [2]feedLog
	for i := range feeds {
		rnd, v := rand.New(rand.NewPCG(1, 0)), beginLargeMove(t)
		v.catchUp("the start")
		if i == 1 {
			v.sender.Close()
		}
		feeds[i].testLog = v.from.testLog
		ChangeFeedOf(v.from.m).SetSink(&feeds[i])
		v.from.config(paramFeedBytes, "1gb")
		follower, specs := newMirror(t), commandsWithKeys(v.from.m)
		follower.apply(nil, SetParameters(Setting{paramZSetEntries, "0"})) // as in Redis, a listpack stores the score -0 as 0
		follower.copyOf(v.from.m)
		for range testsize.Of(1000, 10_000) {
			v.disturb(rnd, specs)
		}
		follower.follow(recordsIn(t, feeds[i].frames))
		compareMirror(t, v.from.m, follower.m)
	}
	if !bytes.Equal(feeds[0].frames, feeds[1].frames) {
		t.Error("the feeds differ")
	}
}
