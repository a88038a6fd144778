package streams

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

// This file counts the work of commands on streams. A stream stores its entries in blocks called nodes. Most nodes have about a hundred
// small entries, but a single entry may have any number of fields. So a command counts each node that it reads by its actual size. Below
// feature level call.LevelAllWork, a write uses the average size instead.

const (
	workEntry   = 15  // work of returning an entry
	workDeliver = 150 // work of delivering an entry to a consumer
)

// nodeWork returns the work of looking for an entry in a node, and of returning it.
func nodeWork(n stream.NodeSize) int64 {
	const elementsPerUnit = 4
	return n.Elements/elementsPerUnit + n.Bytes/call.BytesPerUnit
}

// spendEntries counts the work of looking up entries by their ids, plus perEntry units for each.
func spendEntries(ctx *call.Context, s *stream.Stream, ids []stream.ID, perEntry int64) {
	if !ctx.CountsAllWork() {
		ctx.Spend(int64(len(ids)) * (perEntry + 2*s.AverageNode()/call.BytesPerUnit))
		return
	}
	for _, id := range ids {
		ctx.Spend(perEntry + nodeWork(s.NodeAt(id)))
	}
}

// spendRange counts the work of visiting the first count entries of a range, or all if count is 0, plus perEntry units for each.
func spendRange(ctx *call.Context, s *stream.Stream, from, to stream.ID, count int64, reverse bool, perEntry int64) {
	if !ctx.CountsAllWork() {
		ctx.Spend(int64(countRange(ctx, s, from, to, count)) * (perEntry + s.AverageEntry()/call.BytesPerUnit))
		return
	}
	if from.Compare(s.LastID) > 0 {
		return
	}
	spendNodes(ctx, s, from, to, count, reverse)
	ctx.Spend(int64(countRange(ctx, s, from, to, count)) * perEntry)
}

// spendNodes counts the work of reading the nodes that contain the first count entries of a range, or the whole range if count is 0.
func spendNodes(ctx *call.Context, s *stream.Stream, from, to stream.ID, count int64, reverse bool) {
	outside := from != stream.ID{} // the first node may have entries outside the range, so its entries are not subtracted from left
	if reverse {
		outside = to != stream.MaxID()
	}
	left := count
	s.EachNode(from, to, reverse, func(n stream.NodeSize) bool {
		ctx.Spend(call.WorkVisit + nodeWork(n))
		if !outside {
			left -= n.Entries
		}
		outside = false
		return count == 0 || left > 0
	})
}

// spendEnd counts the work of finding and returning the first entry, or the last entry if newest is set.
func spendEnd(ctx *call.Context, s *stream.Stream, newest bool) {
	if ctx.CountsAllWork() {
		spendNodes(ctx, s, stream.ID{}, stream.MaxID(), 1, newest)
	}
}

// countRange returns the number of entries in a range, but at most count unless count is 0. For a count of up to fewEntries it does not
// read the range, and returns an upper bound.
func countRange(ctx *call.Context, s *stream.Stream, from, to stream.ID, count int64) int {
	if count > 0 && count <= fewEntries {
		return int(min(count, int64(s.Len())))
	}
	n := s.Count(from, to, int(count))
	const entriesPerUnit = 16
	ctx.SpendUnchecked(int64(n / entriesPerUnit))
	return n
}

// spendReader counts the work of serve for all streams of a reader, and of the reply.
func spendReader(ctx *call.Context, q *streamReader) {
	if q.group == nil || len(q.keys) == 1 || !ctx.CountsAllWork() {
		for i := range q.keys {
			spendServe(ctx, q, i, 0)
		}
		return
	}
	// If a stream is listed twice, the second read sees more pending entries, and its new entries start further on.
	earlierReads := map[string]int64{}
	for i, key := range q.keys {
		spendServe(ctx, q, i, earlierReads[string(key)])
		if q.after[i] == newEntries() {
			earlierReads[string(key)]++
		}
	}
}

// spendServe counts the work of serve for the i-th stream of a reader, and of the reply. newReads is the number of times that the same
// command has already read new entries of this stream.
func spendServe(ctx *call.Context, q *streamReader, i int, newReads int64) {
	ref, found := ctx.DB.Find(q.keys[i])
	if !found || ref.Type() != keyspace.TypeStream {
		return
	}
	s := ctx.DB.StreamAt(ref)
	spendEnd(ctx, s, true)
	if q.group == nil {
		from, _ := stream.NextID(q.after[i])
		spendRange(ctx, s, from, stream.MaxID(), q.count, false, workEntry)
		return
	}
	g := s.Group(q.group)
	if g == nil {
		return
	}
	if q.claims(i) {
		q.claimable(ctx, q.keys[i], s, (newReads+1)*min(q.count, int64(g.PendingCount())), ctx.Spend)
	}
	if q.after[i] == newEntries() {
		newReads++
	} else {
		spendPending(ctx, s, g, g.Consumer(q.consumer), q.after[i], q.count)
	}
	if newReads > 0 {
		count := q.count
		if newReads > 1 {
			count = newReads * min(count, int64(s.Len()))
		}
		from, _ := stream.NextID(g.LastID)
		spendRange(ctx, s, from, stream.MaxID(), count, false, workDeliver)
	}
}

// spendPending counts the work of returning up to count of a consumer's pending entries, or all of them if count is 0. It covers only the
// entries whose IDs are greater than after.
func spendPending(ctx *call.Context, s *stream.Stream, g *stream.Group, c *stream.Consumer, after stream.ID, count int64) {
	if c == nil {
		return
	}
	if !ctx.CountsAllWork() {
		n := int64(c.PendingCount())
		if count > 0 {
			n = min(n, count)
		}
		ctx.Spend(n * (workDeliver + s.AverageEntry()/call.BytesPerUnit))
		return
	}
	from, _ := stream.NextID(after)
	g.EachPending(c, from, func(p stream.Pending) bool {
		ctx.Spend(workDeliver + nodeWork(s.NodeAt(p.ID)))
		count--
		return count != 0
	})
}

// spendTrim counts the work of trimming a stream. It allows for one extra entry, because XADD adds its entry before it trims.
func spendTrim(ctx *call.Context, s *stream.Stream, t *stream.TrimOptions) {
	if !ctx.CountsAllWork() {
		spendTrimAverage(ctx, s, t)
		return
	}
	toRemove := int64(s.Len()) + 1 - t.Max // maximum number of entries to remove
	if t.ByID {
		toRemove = int64(s.Len())
	}
	if toRemove <= 0 {
		return
	}
	if t.Limit > 0 {
		toRemove = min(toRemove, t.Limit)
	}
	// The trim also looks at the first node that stays.
	s.EachNode(stream.ID{}, stream.MaxID(), false, func(n stream.NodeSize) bool {
		ctx.Spend(call.WorkFind + nodeWork(n))
		toRemove -= n.Entries
		return toRemove >= 0 && !(t.ByID && n.ID.Compare(t.Min) >= 0)
	})
}

// spendTrimAverage replaces spendTrim below feature level call.LevelAllWork. It first finds out how many entries will be removed, and only
// then counts the work of removing them.
func spendTrimAverage(ctx *call.Context, s *stream.Stream, t *stream.TrimOptions) {
	n := int64(s.Len()) - t.Max
	if t.ByID {
		n = int64(s.Count(stream.ID{}, t.Min, 0))
	}
	if t.Limit > 0 {
		n = min(n, t.Limit)
	}
	const entriesPerUnit = 4
	ctx.Spend(max(0, n)/entriesPerUnit + 4*s.AverageNode()/call.BytesPerUnit)
}

// spendAutoclaim counts the work of looking at up to attempts pending entries starting at an id, until count of them
// are claimed.
func spendAutoclaim(ctx *call.Context, c *claim, from stream.ID, attempts, count int64) {
	if !ctx.CountsAllWork() {
		pending := int64(c.group.PendingCount())
		ctx.Spend(min(attempts, pending)*(call.WorkFind+c.stream.AverageNode()/call.BytesPerUnit) + min(count, pending)*workDeliver)
		return
	}
	c.group.EachPending(nil, from, func(p stream.Pending) bool {
		ctx.Spend(call.WorkStore + nodeWork(c.stream.NodeAt(p.ID))) // WorkStore, because a deleted entry is removed from the pending list
		if mayClaim(ctx, c, &p) {
			ctx.Spend(workDeliver)
			count--
		}
		attempts--
		return attempts > 0 && count > 0
	})
}
