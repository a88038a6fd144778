package fsm

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm/internal/components/databases"
)

// Flush describes a FLUSHALL, FLUSHDB or SWAPDB that a machine has applied.
type Flush = databases.Flush

// CommandFlushAll is Flush.Command for FLUSHALL.
const CommandFlushAll = databases.CommandFlushAll

// LastFlush returns the first *Flush of the entry that was applied last, and the position of its item.
func (m *Machine) LastFlush() (item int, flush fmt.Stringer) { return databases.Of(m.core()).Last() }
