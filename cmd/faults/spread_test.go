package faults

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/faults/history"
)

func TestSlots(t *testing.T) {
	if got := slotOf("123456789"); got != 0x31c3 { // the check value of the CRC
		t.Errorf("the slot is %d", got)
	}
	for n := range staticTags {
		if isBusy(slotOf(staticTag(n))) {
			t.Errorf("clients change the slot of %s", staticTag(n))
		}
	}
	set, err := parseSlots("7,0-3,2-4,16383")
	if want := "0-4,7-7,16383-16383"; err != nil || set.String() != want {
		t.Errorf("got %v and error %v, want %s", set, err, want)
	}
}

// TestCheckSlots: each way in which slots can be wrong after a run must be a violation.
func TestCheckSlots(t *testing.T) {
	for want, spoil := range map[string]func(groups []group, copies []groupCopy){
		"":                                   func([]group, []groupCopy) {},
		"slot 9 is owned by the groups [1 2": func(_ []group, c []groupCopy) { c[1].owned[0][0] = 9 },
		"slot 10 is owned by the groups [],": func(_ []group, c []groupCopy) { c[1].owned[0][0] = 11 },
		"the map has it in [1]":              func(g []group, _ []groupCopy) { g[0].slots[0][1], g[1].slots[0][0] = 10, 11 },
		"has keys in the groups [1 2]":       func(_ []group, c []groupCopy) { c[1].digests[5] = "a" },
		`had the digest "a", and has "b"`:    func(_ []group, c []groupCopy) { c[0].digests[5] = "b" },
		`had the digest "a", and has ""`:     func(_ []group, c []groupCopy) { delete(c[0].digests, 5) },
		`had the digest "", and has "b"`:     func(_ []group, c []groupCopy) { c[0].digests[6] = "b" },
	} {
		groups := []group{{number: 1, slots: slotRanges{{0, 9}}}, {number: 2, slots: slotRanges{{10, slotCount - 1}}}}
		copies := []groupCopy{
			{owned: slices.Clone(groups[0].slots), digests: map[int]string{5: "a"}},
			{owned: slices.Clone(groups[1].slots), digests: map[int]string{slotOf(busyTag(0)): "changed by clients"}},
		}
		spoil(groups, copies)
		got := strings.Join(checkSlots(groups, copies, map[int]string{5: "a"}), "\n")
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got the violations %q, want %q", got, want)
		}
	}
}

func TestCheckMembers(t *testing.T) {
	one := groupCopy{owned: slotRanges{{0, 9}}, digests: map[int]string{5: "a"}}
	if err := checkMembers(1, []groupCopy{one, one, one}); err != nil {
		t.Error(err)
	}
	for _, other := range []groupCopy{{owned: one.owned, digests: map[int]string{5: "b"}}, {owned: slotRanges{{0, 8}}, digests: one.digests}} {
		if checkMembers(1, []groupCopy{one, one, other}) == nil {
			t.Errorf("%v counts as equal to %v", other, one)
		}
	}
}

func TestCheckElements(t *testing.T) {
	pushed := map[string]history.Outcome{"a": history.Acknowledged, "b": history.Unknown, "c": history.NotApplied}
	for _, c := range []struct {
		waiting, taken []any
		got            []string
		want           string
	}{
		{[]any{"b"}, []any{"a"}, []string{"a"}, "<nil>"},
		{nil, []any{"a"}, nil, "<nil>"},
		{[]any{"b"}, nil, nil, "element a 0 times"},
		{[]any{"a", "b"}, []any{"b"}, nil, "element b 2 times"},
		{[]any{"a", "c"}, nil, nil, "element c 1 times"},
		{[]any{"a"}, nil, []string{"a"}, `BLMOVE answered "a"`},
		{nil, []any{"a"}, []string{"a", "a"}, `BLMOVE answered "a"`},
	} {
		err := checkElements([]queueLog{{pushed: pushed}, {got: c.got}}, c.waiting, c.taken)
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v: got %v", c, err)
		}
	}
}
