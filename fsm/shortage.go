package fsm

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/wire"
)

// When the leader is out of memory, or the cluster is out of disk space, the leader does not propose commands that need more of
// it. But it cannot know what a script will do, or a transaction that contains one. So it proposes such an item as the argument
// of another item, whose name says what is short. When the nodes apply it, they refuse the script's first write if that needs
// what is short. Only the leader wraps items in this way. Clients and other nodes must not.
const (
	nameOutOfMemory = "redraft-starved"
	nameNoSpace     = "redraft-nospace" // from feature level 1 on
)

// nameRefused is a command that answers with the error of a refused one. It takes the place of such a command among others that another
// node has forwarded together.
const nameRefused = "redraft-refused"

func refusalCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameRefused, Usage: "reason", Group: "server", Summary: "Answer with the error of a command that was refused",
			Level: call.LevelFailover, Flags: command.Write | command.Internal, Handler: handler(refusedCommand)},
	}
}

// Refusal returns the item that answers with the error of a command that needs space on the disks, if disks is set, or memory.
func Refusal(disks bool) []byte {
	if disks {
		return item(nameRefused, "disks")
	}
	return item(nameRefused, "memory")
}

// RefusalWith returns the item that answers with the error for full disks, or with an OOM error. One that says more than Redis' text
// needs LevelSizes.
func RefusalWith(text string) []byte {
	if text == errDisksFull || text == errOOM {
		return Refusal(text == errDisksFull)
	}
	return item(nameRefused, text)
}

func refusedCommand(ctx *commandContext) {
	switch reason := string(ctx.Args[1]); {
	case reason == "disks":
		ctx.Out.Error(errDisksFull)
	case reason == "memory" || ctx.state.Level < call.LevelSizes:
		ctx.Out.Error(errOOM)
	default:
		ctx.Out.Error(reason)
	}
}

// A shortage says what the leader was short of when it proposed an item.
type shortage int

const (
	noShortage shortage = iota
	outOfMemory
	outOfSpace
)

// text returns the error for a command that is refused because of the shortage.
func (s shortage) text(g *growth) string {
	if s == outOfSpace {
		return errDisksFull
	}
	return cmp.Or(g.refusal, errOOM)
}

// wrapperHead returns the first bytes of an item that has a command's name and one argument.
func wrapperHead(name string) []byte { return append([]byte{0, 2, byte(len(name))}, name...) }

var starvedHead, noSpaceHead = wrapperHead(nameOutOfMemory), wrapperHead(nameNoSpace)

// unwrapShortage returns the item that is wrapped in another, and the shortage. An item that is not wrapped is returned as it is.
func unwrapShortage(item []byte) (inner []byte, s shortage) {
	switch {
	case bytes.HasPrefix(item, starvedHead):
		s = outOfMemory
	case bytes.HasPrefix(item, noSpaceHead):
		s = outOfSpace
	default:
		return item, noShortage
	}
	r := wire.NewReader(item[len(starvedHead):]) // both have the same length
	inner = r.Bytes()
	if !r.Done() {
		return item, noShortage // Apply reports that it cannot run it
	}
	return inner, s
}

// AdmitShort returns the item to propose instead of the given one, which CheckItem has accepted, while the leader is out of
// memory or, if disks is set, out of disk space. It returns nil if the item must be refused.
func (m *Machine) AdmitShort(item []byte, disks bool) []byte {
	if m.HasFlag(item, command.DenyOOM) {
		return nil
	}
	if spec, _, _, err := m.readItem(item, nil); err == nil && hooksOf(spec).carriesShortage {
		name := nameOutOfMemory
		if level, _ := m.FeatureLevels(); disks && level > 0 {
			name = nameNoSpace
		}
		return logitem.Append(nil, 0, [][]byte{[]byte(name), item})
	}
	return item
}

// NeedsSpace reports whether an item may make the data larger. This is assumed of scripts, unless the item is wrapped by
// AdmitShort.
func (m *Machine) NeedsSpace(item []byte) bool {
	item, _ = unwrapGrowth(item)
	if _, s := unwrapShortage(item); s != noShortage {
		return false
	}
	spec, args, _, err := m.readItem(item, nil)
	if err != nil {
		return false
	}
	h := hooksOf(spec)
	if h.items != nil && !h.hasToken {
		return slices.ContainsFunc(h.items(args), m.NeedsSpace)
	}
	return h.script || m.HasFlag(item, command.DenyOOM)
}

// HasFlag reports whether the command of an item has a flag, or the command of an item among its arguments. The flags of internal
// commands are ignored, except for internalHooks.countsAs. A script counts as a command with only the flag Write.
func (m *Machine) HasFlag(item []byte, flag command.Flags) bool {
	spec, args, _, err := m.readItem(item, nil)
	return err == nil && m.commandHasFlag(spec, args, flag)
}

// commandHasFlag is HasFlag for a decoded item.
func (m *Machine) commandHasFlag(spec *command.Spec, args [][]byte, flag command.Flags) bool {
	h := hooksOf(spec)
	switch {
	case h.standsFor != nil:
		return h.standsFor(args)&flag == flag
	case h.script:
		return flag == command.Write
	case h.countsAs != 0:
		return h.countsAs&flag == flag
	case h.items != nil:
		return slices.ContainsFunc(h.items(args), func(item []byte) bool { return m.HasFlag(item, flag) })
	}
	return spec.Is(flag) && !spec.Is(command.Internal)
}
