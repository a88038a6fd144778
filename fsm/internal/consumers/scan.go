package consumers

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/components/crossgroup"
	"github.com/redraftdb/redraft/fsm/internal/components/uploads"
	"github.com/redraftdb/redraft/fsm/internal/components/waiting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// feeding are the flags of a key to which a command may add something.
const feeding = command.Insert | command.Update

// keptLength is the capacity of the longest slice that a Scan keeps for reuse.
const keptLength = 1024

// A Scan finds out what the items of a proposal mean for blocking commands. It refers to the items until Reset. The zero Scan is empty. It
// ignores invalid items, which never reach the log.
type Scan struct {
	// The results of AddConsumers.
	Consumers []Consumer
	Returning []logitem.Process // the processes whose consumers are served again after the items
	Opaque    bool              // an item may bring consumers that cannot be seen before it is applied

	// The results of AddFedKeys.
	Fed      [][]byte // without their databases
	FeedsAny bool     // an item may feed keys that it does not name

	keys [][]byte // holds the Keys of all Consumers
	refs []command.KeyRef
	args [32][]byte // holds the arguments of an item, and of those within it, unless there are too many
}

// Reset empties the Scan.
func (s *Scan) Reset() {
	s.Consumers = emptied(s.Consumers)
	s.Returning = nil
	s.Opaque = false
	s.Fed = emptied(s.Fed)
	s.FeedsAny = false
	s.keys = emptied(s.keys)
	s.refs = emptied(s.refs)
	clear(s.args[:])
}

func emptied[T any](list []T) []T {
	if cap(list) > keptLength {
		return nil
	}
	clear(list)
	return list[:0]
}

// IsNotable reports whether AddConsumers might find anything in an item. It is much cheaper.
func IsNotable(item []byte) bool {
	name := logitem.Name(item)
	return waiting.IsBlocking(name) || waiting.IsReturn(name) || crossgroup.IsPart(name) || uploads.IsLast(name)
}

// AddConsumers records the consumers that an item brings.
func (s *Scan) AddConsumers(m *machine.Machine, item []byte) {
	_, args, _, err := m.ReadItem(item, s.args[:0])
	switch {
	case err != nil:
	case waiting.IsBlocking(args[0]):
		origin, inner := waiting.ReadBlocking(args)
		s.addBlocked(m, origin, inner)
	case waiting.IsReturn(args[0]):
		s.Returning = append(s.Returning, waiting.ReadReturn(args))
	case uploads.IsLast(args[0]):
		s.Opaque = true
	case crossgroup.IsPart(args[0]):
		s.addPart(m, args)
	}
}

func (s *Scan) addPart(m *machine.Machine, args [][]byte) {
	switch item, client := crossgroup.ReadPop(args); {
	case item == nil:
	case waiting.IsBlocking(logitem.Name(item)):
		s.AddConsumers(m, item)
	default:
		s.add(m, Consumer{Issuer: client}, item)
	}
}

func (s *Scan) addBlocked(m *machine.Machine, o logitem.Origin, item []byte) {
	s.add(m, Consumer{Host: o.Process(), Issuer: logitem.TicketOf(item).Issuer}, item)
}

// add completes a consumer with what the item of its command says, and records it.
func (s *Scan) add(m *machine.Machine, c Consumer, item []byte) {
	spec, args, _, err := m.ReadItem(item, s.args[:0])
	if err != nil {
		return
	}
	first := len(s.keys)
	s.refs, _ = spec.AppendKeyRefs(s.refs[:0], args) // a command whose keys cannot be found does not wait
	for _, ref := range s.refs {
		if ref.Flags&command.Access != 0 {
			s.keys = append(s.keys, args[ref.Index])
		}
		c.Moves = c.Moves || ref.Flags&feeding != 0
	}
	c.Keys = slices.Clip(s.keys[first:])
	s.Consumers = append(s.Consumers, c)
}

// AddFedKeys records the keys that an item may feed.
func (s *Scan) AddFedKeys(m *machine.Machine, item []byte) { s.addFedKeys(m, item, s.args[:0]) }

// addFedKeys reads the item's arguments into buf.
func (s *Scan) addFedKeys(m *machine.Machine, item []byte, buf [][]byte) {
	spec, args, _, err := m.ReadItem(item, buf)
	if err != nil {
		return
	}
	hooks := machine.ItemHooksOf(spec)
	isScript := hooks.Script || spec.Script != 0
	switch {
	case isScript, spec.Is(command.WholeDatabase), uploads.IsLast(args[0]):
		s.FeedsAny = true
	case waiting.IsReturn(args[0]): // a BLMOVE may be served
		s.FeedsAny = true
	case hooks.Items != nil:
		for _, inner := range hooks.Items(args) {
			s.addFedKeys(m, inner, args[len(args):])
		}
	case spec.HasKeys():
		s.refs, _ = spec.AppendKeyRefs(s.refs[:0], args) // a command whose keys cannot be found does not write
		for _, ref := range s.refs {
			if ref.Flags&feeding != 0 {
				s.Fed = append(s.Fed, args[ref.Index])
			}
		}
	}
}
