package reply

import (
	"math"
	"strconv"
	"strings"
)

// Recorder is a Sink that records replies as text, the format of transcripts (see package transcript). Each element is
// a line; the elements of an aggregate follow it, indented by two spaces:
//
//	+OK            a status
//	-ERR …         an error
//	:1             an integer
//	"a\x00b"       a string, quoted as in Go
//	,1.5 (1 #t =txt:"…"   a double, a big number, a boolean, a verbatim string
//	_ *_           null, null array
//	*2 %1 ~2 >2    an array, a map, a set, a push
//
// The zero Recorder is ready to use and records RESP2; with Protocol3 it records RESP3.
type Recorder struct {
	Protocol3 bool

	out  strings.Builder
	open []int // number of missing elements of each aggregate that is not complete

	kept     int   // the length of out at BeginTentative
	keptOpen []int // open at that time
}

// String returns the recorded text. Each line ends with a newline.
func (r *Recorder) String() string { return r.out.String() }

// Complete reports whether all elements of all announced aggregates were written.
func (r *Recorder) Complete() bool { return len(r.open) == 0 }

// Reset deletes what was recorded.
func (r *Recorder) Reset() {
	r.out.Reset()
	r.open = r.open[:0]
}

// BeginTentative implements Sink.
func (r *Recorder) BeginTentative() {
	r.kept = r.out.Len()
	r.keptOpen = append(r.keptOpen[:0], r.open...)
}

// Retract implements Sink.
func (r *Recorder) Retract() {
	kept := r.out.String()[:r.kept]
	r.out.Reset()
	r.out.WriteString(kept)
	r.open = append(r.open[:0], r.keptOpen...)
}

func (r *Recorder) record(text string, elements int) {
	r.out.WriteString(strings.Repeat("  ", len(r.open)))
	r.out.WriteString(text)
	r.out.WriteByte('\n')
	if n := len(r.open); n > 0 {
		r.open[n-1]--
	}
	if elements > 0 {
		r.open = append(r.open, elements)
	}
	for n := len(r.open); n > 0 && r.open[n-1] == 0; n-- {
		r.open = r.open[:n-1]
	}
}

func (r *Recorder) Status(s string)           { r.record("+"+s, 0) }
func (r *Recorder) Error(text string)         { r.record("-"+text, 0) }
func (r *Recorder) Int(n int64)               { r.record(":"+strconv.FormatInt(n, 10), 0) }
func (r *Recorder) Bulk(b []byte)             { r.Text(string(b)) }
func (r *Recorder) Text(s string)             { r.record(strconv.Quote(s), 0) }
func (r *Recorder) Double(f float64)          { r.record(","+formatDouble(f), 0) }
func (r *Recorder) BigNumber(digits string)   { r.record("("+digits, 0) }
func (r *Recorder) Verbatim(format, t string) { r.record("="+format+":"+strconv.Quote(t), 0) }
func (r *Recorder) Null()                     { r.record("_", 0) }
func (r *Recorder) Array(n int)               { r.record("*"+strconv.Itoa(n), n) }
func (r *Recorder) Map(n int)                 { r.record("%"+strconv.Itoa(n), 2*n) }
func (r *Recorder) Set(n int)                 { r.record("~"+strconv.Itoa(n), n) }
func (r *Recorder) Push(n int)                { r.record(">"+strconv.Itoa(n), n) }
func (r *Recorder) RESP3() bool               { return r.Protocol3 }

// NullArray records a null array, which is a null in RESP3.
func (r *Recorder) NullArray() {
	if r.Protocol3 {
		r.Null()
	} else {
		r.record("*_", 0)
	}
}

// Bool records a boolean.
func (r *Recorder) Bool(b bool) {
	if b {
		r.record("#t", 0)
	} else {
		r.record("#f", 0)
	}
}

// Decimal records the exact digits for RESP2. For RESP3 it records a double, which may be formatted with different digits.
func (r *Recorder) Decimal(digits []byte) {
	f, err := strconv.ParseFloat(string(digits), 64)
	if err != nil || !r.Protocol3 {
		r.Bulk(digits)
		return
	}
	r.Double(f)
}

// formatDouble formats a double as Redis does.
func formatDouble(f float64) string {
	switch {
	case math.IsInf(f, 1):
		return "inf"
	case math.IsInf(f, -1):
		return "-inf"
	}
	return strconv.FormatFloat(f, 'g', 17, 64)
}
