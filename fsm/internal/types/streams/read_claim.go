package streams

import (
	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/stream"
)

// XREADGROUP with CLAIM first takes the pending entries that have been idle for long enough, and then new ones. If there are none
// of either, it waits until a new entry arrives or the oldest pending entry has been idle long enough (blocked.Command.Retry).

// claims reports whether CLAIM applies to the i-th stream.
func (q *streamReader) claims(i int) bool { return i < q.claiming }

// claimable returns up to count pending entries of the stream s that the reader may claim, or all of them if count is 0. It skips entries
// that were deleted from the stream. If it reaches an entry that has not been idle long enough, it lowers q.retry to the time at which that
// entry becomes claimable. It counts its work by calling spend.
func (q *streamReader) claimable(ctx *call.Context, key []byte, s *stream.Stream, count int64, spend func(int64)) (items []delivery) {
	s = writableStream(ctx, key, s)
	s.WritableGroup(ctx.DB.Memory(), q.group).EachIdle(func(id stream.ID, delivered int64) bool {
		delivered = max(delivered, 0)
		idle := max(ctx.Now-delivered, 0)
		if idle < q.minIdle {
			q.retry = min(q.retry, delivered+min(q.minIdle, blocked.NoRetry-delivered))
			return false
		}
		spend(2 * (call.WorkFind + nodeWork(s.NodeAt(id)))) // once to count, and once to claim
		if e, exists := s.Entry(id); exists {
			spend(workDeliver)
			items = append(items, delivery{Entry: e, idle: idle})
		}
		return count == 0 || int64(len(items)) < count
	})
	return items
}

// claimIdle gives the claimable entries of a writable stream to the reader's consumer. spendServe has counted the work.
func claimIdle(ctx *call.Context, q *streamReader, key []byte, s *stream.Stream) []delivery {
	items := q.claimable(ctx, key, s, q.count, func(int64) {})
	if len(items) == 0 {
		return nil
	}
	g, c := groupConsumer(ctx, key, s, q.group, q.consumer)
	for i := range items {
		p, _ := g.PendingEntry(items[i].ID)
		items[i].earlier = p.DeliveryCount
		p.DeliveryTime = ctx.Now
		p.DeliveryCount++
		g.Assign(ctx.DB.Memory(), c, p)
		sendPending(ctx, key, q.group, q.consumer, p)
	}
	markActive(ctx, key, c)
	return items
}
