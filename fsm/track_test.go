package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestTrackerHearsEveryChange runs random commands and lets keys expire. The Tracker must be called for each key
// that has changed or no longer exists.
func TestTrackerHearsEveryChange(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	d := &differential{T: t, log: machinetest.NewLog(t), commands: rand.New(rand.NewPCG(seed, 0))}
	tracker := &machinetest.RecordingTracker{Keys: map[string]bool{}}
	d.log.M.Track(tracker)
	specs := dataCommands(d.log.Commands())
	before := d.allKeys()
	for range 1500 {
		words := d.command(specs)
		if d.commands.IntN(5) == 0 {
			words = []string{"PEXPIRE", string(machinetest.RandomKeyOf(d.commands, "generic")), fmt.Sprint(d.commands.IntN(60_000))}
		}
		if d.accepted(words) == nil {
			continue
		}
		d.log.DB = d.commands.IntN(machinetest.DifferentialDatabases)
		d.log.Do(reply.Discard, words...)
		d.log.Stamp += d.commands.Int64N(20_000)
		now := d.allKeys()
		for _, key := range differing(before, now) {
			if _, name, _ := strings.Cut(key, " "); !tracker.WasFlushed && !tracker.Keys[name] {
				t.Fatalf("%q has changed with %.200q, and the Tracker was not called", key, words)
			}
		}
		before, tracker.WasFlushed, tracker.Lines = now, false, nil
		clear(tracker.Keys)
	}
}

// allKeys returns the type, value and deadline of each key as text. It leaves out keys that have expired.
func (d *differential) allKeys() map[string]string {
	all := map[string]string{}
	st := d.log.State()
	for i, db := range st.Databases[:machinetest.DifferentialDatabases] {
		db.Each(func(ref keyspace.Ref) {
			if !st.HasExpired(ref) {
				all[fmt.Sprintf("%d %s", i, db.Key(ref))] = fmt.Sprintf("%x %d", db.DigestKey(ref), ref.Deadline())
			}
		})
	}
	return all
}

// differing returns the keys that are different in a and b, or exist in only one of them.
func differing(a, b map[string]string) (keys []string) {
	for key, was := range a {
		if now, there := b[key]; !there || now != was {
			keys = append(keys, key)
		}
	}
	for key := range b {
		if _, there := a[key]; !there {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}
