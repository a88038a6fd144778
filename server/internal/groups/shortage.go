package groups

import (
	"context"
	"slices"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/server/forward"
	"github.com/redraftdb/redraft/server/internal/errs"
	"github.com/redraftdb/redraft/server/resp"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// ReplicasError returns the error with which this node refuses writes if it leads and has too few followers, or an empty string.
func (g *Copy) ReplicasError() string {
	if !g.Leads() || !g.TooFewReplicas() {
		return ""
	}
	return errs.NoReplicas
}

// TooFewReplicas reports whether this node, as the leader, must refuse writes because of min-replicas-to-write.
func (g *Copy) TooFewReplicas() bool {
	required, seconds := g.node.Machine.MinReplicas()
	return required > 0 && g.GoodReplicas(seconds) < required
}

// Refusals has one element for each item of a proposal: the error text if the item is kept out of the log, otherwise an empty string. It is
// nil if no item is refused.
type Refusals []string

// First returns the error of the first refused item, or an empty string.
func (r Refusals) First() string {
	for _, problem := range r {
		if problem != "" {
			return problem
		}
	}
	return ""
}

// admitItems returns the items that may go into the log, in their log form, and the errors for the others. It runs on the leader, and
// refuses items if memory or disk space has run out. The limits that it attaches to the items may take the result over max-item-bytes; see
// core.LargestProposal.
func (g *Copy) admitItems(ctx context.Context, f *forward.Frame) (taken [][]byte, refused Refusals) {
	items := f.Items
	limit := g.Machine.MaxMemory()
	g.announceSurge(limit)
	evicts := limit != 0 && g.Machine.EvictionPolicy() != eviction.NoEviction
	needsLimit := func(item []byte) bool {
		return g.Machine.NeedsLimit(item) || (evicts && f.Client != 0 && g.Machine.NeedsShare(item))
	}
	disksFull := g.DisksFull()
	memoryFull := false
	if g.OverMemory() {
		mayCopy := f.Client == 0 || slices.ContainsFunc(items, g.Machine.NeedsLimit) // a node's own items carry copies between groups
		if mayCopy {
			g.Eviction.AwaitRepayment(ctx)
		}
		memoryFull = !g.MakeRoom(ctx)
	}
	problem := ""
	switch {
	case disksFull:
		problem = errs.DisksFull
	case memoryFull:
		problem = g.Capacity.OOM()
	case !slices.ContainsFunc(items, needsLimit):
		return items, nil
	}
	taken = make([][]byte, 0, len(items))
	limits := fsm.Limits{Data: g.Capacity.growthLimit(), Tokens: g.Capacity.tokenLimit()}
	if !memoryFull { // otherwise AdmitShort decides
		limits.Share = g.dataShare()
		limits.Overdraft = g.Machine.Overdraft()
	}
	for i, item := range items {
		if problem != "" {
			item = g.Machine.AdmitShort(item, disksFull)
		}
		if item == nil {
			if refused == nil {
				refused = make(Refusals, len(items))
			}
			refused[i] = problem
			continue
		}
		if needsLimit(items[i]) {
			g.noteAdmitted(items[i])
			item = fsm.WithLimits(item, limits, problem)
		}
		taken = append(taken, item)
	}
	return taken, refused
}

// withRefusals inserts the errors of refused items between the replies to the others.
func withRefusals(replies []byte, refused Refusals) []byte {
	if refused == nil {
		return replies
	}
	var all []byte
	for _, problem := range refused {
		if problem != "" {
			all = append(all, "-"+problem+"\r\n"...)
			continue
		}
		n := resp.ReplyLen(replies)
		all = bigcopy.Append(all, replies[:n])
		replies = replies[n:]
	}
	return all
}

// withRefusalItems replaces each refused item with an item that replies with the error. The log then yields a reply for every item, so the
// node that forwarded them can take all the replies from its own log.
func withRefusalItems(items [][]byte, refused Refusals) [][]byte {
	all := make([][]byte, len(refused))
	for i, problem := range refused {
		if problem != "" {
			all[i] = fsm.RefusalWith(problem)
			continue
		}
		all[i], items = items[0], items[1:]
	}
	return all
}
