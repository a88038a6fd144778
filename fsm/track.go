package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// A Tracker learns which keys change, for clients of this node that cache what they have read. Its methods are called one at a
// time, in the order of the log and under the machine's lock. Their arguments are valid during the call.
//
// Read reports only commands of entries. For those of Machine.Read there is Call.Then, which is called under the lock, too. So a
// key cannot change after it was read and before the Tracker knows of the read.
type Tracker interface {
	// Changed is called when a key of any database has changed or was deleted. author is the client that has changed it. It is
	// nil if the item does not contain the client (logitem.Header), and for expired keys.
	Changed(author *logitem.Origin, key []byte)
	// Flushed is called when any key may have changed. author is as in Changed.
	Flushed(author *logitem.Origin)
	// Read is called when a command of an entry has read data for its author, after it was answered. With redis-version 8.6 it is
	// called for the commands of a script, and not for the script.
	Read(author *logitem.Origin, spec *command.Spec, args [][]byte)
	// Applied is called at the end of each entry.
	Applied()
}

// Track sets the tracker; nil for none.
func (m *Machine) Track(t Tracker) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.tracker = t
}

// trackCall reports a read of the script that ctx runs, for client-side caching. Depending on redis-version, the client tracks the keys of
// this read from now on, or the declared keys after the script.
func (ctx *commandContext) trackCall(spec *command.Spec, args [][]byte) {
	switch m, r := ctx.machine, &ctx.reader; {
	case !ctx.Dialect().Scripts.TracksCalls:
		ctx.reads = true
	case ctx.Writing:
		if ctx.tracked && m.tracker != nil && m.author != nil {
			m.tracker.Read(m.author, spec, args)
		}
	case len(r.pending) > 0 && r.pending[0].ScriptRead != nil:
		r.pending[0].ScriptRead(spec, args, r.view != nil)
	}
}
