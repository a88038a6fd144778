package main

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A world holds what all nodes of an episode share.
type world struct {
	dice
	recorder *recorder
	table    *command.Table
	log      *entryLog
	now      int64  // the leaders' clock, in ms since the epoch
	serial   uint64 // the last number that unique has returned

	tag      string   // the hash tag of the keys that the current activity uses
	payloads [][]byte // recent replies to DUMP, for RESTORE
}

func newWorld(r *recorder, d dice, table *command.Table, log *entryLog) *world {
	return &world{dice: d, recorder: r, table: table, log: log, now: 1_700_000_000_000, tag: "a", payloads: [][]byte{[]byte("damaged")}}
}

// unique returns a number that it has not returned before.
func (w *world) unique() uint64 {
	w.serial++
	return w.serial
}

// passTime advances the clock. Rare jumps let tokens, uploads and absent nodes time out, and rare steps backwards imitate the clock of a
// new leader.
func (w *world) passTime() {
	switch {
	case w.oneIn(2500):
		w.now += 61_000
	case w.oneIn(300):
		w.now += w.Int64N(4000) - 1000
	default:
		w.now += w.Int64N(20)
	}
}

// randomTag returns one of the hash tags. Every key has a hash tag, so the data occupies only a few slots.
func (w *world) randomTag() string { return w.oneOf("a", "b", "c") }

// randomUser returns the name of a user, who may not exist.
func (w *world) randomUser() string {
	if w.oneIn(6) {
		return w.oneOf("alice", "bob")
	}
	return "default"
}

// slotOf returns the slot of the keys with a hash tag.
func slotOf(tag string) int { return int(command.Slot([]byte(tag))) }

// slotsOf returns the set that contains only slotOf(tag).
func slotsOf(tag string) slots.Set { return slots.Range(slotOf(tag), slotOf(tag)) }

// remember appends v to a list of recent values, and drops the oldest if the list is full.
func remember[T any](recent []T, v T) []T {
	const limit = 16
	if len(recent) == limit {
		recent = recent[1:]
	}
	return append(recent, v)
}
