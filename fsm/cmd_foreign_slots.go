package fsm

import (
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// deletedSlotRanges returns the first and the last slot of each range whose keys a command of a stream deletes, and nil for most commands.
// A node of a cluster sends TRIMSLOTS (Redis) or CLUSTER FLUSHSLOT (Valkey).
func deletedSlotRanges(args [][]byte) [][]byte {
	switch {
	case len(args) >= 5 && len(args)%2 == 1 && command.IsWord(args[0], "TRIMSLOTS"):
		return args[3:]
	case len(args) >= 3 && command.IsWord(args[0], "CLUSTER") && command.IsWord(args[1], "FLUSHSLOT"):
		return [][]byte{args[2], args[2]}
	}
	return nil
}

// deleteSlotsItem returns the item for the result of deletedSlotRanges. It is a FLUSHDB that names slots; see deleteSlots.
func deleteSlotsItem(level uint64, ranges [][]byte) ([]byte, error) {
	if level < call.LevelRedis8 {
		return nil, fmt.Errorf("deleting slots needs feature level %d, and the cluster has %d; upgrade all nodes", call.LevelRedis8, level)
	}
	var set slots.Set
	for pair := range slices.Chunk(ranges, 2) {
		first, firstOK := number.ParseInt(pair[0])
		last, lastOK := number.ParseInt(pair[1])
		if !firstOK || !lastOK || first < 0 || first > last || last >= slots.Count {
			return nil, fmt.Errorf("%.20q to %.20q is not a range of slots", pair[0], pair[1])
		}
		set = set.Union(slots.Range(int(first), int(last)))
	}
	return logitem.Header{Partial: true}.Append(nil, [][]byte{[]byte("FLUSHDB"), []byte(set.String())}), nil
}

// deleteSlots executes the item of deleteSlotsItem. It covers all databases, because a cluster of Valkey can have several.
func deleteSlots(ctx *commandContext, set slots.Set) {
	for number, db := range ctx.state.Databases {
		for slot := range set.Slots() {
			if db.Len() == 0 {
				break
			}
			clearSlot(ctx, number, slot)
		}
	}
	ctx.Out.Status("OK")
}

// reportsSlotMigration reports whether a command of a stream is CLUSTER SYNCSLOTS. A master tells its replicas with it how far a migration
// of slots has come. Other commands bring the keys, and delete them.
func reportsSlotMigration(args [][]byte) bool {
	return len(args) > 1 && command.IsWord(args[0], "CLUSTER") && command.IsWord(args[1], "SYNCSLOTS")
}
