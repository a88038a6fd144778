package machine_test

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/watch"
)

// TestChangesAreAnnounced changes the key k in every way there is, and lists who learns of it.
func TestChangesAreAnnounced(t *testing.T) {
	t.Parallel()
	const (
		everybody = "tracker watcher transaction replicas sender"
		damaged   = "HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" // a sparse HyperLogLog with only one register
	)
	run := func(line string) func(*machinetest.Log) {
		return func(l *machinetest.Log) { l.Ask(strings.Fields(line)...) }
	}
	wait := func(l *machinetest.Log) { l.Stamp += 10; l.Apply(nil) }
	for _, c := range []struct {
		name, before string
		change       func(l *machinetest.Log)
		want         string
	}{
		{"read", "SET k v", run("GET k"), ""},
		{"write", "SET k v", run("APPEND k w"), everybody},
		{"script", "SET k v", run("EVAL redis.call('del',KEYS[1]) 1 k"), everybody},
		{"expiry", "SET k v PX 5", wait, everybody},
		{"expiry of a field", "HSETEX k PX 5 FIELDS 1 f v", wait, everybody},
		{"eviction", "SET k v", func(l *machinetest.Log) { l.Apply(nil, fsm.Evict(0, [][]byte{[]byte("k")})) }, everybody},
		{"cached count", "PFADD k a", run("PFCOUNT k"), everybody},
		{"failed write", "SET k " + damaged, run("PFADD k a"), "replicas sender"},
		{"consumer group", "XADD k 1 a b", run("XGROUP CREATE k g 0"), "replicas sender"},
	} {
		t.Run(c.name, func(t *testing.T) {
			l, informed := listenToKey(t, c.before)
			move := machinetest.BeginMove(l, machinetest.NewDataLog(l, 1), machinetest.SlotsOf("k")).Send()
			c.change(l)
			got := informed()
			if move.Next(4096) != nil {
				got = append(got, "sender")
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("informed %s, want %s", got, c.want)
			}
		})
	}
}

// TestChangesOfManyKeysAreAnnounced is TestChangesAreAnnounced for the changes that name no key.
func TestChangesOfManyKeysAreAnnounced(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		change func(l *machinetest.Log)
		want   string
	}{
		{"flush", func(l *machinetest.Log) { l.Ask("FLUSHALL") }, "tracker watcher transaction replicas"},
		{"swap", func(l *machinetest.Log) { l.Ask("SWAPDB", "0", "1") }, "tracker watcher transaction replicas"},
		{"slot leaves and returns", func(l *machinetest.Log) {
			other := machinetest.NewDataLog(l, 1)
			machinetest.MoveSlots(l, other, machinetest.SlotsOf("k"))
			machinetest.MoveSlots(other, l, machinetest.SlotsOf("k"))
		}, "tracker watcher transaction"},
		{"snapshot", func(l *machinetest.Log) {
			leader := *l
			leader.Restart()
			leader.Ask("SET", "k", "w")
			if err := l.M.Restore(bytes.NewReader(leader.Image())); err != nil {
				l.T.Fatal(err)
			}
			l.Index = leader.Index
		}, "tracker watcher transaction replicas"},
	} {
		t.Run(c.name, func(t *testing.T) {
			l, informed := listenToKey(t, "SET k v")
			c.change(l)
			if got := informed(); strings.Join(got, " ") != c.want {
				t.Errorf("informed %s, want %s", got, c.want)
			}
		})
	}
}

// listenToKey returns a log in which a command has created the key k. informed lists who has learned since then that k has changed.
func listenToKey(t *testing.T, create string) (l *machinetest.Log, informed func() []string) {
	replica := machinetest.NewReplicationLog(t, fsm.Setting{Name: fsm.ParamPolicy, Value: "allkeys-lru"})
	l = replica.Log
	l.Ask(strings.Fields(create)...)
	tracker := &machinetest.RecordingTracker{Keys: map[string]bool{}}
	watcher := new(watch.Watcher)
	position := replica.Position
	l.M.Track(tracker)
	l.M.Watch(watcher, 0, [][]byte{[]byte("k")})
	watched, _ := l.M.Vouch(watcher)
	return l, func() (names []string) {
		add := func(name string, knows bool) {
			if knows {
				names = append(names, name)
			}
		}
		add("tracker", tracker.WasFlushed || tracker.Keys["k"])
		add("watcher", l.M.Marked(watcher))
		add("transaction", !strings.HasPrefix(machinetest.Replies(l,
			[][]byte{fsm.Transaction(nil, watched, [][]byte{machine.Item("TYPE", "k")})}), "*1"))
		add("replicas", replica.Position != position)
		return names
	}
}

// TestChangesAreAnnouncedInOneFile: code that informs one listener by itself forgets the others, and those that are added later. So only
// changes.go calls the hooks for changes, and each component informs its listeners in the file that has these hooks.
func TestChangesAreAnnouncedInOneFile(t *testing.T) {
	t.Parallel()
	informs := regexp.MustCompile(`\b((w|h|hooks(\[i\])?)\.(KeyChanged|HiddenKeyChanged|DatabasesChanged)|tracker\.(Changed|Flushed)|` +
		`(recent|recentOf\(.*?\)|watchers)\.(Key|Database|State|Mark)\w+|unsent\.addKey|tails\.touched\w*|s\.keyChanged|Blocked\.EachKey)\b`)
	mayInform := []string{"changes.go", "../components/moves/moves.go", "../components/replicas/changes.go",
		"../components/tracking/tracking.go", "../components/transactions/transactions.go", "../components/waiting/waiting.go"}
	core, _ := filepath.Glob("*.go")
	components, _ := filepath.Glob("../components/*/*.go")
	files := slices.Concat(core, components)
	var found []string
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Contains(mayInform, name) && !strings.HasSuffix(name, "_test.go") {
			for _, match := range informs.FindAllSubmatch(text, -1) {
				found = append(found, name+": "+string(match[1]))
			}
		}
	}
	want := []string{"../components/transactions/watch.go: watchers.KeyChanged"} // WATCH of a key in another group, which has not changed
	if !slices.Equal(found, want) {
		t.Errorf("got %q, want only %q; call a function of changes.go instead", found, want)
	}
}
