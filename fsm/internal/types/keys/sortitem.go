package keys

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// sortItem is an element with the value by which it is sorted.
type sortItem struct {
	element []byte
	score   float64 // for a numeric sort; 0 if the BY pattern yields no value
	by      []byte  // for an alphabetic sort with BY
	found   bool    // false if the BY pattern yields no value
}

// sortScore parses a number like C's strtod, or as a decimal number if the dialect requires that. Nothing may follow the number.
// An empty string is 0.
func sortScore(ctx *call.Context, text []byte) (score float64, ok bool) {
	text, _, _ = bytes.Cut(text, []byte{0})
	if len(text) == 0 {
		return 0, true
	}
	if ctx.Dialect().Keys.SortsDecimals {
		return decimalScore(text)
	}
	return number.ParseFloat(bytes.TrimLeft(text, " \t\n\v\f\r"))
}

// decimalScore parses a decimal number. A number that is out of range becomes infinite, or 0.
func decimalScore(text []byte) (score float64, ok bool) {
	if bytes.ContainsAny(text, "xX_") {
		return 0, false
	}
	score, err := strconv.ParseFloat(string(text), 64)
	return score, !math.IsNaN(score) && (err == nil || errors.Is(err, strconv.ErrRange))
}

// compareBy compares items for an alphabetic sort with BY. Elements for which the BY pattern yields no value come first.
func compareBy(a, b *sortItem) int {
	if a.found && b.found {
		return bytes.Compare(a.by, b.by)
	}
	return cmp.Compare(boolInt(a.found), boolInt(b.found))
}

// compareElements compares items for an alphabetic sort without BY. It also breaks ties between equal scores.
func compareElements(a, b *sortItem) int { return bytes.Compare(a.element, b.element) }

func boolInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
