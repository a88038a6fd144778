package info

import (
	"cmp"
	"fmt"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/core"
	"github.com/redraftdb/redraft/server/mover"
	"github.com/redraftdb/redraft/server/resp"
)

// SpreadFigures describe the groups and the moves of a sharded cluster, as one node sees them.
type SpreadFigures struct {
	Map    *clustermap.Map
	Groups []GroupFigures // one for each group of Map, in the same order
	// Moves are the sums for the moves that this node has driven, in the groups of which it currently has a copy. MedianPause and
	// LongestPause are the highest values among these groups. The fields about the current attempt are not set.
	Moves mover.Progress
	// RelayStreams counts the connections on which members run commands for this node. RelaySessions counts the connections on which this
	// node runs commands for other nodes.
	RelayStreams, RelaySessions int
	// LostSlots counts the slots whose groups are abandoned, or have had no leader for longer than request-timeout.
	LostSlots int
}

// GroupFigures describe one group.
type GroupFigures struct {
	*clustermap.Group
	Leader string // the ID; empty during an election that this node knows of
	Bytes  int64  // size of this node's copy, or the size last reported
	// Copy is set if this node has a copy, and Current if the copy has caught up. Raft and LogBytes are set only if Copy is set.
	Copy, Current bool
	Raft          core.Status
	LogBytes      int64
	Keys          int // 0 unless Current
	// Transactions is nil unless the copy has caught up, and its machine has reported the figures.
	Transactions *fsm.PartStatus
}

// Leads reports whether this node leads the group.
func (g *GroupFigures) Leads() bool { return g.Copy && g.Raft.State == "leader" }

// spreadFigures returns the figures of a sharded cluster, or nil if the cluster is not sharded. keys holds the number of keys by group,
// from groups.Set.MachineStats, and parts is the result of groups.Set.PartStatuses. It does not lock any machine.
func (rep *Reporter) spreadFigures(keys map[int]int, parts map[int]fsm.PartStatus) *SpreadFigures {
	c, m := rep.Node.Cluster(), rep.Node.ClusterMap()
	if c == nil || !m.IsSpread() {
		return nil
	}
	f := &SpreadFigures{Map: m, RelayStreams: rep.Router.Streams(), RelaySessions: rep.RelayHost.Len(),
		LostSlots: rep.Leaders.LostSlots(m).Len()}
	for i := range m.Groups {
		mapped := &m.Groups[i]
		g := GroupFigures{Group: mapped, Bytes: rep.Groups.GroupBytes(mapped), Copy: rep.Groups.CopyOf(mapped.Number) != nil,
			Current: rep.Groups.Hosted(mapped.Number) != nil, Keys: keys[mapped.Number]}
		if id, electing := rep.Leaders.LeaderID(mapped); !electing {
			g.Leader = id
		}
		if status, known := parts[g.Number]; known && rep.Node.Ready.Load() {
			g.Transactions = &status
		}
		if g.Copy {
			g.Raft = c.Status(g.Number)
			g.LogBytes = c.LogBytes(g.Number)
		}
		if driver := rep.Groups.Controller.Load().Mover(g.Number); driver != nil {
			addProgress(&f.Moves, driver.Progress())
		}
		f.Groups = append(f.Groups, g)
	}
	return f
}

func addProgress(all *mover.Progress, p mover.Progress) {
	all.Attempts += p.Attempts
	all.Succeeded += p.Succeeded
	all.Failed += p.Failed
	all.SlotsMoved += p.SlotsMoved
	all.KeysMoved += p.KeysMoved
	all.BytesSent += p.BytesSent
	all.MedianPause = max(all.MedianPause, p.MedianPause)
	all.LongestPause = max(all.LongestPause, p.LongestPause)
}

// count returns the number of data groups that match.
func (f *SpreadFigures) count(match func(*GroupFigures) bool) (n int) {
	for i := 1; i < len(f.Groups); i++ {
		if match(&f.Groups[i]) {
			n++
		}
	}
	return n
}

// groupLines writes the Groups section, which only a sharded cluster has.
func groupLines(v *view, line func(name, value string)) {
	f := v.spread
	line("groups_mode", string(f.Map.Mode))
	line("groups_epoch", decimalOf(f.Map.Epoch))
	line("groups_total", decimalOf(len(f.Groups)-1))
	line("groups_hosted", decimalOf(f.count(func(g *GroupFigures) bool { return g.Copy })))
	line("groups_catching_up", decimalOf(f.count(func(g *GroupFigures) bool { return g.Copy && !g.Current })))
	line("groups_led", decimalOf(f.count((*GroupFigures).Leads)))
	line("groups_without_leader", decimalOf(f.count(func(g *GroupFigures) bool { return g.Leader == "" })))
	line("moves_pending_slots", decimalOf(f.Map.Moving().Len()))
	line("moves_attempts", decimalOf(f.Moves.Attempts))
	line("moves_attempts_succeeded", decimalOf(f.Moves.Succeeded))
	line("moves_attempts_failed", decimalOf(f.Moves.Failed))
	line("moves_slots", decimalOf(f.Moves.SlotsMoved))
	line("moves_keys", decimalOf(f.Moves.KeysMoved))
	line("moves_sent_bytes", decimalOf(f.Moves.BytesSent))
	line("moves_median_pause_usec", decimalOf(f.Moves.MedianPause.Microseconds()))
	line("moves_longest_pause_usec", decimalOf(f.Moves.LongestPause.Microseconds()))
	line("relay_streams", decimalOf(f.RelayStreams))
	line("relay_sessions", decimalOf(f.RelaySessions))
	pending, oldestAge := f.pendingTransactions()
	line("transactions_pending", decimalOf(pending))
	line("transactions_oldest_age_ms", decimalOf(oldestAge))
	for _, g := range f.Groups {
		role := "none"
		if g.Current {
			role = g.Raft.State
		} else if g.Copy {
			role = "catching-up"
		}
		leader := cmp.Or(resp.InfoHost(v.reporter.Node.ClientAddr(g.Leader)), resp.InfoName(g.Leader))
		line("group"+decimalOf(g.Number), fmt.Sprintf("role=%s,leader=%s,slots=%d,incoming=%d,bytes=%d,keys=%d,applied=%d",
			role, leader, g.Slots.Len(), g.Incoming.Len(), g.Bytes, g.Keys, g.Raft.Applied))
	}
	for _, g := range f.Groups {
		if t := g.Transactions; t != nil {
			line("transactions_group"+decimalOf(g.Number), fmt.Sprintf("pending=%d,oldest_age_ms=%d,finished=%d,aborted=%d,broken=%d",
				t.Pending, t.Age, t.Finished, t.Aborted, t.Broken))
		}
	}
}

// pendingTransactions returns the number of pending parts in this node's copies, and the age of the oldest in ms.
func (f *SpreadFigures) pendingTransactions() (pending int, oldestAge int64) {
	for i := range f.Groups {
		if t := f.Groups[i].Transactions; t != nil {
			pending += t.Pending
			oldestAge = max(oldestAge, t.Age)
		}
	}
	return pending, oldestAge
}
