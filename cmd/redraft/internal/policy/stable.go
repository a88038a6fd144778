// Package policy checks the rules of the repository: imports, statements, comments, determinism and compatibility. Its tests read the
// source and start no node. Compatibility tests that need a running program live in other packages, and use [StableList].
package policy

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// A StableList is a file in cmd/redraft/testdata/stable that lists, one per line, facts about the program that users rely on. Every listed
// line must stay true, and every line that describes the current program must be listed.
type StableList struct {
	Path    string
	Rewrite bool                     // add the missing lines instead of reporting them; no line is ever removed
	Resolve func(line string) string // if not nil, translates a line of the list before it is compared
}

// Check compares the list with actual, the lines that describe the current program.
func (l StableList) Check(t *testing.T, actual []string) {
	t.Helper()
	text, err := os.ReadFile(l.Path)
	if err != nil {
		t.Fatal(err)
	}
	listed := strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
	broken, unlisted := compareLists(listed, actual, l.Resolve)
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

// compareLists returns the listed lines that do not hold for the current program, and the lines of actual that are not listed.
func compareLists(listed, actual []string, resolve func(string) string) (broken, unlisted []string) {
	actual = slices.Compact(slices.Sorted(slices.Values(actual)))
	isListed := map[string]bool{}
	for _, line := range listed {
		want := line
		if resolve != nil {
			want = resolve(line)
		}
		isListed[want] = true
		if _, ok := slices.BinarySearch(actual, want); !ok && !slices.ContainsFunc(actual, func(h string) bool { return widens(h, want) }) {
			broken = append(broken, line)
		}
	}
	return broken, slices.DeleteFunc(actual, func(line string) bool { return isListed[line] })
}

// widens reports whether two lines describe the same limit, and the actual line allows more than the listed line does.
func widens(actual, listed string) bool {
	for words, sign := range map[string]int{" at least ": 1, " at most ": -1} {
		if subject, limit, ok := strings.Cut(listed, words); ok && strings.HasPrefix(actual, subject+words) {
			listedLimit, _ := strconv.ParseInt(limit, 10, 64)
			actualLimit, _ := strconv.ParseInt(strings.TrimPrefix(actual, subject+words), 10, 64)
			return (sign > 0 && actualLimit > listedLimit) || (sign < 0 && actualLimit < listedLimit)
		}
	}
	return false
}
