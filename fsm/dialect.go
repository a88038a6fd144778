package fsm

import "github.com/redraftdb/redraft/fsm/internal/dialect"

// A Dialect lists the replies that depend on the parameter redis-version. It must not be changed.
type Dialect = dialect.Dialect

// Dialect returns the dialect in force. It does not lock the machine.
func (m *Machine) Dialect() *Dialect { return m.parameters.Load().data.Version.Dialect() }

// NewestDialect returns the dialect of the highest value of redis-version.
func NewestDialect() *Dialect { return dialect.Redis86.Dialect() }
