package fsm

import "github.com/redraftdb/redraft/fsm/internal/components/feed"

// A ChangeFeed gives access to the change feed of a machine.
type ChangeFeed = feed.ChangeFeed

// ChangeFeedOf returns the change feed of a machine.
func ChangeFeedOf(m *Machine) ChangeFeed { return feed.Access(m.core()) }
