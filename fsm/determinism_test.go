package fsm_test

import (
	"bytes"
	"flag"
	"math/rand/v2"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/logitem"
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
	a, b := machinetest.NewLog(t), machinetest.NewLog(t)
	work := []string{"20000", "2000"}[rnd.IntN(2)] // small limits, so that many commands are stopped
	small := []string{"1", "128"}[rnd.IntN(2)]     // elements of a compact encoding
	for _, l := range []*machinetest.Log{a, b} {
		l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
		l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "lua-max-steps", Value: work}, fsm.Setting{Name: "max-command-work", Value: work},
			fsm.Setting{Name: "lua-max-memory", Value: "1048576"},
			fsm.Setting{Name: "hash-max-listpack-entries", Value: small}, fsm.Setting{Name: "zset-max-listpack-entries", Value: small},
			fsm.Setting{Name: "set-max-intset-entries", Value: small}, fsm.Setting{Name: "list-max-listpack-size", Value: small}))
	}
	streamA, streamB := &machinetest.ReplicationLog{Log: a}, &machinetest.ReplicationLog{Log: b}
	streamA.Listen()
	streamB.Listen()
	feedA, feedB := &machinetest.FeedLog{Log: a}, &machinetest.FeedLog{Log: b}
	fsm.ChangeFeedOf(a.M).SetSink(feedA)
	fsm.ChangeFeedOf(b.M).SetSink(feedB)
	specs := machinetest.GrowStreams(machinetest.WriteCommands(a.Commands()), 1)
	wrapped := machinetest.ItemWrapper{Rand: rnd, Log: a}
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
			args := machinetest.RandomCommand(rnd, specs)
			items = append(items, logitem.Append(nil, rnd.IntN(3), args))
			done++
		}
		items = limitGrowth(&wrapped, wrapped.Wrap(items))
		if rnd.IntN(20) == 0 {
			items = append(append(items, machinetest.RandomEncodings(rnd)), indexesOnAll()...)
			items = append(items, fsm.SetParameters(fsm.Setting{Name: "changes-keep-bytes", Value: strconv.Itoa(50_000 * rnd.IntN(4))}))
		}
		if rnd.IntN(4) == 0 {
			release()
			release = freeze(b, rnd.IntN(3))
			b.M.Tidy(rnd.IntN(10))
		}
		a.Stamp += int64(rnd.IntN(3000))
		b.Stamp, b.Term = a.Stamp, a.Term
		gotA, gotB := machinetest.Replies(a, items), machinetest.Replies(b, items)
		stopped += strings.Count(gotA, machinetest.ErrTooMuchWork)
		if gotA != gotB {
			t.Fatalf("entry %d: one machine replied\n%s\nthe other\n%s", a.Index, gotA, gotB)
		}
		if streamA.Position != streamB.Position || !bytes.Equal(streamA.Data, streamB.Data) {
			t.Fatalf("entry %d: one machine sends its replicas\n%s\nthe other\n%s", a.Index, streamA.Sent(), streamB.Sent())
		}
		if !bytes.Equal(feedA.Frames, feedB.Frames) {
			t.Fatalf("entry %d: one machine has the changes\n%s\nthe other\n%s", a.Index, feedA.Text(), feedB.Text())
		}
		streamA.Data = nil
		streamB.Data = nil
		feedA.Frames = nil
		feedB.Frames = nil
		machinetest.RequireEqualSizes(t, a, b)
		if rnd.IntN(100) == 0 {
			b.Restart()
			streamB.Listen()
			fsm.ChangeFeedOf(b.M).SetSink(feedB)
			machinetest.RequireEqual(t, a, b)
		}
	}
	machinetest.RequireEqual(t, a, b)
	a.Check()
	b.Check()
	t.Logf("%d keys at the end, %d blocked commands, %d commands stopped by the work limit", a.State().Databases[0].Len(),
		a.State().Blocked.Len(), stopped)
	if stopped == 0 {
		t.Error("the work limit did not stop any command")
	}
}

// limitGrowth gives the items limits of growth, some of which are too low. The errors contain the size in the middle of the item.
func limitGrowth(w *machinetest.ItemWrapper, items [][]byte) [][]byte {
	for i, it := range items {
		if w.Log.M.NeedsLimit(it) {
			items[i] = fsm.Limited(it, w.Log.DataBytes()+1<<w.Rand.IntN(40), "")
		}
	}
	return items
}

// freeze takes a view of a database.
func freeze(l *machinetest.Log, db int) (release func()) {
	m, view := l.M, l.State().Databases[db].Freeze()
	return func() { machinetest.Core(m).ReleaseDatabase(view) }
}
