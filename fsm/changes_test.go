package fsm

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/watch"
)

// TestChangesAreAnnounced changes the key k in every way there is, and lists who learns of it.
func TestChangesAreAnnounced(t *testing.T) {
	t.Parallel()
	const (
		everybody = "tracker watcher transaction replicas sender"
		damaged   = "HYLL\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" // a sparse HyperLogLog with only one register
	)
	run := func(line string) func(partsLog) { return func(l partsLog) { l.ask(strings.Fields(line)...) } }
	wait := func(l partsLog) { l.stamp += 10; l.apply(nil) }
	for _, c := range []struct {
		name, before string
		change       func(l partsLog)
		want         string
	}{
		{"read", "SET k v", run("GET k"), ""},
		{"write", "SET k v", run("APPEND k w"), everybody},
		{"script", "SET k v", run("EVAL redis.call('del',KEYS[1]) 1 k"), everybody},
		{"expiry", "SET k v PX 5", wait, everybody},
		{"expiry of a field", "HSETEX k PX 5 FIELDS 1 f v", wait, everybody},
		{"eviction", "SET k v", func(l partsLog) { l.apply(nil, Evict(0, [][]byte{[]byte("k")})) }, everybody},
		{"cached count", "PFADD k a", run("PFCOUNT k"), everybody},
		{"failed write", "SET k " + damaged, run("PFADD k a"), "replicas sender"},
		{"consumer group", "XADD k 1 a b", run("XGROUP CREATE k g 0"), "replicas sender"},
	} {
		t.Run(c.name, func(t *testing.T) {
			l, informed := listenToKey(t, c.before)
			move := beginMove(l, newDataLog(l, 1), slotsOf("k")).send()
			c.change(l)
			got := informed()
			if move.next(4096) != nil {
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
		change func(l partsLog)
		want   string
	}{
		{"flush", func(l partsLog) { l.ask("FLUSHALL") }, "tracker watcher transaction replicas"},
		{"swap", func(l partsLog) { l.ask("SWAPDB", "0", "1") }, "tracker watcher transaction replicas"},
		{"slot leaves and returns", func(l partsLog) {
			other := newDataLog(l, 1)
			moveSlots(l, other, slotsOf("k"))
			moveSlots(other, l, slotsOf("k"))
		}, "tracker watcher transaction"},
		{"snapshot", func(l partsLog) {
			leader := *l.testLog
			leader.restart()
			leader.ask("SET", "k", "w")
			if err := l.m.Restore(bytes.NewReader(leader.image())); err != nil {
				l.t.Fatal(err)
			}
			l.index = leader.index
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
func listenToKey(t *testing.T, create string) (l partsLog, informed func() []string) {
	replica := newStreamLog(t, Setting{ParamPolicy, "allkeys-lru"})
	l = partsLog{replica.testLog}
	l.ask(strings.Fields(create)...)
	tracker := &recordingTracker{changed: map[string]bool{}}
	watcher := new(watch.Watcher)
	position := replica.at
	l.m.Track(tracker)
	l.m.Watch(watcher, 0, [][]byte{[]byte("k")})
	watched, _ := l.m.Vouch(watcher)
	return l, func() (names []string) {
		add := func(name string, knows bool) {
			if knows {
				names = append(names, name)
			}
		}
		add("tracker", tracker.flushed || tracker.changed["k"])
		add("watcher", l.m.Marked(watcher))
		add("transaction", !strings.HasPrefix(replies(l.testLog, [][]byte{Transaction(nil, watched, [][]byte{item("TYPE", "k")})}), "*1"))
		add("replicas", replica.at != position)
		return names
	}
}

// TestChangesAreAnnouncedInOneFile: code that informs one listener by itself forgets the others, and those that are added later.
func TestChangesAreAnnouncedInOneFile(t *testing.T) {
	t.Parallel()
	informs := regexp.MustCompile(`\.(tracker\.(Changed|Flushed)|(recent|watchers)\.(Key|Database|State|Mark)\w+|` +
		`unsent\.addKey|tails\.touched\w*|changedForSenders|signalAll)\(`)
	files, _ := filepath.Glob("*.go")
	var found []string
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if name != "changes.go" && !strings.HasSuffix(name, "_test.go") {
			for _, match := range informs.FindAllSubmatch(text, -1) {
				found = append(found, name+": "+string(match[1]))
			}
		}
	}
	want := []string{"watch.go: watchers.KeyChanged"} // WATCH of a key in another group, which has not changed
	if !slices.Equal(found, want) {
		t.Errorf("got %q, want only %q; call a function of changes.go instead", found, want)
	}
}
