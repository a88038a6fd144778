package timeseries

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// The parsers look for their option among the arguments that arguments.go has found to be options. They return an error text, or an empty
// string.

const (
	minChunkSize, maxChunkSize = 48, 1 << 20

	compressed, uncompressed = "compressed", "uncompressed"

	// workLabel is the work of storing a label and indexing it.
	workLabel = 2 * call.WorkStore
)

// words are arguments of a command.
type words [][]byte

// index returns the position of the first occurrence of a word, which must be in upper case, or -1.
func (w words) index(word string) int {
	return slices.IndexFunc(w, func(arg []byte) bool { return command.IsWord(arg, word) })
}

// after returns the arguments that follow the first occurrence of a word.
func (w words) after(word string) (rest words, found bool) {
	at := w.index(word)
	return w[at+1:], at >= 0
}

// at returns an argument, or nil if there are too few.
func (w words) at(i int) []byte {
	if i < len(w) {
		return w[i]
	}
	return nil
}

// isOption reports whether Redis would mistake a key for an option of TS.CREATE.
func isOption(key []byte) bool {
	return slices.ContainsFunc([]string{"LABELS", "RETENTION", "CHUNK_SIZE", "ENCODING", "DUPLICATE_POLICY", "IGNORE"},
		func(option string) bool { return command.IsWord(key, option) })
}

// equalFold reports whether two texts differ at most in the case of ASCII letters.
func equalFold[T string | []byte](a T, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(b) {
		lower := a[i] | 0x20
		if a[i] != b[i] && (lower != b[i]|0x20 || lower < 'a' || lower > 'z') {
			return false
		}
	}
	return true
}

// spendParsing counts the work of parsing the command's arguments, any of which may be a long number.
func spendParsing(ctx *call.Context) {
	size := 0
	for _, arg := range ctx.Args {
		size += len(arg)
	}
	ctx.Spend(int64(size / call.DigitsPerUnit))
}

// configure applies the options among args to a series. Only a new series takes an encoding.
func (s *series) configure(args *seriesArgs, isNew bool) (problem string) {
	var raw bool
	problem = cmp.Or(s.parseLabels(args), s.parseRetention(args), s.parseChunkSize(args), parseEncoding(args, &raw),
		parsePolicy(args, "DUPLICATE_POLICY", &s.policy), s.parseIgnore(args))
	if isNew {
		s.samples = chunk.NewList(raw)
	}
	s.derive()
	return problem
}

// spendLabels counts the work of configure for the labels among args.
func spendLabels(ctx *call.Context, args *seriesArgs) {
	if args.hasLabels {
		ctx.Spend(workLabel * int64(len(args.labels)/2))
	}
}

func (s *series) parseLabels(args *seriesArgs) (problem string) {
	rest := args.labels
	if !args.hasLabels {
		return ""
	}
	if len(rest)/2 > maxLabels {
		return errManyLabels
	}
	s.labels = make([]label, len(rest)/2)
	for i := range s.labels {
		name, value := rest[2*i], rest[2*i+1]
		if len(name) == 0 || len(value) == 0 || bytes.ContainsAny(value, "(),") {
			return errLabels
		}
		s.labels[i] = newLabel(name, value)
	}
	return ""
}

func (o *options) parseRetention(args *seriesArgs) (problem string) {
	rest, found := args.after("RETENTION")
	if !found {
		return ""
	}
	var ok bool
	o.retention, ok = number.ParseInt(rest.at(0))
	switch {
	case !ok:
		return errRetention
	case o.retention < 0:
		return errNegativeRetention
	}
	return ""
}

func (o *options) parseChunkSize(args *seriesArgs) (problem string) {
	rest, found := args.after("CHUNK_SIZE")
	if !found {
		return ""
	}
	size, ok := number.ParseInt(rest.at(0))
	switch {
	case !ok:
		return errChunkSize
	case size < minChunkSize || size > maxChunkSize || size%8 != 0:
		return errChunkSizeRange
	}
	o.chunkSize = int(size)
	return ""
}

func parseEncoding(args *seriesArgs, raw *bool) (problem string) {
	rest, found := args.after("ENCODING")
	switch {
	case !found: // the older form
		*raw = args.has("UNCOMPRESSED")
	case len(rest) == 0:
		return errArity
	case equalFold(rest[0], uncompressed):
		*raw = true
	case !equalFold(rest[0], compressed):
		return errEncoding
	}
	return ""
}

// checkEncoding returns an error if args ask for another encoding than the series has.
func (s *series) checkEncoding(args *seriesArgs) (problem string) {
	var raw bool
	problem = parseEncoding(args, &raw)
	isGiven := raw || args.has("ENCODING") || args.has("COMPRESSED")
	if problem == "" && isGiven && raw != s.samples.IsRaw() {
		return errFixedEncoding
	}
	return problem
}

func (s *series) encoding() string {
	if s.samples.IsRaw() {
		return uncompressed
	}
	return compressed
}

// policyNamed returns the policy with a name in any case, or noPolicy.
func policyNamed(name []byte) policy {
	return policy(max(0, slices.IndexFunc(policyNames[:], func(known string) bool { return equalFold(name, known) })))
}

func parsePolicy(args *seriesArgs, option string, p *policy) (problem string) {
	rest, found := args.after(option)
	switch {
	case !found:
		return ""
	case len(rest) == 0:
		return errPolicy
	}
	*p = policyNamed(rest[0])
	if *p == noPolicy {
		return errUnknownPolicy
	}
	return ""
}

func (o *options) parseIgnore(args *seriesArgs) (problem string) {
	rest, found := args.after("IGNORE")
	if !found {
		return ""
	}
	time, isTime := number.ParseInt(rest.at(0))
	value, isValue := number.ParseFloat(rest.at(1))
	switch {
	case !isTime || !isValue:
		return errIgnore
	case time < 0 || value < 0:
		return errNegativeIgnore
	}
	o.ignoreTime, o.ignoreValue = time, value
	return ""
}

// describe returns the arguments of a TS.CREATE or TS.ALTER that gives a key the options of the series, whatever the defaults are. All
// options precede the labels, because Redis takes the first occurrence of each, even if that is a label.
func (s *series) describe(key []byte, withLabels bool) words {
	args := words{key, []byte("RETENTION"), call.Decimal(s.retention), []byte("ENCODING"), []byte(s.encoding()),
		[]byte("CHUNK_SIZE"), call.Decimal(s.chunkSize)}
	if s.policy != noPolicy {
		args = append(args, []byte("DUPLICATE_POLICY"), []byte(policyNames[s.policy]))
	}
	args = append(args, []byte("IGNORE"), call.Decimal(s.ignoreTime), valueArg(s.ignoreValue))
	if !withLabels {
		return args
	}
	args = append(args, []byte("LABELS"))
	for _, l := range s.labels {
		args = append(args, []byte(l.name), []byte(l.value))
	}
	return args
}

// valueArg returns a number as an argument.
func valueArg(v float64) []byte { return strconv.AppendFloat(nil, v, 'g', -1, 64) }

// parseTime parses the timestamp of a new sample for the series at key.
func parseTime(ctx *call.Context, key, arg []byte) (time int64, problem string) {
	if string(arg) == "*" {
		return nowFor(ctx, key), ""
	}
	time, ok := number.ParseInt(arg)
	switch {
	case !ok:
		return 0, errTime
	case time < 0:
		return 0, errNegativeTime
	}
	return time, ""
}

// parseSample parses a timestamp and a value.
func parseSample(ctx *call.Context, key []byte, args words) (s chunk.Sample, problem string) {
	var ok bool
	s.Value, ok = parseValue(args[1])
	if !ok {
		return s, errValue
	}
	s.Time, problem = parseTime(ctx, key, args[0])
	return s, problem
}

// parseValue parses the value of a sample: NaN, or a finite number as JSON writes it.
func parseValue(arg []byte) (v float64, ok bool) {
	if n, ok := number.ParseInt(arg); ok {
		return float64(n), true
	}
	if equalFold(arg, "nan") || equalFold(arg, "-nan") || equalFold(arg, "+nan") {
		return math.NaN(), true
	}
	whole := bytes.TrimPrefix(arg, []byte("-"))
	rest, ok := skipDigits(whole)
	if !ok || (whole[0] == '0' && len(whole)-len(rest) > 1) {
		return 0, false
	}
	if fraction, found := bytes.CutPrefix(rest, []byte(".")); found {
		rest, ok = skipDigits(fraction)
	}
	if ok && len(rest) > 1 && rest[0]|0x20 == 'e' {
		rest = rest[1:]
		if rest[0] == '+' || rest[0] == '-' {
			rest = rest[1:]
		}
		rest, ok = skipDigits(rest)
	}
	if !ok || len(rest) > 0 {
		return 0, false
	}
	v, ok = number.Strtod(arg)
	return v, ok && !math.IsInf(v, 0)
}

// skipDigits returns what follows the leading digits of b. ok is false if there are none.
func skipDigits(b []byte) (rest []byte, ok bool) {
	n := 0
	for n < len(b) && '0' <= b[n] && b[n] <= '9' {
		n++
	}
	return b[n:], n > 0
}
