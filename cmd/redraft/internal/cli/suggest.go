package cli

import "strings"

const (
	maxEdits       = 3 // the most edits between a word and the name that is suggested for it
	lettersPerEdit = 4 // a short word is allowed fewer edits; otherwise it would match every short name
	minPrefixLen   = 3 // the minimum length of an abbreviation
)

// Suggest returns "did you mean NAME?" if one of names is similar to word, and otherwise the fallback.
func Suggest(word string, names []string, fallback string) string {
	if name := closest(word, names); name != "" {
		return "did you mean " + name + "?"
	}
	return fallback
}

// closest returns the name that is the fewest edits away from word. If all names are too far away, it looks for names that begin with word
// or are a prefix of word. It returns such a name if there is exactly one, and "" otherwise.
func closest(word string, names []string) string {
	word = strings.ReplaceAll(strings.ToLower(word), "_", "-")
	letters := len(strings.TrimLeft(word, "-"))
	best := ""
	editLimit := min((letters+1)/lettersPerEdit, maxEdits)
	var related []string
	for _, name := range names {
		if letters >= minPrefixLen && (strings.HasPrefix(name, word) || strings.HasPrefix(word, name)) {
			related = append(related, name)
		}
		if len(word) > len(name)+editLimit {
			continue
		}
		if d := distance(word, name); d <= editLimit {
			best, editLimit = name, d-1
		}
	}
	if best == "" && len(related) == 1 {
		return related[0]
	}
	return best
}

// distance returns how many edits turn a into b. An edit inserts, deletes or replaces a byte, or swaps two neighbours.
func distance(a, b string) int {
	d := make([][]int, len(a)+1) // d[i][j] is the distance between a[:i] and b[:j]
	for i := range d {
		d[i] = make([]int, len(b)+1)
		for j := range d[i] {
			switch {
			case i == 0 || j == 0:
				d[i][j] = i + j
			case a[i-1] == b[j-1]:
				d[i][j] = d[i-1][j-1]
			case i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]:
				d[i][j] = 1 + min(d[i-1][j], d[i][j-1], d[i-2][j-2])
			default:
				d[i][j] = 1 + min(d[i-1][j], d[i][j-1], d[i-1][j-1])
			}
		}
	}
	return d[len(a)][len(b)]
}
