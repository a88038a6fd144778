package info

import (
	"fmt"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/core"
)

func memoryFields() []field {
	number := func(name string, of func(m *memory) int64) field {
		return field{name, func(v *view) string { return decimalOf(of(&v.memory)) }}
	}
	humanSize := func(name string, of func(m *memory) int64) field {
		return field{name, func(v *view) string { return human(of(&v.memory)) }}
	}
	percent := func(name string, of func(m *memory) float64) field {
		return field{name, func(v *view) string { return fmt.Sprintf("%.2f%%", of(&v.memory)) }}
	}
	ratio := func(name string, a, b func(m *memory) int64) field {
		return field{name, func(v *view) string { return fmt.Sprintf("%.2f", core.Fraction(a(&v.memory), b(&v.memory))) }}
	}
	zero := func(name string) field { return field{name, func(*view) string { return "0" }} }
	used := func(m *memory) int64 { return m.used }
	peak := func(m *memory) int64 { return m.peak }
	resident := func(m *memory) int64 { return m.resident }
	total := func(m *memory) int64 { return m.total }
	allocated := func(m *memory) int64 { return m.allocated }
	active := func(m *memory) int64 { return m.active }
	mapped := func(m *memory) int64 { return m.mapped }
	minus := func(a, b func(m *memory) int64) func(m *memory) int64 {
		return func(m *memory) int64 { return a(m) - b(m) }
	}
	return append([]field{
		number("used_memory", used),
		humanSize("used_memory_human", used),
		number("used_memory_rss", resident),
		humanSize("used_memory_rss_human", resident),
		number("used_memory_peak", peak),
		humanSize("used_memory_peak_human", peak),
		percent("used_memory_peak_perc", func(m *memory) float64 { return 100 * core.Fraction(m.used, m.peak) }),
		number("used_memory_overhead", (*memory).overhead),
		number("used_memory_startup", func(m *memory) int64 { return m.startup }),
		number("used_memory_dataset", (*memory).dataset),
		percent("used_memory_dataset_perc", (*memory).datasetShare),
		number("allocator_allocated", allocated),
		number("allocator_active", active),
		number("allocator_resident", mapped),
		number("total_system_memory", total),
		humanSize("total_system_memory_human", total),
		zero("used_memory_lua"),
		zero("used_memory_vm_eval"),
		humanSize("used_memory_lua_human", func(*memory) int64 { return 0 }),
		{"used_memory_scripts_eval", func(v *view) string { return decimalOf(v.machine.ScriptBytes) }},
		{"number_of_cached_scripts", func(v *view) string { return decimalOf(v.machine.Scripts) }},
		{"number_of_functions", func(v *view) string { return decimalOf(v.functions) }},
		{"number_of_libraries", func(v *view) string { return decimalOf(v.libraries) }},
		zero("used_memory_vm_functions"),
		zero("used_memory_vm_total"),
		humanSize("used_memory_vm_total_human", func(*memory) int64 { return 0 }),
		zero("used_memory_functions"),
		{"used_memory_scripts", func(v *view) string { return decimalOf(v.machine.ScriptBytes) }},
		{"used_memory_scripts_human", func(v *view) string { return human(int64(v.machine.ScriptBytes)) }},
		{"maxmemory", func(v *view) string { return decimalOf(v.reporter.Node.Machine.MaxMemory()) }},
		{"maxmemory_human", func(v *view) string { return human(v.reporter.Node.Machine.MaxMemory()) }},
		{"maxmemory_policy", func(v *view) string { policy, _ := v.reporter.Node.Machine.Setting(fsm.ParamPolicy); return policy }},
		ratio("allocator_frag_ratio", active, allocated),
		number("allocator_frag_bytes", minus(active, allocated)),
		ratio("allocator_rss_ratio", mapped, active),
		number("allocator_rss_bytes", minus(mapped, active)),
		ratio("rss_overhead_ratio", resident, mapped),
		number("rss_overhead_bytes", minus(resident, mapped)),
		ratio("mem_fragmentation_ratio", resident, used),
		number("mem_fragmentation_bytes", minus(resident, used)),
		number("mem_not_counted_for_evict", func(m *memory) int64 { return m.use.Pending }),
		{"once_tokens", func(v *view) string { return decimalOf(v.machine.Memory.Tokens) }},
		{"once_bytes", func(v *view) string { return decimalOf(v.machine.Memory.TokenBytes) }},
		{"mem_replication_backlog", func(v *view) string { return decimalOf(v.replication.feed.Backlog) }},
		{"mem_total_replication_buffers", func(v *view) string { return decimalOf(v.replication.feed.Memory) }},
		{"mem_clients_slaves", func(v *view) string { return decimalOf(v.replication.feed.Memory - v.replication.feed.Backlog) }},
		number("mem_clients_normal", func(m *memory) int64 { return m.clients }),
		zero("mem_cluster_links"),
		zero("mem_aof_buffer"),
		{"mem_allocator", func(*view) string { return "go" }},
		zero("active_defrag_running"),
		{"lazyfree_pending_objects", func(v *view) string { return decimalOf(v.machine.LazyPending) }},
		{"lazyfreed_objects", func(v *view) string { return decimalOf(v.since.LazyFreed) }},
	}, capacityFields()...)
}

// capacityFields returns the fields about limits other than maxmemory, which Redis does not have.
func capacityFields() []field {
	return []field{
		{"cgroup_memory_limit", func(v *view) string { return decimalOf(v.memory.cgroupLimit) }},
		{"cgroup_memory_used", func(v *view) string { return decimalOf(v.memory.cgroupUsed) }},
		{"memory_writes_refused", func(v *view) string { return yesNo(v.reporter.Groups.RefusesAtCapacity()) }},
	}
}
