package harness

import (
	"fmt"
	"slices"
	"strings"
)

// AsText returns a reply as text that can be stored in JSON.
func AsText(answer any) string { return strings.ToValidUTF8(fmt.Sprint(answer), "\uFFFD") }

// SortedTexts returns the strings of an array reply, sorted.
func SortedTexts(array any) (texts []string) {
	for _, element := range array.([]any) {
		texts = append(texts, element.(string))
	}
	slices.Sort(texts)
	return texts
}

// ContainsEach returns an error unless a text contains all of want.
func ContainsEach(text string, want ...string) error {
	for _, w := range want {
		if !strings.Contains(text, w) {
			return fmt.Errorf("%q is missing in:\n%s", w, text)
		}
	}
	return nil
}

// AtLeast returns an error if have is less than want.
func AtLeast(have, want int64) error {
	if have < want {
		return fmt.Errorf("%d of %d", have, want)
	}
	return nil
}

// CertainlyNotApplied reports whether an error guarantees that the command was not applied.
func CertainlyNotApplied(err error) bool {
	for _, word := range []string{"CLUSTERDOWN", "TRYAGAIN", "LOADING", "EXECABORT"} {
		if strings.HasPrefix(err.Error(), word) {
			return true
		}
	}
	return false
}
