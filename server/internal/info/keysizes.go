package info

import (
	"fmt"
	"math/bits"
	"strings"

	"github.com/redraftdb/redraft/server/internal/core"
)

// Redis updates the histograms of INFO keysizes with each write. redraft instead scans all keys of the node for each request, while other
// commands keep running. That is expensive, so a client gets the section only if it asks for it by name.

// A sizeHistogram counts values by their length. Class 0 holds the empty values, and class i those from 2^(i-1) to 2^i-1.
type sizeHistogram [64]int64

// String lists the classes that are not empty, each by its smallest length.
func (h *sizeHistogram) String() string {
	units := [...]string{"", "K", "M", "G", "T", "P", "E"}
	var classes []string
	for i, n := range h {
		if n > 0 && i == 0 {
			classes = append(classes, fmt.Sprintf("0=%d", n))
		} else if n > 0 {
			classes = append(classes, fmt.Sprintf("%d%s=%d", 1<<((i-1)%10), units[(i-1)/10], n))
		}
	}
	return strings.Join(classes, ",")
}

func keysizesLines(v *view, line func(name, value string)) {
	v.caller.HandOff()
	for _, db := range v.machine.Databases {
		byType := v.reporter.measureDatabase(db.Number)
		for _, f := range []struct{ typ, name string }{
			{"string", "strings_sizes"}, {"list", "lists_items"}, {"set", "sets_items"}, {"zset", "zsets_items"}, {"hash", "hashes_items"},
		} {
			if h := byType[f.typ]; h != nil {
				line(fmt.Sprintf("db%d_distrib_%s", db.Number, f.name), h.String())
			}
		}
	}
}

// measureDatabase returns a histogram for each type that a database has in this node's copies.
func (rep *Reporter) measureDatabase(db int) map[string]*sizeHistogram {
	byType := map[string]*sizeHistogram{}
	count := func(typ string, length int) {
		h := byType[typ]
		if h == nil {
			h = new(sizeHistogram)
			byType[typ] = h
		}
		h[bits.Len(uint(length))]++
	}
	for _, g := range rep.Groups.HostedGroups() {
		cursor := uint64(0)
		more := db == 0 || g.Number == core.RootGroup // data groups have only database 0
		for more && g.Ctx.Err() == nil {
			cursor = g.Machine.ScanLengths(db, cursor, count)
			more = cursor != 0
		}
	}
	return byType
}
