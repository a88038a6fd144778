package observe

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// unknown stands for a figure that is not known.
const unknown = "–"

// Printable returns s with Go escape sequences in place of backslashes, control characters, invisible characters and bytes that
// are not UTF-8. Different strings have different results.
func Printable(s string) string {
	var b strings.Builder
	for s != "" {
		r, n := utf8.DecodeRuneInString(s)
		if strconv.IsPrint(r) && r != '\\' && r != utf8.RuneError {
			b.WriteString(s[:n])
		} else {
			quoted := strconv.QuoteToASCII(s[:n])
			b.WriteString(quoted[1 : len(quoted)-1])
		}
		s = s[n:]
	}
	return b.String()
}

// shown returns the printable form of v, for a table cell. A truncated string is followed by its full length.
func (v value) shown() string {
	if v.isCut() {
		return Printable(v.text) + "… (" + formatBytes(float64(v.size)) + ")"
	}
	return Printable(v.text)
}

// joined joins words with spaces, for one table cell. Once the text exceeds itemBytes, it only says how many more words there are.
func joined(words []value) string {
	var b strings.Builder
	for i, w := range words {
		if b.Len() > itemBytes {
			fmt.Fprintf(&b, "… (%d more)", len(words)-i)
			break
		}
		b.WriteString(w.shown() + " ")
	}
	return strings.TrimSuffix(b.String(), " ")
}

// formatCount returns a number with commas between thousands.
func formatCount(n int64) string {
	s := strconv.FormatInt(n, 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// countCell returns the cell for a number. A negative number means unknown.
func countCell(n int64) Cell {
	if n < 0 {
		return Cell{unknown, Faint}
	}
	return plain(formatCount(n))
}

// count returns the cell of a number that may be null.
func (v value) count() Cell { return countCell(number(cmp.Or(v.text, "-1"))) }

func formatRounded(f float64) string { return formatCount(int64(f + 0.5)) }

// formatScaled returns f with about three digits, in the largest unit that fits. Each unit is step times the one before.
func formatScaled(f, step float64, units ...string) string {
	for f >= 999.5 && len(units) > 1 {
		f, units = f/step, units[1:]
	}
	if f >= 99.95 {
		return fmt.Sprintf("%.0f %s", f, units[0])
	}
	return strings.TrimSuffix(fmt.Sprintf("%.1f", f), ".0") + " " + units[0]
}

func formatBytes(f float64) string { return formatScaled(f, 1024, "B", "KiB", "MiB", "GiB", "TiB") }

func formatMicros(f float64) string { return formatScaled(f, 1000, "µs", "ms", "s") }

// formatSeconds returns a duration in its two largest units.
func formatSeconds(s int64) string {
	const minute, hour, day = 60, 3600, 86400
	switch {
	case s >= day:
		return fmt.Sprintf("%dd %dh", s/day, s%day/hour)
	case s >= hour:
		return fmt.Sprintf("%dh %dm", s/hour, s%hour/minute)
	case s >= minute:
		return fmt.Sprintf("%dm %ds", s/minute, s%minute)
	}
	return fmt.Sprintf("%ds", s)
}

func formatTime(t time.Time) string { return t.Format("Jan 2 15:04:05 MST") }

// pairs parses a list such as "a=1,b=2". sep separates the pairs, and equals separates a name from its value.
func pairs(text, sep, equals string) map[string]string {
	m := map[string]string{}
	for pair := range strings.SplitSeq(text, sep) {
		if name, v, ok := strings.Cut(pair, equals); ok {
			m[name] = v
		}
	}
	return m
}
