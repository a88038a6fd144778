package blocked

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/logitem"
)

// A process is one run of a node that has waiting clients. When the node restarts, it becomes a new process.
//
// A process is away while it is not certain that its node is up. Its clients may then be gone, so they must not be served. Their
// commands keep their places, because the node may return.
type process struct {
	node        string
	incarnation uint64
	id          uint64 // identifies the process in Commands.byKey; the arrival number of its first command, so never 0
	commands    int    // number of waiting commands
	away        bool
	since       int64 // the timestamp of the first entry after it was marked as away, in ms; 0 if there was none
}

// AwayMost is how long commands keep waiting while their process is away, in ms.
const AwayMost = 10_000

// join adds a command to its process, and adds the process if it is new.
func (l *Commands) join(c *Command) {
	p := l.process(c.Origin.Node, c.Origin.Incarnation)
	if p == nil {
		p = c.process // set only if the command was read from a snapshot, and its process is away
		if p == nil {
			p = &process{node: c.Origin.Node, incarnation: c.Origin.Incarnation}
		}
		p.id = c.arrival
		l.processes = append(l.processes, p)
	}
	c.process = p
	p.commands++
}

// leave removes a command from its process.
func (l *Commands) leave(c *Command) {
	c.process.commands--
	if c.process.commands > 0 {
		return
	}
	for i, p := range l.processes {
		if p == c.process {
			l.processes = append(l.processes[:i], l.processes[i+1:]...)
			return
		}
	}
}

func (l *Commands) process(node string, incarnation uint64) *process {
	for _, p := range l.processes {
		if p.node == node && p.incarnation == incarnation {
			return p
		}
	}
	return nil
}

// MarkAway marks all processes as away, or only those of one node if node is not empty.
func (l *Commands) MarkAway(node string) {
	for _, p := range l.processes {
		if !p.away && (node == "" || p.node == node) {
			p.away = true
			p.since = 0
		}
	}
}

// IsAway reports whether a process has waiting commands and is away.
func (l *Commands) IsAway(node string, incarnation uint64) bool {
	p := l.process(node, incarnation)
	return p != nil && p.away
}

// HasNode reports whether a node has waiting commands from an incarnation other than exceptIncarnation.
func (l *Commands) HasNode(node string, exceptIncarnation uint64) bool {
	return slices.ContainsFunc(l.processes, func(p *process) bool { return p.node == node && p.incarnation != exceptIncarnation })
}

// Return marks a process as present, and returns its commands if it was away.
func (l *Commands) Return(node string, incarnation uint64) []*Command {
	p := l.process(node, incarnation)
	if p == nil || !p.away {
		return nil
	}
	p.away = false
	p.since = 0
	return l.Select(func(o *logitem.Origin) bool { return o.Node == node && o.Incarnation == incarnation })
}

// Present returns the nodes that have waiting commands and are not away, in no particular order.
func (l *Commands) Present() (nodes []string) {
	for _, p := range l.processes {
		if !p.away {
			nodes = append(nodes, p.node)
		}
	}
	return nodes
}

// Gone returns the commands whose processes have been away for AwayMost. now is the timestamp of the entry being applied. Gone
// must be called for each entry: the first call after MarkAway starts the timer.
func (l *Commands) Gone(now int64) []*Command {
	gone := false
	for _, p := range l.processes {
		if p.away && p.since == 0 {
			p.since = now
		}
		gone = gone || p.expired(now)
	}
	if !gone {
		return nil
	}
	return l.Select(func(o *logitem.Origin) bool { return l.process(o.Node, o.Incarnation).expired(now) })
}

// expired reports whether the commands of a process should stop waiting.
func (p *process) expired(now int64) bool { return p.away && p.since != 0 && now >= p.since+AwayMost }

// nextGone returns the earliest time at which Gone will return commands if their processes stay away, or 0 if no timer is running.
func (l *Commands) nextGone() int64 {
	at := int64(0)
	for _, p := range l.processes {
		if p.since != 0 && (at == 0 || p.since+AwayMost < at) {
			at = p.since + AwayMost
		}
	}
	return at
}

// IsAway reports whether the process of a waiting command is away.
func (c *Command) IsAway() bool { return c.process.away }
