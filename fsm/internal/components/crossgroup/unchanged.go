package crossgroup

import "github.com/redraftdb/redraft/fsm/internal/components/transactions"

// Unchanged reports whether keys of database 0 are known to have neither changed since the entry at since, nor expired. It also returns the
// index of the last entry, up to which the answer holds.
func (c *CrossGroup) Unchanged(keys [][]byte, since uint64) (unchanged bool, index uint64) {
	c.machine.RLock()
	defer c.machine.RUnlock()
	st := c.machine.State()
	return transactions.UnchangedSince(st, since, keys), st.Index
}
