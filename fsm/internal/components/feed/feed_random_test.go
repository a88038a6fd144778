package feed_test

import (
	"bytes"
	"flag"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

var feedSeed = flag.Uint64("feed.seed", testsize.Of[uint64](1, 0), "seed of the random tests of the change feed; 0 for a random one")

// A mirror is a machine that applies changes with another clock. Nothing expires there.
type mirror struct{ *machinetest.Log }

func newMirror(t *testing.T) mirror {
	l := machinetest.NewLog(t)
	l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	return mirror{l}
}

func (l mirror) follow(changes []changefeed.Record) {
	l.T.Helper()
	for _, r := range changes {
		for _, words := range machinetest.CommandsOf(&r) {
			l.run(&r, words)
		}
	}
}

// run applies one command of a change.
func (l mirror) run(r *changefeed.Record, words [][]byte) {
	l.T.Helper()
	key, spec, ok := call.KeyOfEffect(l.Commands(), words)
	if r.Kind.HasKey() && (!ok || !bytes.Equal(key, r.Key) || spec.Spread.NamesDatabases) {
		l.T.Fatalf("a change of %q has the command %.300q", r.Key, words)
	}
	if err := l.M.RunForeign(&fsm.ForeignStream{DB: r.DB}, r.Time+12345, words); err != nil {
		l.T.Fatal(err)
	}
}

func (l mirror) copyOf(source *fsm.Machine) {
	for page := (changefeed.Page{}); page.Next.DB < source.Databases(); {
		page, _ = fsm.ChangeFeedOf(source).Page(page.Next, 50, func([]byte) (bool, bool) { return true, true })
		l.follow(machinetest.RecordsIn(l.T, page.Frames))
	}
}

// compareMirror compares all that DescribeKeys has, and the deadlines of fields.
func compareMirror(t *testing.T, source, target *fsm.Machine) {
	t.Helper()
	describe := func(m *fsm.Machine) map[string]string {
		all := machinetest.DescribeKeys(m)
		for number, db := range machinetest.Core(m).State().Databases {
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
				t.Fatalf("entry %d, key %s:\nthe source has %.3000s\nthe target has %.3000s", machinetest.Core(source).State().Index, key,
					a[key], b[key])
			}
		}
	}
}

// randomChanges applies random entries to a machine, and calls check after every 500 commands.
func randomChanges(t *testing.T, l *machinetest.FeedLog, specs []*command.Spec, versions []string, check func()) {
	seed := *feedSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("repeat with -feed.seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	l.LimitWork(20_000)
	l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "lua-max-memory", Value: "1048576"}))
	wrapped := machinetest.ItemWrapper{Rand: rnd, Log: l.Log}
	for range testsize.Of(30, 200) {
		l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamActiveExpire, Value: strconv.Itoa(rnd.IntN(2))},
			fsm.Setting{Name: "repl-backlog-ttl", Value: "1"},
			fsm.Setting{Name: fsm.ParamRedisVersion, Value: versions[rnd.IntN(len(versions))]}))
		for range 50 {
			var items [][]byte
			for range 10 {
				items = append(items, logitem.Append(nil, rnd.IntN(2), machinetest.ReplicatedCommand(rnd, specs)))
			}
			l.Stamp += int64(rnd.IntN(3000))
			l.Apply(nil, wrapped.Wrap(items)...)
		}
		check()
	}
}

// TestFeedOfRandomCommands: the changes give the same data on a machine with another clock and other random numbers, and so does a copy.
func TestFeedOfRandomCommands(t *testing.T) {
	t.Parallel()
	l, follower := newFeedLog(t), newMirror(t)
	randomChanges(t, l, machinetest.GrowStreams(machinetest.ReplicatedCommands(l.Commands()), 1), []string{"7.0", "8.6"}, func() {
		follower.follow(l.Take())
		compareMirror(t, l.M, follower.M)
	})
	copied := newMirror(t)
	copied.copyOf(l.M)
	compareMirror(t, l.M, copied.M)
}

// TestFeedOfSuggestionWithoutScore: the feed has two commands for a score of zero, and they give the same tree.
func TestFeedOfSuggestionWithoutScore(t *testing.T) {
	t.Parallel()
	l, follower := newFeedLog(t), newMirror(t)
	l.Says(":1", "FT.SUGADD words a 0.1")
	l.Says(":2", "FT.SUGADD words b 0")
	follower.follow(l.Take())
	compareMirror(t, l.M, follower.M)
}

// TestFeedForRedis86 is the same with a Redis that is no replica. The consumer postpones all deadlines, which have long passed.
func TestFeedForRedis86(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	redis, l := machinetest.DialRedis(t, machinetest.StartServer(t, redistest.Redis86.Program(t, "server"), dir)), newFeedLog(t)
	follower := newMirror(t)
	specs := slices.DeleteFunc(machinetest.GrowStreams(machinetest.ReplicatedCommands(l.Commands()), 1), (*command.Spec).InModule)
	randomChanges(t, l, specs, []string{"8.6"}, func() {
		for _, r := range l.Take() {
			redis.Ask("SELECT", strconv.Itoa(r.DB))
			for _, args := range machinetest.CommandsOf(&r) {
				postponeDeadline(args)
				var words []string
				for _, a := range args {
					words = append(words, string(a))
				}
				if answer := redis.Ask(words...); strings.HasPrefix(answer, "-") {
					t.Fatalf("%.300q: %s", words, answer)
				}
				follower.run(&r, args)
			}
		}
		redis.Ask("SAVE")
		theirs := fsm.New()
		file, err := os.ReadFile(filepath.Join(dir, "dump.rdb"))
		if err == nil {
			err = theirs.Restore(bytes.NewReader(file))
		}
		if err != nil {
			t.Fatal(err)
		}
		forgetEntriesRead(follower.M, theirs)
		compareMirror(t, follower.M, theirs)
	})
}

// postponeDeadline moves the deadline in a command, if there is one, to a time that the real clock has not reached.
func postponeDeadline(args [][]byte) {
	const future = 8_000_000_000_000 // in ms since the epoch
	if !command.IsWord(args[0], "PEXPIREAT") && !command.IsWord(args[0], "HPEXPIREAT") {
		return
	}
	at, err := strconv.ParseInt(string(args[2]), 10, 64)
	if err == nil && at < future {
		args[2] = strconv.AppendInt(nil, at+future, 10)
	}
}

// forgetEntriesRead clears a counter of consumer groups. Random commands can set it above the number of entries, and Redis 8.6 lowers it then.
func forgetEntriesRead(machines ...*fsm.Machine) {
	for _, m := range machines {
		for _, db := range machinetest.Core(m).State().Databases {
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
	var feeds [2]machinetest.FeedLog
	for i := range feeds {
		rnd, v := rand.New(rand.NewPCG(1, 0)), machinetest.BeginLargeMove(t)
		v.CatchUp("the start")
		if i == 1 {
			v.Sender.Close()
		}
		feeds[i].Log = v.Source
		fsm.ChangeFeedOf(v.Source.M).SetSink(&feeds[i])
		v.Source.Config("changes-keep-bytes", "1gb")
		follower, specs := newMirror(t), machinetest.CommandsWithKeys(v.Source.M)
		// As in Redis, a listpack stores the score -0 as 0. The source's limit changes, so the follower keeps all signs.
		follower.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "zset-max-listpack-entries", Value: "0"}))
		follower.copyOf(v.Source.M)
		for range testsize.Of(1000, 10_000) {
			v.Disturb(rnd, specs)
		}
		follower.follow(machinetest.RecordsIn(t, feeds[i].Frames))
		follower.forgetLostSigns(v.Source.M)
		compareMirror(t, v.Source.M, follower.M)
	}
	if !bytes.Equal(feeds[0].Frames, feeds[1].Frames) {
		t.Error("the feeds differ")
	}
}

// forgetLostSigns changes the score -0 to 0 where the source has 0, because it has stored that member in a listpack.
func (l mirror) forgetLostSigns(source *fsm.Machine) {
	sourceZeros := zeroScores(source)
	for m, negative := range zeroScores(l.M) {
		if negativeAtSource, found := sourceZeros[m]; negative && found && !negativeAtSource {
			for _, score := range []string{"1", "0"} { // ZADD takes -0 and 0 for the same score
				l.run(&changefeed.Record{DB: m.db, Key: []byte(m.key)}, machinetest.Args([]string{"ZADD", m.key, score, m.name}))
			}
		}
	}
}

type sortedSetMember struct {
	db        int
	key, name string
}

// zeroScores finds the members of sorted sets whose score is zero, and reports for each whether it is -0.
func zeroScores(m *fsm.Machine) map[sortedSetMember]bool {
	negative := map[sortedSetMember]bool{}
	for number, db := range machinetest.Core(m).State().Databases {
		db.Each(func(ref keyspace.Ref) {
			if ref.Type() != keyspace.TypeZSet {
				return
			}
			z := db.ZSetAt(ref)
			z.Each(func(member value.Value, score float64) bool {
				if score == 0 {
					negative[sortedSetMember{number, string(db.Key(ref)), string(member.Bytes(nil))}] = math.Signbit(score)
				}
				return true
			})
		})
	}
	return negative
}
