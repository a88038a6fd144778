package pipeline

import (
	"runtime"
	"slices"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
)

// A row with lists joins a group for each combination of their elements. So one row can fill the whole budget with grouped rows.
func TestMembersStayWithinTheBudget(t *testing.T) {
	list := expr.List(slices.Repeat([]expr.Value{expr.String("x")}, 300))
	p, b := NewPlan(), NewBudget(new(module.Tally))
	p.Group([]string{"a", "b"}, nil)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := p.Run([]Row{{Values: []expr.Value{list, list}}}, b)
	runtime.ReadMemStats(&after)
	if allocated := int(after.TotalAlloc - before.TotalAlloc); err != nil || allocated > 2*b.bytes {
		t.Errorf("%d bytes are allocated and %d counted; error %v", allocated, b.bytes, err)
	}
}
