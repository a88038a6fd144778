package admin

import (
	"bytes"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/hashtag"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/internal/session"
)

// SlotKeys implements the commands that list or delete keys by slot. They are built on SCAN and FLUSHDB.
type SlotKeys struct {
	Node *core.Node

	tags hashtag.Tags
}

// Commands declares CLUSTERSCAN, TRIMSLOTS and CLUSTER FLUSHSLOT. In the command table they must come after Cluster.Commands.
func (k *SlotKeys) Commands() []*command.Spec {
	const mode = "Requires [cluster mode](cluster-mode.md), and cannot be called from scripts. "
	return []*command.Spec{
		{Name: "cluster", Sub: []*command.Spec{k.flushSlotCommand()}},
		{Name: "clusterscan", Usage: "cursor:string [MATCH pattern] [COUNT count] [TYPE type] [SLOT slot:integer]", Group: "cluster",
			Level: fsm.LevelRedis8, Complexity: "O(1) for a call, O(N) for all N keys", Summary: "Iterate over the keys of all shards",
			Flags: command.ReadOnly | command.NoScript | command.Own, Categories: command.CatKeyspace, Keys: command.OneKey(command.NotKey),
			Tips:    []string{"nondeterministic_output", "request_policy:special", "response_policy:special"},
			Handler: inClusterMode(k.clusterScan), Hooks: session.Hooks{Affects: session.LaterWrites},
			Differs: mode + "A cursor stays valid when its slot moves to another master."},
		{Name: "trimslots", Usage: "RANGES numranges:integer start-slot:integer end-slot:integer [start-slot:integer end-slot:integer ...]",
			Group: "server", Since: "8.4.0", Level: fsm.LevelRedis8, Complexity: "O(N) where N is the number of slots that are named",
			Summary: "Delete the keys of slots that this node does not serve", Flags: command.Write | command.NoScript,
			Categories: command.CatKeyspace | command.CatDangerous, Handler: inClusterMode(k.trimSlots),
			Differs: mode + "It only checks its arguments: a group automatically deletes the keys of slots that have moved away."},
	}
}

// flushSlotCommand declares CLUSTER FLUSHSLOT.
func (k *SlotKeys) flushSlotCommand() *command.Spec {
	return &command.Spec{Name: "flushslot", Usage: "slot:integer [ASYNC | SYNC]", Level: fsm.LevelRedis8,
		Complexity: "O(N) where N is the number of keys in the slot", Summary: "Delete all keys of a slot",
		Flags: command.Write | command.Admin | command.NoScript | command.NoMulti | command.Own, Categories: command.CatKeyspace,
		Handler: inClusterMode(k.flushSlot), Differs: "Not allowed in transactions or scripts. It publishes no keyspace events."}
}

func (k *SlotKeys) flushSlot(caller session.Caller, args [][]byte, out reply.Sink) {
	set, problem := parseSlotArgs(args[2:3], false)
	switch {
	case len(args) > 4:
		out.Error(errs.SubcommandArgs("CLUSTER", args[1]))
	case problem != "":
		out.Error(problem)
	case len(args) == 4 && !command.IsWord(args[3], "ASYNC") && !command.IsWord(args[3], "SYNC"):
		out.Error(errs.Syntax)
	case !k.Node.Machine.HasLevel(fsm.LevelGroups):
		out.Error(errs.SlotsNeedUpgrade)
	default:
		table := k.Node.Commands
		flushdb := table.Of(table.Specs.Named("flushdb"))
		caller.Out().WriteReply(caller.Client().FlushSlots(flushdb, set))
	}
}

// trimSlots has nothing to delete: it rejects slots that the node serves, and clients see no keys in the node's other slots.
func (k *SlotKeys) trimSlots(caller session.Caller, args [][]byte, out reply.Sink) {
	n, ok := fsm.ParseInt(args[2])
	switch {
	case !command.IsWord(args[1], "RANGES"):
		out.Error(errs.TrimNoRanges)
	case !ok:
		out.Error(errs.NotInteger)
	case n < 1 || n > command.Slots || int64(len(args)) != 3+2*n:
		out.Error(errs.TrimCount)
	default:
		set, problem := parseSlotArgs(args[3:], true)
		served := caller.Client().Scope(k.Node.ClusterMap())
		err := slotError(errs.TrimServed, set.Intersect(served))
		if problem == "" && err != nil {
			problem = err.Error()
		}
		okOrError(out, problem)
	}
}

// scanOptions are the options of CLUSTERSCAN.
type scanOptions struct {
	forScan   [][]byte // all options except SLOT
	slot      int      // the value of SLOT, or command.NoSlot
	matchSlot int      // the only slot in which the MATCH pattern can match keys, or command.NoSlot
}

// parseScanOptions returns the options, or an error text. It leaves it to SCAN to check the value of TYPE.
func parseScanOptions(args [][]byte) (o scanOptions, problem string) {
	o.slot = command.NoSlot
	o.matchSlot = command.NoSlot
	for pair := range slices.Chunk(args, 2) {
		n, isNumber := fsm.ParseInt(pair[len(pair)-1])
		switch {
		case len(pair) < 2:
			return o, errs.Syntax
		case command.IsWord(pair[0], "SLOT"):
			if o.slot != command.NoSlot {
				return o, errs.ScanSlotTwice
			}
			if !isNumber || n < 0 || n >= command.Slots {
				return o, errs.SlotRange
			}
			o.slot = int(n)
			continue
		case command.IsWord(pair[0], "MATCH"):
			o.matchSlot = command.PatternSlot(pair[1])
			if o.matchSlot == command.SeveralSlots {
				o.matchSlot = command.NoSlot
			}
		case command.IsWord(pair[0], "COUNT") && !isNumber:
			return o, errs.NotInteger
		case command.IsWord(pair[0], "COUNT") && n > 0: // valid; passed on to SCAN
		case command.IsWord(pair[0], "TYPE"): // SCAN checks the value
		default:
			return o, errs.Syntax
		}
		o.forScan = append(o.forScan, pair...)
	}
	return o, ""
}

// A CLUSTERSCAN cursor is "0" at the start and end of a scan, and otherwise ORDER-{TAG}-POSITION. Clients route it like a key, so the hash
// tag leads them to the master of the slot. ORDER identifies the iteration order within a slot. All redraft nodes use the same order, so a
// different value marks a cursor from a server other than redraft.
const (
	edgeCursor = "0"
	keyOrder   = "0"
)

func (k *SlotKeys) formatCursor(c router.Cursor) string {
	return keyOrder + "-" + k.tags.Of(c.Slot) + "-" + strconv.FormatUint(uint64(c.Position), 10)
}

// parseCursor parses a cursor in the format of formatCursor. For a cursor from a server other than redraft, it returns the beginning of the
// cursor's slot.
func parseCursor(cursor []byte) (c router.Cursor, ok bool) {
	fields := bytes.SplitN(cursor, []byte("-"), 3)
	if len(fields) < 3 {
		return c, false
	}
	c.Slot = int(command.Slot(fields[1]))
	position, err := strconv.ParseUint(string(fields[2]), 10, 64)
	if string(fields[0]) == keyOrder && position>>32 == 0 {
		c.Position = uint32(position)
	}
	return c, err == nil
}

func (k *SlotKeys) clusterScan(caller session.Caller, args [][]byte, out reply.Sink) {
	o, problem := parseScanOptions(args[2:])
	from, valid := parseCursor(args[1])
	atStart := string(args[1]) == edgeCursor
	onlySlot := command.CommonSlot(o.slot, o.matchSlot)
	next, keys := edgeCursor, [][]byte(nil)
	switch {
	case problem != "": // the options are invalid
	case !atStart && !valid:
		problem = errs.ScanCursor
	case !atStart && o.slot != command.NoSlot && from.Slot != o.slot:
		problem = errs.ScanSlotMismatch
	case onlySlot == command.SeveralSlots: // no key can match
	case atStart || from.Slot < onlySlot: // jump to onlySlot, or to slot 0 if onlySlot is NoSlot, which is negative
		next = k.formatCursor(router.Cursor{Slot: max(0, onlySlot)})
	case onlySlot == command.NoSlot || from.Slot == onlySlot:
		next, keys, problem = k.scanPage(caller, from, o.forScan, onlySlot != command.NoSlot)
	default: // the cursor is past onlySlot, so the scan is done
	}
	if problem != "" {
		out.Error(problem)
		return
	}
	out.Array(2)
	out.Text(next)
	out.Array(len(keys))
	for _, key := range keys {
		out.Bulk(key)
	}
}

// scanPage scans from cursor, and returns the next cursor and a page of keys, or an error text. If oneSlot is set, the scan ends with the
// cursor's slot.
func (k *SlotKeys) scanPage(caller session.Caller, cursor router.Cursor, options [][]byte, oneSlot bool) (string, [][]byte, string) {
	if problem := caller.Client().Untimed(caller.AwaitCluster); problem != "" {
		return "", nil, problem
	}
	table := k.Node.Commands
	scan := table.Of(table.Specs.Named("scan"))
	next, keys, problem := caller.Client().ScanFrom(scan, cursor, options)
	if oneSlot {
		keys = slices.DeleteFunc(keys, func(key []byte) bool { return int(command.Slot(key)) != cursor.Slot })
	}
	if next == (router.Cursor{}) || (oneSlot && next.Slot != cursor.Slot) {
		return edgeCursor, keys, problem
	}
	return k.formatCursor(next), keys, problem
}
