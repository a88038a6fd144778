package info

import (
	"fmt"
	"runtime/debug"
	"runtime/metrics"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/internal/groups"
	"github.com/redraftdb/redraft/server/internal/session"
)

// MemoryCommands returns the subcommands of MEMORY that describe this process. MEMORY USAGE describes the data, so package
// fsm declares it.
func (rep *Reporter) MemoryCommands() []*command.Spec {
	report := []string{"nondeterministic_output", "request_policy:all_shards", "response_policy:special"}
	return []*command.Spec{{Name: "memory", Group: "server", Since: "4.0.0", Summary: "A container for commands about memory",
		Sub: []*command.Spec{
			{Name: "doctor", Since: "4.0.0", Complexity: "O(1)", Summary: "Return a report on memory problems of this node",
				Tips: report, Handler: session.Handler(rep.memoryDoctor)},
			{Name: "malloc-stats", Since: "4.0.0", Complexity: "O(1)", Summary: "Return memory statistics of the Go runtime and the arena",
				Tips: report, Handler: session.Handler(rep.memoryMallocStats)},
			{Name: "purge", Since: "4.0.0", Complexity: "O(N) for N bytes in use",
				Summary: "Collect garbage, and return free memory to the operating system",
				Tips:    []string{"request_policy:all_shards", "response_policy:all_succeeded"}, Handler: session.Handler(rep.memoryPurge)},
			{Name: "stats", Since: "4.0.0", Complexity: "O(1)", Summary: "Return details about the memory of this node",
				Tips: report, Handler: session.Handler(rep.memoryStats)},
		}}}
}

func (rep *Reporter) memoryStats(caller session.Caller, _ [][]byte, out reply.Sink) {
	caller.AwaitState()
	v := rep.viewFor(caller)
	m := &v.memory
	keys := int64(0)
	for _, db := range v.machine.Databases {
		keys += int64(db.Keys)
	}
	perKey := int64(0)
	if keys > 0 {
		perKey = (m.used - m.startup) / keys
	}
	writeInt := func(name string, n int64) {
		out.Text(name)
		out.Int(n)
	}
	writeDouble := func(name string, f float64) {
		out.Text(name)
		out.Double(f)
	}
	const figures = 27 // plus one per database
	out.Map(figures + len(v.machine.Databases))
	writeInt("peak.allocated", m.peak)
	writeInt("total.allocated", m.used)
	writeInt("startup.allocated", m.startup)
	writeInt("replication.backlog", v.replication.feed.Backlog)
	writeInt("clients.slaves", v.replication.feed.Memory-v.replication.feed.Backlog)
	writeInt("clients.normal", m.clients)
	writeInt("cluster.links", 0)
	writeInt("aof.buffer", 0)
	writeInt("lua.caches", 0)
	writeInt("functions.caches", 0)
	for _, db := range v.machine.Databases {
		writeDatabaseOverhead(out, db, rep.Node.Machine.Dialect().Server.SlotToKeys)
	}
	writeInt("overhead.total", m.overhead())
	writeInt("keys.count", keys)
	writeInt("keys.bytes-per-key", perKey)
	writeInt("dataset.bytes", m.dataset())
	writeDouble("dataset.percentage", m.datasetShare())
	writeDouble("peak.percentage", 100*core.Fraction(m.used, m.peak))
	writeInt("allocator.allocated", m.allocated)
	writeInt("allocator.active", m.active)
	writeInt("allocator.resident", m.mapped)
	writeDouble("allocator-fragmentation.ratio", core.Fraction(m.active, m.allocated))
	writeInt("allocator-fragmentation.bytes", m.active-m.allocated)
	writeDouble("allocator-rss.ratio", core.Fraction(m.mapped, m.active))
	writeInt("allocator-rss.bytes", m.mapped-m.active)
	writeDouble("rss-overhead.ratio", core.Fraction(m.resident, m.mapped))
	writeInt("rss-overhead.bytes", m.resident-m.mapped)
	writeDouble("fragmentation", core.Fraction(m.resident, m.used))
	writeInt("fragmentation.bytes", m.resident-m.used)
}

// memoryPurge frees deleted data, runs the garbage collector, and returns as much memory as possible to the system.
func (rep *Reporter) memoryPurge(_ session.Caller, _ [][]byte, out reply.Sink) {
	for _, g := range rep.Groups.HostedGroups() {
		for g.Machine.Tidy(groups.TidyCells) {
		}
	}
	debug.FreeOSMemory()
	out.Status("OK")
}

// memoryMallocStats lists the Go runtime's memory and garbage collection metrics, and the size of the arena.
func (rep *Reporter) memoryMallocStats(_ session.Caller, _ [][]byte, out reply.Sink) {
	var b strings.Builder
	machine, _ := rep.Groups.MachineStats()
	fmt.Fprintf(&b, "%-52s %d\n%-52s %d\n", "arena, mapped:bytes", machine.Mapped, "arena, live:bytes", machine.Live)
	var samples []metrics.Sample
	for _, d := range metrics.All() {
		if d.Kind == metrics.KindUint64 && (strings.HasPrefix(d.Name, "/memory/") || strings.HasPrefix(d.Name, "/gc/")) {
			samples = append(samples, metrics.Sample{Name: d.Name})
		}
	}
	metrics.Read(samples)
	for _, m := range samples {
		fmt.Fprintf(&b, "%-52s %d\n", m.Name, m.Value.Uint64())
	}
	out.Verbatim("txt", b.String())
}

// finding is a remark from MEMORY DOCTOR: the condition under which it applies, and a text that says what to do about it.
type finding struct {
	holds func(m *memory, clients, limit int64) bool
	text  string
}

// findings lists what MEMORY DOCTOR checks. Checks that Redis also has use Redis' thresholds.
func findings() []finding {
	return []finding{
		{func(m *memory, _, _ int64) bool { return core.Fraction(m.peak, m.used) > 1.5 },
			"Peak: at its peak this node used more than one and a half times what it uses now. The node gives most such memory back " +
				"to the system within seconds; MEMORY PURGE gives back the rest."},
		{func(m *memory, _, _ int64) bool { return core.Fraction(m.resident, m.used) > 1.4 },
			"Resident: the system counts over 1.4 times what is in use. Garbage that is not collected yet counts there, and gaps " +
				"between live cells: there are many after deletions, and while a snapshot is written."},
		{func(m *memory, _, _ int64) bool { return m.use.Pending > m.used/4 },
			"Pending: much of what was deleted or overwritten is not free yet. A snapshot that is being written keeps it, or it " +
				"waits for its turn."},
		{func(m *memory, clients, _ int64) bool { return clients > 0 && m.clients/clients > 200<<10 },
			"Clients: connections take over 200 KB each on the average. CLIENT LIST shows those that do not read their replies " +
				"or send very long commands."},
		{func(m *memory, _, limit int64) bool { return limit > m.total },
			"Limit: maxmemory is more than this machine or container has, so memory runs out before anything is evicted."},
		{func(m *memory, _, limit int64) bool { return limit > 0 && m.used-m.use.Pending > limit },
			"Full: more is in use than maxmemory allows. Keys are being evicted, or, where the policy finds none that may go, " +
				"writes refused."},
	}
}

// memoryDoctor reports the findings that apply. It reports no findings while little memory is in use, because the ratios are meaningless
// then.
func (rep *Reporter) memoryDoctor(caller session.Caller, _ [][]byte, out reply.Sink) {
	const minUsed = 5 << 20
	v := rep.viewFor(caller)
	var found []string
	for _, f := range findings() {
		if f.holds(&v.memory, int64(rep.Sessions.Len()), rep.Node.Machine.MaxMemory()) {
			found = append(found, " * "+f.text)
		}
	}
	text := "Nothing is striking about this node's memory.\n"
	switch {
	case v.memory.used-v.memory.startup < minUsed:
		text = "This node holds so little that nothing can be said of its memory.\n"
	case len(found) > 0:
		text = "Of this node's memory this is striking:\n\n" + strings.Join(found, "\n\n") + "\n"
	}
	out.Verbatim("txt", text)
}

// writeDatabaseOverhead writes the field of MEMORY STATS for a database.
func writeDatabaseOverhead(out reply.Sink, db fsm.DatabaseStats, slotToKeys bool) {
	names := []string{"main", "expires"}
	sizes := []int64{db.Memory.Tables, db.Memory.Expires}
	if slotToKeys {
		names = append(names, "slot-to-keys")
		sizes = append(sizes, 0)
	}
	out.Text(fmt.Sprintf("db.%d", db.Number))
	out.Map(len(names))
	for i, name := range names {
		out.Text("overhead.hashtable." + name)
		out.Int(sizes[i])
	}
}
