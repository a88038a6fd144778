package source

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/types/search/foreign"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// A ForeignStream turns the commands of another server into items. The commands come from its replication stream or from its
// append-only file. The zero value is at the beginning of such a stream.
type ForeignStream struct {
	DB int // the database that the stream has selected

	inMulti bool
	queued  [][]byte // the items of the commands since MULTI
}

// InMulti reports whether the stream is between MULTI and EXEC. If the stream ends there, the commands since MULTI have no effect.
func (f *ForeignStream) InMulti() bool { return f.inMulti }

// Translate converts the next command of a stream to the items that must now run together. It returns no items for a command
// that changes no data, or between MULTI and EXEC. The items share no memory with args. The error names a command that this version
// cannot run, or that the current feature level does not have. Translate does not lock the machine.
func Translate(m *machine.Machine, f *ForeignStream, args [][]byte) (items [][]byte, err error) {
	return translateAt(m, m.Level(), f, args)
}

// translateAt is like Translate, but for items that will run at the given feature level or higher.
func translateAt(m *machine.Machine, level uint64, f *ForeignStream, args [][]byte) (items [][]byte, err error) {
	if len(args) == 0 {
		return nil, nil
	}
	if level >= call.LevelModules { // at lower levels, an index change inside a PING is dropped, as the snapshot's search indexes are
		args, err = foreign.Unwrap(args)
		if err != nil {
			return nil, err
		}
	}
	switch name := args[0]; {
	case command.IsWord(name, "PING"), command.IsWord(name, "REPLCONF"), reportsSlotMigration(args):
		return nil, nil
	case command.IsWord(name, "SELECT"):
		return nil, f.selectDB(args, m.Settings().Databases)
	case command.IsWord(name, "MULTI"):
		if f.inMulti {
			return nil, errors.New("MULTI inside of MULTI")
		}
		f.inMulti = true
		return nil, nil
	case command.IsWord(name, "EXEC"), command.IsWord(name, "DISCARD"):
		if command.IsWord(name, "EXEC") {
			items = f.queued
		}
		f.inMulti, f.queued = false, nil
		return items, nil
	}
	item, err := foreignItem(m, level, f.DB, args)
	switch {
	case item == nil:
		return nil, err
	case f.inMulti:
		f.queued = append(f.queued, item)
		return nil, nil
	}
	return [][]byte{item}, nil
}

// SelectsDatabase reports whether a command of a stream is SELECT.
func SelectsDatabase(args [][]byte) bool { return len(args) > 0 && command.IsWord(args[0], "SELECT") }

func (f *ForeignStream) selectDB(args [][]byte, databases int) error {
	if len(args) != 2 {
		return errors.New("SELECT with a wrong number of arguments")
	}
	n, ok := number.ParseInt(args[1])
	if !ok || n < 0 {
		return fmt.Errorf("SELECT %.20q: that is not the number of a database", args[1])
	}
	if n >= int64(databases) {
		return fmt.Errorf("SELECT %d: there are only %d databases; create the cluster with a larger value of databases", n, databases)
	}
	f.DB = int(n)
	return nil
}

// foreignItem returns the item for a command that operates on the data. The item is nil if the command changes nothing, or if there is an
// error.
func foreignItem(m *machine.Machine, level uint64, db int, args [][]byte) ([]byte, error) {
	if ranges := deletedSlotRanges(args); ranges != nil {
		return deleteSlotsItem(level, ranges)
	}
	if plain := foreign.Plain(args); plain != nil {
		args, db = plain, 0 // Redis finds a search index whichever database is selected
	}
	spec, found := m.Commands().Lookup(args)
	original := m.Settings().Renames.Translate(args)
	if found == command.Unknown && original != nil { // Redis replicates a renamed command under its new name
		args = original
		spec, found = m.Commands().Lookup(args)
	}
	switch {
	case found == command.UnknownSub:
		return nil, fmt.Errorf("unknown command %.64q %.64q", args[0], args[1])
	case found != command.Found || spec.Is(command.Internal):
		return nil, fmt.Errorf("unknown command %.64q", args[0])
	case spec.Level > level: // a node of an earlier version would stop at this item
		return nil, fmt.Errorf("command %q needs feature level %d, and the cluster has %d; upgrade all nodes", spec.FullName(), spec.Level, level)
	}
	args = withoutNewOptions(spec, args)
	switch {
	case !spec.AcceptsAt(level, len(args)):
		return nil, fmt.Errorf("command %q with %d arguments, which is not a form that is known here", spec.FullName(), len(args)-1)
	case !call.MayChange(spec):
		return nil, nil
	}
	return logitem.Append(make([]byte, 0, logitem.Size(args)), db, args), nil
}

// withoutNewOptions returns args without the options that newer servers have added and that make no difference on a replica. It does not
// modify args.
func withoutNewOptions(spec *command.Spec, args [][]byte) [][]byte {
	switch spec.Name {
	case "set": // a server sends a conditional SET only if its condition was met
		for i := 3; i+1 < len(args); i++ {
			if isOneOf(args[i], "IFEQ", "IFNE", "IFDEQ", "IFDNE") {
				return slices.Concat(args[:i], args[i+2:])
			}
		}
	case "xadd", "xtrim": // KEEPREF only spells out the default behaviour
		for i := 2; i < len(args); i++ {
			if command.IsWord(args[i], "KEEPREF") {
				return slices.Concat(args[:i], args[i+1:])
			}
			if isOneOf(args[i], "MAXLEN", "MINID", "LIMIT") {
				i++
				if i < len(args) && isOneOf(args[i], "=", "~") {
					i++
				}
			} else if !command.IsWord(args[i], "NOMKSTREAM") {
				break // this is the entry's ID, and only fields and values follow it
			}
		}
	}
	return args
}

func isOneOf(arg []byte, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return command.IsWord(arg, word) })
}

// deletedSlotRanges recognises the commands with which a server in cluster mode deletes the keys of whole slots: TRIMSLOTS (Redis) and
// CLUSTER FLUSHSLOT (Valkey). It returns the first and last slot of each range, or nil for any other command.
func deletedSlotRanges(args [][]byte) [][]byte {
	switch {
	case len(args) >= 5 && len(args)%2 == 1 && command.IsWord(args[0], "TRIMSLOTS"):
		return args[3:]
	case len(args) >= 3 && command.IsWord(args[0], "CLUSTER") && command.IsWord(args[1], "FLUSHSLOT"):
		return [][]byte{args[2], args[2]}
	}
	return nil
}

// deleteSlotsItem returns the item for the result of deletedSlotRanges. The item is a FLUSHDB that names slots; see package databases.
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

// reportsSlotMigration reports whether a command of a stream is CLUSTER SYNCSLOTS. A master uses it to tell its replicas how far a slot
// migration has progressed. The keys themselves are added and deleted by other commands.
func reportsSlotMigration(args [][]byte) bool {
	return len(args) > 1 && command.IsWord(args[0], "CLUSTER") && command.IsWord(args[1], "SYNCSLOTS")
}
