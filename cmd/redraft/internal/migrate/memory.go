package migrate

import (
	"context"
	"errors"

	"github.com/redraftdb/redraft/snapshot/meter"
)

// Shares of a node's memory, in percent.
const (
	comfortablePercent = 70 // leaves room for snapshots and clients
	fullPercent        = 90 // the default of cgroup-memory-percent
)

// dataBytes estimates the memory that a server's data takes, from its INFO.
func dataBytes(info fields) int64 {
	buffers := max(info.number("mem_total_replication_buffers"), info.number("mem_replication_backlog")+info.number("mem_clients_slaves"))
	other := buffers + info.number("used_memory_startup") + info.number("mem_clients_normal") + info.number("mem_aof_buffer")
	return max(0, info.number("used_memory")-other)
}

// checkMemory checks that every node has room for the old server's data.
func (c *checker) checkMemory(ctx context.Context) error {
	c.measureNodes(ctx)
	need, limit := dataBytes(c.oldInfo), c.config.number("maxmemory")
	keys, _ := c.oldInfo.keys()
	data := "the data (" + plural(keys, "key") + ", about " + meter.Size(need) + ")"
	switch {
	case limit > 0 && need > limit:
		c.fail("%s exceeds the cluster's maxmemory of %s; raise that limit", data, meter.Size(limit))
	case c.nodeMemory == 0:
		c.warn("the nodes do not report their memory; check that %s fits into each of them", data)
	case need > c.nodeMemory/100*fullPercent:
		c.fail("%s does not fit into a node with %s of memory; every node holds all the data", data, meter.Size(c.nodeMemory))
	case need > c.nodeMemory/100*comfortablePercent:
		c.warn("%s leaves little room in a node with %s of memory", data, meter.Size(c.nodeMemory))
	default:
		c.pass("%s fits into the nodes' memory", data)
	}
	if !c.resumes && c.minFree > 0 && c.minFree < 2*need {
		c.warn("a node has only %s of free disk space, and may need twice the size of the data for its snapshots", meter.Size(c.minFree))
	}
	return context.Cause(ctx)
}

// checkLimit looks at a node's INFO memory once the data is loaded. maxmemory does not apply to a migration, and takes effect at the
// cut-over.
func (m *migration) checkLimit(info fields) error {
	used, limit := info.number("used_memory")-info.number("mem_not_counted_for_evict"), info.number("maxmemory")
	if limit == 0 || used <= limit {
		return nil
	}
	excess := "the cluster uses " + meter.Size(used) + ", and its maxmemory is " + meter.Size(limit)
	if info["maxmemory_policy"] == "noeviction" {
		return errors.New(excess + ", so it would reject writes after the cut-over; raise that limit")
	}
	m.item("warning", "%s, so it will evict keys", excess)
	return nil
}

// measureNodes sets nodeMemory and minFree.
func (c *checker) measureNodes(ctx context.Context) {
	least := func(a, b int64) int64 { // 0 means unknown
		if a == 0 || b == 0 {
			return a + b
		}
		return min(a, b)
	}
	for _, node := range c.cluster.nodes {
		info, err := readInfo(ctx, node, "memory", "persistence")
		if err != nil && ctx.Err() == nil {
			c.warn("the node at %s does not answer from here, so its memory is not checked: %v", node.addr, err)
		}
		c.nodeMemory = least(c.nodeMemory, info.number("total_system_memory"))
		c.minFree = least(c.minFree, info.number("disk_free_bytes"))
	}
}
