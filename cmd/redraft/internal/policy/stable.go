// Package policy checks the rules of the repository: imports, statements, comments, determinism and compatibility. Its tests read the
// source and start no node. Tests that need a running program to describe it use [StableList] from their own packages.
package policy

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A StableList is a file in cmd/redraft/testdata/stable. Every line of it must stay true, and all that the program has must be listed.
type StableList struct {
	Path    string
	Rewrite bool                     // add the missing lines instead of reporting them; no line is ever removed
	Resolve func(line string) string // if not nil, translates a line of the list before it is compared
}

// Check compares the lines that describe the program with the list.
func (l StableList) Check(t *testing.T, have []string) {
	t.Helper()
	text, err := os.ReadFile(l.Path)
	if err != nil {
		t.Fatal(err)
	}
	listed := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	broken, unlisted := compareLists(listed, have, l.Resolve)
	if len(broken) > 0 {
		t.Errorf("users rely on these lines of %s, which are no longer true; change the program, not the list:\n%s",
			l.Path, strings.Join(broken, "\n"))
	}
	switch {
	case len(unlisted) == 0:
	case l.Rewrite:
		all := slices.Sorted(slices.Values(append(listed, unlisted...)))
		if err := os.WriteFile(l.Path, []byte(strings.Join(all, "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	default:
		t.Errorf("%s lacks these lines; if they are to stay for good, run this test with -rewrite:\n%s",
			l.Path, strings.Join(unlisted, "\n"))
	}
}

// compareLists returns the listed lines that are not true any more, and the lines of have that are not listed.
func compareLists(listed, have []string, resolve func(string) string) (broken, unlisted []string) {
	have = slices.Compact(slices.Sorted(slices.Values(have)))
	known := map[string]bool{}
	for _, line := range listed {
		want := line
		if resolve != nil {
			want = resolve(line)
		}
		known[want] = true
		if _, found := slices.BinarySearch(have, want); !found && !slices.ContainsFunc(have, func(h string) bool { return widens(h, want) }) {
			broken = append(broken, line)
		}
	}
	return broken, slices.DeleteFunc(have, func(line string) bool { return known[line] })
}

// widens reports whether two lines describe the same limit, and have allows more than want.
func widens(have, want string) bool {
	for words, sign := range map[string]int{" at least ": 1, " at most ": -1} {
		if subject, limit, ok := strings.Cut(want, words); ok && strings.HasPrefix(have, subject+words) {
			was, _ := strconv.ParseInt(limit, 10, 64)
			is, _ := strconv.ParseInt(strings.TrimPrefix(have, subject+words), 10, 64)
			return sign > 0 && is > was || sign < 0 && is < was
		}
	}
	return false
}
