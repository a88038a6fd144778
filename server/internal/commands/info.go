package commands

import (
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/server/stats"
)

// Route says where a command runs.
type Route byte

// The routes.
const (
	OnSession       Route = iota // by its handler, on the session
	AsRead                       // by Machine.Read, on this node
	AsWrite                      // by Machine.Apply, through the log
	AsBlockingWrite              // like AsWrite, but not batched with other commands, and the reply may come much later
	AsBlockingRead               // by Machine.Follow if the command may block, otherwise like AsRead
	AsScript                     // like AsRead, or like AsWrite if the script writes
)

// Info is what the server knows about a command.
type Info struct {
	Spec  *command.Spec
	Route Route
	Name  string // the full name
	Index int    // commands are numbered from 0, so that other packages can keep their data about them in a slice
	Stats stats.Command

	IndexHooks *fsm.IndexHooks // nil unless the command names a search index
}

// Fast reports whether the command is expected to be fast.
func (e *Info) Fast() bool { return e.Spec.Is(command.Fast) }

// LogsSlow reports whether the slow log records the command.
func (e *Info) LogsSlow() bool { return !e.Spec.Is(command.SkipSlowlog) }

// Reads reports whether the command looks at the data without going through the log.
func (e *Info) Reads() bool {
	if e.Route == AsScript {
		return e.Spec.IsRead()
	}
	return e.Route == AsRead || e.Route == AsBlockingRead
}

// MayRead reports whether a command may read data when it is applied, as a script can.
func (e *Info) MayRead() bool { return e.Reads() || e.Spec.Is(command.MayReplicate) }

// Writes reports whether the command goes through the log, or may do so.
func (e *Info) Writes() bool {
	switch e.Route {
	case AsWrite, AsBlockingWrite:
		return true
	case AsScript:
		return !e.Spec.IsRead()
	case OnSession: // its handler may propose entries
		return e.Spec.IsWrite()
	}
	return false
}

// RouteOf returns where a command runs. A write with invalid arguments (command.Spec.Check) stays out of the log: it runs as
// a read, which returns the error.
func (e *Info) RouteOf(m *fsm.Machine, args [][]byte) Route {
	if e.Spec.Check != nil && m.Check(e.Spec, args) != "" {
		return AsRead
	}
	return e.Route
}
