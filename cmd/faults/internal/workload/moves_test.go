package workload

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/faults/history"
	"github.com/redraftdb/redraft/cmd/faults/internal/testbed"
)

// TestCheckSlots: each way in which slots can be wrong after a run must be a violation.
func TestCheckSlots(t *testing.T) {
	for want, spoil := range map[string]func(groups []testbed.Group, copies []testbed.GroupCopy){
		"<nil>":                              func([]testbed.Group, []testbed.GroupCopy) {},
		"slot 9 is owned by the groups [1 2": func(_ []testbed.Group, c []testbed.GroupCopy) { c[1].Owned[0][0] = 9 },
		"slot 10 is owned by the groups [],": func(_ []testbed.Group, c []testbed.GroupCopy) { c[1].Owned[0][0] = 11 },
		"the map has it in [1]":              func(g []testbed.Group, _ []testbed.GroupCopy) { g[0].Slots[0][1], g[1].Slots[0][0] = 10, 11 },
		"has keys in the groups [1 2]":       func(_ []testbed.Group, c []testbed.GroupCopy) { c[1].Digests[5] = "a" },
		`had the digest "a", and has "b"`:    func(_ []testbed.Group, c []testbed.GroupCopy) { c[0].Digests[5] = "b" },
		`had the digest "a", and has ""`:     func(_ []testbed.Group, c []testbed.GroupCopy) { delete(c[0].Digests, 5) },
		`had the digest "", and has "b"`:     func(_ []testbed.Group, c []testbed.GroupCopy) { c[0].Digests[6] = "b" },
	} {
		groups := []testbed.Group{{Number: 1, Slots: testbed.SlotRanges{{0, 9}}}, {Number: 2, Slots: testbed.SlotRanges{{10, testbed.SlotCount - 1}}}}
		copies := []testbed.GroupCopy{
			{Owned: slices.Clone(groups[0].Slots), Digests: map[int]string{5: "a"}},
			{Owned: slices.Clone(groups[1].Slots), Digests: map[int]string{testbed.SlotOf(testbed.BusyTag(0)): "changed by clients"}},
		}
		spoil(groups, copies)
		got := fmt.Sprint(errors.Join(checkSlots(groups, copies, map[int]string{5: "a"})...))
		if !strings.Contains(got, want) {
			t.Errorf("got the violations %q, want %q", got, want)
		}
	}
}

func TestCheckMembers(t *testing.T) {
	one := testbed.GroupCopy{Owned: testbed.SlotRanges{{0, 9}}, Digests: map[int]string{5: "a"}}
	if err := checkMembers(1, []testbed.GroupCopy{one, one, one}); err != nil {
		t.Error(err)
	}
	for _, other := range []testbed.GroupCopy{{Owned: one.Owned, Digests: map[int]string{5: "b"}}, {Owned: testbed.SlotRanges{{0, 8}}, Digests: one.Digests}} {
		if checkMembers(1, []testbed.GroupCopy{one, one, other}) == nil {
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
		{[]any{"b"}, nil, nil, "lost the element a"},
		{[]any{"a", "b"}, []any{"b"}, nil, "element b 2 times"},
		{[]any{"a", "c"}, nil, nil, "element c, whose push was refused"},
		{[]any{"a"}, nil, []string{"a"}, `BLMOVE answered "a"`},
		{nil, []any{"a"}, []string{"a", "a"}, `BLMOVE answered "a"`},
	} {
		err := checkElements([]queueLog{{pushed: pushed}, {got: c.got}}, c.waiting, c.taken)
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%v: got %v", c, err)
		}
	}
}
