package crossgroup

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/agreement"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/headroom"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// When a pipeline in one group has stored too much beyond maxmemory, its remaining commands are refused, and the leader admits them again
// after evictions (fsm/internal/machine/share.go). The commands of a bundle cannot be refused, because other groups may have run later ones.
// So they wait:
//
//  1. The section counts the bytes that bundles store beyond the share.
//  2. Once that is too much, each bundle stops before its next command that may store more than its arguments.
//  3. The leader proposes the item of Readmit. It admits that item like any write that may copy, so it chooses victims first.
//  4. The item resets the count, and gives the bundles the leader's current limits. If nothing could be evicted, their commands get OOM.
//
// The keys that a bundle writes may be evicted meanwhile. Otherwise a long bundle would keep all its results in memory.

const nameReadmit = "redraft-readmit-bundles"

func readmitSpec() *command.Spec {
	return &command.Spec{Name: nameReadmit, Group: "transactions", Level: call.LevelDefaults,
		Summary: "Let the pipelines continue that have waited for evictions", Flags: command.Write | command.Internal,
		Handler: machine.Handler(readmitCommand), Hooks: machine.ItemHooks{CarriesShortage: true, Unlimited: true, NeverInParts: true}}
}

// Readmit returns the item that the leader must propose after News.Overdrawn. It may be applied any number of times.
func Readmit() []byte { return machine.Item(nameReadmit) }

// readmitCommand is step 4.
func readmitCommand(ctx *machine.Context) {
	s, entry := sectionOf(ctx.State), ctx.Machine.Entry()
	s.overdraft = 0
	for t := range s.queue.Pending() {
		if p := s.parts[t.ID]; p.head.Bundle {
			p.takeLimits(entry)
			s.queue.Wake()
		}
	}
	ctx.Out.Status("OK")
}

// awaitsEvictions is step 2. The queue tries a waiting part again every two seconds, so a new leader gets the news too.
func (r *runner) awaitsEvictions() bool {
	p := r.part
	growth := headroom.Growth{Share: p.share}
	if !p.head.Bundle || p.share == 0 || r.settles || r.section().overdraft < growth.AllowedOverdraft() {
		return false
	}
	spec, _, _, _ := r.machine.ReadItem(p.commands[p.next], nil)
	if !spec.Is(command.Amplifies) && !spec.Is(command.Internal) { // an internal command wraps a script or other commands
		return false
	}
	r.news.Overdrawn = true
	return true
}

// lacksMemory reports whether the next command needs memory, and the leader had none when it readmitted the bundle. A leader without memory
// states no share.
func (r *runner) lacksMemory() bool {
	p := r.part
	return p.head.Bundle && p.shortage == headroom.OutOfMemory && p.share == 0 && r.machine.HasFlag(p.commands[p.next], command.DenyOOM)
}

// Protects implements state.Holds. The commands of a bundle are independent, so an eviction may come between any two of them. But a key
// that a bundle only reads must stay: a client may have found it after seeing a later write of that bundle in another group.
func (s *section) Protects(slot uint16, key []byte) bool {
	for t, use := range s.queue.Holders(slot, key) {
		onlyReads := use&agreement.Writes == 0 && !s.writes(t, slot, key)
		if onlyReads || !s.parts[t.ID].head.Bundle {
			return true
		}
	}
	return false
}

// writes reports whether a transaction holds a key for writing.
func (s *section) writes(t *agreement.Transaction, slot uint16, key []byte) bool {
	for holder, use := range s.queue.Holders(slot, key) {
		if holder == t && use&agreement.Writes != 0 {
			return true
		}
	}
	return false
}
