package server

import (
	"slices"
	"testing"

	"github.com/redraftdb/redraft/server/internal/core"
)

func TestWriteBatch(t *testing.T) {
	t.Parallel()
	var r writeBatch
	if r.full(10 * core.BatchBytes) {
		t.Error("an empty batch must accept an item of any size")
	}
	for _, item := range []string{"one", "", "three"} {
		r.buf = append(r.buf, item...)
		r.add(nil, nil)
	}
	if r.full(core.BatchBytes-len(r.buf)) || !r.full(core.BatchBytes-len(r.buf)+1) {
		t.Error("the limit for the size of a batch is not batchBytes")
	}
	r.cut("sink")
	got := make([]string, len(r.items))
	for i, item := range r.items {
		got[i] = string(item)
	}
	if !slices.Equal(got, []string{"one", "", "three"}) || len(r.local) != 3 || r.local[2] != "sink" {
		t.Errorf("cut created the items %q with the sinks %v", got, r.local)
	}
	for r.clear(); !r.full(1); {
		r.add(nil, nil)
	}
	if len(r.entries) != core.BatchCommands {
		t.Errorf("a batch is full with %d commands, want %d", len(r.entries), core.BatchCommands)
	}
}
