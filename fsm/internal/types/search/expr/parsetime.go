package expr

import (
	"strings"
	"time"
)

// parseTime works like C's strptime followed by timegm. It returns null if the text does not start with a match for the format.
func parseTime(ev *evaluation, args []Value) (Value, error) {
	r := timeReader{rest: args[0].text, year: 1900, month: 1}
	if err := ev.walkFormat(args[1].text, r.plain, r.verb); err != nil || r.failed {
		return Null(), err
	}
	if r.twelveHours && r.afternoon {
		r.hour += 12
	}
	return Number(float64(time.Date(r.year, time.Month(r.month), r.day, r.hour, r.minute, r.second, 0, time.UTC).Unix())), nil
}

// A timeReader collects the parts of a time. As in C, the day is 0 unless the text specifies it. Day 0 means the last day of the previous
// month.
type timeReader struct {
	rest                   string
	failed                 bool
	year, month, day       int
	hour, minute, second   int
	twelveHours, afternoon bool
}

func (r *timeReader) skip(class func(byte) bool) { r.rest = r.rest[skip(r.rest, 0, class):] }

// plain matches the input against c, a byte of the format that is not a verb. White space matches any amount of white space.
func (r *timeReader) plain(c byte) {
	switch {
	case isSpace(c):
		r.skip(isSpace)
	case r.rest != "" && r.rest[0] == c:
		r.rest = r.rest[1:]
	default:
		r.failed = true
	}
}

func (r *timeReader) verb(verb byte) (known bool) { return r.dateVerb(verb) || r.clockVerb(verb) }

func (r *timeReader) dateVerb(verb byte) (known bool) {
	switch verb {
	case 'Y':
		r.year = r.number(0, 9999)
	case 'y':
		r.year = 1969 + (r.number(0, 99)+31)%100 // 69 to 99 are in the 1900s, and 0 to 68 in the 2000s
	case 'm':
		r.month = r.number(1, 12)
	case 'b', 'B':
		r.month = 1 + r.name(12, func(i int) string { return time.Month(i + 1).String() })
	case 'd', 'e':
		r.day = r.number(1, 31)
	case 'j':
		r.month = 1
		r.day = r.number(1, 366)
	case 'a', 'A':
		r.name(7, func(i int) string { return time.Weekday(i).String() })
	default:
		return false
	}
	return true
}

func (r *timeReader) clockVerb(verb byte) (known bool) {
	switch verb {
	case 'H', 'k':
		r.hour = r.number(0, 23)
		r.twelveHours = false
	case 'I', 'l':
		r.hour = r.number(1, 12) % 12
		r.twelveHours = true
	case 'p':
		r.afternoon = r.name(2, func(i int) string { return [...]string{"AM", "PM"}[i] }) == 1
	case 'M':
		r.minute = r.number(0, 59)
	case 'S':
		r.second = r.number(0, 61)
	case 's':
		r.year = 1970
		r.month = 1
		r.day = 1
		r.hour = 0
		r.minute = 0
		r.second = r.number(0, maxSeconds)
	case 'z', 'Z': // timegm ignores the zone
		r.skip(func(c byte) bool { return isWord(c) || c == '+' || c == '-' || c == ':' })
	case '%':
		r.plain('%')
	default:
		return false
	}
	return true
}

// number reads a number from minValue to maxValue. It consumes at most as many digits as maxValue has.
func (r *timeReader) number(minValue, maxValue int) int {
	r.skip(isSpace)
	n, i := 0, 0
	for room := maxValue; room > 0 && i < len(r.rest) && isDigit(r.rest[i]); room /= 10 {
		n = 10*n + int(r.rest[i]-'0')
		i++
	}
	r.rest = r.rest[i:]
	r.failed = r.failed || i == 0 || n < minValue || n > maxValue
	return n
}

// name reads one of n names, in full or as its first three letters, and returns the name's index.
func (r *timeReader) name(n int, nameOf func(int) string) int {
	for i := range n {
		full := nameOf(i)
		for _, name := range [...]string{full, full[:min(3, len(full))]} {
			if len(r.rest) >= len(name) && strings.EqualFold(r.rest[:len(name)], name) {
				r.rest = r.rest[len(name):]
				return i
			}
		}
	}
	r.failed = true
	return 0
}
