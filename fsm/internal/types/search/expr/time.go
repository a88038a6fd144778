package expr

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

const (
	maxSeconds        = 1 << 55 // about a billion years
	maxTimeText       = 1023    // maximum size of a formatted time, in bytes
	workPerFormatByte = 4       // units of work (see module.Meter)
)

// toTime converts a Unix time in seconds to a UTC time. It returns false if v does not convert to a number, or is out of range.
func toTime(v Value) (time.Time, bool) {
	if f, ok := v.Float(); ok && math.Abs(f) < maxSeconds {
		return time.Unix(int64(f), 0).UTC(), true
	}
	return time.Time{}, false
}

// timeFunc wraps f as the body of a built-in function that takes a Unix time. The body returns null unless its argument is a time in 1970 or
// later.
func timeFunc[T ~int | ~int64](f func(time.Time) T) body {
	return func(_ *evaluation, args []Value) (Value, error) {
		t, ok := toTime(args[0])
		if seconds, _ := args[0].Float(); !ok || seconds < 0 {
			return Null(), nil
		}
		return Number(float64(f(t))), nil
	}
}

func startOf(period time.Duration) func(time.Time) int64 {
	return func(t time.Time) int64 { return t.Truncate(period).Unix() }
}

func startOfMonth(t time.Time) int64 {
	return time.Date(t.Year(), t.Month(), 1, 0, 0, 0, 0, time.UTC).Unix()
}

// shorthands holds the expansions, in the C locale, of the strftime and strptime verbs that abbreviate other formats.
var shorthands = [256]string{
	'c': "%a %b %e %H:%M:%S %Y", 'D': "%m/%d/%y", 'x': "%m/%d/%y", 'F': "%Y-%m-%d", 'h': "%b",
	'T': "%H:%M:%S", 'X': "%H:%M:%S", 'R': "%H:%M", 'r': "%I:%M:%S %p", 'n': "\n", 't': "\t",
}

// layouts maps a strftime verb to the equivalent layout of package time, if there is one.
var layouts = [256]string{
	'a': "Mon", 'A': "Monday", 'b': "Jan", 'B': "January", 'd': "02", 'e': "_2", 'H': "15", 'I': "03", 'j': "002", 'm': "01",
	'M': "04", 'p': "PM", 'P': "pm", 'S': "05", 'y': "06", 'z': "-0700", 'Z': "GMT", '%': "%",
}

// walkFormat calls onLiteral for each ordinary byte of a format, and onVerb for each verb. onVerb returns false for an unknown verb.
func (ev *evaluation) walkFormat(format string, onLiteral func(byte), onVerb func(byte) bool) error {
	// count takes bytes, so convert the units of work to bytes.
	if err := ev.count(len(format) * workPerFormatByte * bytesPerUnit); err != nil {
		return err
	}
	for i := 0; i < len(format); i++ {
		if format[i] != '%' || i+1 == len(format) {
			onLiteral(format[i])
			continue
		}
		i++
		if expansion := shorthands[format[i]]; expansion != "" {
			if err := ev.walkFormat(expansion, onLiteral, onVerb); err != nil {
				return err
			}
		} else if !onVerb(format[i]) {
			return errTimeVerb(format[i])
		}
	}
	return nil
}

// formatTime implements strftime. It returns null if the result is empty or too long.
func formatTime(ev *evaluation, args []Value) (Value, error) {
	t, ok := toTime(args[0])
	if !ok {
		return Null(), nil
	}
	var b strings.Builder
	// The default format is ISO 8601. Ordinary bytes are copied to b, and verbs are expanded.
	err := ev.walkFormat(textOr(args, 1, "%FT%TZ"), func(c byte) { b.WriteByte(c) }, func(verb byte) bool {
		s := formatVerb(t, verb)
		b.WriteString(s)
		return s != ""
	})
	if b.Len() == 0 || b.Len() > maxTimeText {
		return Null(), err
	}
	return String(b.String()), err
}

// formatVerb formats t according to one strftime verb. It returns "" for an unknown verb.
func formatVerb(t time.Time, verb byte) string {
	isoYear, isoWeek := t.ISOWeek()
	sinceSunday := int(t.Weekday())
	sinceMonday := int(t.Weekday()+6) % 7
	switch verb {
	case 'Y':
		return strconv.Itoa(t.Year())
	case 'C':
		return fmt.Sprintf("%02d", t.Year()/100)
	case 'G':
		return strconv.Itoa(isoYear)
	case 'g':
		return fmt.Sprintf("%02d", isoYear%100)
	case 'V':
		return fmt.Sprintf("%02d", isoWeek)
	case 'U':
		return fmt.Sprintf("%02d", (t.YearDay()+6-sinceSunday)/7)
	case 'W':
		return fmt.Sprintf("%02d", (t.YearDay()+6-sinceMonday)/7)
	case 'u':
		return strconv.Itoa(sinceMonday + 1)
	case 'w':
		return strconv.Itoa(sinceSunday)
	case 'k':
		return fmt.Sprintf("%2d", t.Hour())
	case 'l':
		return fmt.Sprintf("%2d", (t.Hour()+11)%12+1)
	case 's':
		return strconv.FormatInt(t.Unix(), 10)
	}
	return t.Format(layouts[verb])
}
