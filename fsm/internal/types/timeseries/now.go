package timeseries

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
)

// nowFor returns the timestamp that * stands for in a sample of the series at key.
//
// Usually that is the command's time. But if samples have waited for a slow commit, other clients may have advanced the clock past all of
// them. With the same timestamp, all but one would be refused or overwritten. So such a sample gets the time of its arrival instead.
func nowFor(ctx *call.Context, key []byte) int64 {
	if !ctx.IsLate() {
		return ctx.Now
	}
	var newest int64
	ref, _ := ctx.DB.Find(key)
	if s, ok := datatype.At[*series](ctx.DB, ref); ok && s.samples.Len() > 0 {
		newest = s.samples.Last().Time
	}
	return ctx.ArrivalAfter(newest)
}
