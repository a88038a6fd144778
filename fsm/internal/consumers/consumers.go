// Package consumers tells the leader which nodes must be running for a write to be safe.
//
// A consumer is a blocking command that takes something from a key, such as BLPOP, BLMOVE or XREADGROUP. A write feeds a key if it may add
// something to it. The machine serves consumers in the entry that feeds their keys, and cannot know whether their clients still exist. So
// the leader must find that out before it proposes the write (package server/internal/presence). This package looks at items and at the
// state on its behalf, and changes nothing.
package consumers

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/internal/components/crossgroup"
	"github.com/redraftdb/redraft/fsm/internal/components/waiting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// A Consumer is a blocking command that may take something from a key.
type Consumer struct {
	// Host is the process that gets the reply from its machine. Issuer is the client's process, if that is another one. Either may be the
	// zero Process.
	Host, Issuer logitem.Process
	// Keys are the keys that it waits for, without their database. They are slices of its item.
	Keys [][]byte
	// Moves is set if it feeds another key with what it takes.
	Moves bool
}

// List returns the consumers in the state that may be served. It includes those of the given processes even if they are away.
func List(m *machine.Machine, returning []logitem.Process) []Consumer {
	var commands []*blocked.Command
	var parts [][]byte
	m.RLock()
	m.State().Blocked.Each(func(c *blocked.Command) bool {
		if !c.IsAway() || slices.Contains(returning, c.Origin.Process()) {
			commands = append(commands, c)
		}
		return true
	})
	for _, item := range crossgroup.Of(m).PendingPops() {
		parts = append(parts, item)
	}
	m.RUnlock()

	var s Scan
	for _, c := range commands {
		s.addBlocked(m, c.Origin, c.Item)
	}
	for _, item := range parts {
		s.AddConsumers(m, item)
	}
	return s.Consumers
}

// Dismissals returns the items after which no consumer in the state takes anything for a client of a process. If the process is running after
// all, its clients go on waiting.
func Dismissals(m *machine.Machine, p logitem.Process) (items [][]byte) {
	m.RLock()
	defer m.RUnlock()
	isServed := false
	m.State().Blocked.Each(func(c *blocked.Command) bool {
		if c.Origin.Process() == p {
			isServed = !c.IsAway()
		} else if logitem.TicketOf(c.Item).Issuer == p {
			items = append(items, waiting.Unblock(c.Origin, waiting.UnblockRefusal))
		}
		return true
	})
	if isServed {
		items = append(items, waiting.NodeAway(p.Node))
	}
	var s Scan
	for id, item := range crossgroup.Of(m).PendingPops() {
		s.Reset()
		s.AddConsumers(m, item)
		if slices.ContainsFunc(s.Consumers, func(c Consumer) bool { return c.Host == p || c.Issuer == p }) {
			items = append(items, crossgroup.Cancel(id))
		}
	}
	return items
}
