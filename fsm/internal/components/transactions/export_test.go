package transactions

import "github.com/redraftdb/redraft/fsm/watch"

// This file exports internals to the tests in package transactions_test.

func (t *Transactions) Watchers() *watch.Watchers { return &t.watchers }
