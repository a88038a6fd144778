package admin

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/hotspots"
	"github.com/redraftdb/redraft/server/internal/output"
	"github.com/redraftdb/redraft/server/internal/router"
	"github.com/redraftdb/redraft/server/internal/session"
)

// slotStatsCommand declares CLUSTER SLOT-STATS.
func (cl *Cluster) slotStatsCommand() *command.Spec {
	return &command.Spec{Name: "slot-stats", Since: "8.2.0", Level: fsm.LevelRedis8,
		Usage:   "filter=<SLOTSRANGE start-slot:integer end-slot:integer | ORDERBY metric [LIMIT limit:integer] order=[ASC | DESC]>",
		Summary: "Return the keys, memory, execution time and traffic of slots", Complexity: "O(N) where N is the number of slots",
		Flags: command.Loading | command.Stale, Tips: []string{"nondeterministic_output", "request_policy:all_shards"},
		Handler: inClusterMode(func(caller session.Caller, args [][]byte, out reply.Sink) { slotStats(cl.Node, caller, args, out) }),
		Hooks:   session.Hooks{InCopy: router.WithOwnership(slotSizesInCopy)},
		Differs: "CPU time and traffic cover only this node's clients, and exclude replication. memory-bytes visits every key in the " +
			"slots."}
}

// shardSlots returns the slots that a client sees on this node.
func shardSlots(node *core.Node, caller session.Caller) slots.Set {
	if m := node.ClusterMap(); m.IsSpread() {
		return caller.Client().Scope(m)
	}
	return slots.All()
}

// A slotSize is the size of a slot's data. Nodes send each other lists of these sizes, in big-endian byte order.
type slotSize struct{ Keys, Bytes int64 }

// slotFigures holds everything that is known about a slot.
type slotFigures struct {
	slot int
	size slotSize
	cost hotspots.Cost
}

// A slotMetric is a field of the reply for a slot.
type slotMetric struct {
	name string
	kind string // the word in cluster-slot-stats-enabled that enables the metric; empty if always on
	of   func(f slotFigures) int64
}

// slotMetrics returns the metrics that are enabled.
func slotMetrics(setting string) []slotMetric {
	return slices.DeleteFunc([]slotMetric{
		{"key-count", "", func(f slotFigures) int64 { return f.size.Keys }},
		{"memory-bytes", "mem", func(f slotFigures) int64 { return f.size.Bytes }},
		{"cpu-usec", "cpu", func(f slotFigures) int64 { return microsOf(f.cost.Nanos) }},
		{"network-bytes-in", "net", func(f slotFigures) int64 { return f.cost.In }},
		{"network-bytes-out", "net", func(f slotFigures) int64 { return f.cost.Out }},
	}, func(m slotMetric) bool { return !core.HasSlotStats(setting, m.kind) })
}

// A slotQuery is what the arguments of CLUSTER SLOT-STATS ask for.
type slotQuery struct {
	first, last int
	memory      bool                      // measure slotSize.Bytes
	orderBy     func(f slotFigures) int64 // nil to sort by slot number
	direction   int                       // 1 for ascending, -1 for descending; 0 if it was not given
	limit       int64                     // 0 if it was not given
}

func slotStats(node *core.Node, caller session.Caller, args [][]byte, out reply.Sink) {
	setting := node.Config.Get("cluster-slot-stats-enabled")
	metrics := slotMetrics(setting)
	q := slotQuery{last: slots.Count - 1, memory: core.HasSlotStats(setting, "mem")}
	problem := errs.SubcommandArgs("CLUSTER", args[1])
	if command.IsWord(args[2], "SLOTSRANGE") && len(args) == 5 {
		problem = q.parseRange(args[3], args[4])
	} else if command.IsWord(args[2], "ORDERBY") {
		problem = q.parseOrder(metrics, args[3:])
	}
	var list []slotFigures
	if problem == "" {
		list, problem = q.run(node, caller)
	}
	if problem != "" {
		out.Error(problem)
		return
	}
	out.Array(len(list))
	for _, f := range list {
		out.Array(2)
		out.Int(int64(f.slot))
		out.Map(len(metrics))
		for _, m := range metrics {
			out.Text(m.name)
			out.Int(m.of(f))
		}
	}
}

func (q *slotQuery) parseRange(from, to []byte) (problem string) {
	first, firstProblem := integerIn(from, 0, slots.Count-1, errs.SlotRange)
	last, lastProblem := integerIn(to, 0, slots.Count-1, errs.SlotRange)
	q.first, q.last = int(first), int(last)
	if first > last {
		problem = fmt.Sprintf(errs.SlotStatsRange, first, last)
	}
	return cmp.Or(firstProblem, lastProblem, problem)
}

// parseOrder parses the arguments after ORDERBY.
func (q *slotQuery) parseOrder(metrics []slotMetric, args [][]byte) (problem string) {
	i := slices.IndexFunc(metrics, func(m slotMetric) bool { return command.IsWord(args[0], strings.ToUpper(m.name)) })
	if i < 0 {
		return errs.SlotStatsMetric
	}
	q.orderBy = metrics[i].of
	for args = args[1:]; len(args) > 0 && problem == ""; args = args[1:] {
		repeated := q.direction != 0
		switch {
		case command.IsWord(args[0], "ASC"):
			q.direction = 1
		case command.IsWord(args[0], "DESC"):
			q.direction = -1
		case command.IsWord(args[0], "LIMIT") && len(args) > 1:
			repeated, args = q.limit != 0, args[1:]
			q.limit, problem = integerIn(args[0], 1, slots.Count, errs.SlotStatsLimit)
		default:
			problem = errs.Syntax
		}
		if repeated {
			problem = cmp.Or(problem, errs.SlotStatsRepeated)
		}
	}
	return problem
}

// run returns the slots of the reply, or an error text.
func (q *slotQuery) run(node *core.Node, caller session.Caller) (list []slotFigures, problem string) {
	sizes, problem := q.sizes(node, caller)
	if problem != "" {
		return nil, problem
	}
	for slot := range shardSlots(node, caller).Intersect(slots.Range(q.first, q.last)).Slots() {
		list = append(list, slotFigures{slot, sizes[slot-q.first], node.Stats.Costs.Slots.Of(slot)})
	}
	if q.orderBy != nil {
		slices.SortStableFunc(list, func(a, b slotFigures) int { return cmp.Or(q.direction, -1) * cmp.Compare(q.orderBy(a), q.orderBy(b)) })
	}
	return list[:min(len(list), int(cmp.Or(q.limit, slots.Count)))], ""
}

// sizes returns the size of each slot from q.first to q.last. In a sharded cluster it asks the groups of the caller's shard.
func (q *slotQuery) sizes(node *core.Node, caller session.Caller) (sum []slotSize, problem string) {
	caller.HandOff()
	if !node.ClusterMap().IsSpread() {
		caller.AwaitState()
		return q.sizesIn(node.Machine), ""
	}
	if problem := caller.AwaitCluster(); problem != "" {
		return nil, problem
	}
	answers, problem := caller.Client().Gather(caller.Command(), [][]byte{[]byte("cluster"), []byte("slot-stats"),
		[]byte(strconv.Itoa(q.first)), []byte(strconv.Itoa(q.last)), strconv.AppendBool(nil, q.memory)})
	sum = make([]slotSize, q.last-q.first+1)
	inGroup := make([]slotSize, q.last-q.first+1)
	for _, answer := range answers {
		encoded, _ := output.BulkIn(answer)
		if _, err := binary.Decode(encoded, binary.BigEndian, inGroup); err != nil {
			return nil, cmp.Or(problem, errs.Uncertain)
		}
		for i, size := range inGroup {
			sum[i] = slotSize{sum[i].Keys + size.Keys, sum[i].Bytes + size.Bytes}
		}
	}
	return sum, problem
}

// slotSizesInCopy answers the request of slotQuery.sizes for one group.
func slotSizesInCopy(c *router.Client, g *groups.Copy, call *router.Call, out *output.Buffer) {
	var q slotQuery
	if len(call.Args) != 5 || q.parseRange(call.Args[2], call.Args[3]) != "" {
		out.Error(errs.Syntax)
		return
	}
	q.memory = command.IsWord(call.Args[4], "TRUE")
	c.ReadSlot(g, c.ReadLevel(g.Leads()), command.NoSlot, out, func() {
		encoded, _ := binary.Append(nil, binary.BigEndian, q.sizesIn(g.Machine)) // the type has a fixed size
		out.Bulk(encoded)
	})
}

// sizesIn returns the sizes of the queried slots in one machine. The size is 0 for a slot that the machine does not own.
func (q *slotQuery) sizesIn(m *fsm.Machine) []slotSize {
	sizes := make([]slotSize, q.last-q.first+1)
	for slot := range m.Ownership().Owned.Intersect(slots.Range(q.first, q.last)).Slots() {
		size := &sizes[slot-q.first]
		size.Keys = int64(m.CountKeysInSlot(uint16(slot)))
		if q.memory && size.Keys > 0 {
			size.Bytes = m.BytesInSlot(uint16(slot))
		}
	}
	return sizes
}
