package history

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// An operation is what takes effect at one instant: a command, or all commands of a transaction or script. Operations are the vertices of
// a graph whose edges say which one took effect first.
type operation struct {
	event  *Event       // its first command
	before []*operation // the operations that must precede it

	onPath bool       // visit is currently searching this operation's predecessors
	latest *Event     // the event that was called last among this operation and its predecessors; nil until they are visited
	via    *operation // the predecessor that leads to latest; nil if latest is this operation's own event
}

// follow adds an edge from an earlier operation, which may be nil.
func (o *operation) follow(earlier *operation) {
	if earlier != nil && earlier != o {
		o.before = append(o.before, earlier)
	}
}

// checkAcrossKeys looks for a single order of the acknowledged writes and linearizable reads of all values. The order must agree with:
//
//  1. the size that each reply reports: values only grow, so a smaller size means an earlier operation;
//  2. the order in which a connection has sent its commands. With Event.BySlot, that holds only among keys with the same hash tag;
//  3. atomicity: all commands of a transaction or script share one position in the order;
//  4. real time.
//
// The first three define the graph. The order exists if the graph has no cycle, and never puts an operation A before an operation B that
// returned before A was called. The result has at most one violation.
func checkAcrossKeys(values []*monotonicValue) []string {
	g := &orderGraph{pipelined: map[[2]int]*operation{}}
	for _, v := range values {
		g.addValue(v)
	}
	g.addConnections()
	for _, o := range g.operations {
		if violation := o.visit(nil); violation != "" {
			return []string{violation}
		}
	}
	return nil
}

// orderGraph collects the operations and their edges.
type orderGraph struct {
	operations []*operation
	pipelined  map[[2]int]*operation // by Event.Conn and Event.Seq
}

// operationOf returns the operation of an event, and adds it if it is new.
func (g *orderGraph) operationOf(e *Event) *operation {
	id := [2]int{e.Conn, e.Seq}
	if o := g.pipelined[id]; o != nil {
		return o
	}
	o := &operation{event: e}
	if e.Seq != 0 {
		g.pipelined[id] = o
	}
	g.operations = append(g.operations, o)
	return o
}

// addValue adds the operations on a value, and orders them by rank.
func (g *orderGraph) addValue(v *monotonicValue) {
	byRank := map[int][]*operation{}
	for _, e := range v.events {
		if size, ok := v.size(e); ok && e.linear() {
			byRank[rank(e, size)] = append(byRank[rank(e, size)], g.operationOf(e))
		}
	}
	var previous []*operation
	for _, r := range slices.Sorted(maps.Keys(byRank)) {
		for _, o := range byRank[r] {
			for _, earlier := range previous {
				o.follow(earlier)
			}
		}
		previous = byRank[r]
	}
}

// rank returns an event's position among the events of its value. The write that produced a size precedes the reads that saw it.
func rank(e *Event, size int) int {
	if e.reads() {
		return 2*size + 1
	}
	return 2 * size
}

// addConnections orders the pipelined operations of each connection.
func (g *orderGraph) addConnections() {
	type scope struct {
		conn int
		tag  string
	}
	previous := map[scope]*operation{}
	bySeq := func(a, b *operation) int { return cmp.Compare(a.event.Seq, b.event.Seq) }
	for _, o := range slices.SortedFunc(maps.Values(g.pipelined), bySeq) {
		s := scope{conn: o.event.Conn}
		if o.event.BySlot {
			_, s.tag, _ = strings.Cut(o.event.key(), "{")
		}
		o.follow(previous[s])
		previous[s] = o
	}
}

// visit searches o and its predecessors depth first, and returns the first violation, or "" if there is none. path is the chain of
// operations from the root of the search to o.
func (o *operation) visit(path []*operation) string {
	if o.onPath {
		return "the order has a cycle: " + describe(append(path[slices.Index(path, o):], o))
	}
	if o.latest != nil {
		return ""
	}
	o.onPath = true
	path = append(path, o)
	latest := o.event
	for _, earlier := range o.before {
		if violation := earlier.visit(path); violation != "" {
			return violation
		}
		if earlier.latest.Called > latest.Called {
			latest, o.via = earlier.latest, earlier
		}
	}
	o.onPath = false
	o.latest = latest
	if latest.Called <= o.event.Returned {
		return ""
	}
	var chain []*operation
	for ; o != nil; o = o.via {
		chain = append(chain, o)
	}
	return "the first had returned before the last was called: " + describe(chain)
}

// describe formats a chain of operations, each of which must come after the next.
func describe(chain []*operation) string {
	var parts []string
	for _, o := range chain {
		parts = append(parts, fmt.Sprintf("%.60v (conn %d, seq %d, called at %v)", o.event, o.event.Conn, o.event.Seq, o.event.Called))
	}
	return strings.Join(parts, " follows ")
}
