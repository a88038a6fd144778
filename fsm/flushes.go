package fsm

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/components/databases"
)

// Flush describes a FLUSHALL, FLUSHDB or SWAPDB that a machine has applied.
type Flush = databases.Flush

// CommandFlushAll is the value of Flush.Command for FLUSHALL.
const CommandFlushAll = databases.CommandFlushAll

// LastFlush returns the first flush in the last applied entry, as a *Flush, and the position of its item in that entry. flush is nil if the
// entry had no flush. Only the goroutine that calls Apply may call it.
func (m *Machine) LastFlush() (item int, flush fmt.Stringer) { return databases.Of(m.core()).Last() }
