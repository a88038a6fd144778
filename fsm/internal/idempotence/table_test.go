package idempotence

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/snapshot"
)

// A model has the queue of each producer. Its slices are never changed in place.
type model map[string][]Record

func (m model) require(t *testing.T, table *Table) {
	t.Helper()
	got, rebuilt := model{}, Table{}
	for name, records := table.Next(""); len(records) > 0; name, records = table.Next(name + "\x00") {
		got[name] = records
		rebuilt.Append(name, records...)
		for _, r := range records {
			if id, found := table.Find(name, r.Message); !found || id != r.ID {
				t.Fatalf("%s: got %v, %v for %v", name, id, found, r)
			}
		}
	}
	if !maps.EqualFunc(got, m, slices.Equal) || rebuilt.Bytes() != table.Bytes() {
		t.Fatalf("got %v in %d bytes, want %v in %d", got, table.Bytes(), m, rebuilt.Bytes())
	}
}

func TestTableAndModel(t *testing.T) {
	const seconds, most = 20, 4
	rnd := rand.New(rand.NewPCG(1, 2))
	var table, frozen Table
	table.SetRetention(Retention{seconds, most})
	want, wantFrozen, now := model{}, model{}, uint64(100)
	for range 5000 {
		n := rnd.IntN(30)
		switch n {
		case 0:
			frozen, wantFrozen = table, maps.Clone(want)
			table = frozen.Fork()
		case 1:
			frozen, wantFrozen = table.Clone(), maps.Clone(want)
		case 2:
			now += rnd.Uint64N(25)
			table.Expire(int64(now) * 1000)
			for name, queue := range want {
				if i := slices.IndexFunc(queue, func(r Record) bool { return r.ID.MS > (now-seconds)*1000 }); i >= 0 {
					want[name] = queue[i:]
				} else {
					delete(want, name)
				}
			}
		default:
			name, r := strconv.Itoa(n/2), Record{strconv.Itoa(rnd.IntN(12)), snapshot.StreamID{MS: now*1000 - rnd.Uint64N(9000)}}
			queue := slices.DeleteFunc(slices.Clone(want[name]), func(old Record) bool { return old.Message == r.Message })
			if _, found := table.Find(name, r.Message); found != (len(queue) < len(want[name])) {
				t.Fatalf("%s: found is %v for %v in %v", name, found, r, want[name])
			}
			table.Append(name, r)
			want[name] = append(queue[max(0, len(queue)+1-most):], r)
		}
		want.require(t, &table)
		wantFrozen.require(t, &frozen)
	}
}
