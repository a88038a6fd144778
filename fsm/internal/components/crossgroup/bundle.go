package crossgroup

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/agreement"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/keyspace"
)

// A bundle is a transaction that consists of consecutive commands of a client's pipeline (Head.Bundle). It exists to keep them in order, so
// each command is still an item of its own. It has its own work limit and its own ID in the change feed, and blocked clients are served
// after it.

// bundleReadBytes limits the values that the reads of a bundle's part may return or search.
const bundleReadBytes = 2 << 20

// isIndependent reports whether the commands of the part are items of their own, and not the commands of one transaction.
func (p *parsed) isIndependent() bool { return p.isAlone() || p.head.Bundle }

// readsTooMuch reports whether a part of a bundle must be refused, because its reads use large values. Such a read belongs outside the log,
// where only one node runs it. And once the part has been accepted, it cannot stop halfway as a proposal can.
func (p *parsed) readsTooMuch(m *machine.Machine, holds []agreement.Hold) bool {
	isRead := func(h agreement.Hold) bool { return h.Use&agreement.Writes == 0 }
	if !p.head.Bundle || p.isAlone() || !slices.ContainsFunc(holds, isRead) {
		return false
	}
	db := m.State().Databases[0]
	total := int64(0)
	var room [][]byte
	for _, item := range p.commands {
		spec, args, _, _ := m.ReadItem(item, room[:0]) // the item was checked before it was logged
		room = args
		if !spec.IsRead() {
			continue
		}
		spec.EachKey(args, func(key []byte, _ bool) {
			ref, found := db.Find(key)
			if found && (ref.Type() == keyspace.TypeString || !spec.Is(command.Fast)) {
				total += db.Size(ref)
			}
		})
	}
	return total > bundleReadBytes
}

// A bundle's messages (Head.Publishes) may announce its writes, and a subscriber that reads at a weak consistency level ignores holds. So
// group 0 runs its part last: each other group sends it empty data when it has run its own.

// awaitsWrites reports whether the part has messages, and other groups have not run their parts yet.
func (r *runner) awaitsWrites() bool {
	h := &r.part.head
	return h.Publishes && r.machine.Group() == 0 && !r.transaction.HasAll(h.Groups[1:])
}

// confirmWrites must be called after the last command of a part.
func (r *runner) confirmWrites() {
	if r.part.head.Publishes && r.machine.Group() != 0 {
		r.send(0, nil)
	}
}
