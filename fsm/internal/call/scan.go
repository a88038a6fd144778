package call

import (
	"bytes"
	"math"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/glob"
	"github.com/redraftdb/redraft/fsm/value"
)

// ScanOptions are the options of SCAN, SSCAN, HSCAN and ZSCAN.
type ScanOptions struct {
	Count   int
	Pattern []byte // nil for all
	Type    []byte // nil for all; an option of SCAN only

	namesOnly bool // NoValues or NoScores was given
}

// The options with which HSCAN and ZSCAN return only names.
const (
	NoValues = "NOVALUES"
	NoScores = "NOSCORES"
)

// ParseScan parses the options, or answers with an error.
func (ctx *Context) ParseScan(args [][]byte, withType bool) (o ScanOptions, ok bool) {
	return ctx.parseScan(args, withType, "")
}

// parseScan is like ParseScan, but also accepts the option whose name is in namesOnly, unless namesOnly is empty.
func (ctx *Context) parseScan(args [][]byte, withType bool, namesOnly string) (o ScanOptions, ok bool) {
	o.Count = 10
	for i := 0; i < len(args); i += 2 {
		switch {
		case namesOnly != "" && ctx.HasRedis8() && command.IsWord(args[i], namesOnly):
			o.namesOnly = true
			i-- // it has no argument
		case command.IsWord(args[i], NoValues):
			ctx.Out.Error(ctx.Dialect().Hashes.ErrNoValues)
			return o, false
		case i+1 == len(args):
			ctx.Out.Error(ErrSyntax)
			return o, false
		case command.IsWord(args[i], "COUNT"):
			n, ok := ctx.Integer(args[i+1])
			if !ok {
				return o, false
			}
			if n < 1 {
				ctx.Out.Error(ErrSyntax)
				return o, false
			}
			o.Count = int(n)
		case command.IsWord(args[i], "MATCH"):
			o.Pattern = args[i+1]
		case command.IsWord(args[i], "TYPE") && withType:
			o.Type = args[i+1]
		default:
			ctx.Out.Error(ErrSyntax)
			return o, false
		}
	}
	return o, true
}

// Matches reports whether a name matches a pattern. It counts the work, which can be the product of their lengths.
func (ctx *Context) Matches(pattern, name []byte) bool {
	matches := ctx.SpendMatching(func(limit int) (bool, int) { return glob.MatchWithin(pattern, name, limit) })
	if deepest := ctx.Dialect().Keys.PatternDepth; matches && len(pattern) > deepest {
		ctx.Spend(int64(len(pattern) / DigitsPerUnit))
		return glob.Depth(pattern) <= deepest
	}
	return matches
}

// ParseCursor parses the cursor of a scan, or answers with an error.
func (ctx *Context) ParseCursor(arg []byte) (uint64, bool) {
	n, ok := Cursor(arg)
	if !ok {
		ctx.Out.Error(errCursor)
	}
	return n, ok
}

// Cursor parses the cursor of a scan. It does not copy a long argument.
func Cursor(arg []byte) (uint64, bool) {
	const digits = 20 // the length of the largest cursor; only zeros may precede that many digits
	zeros := max(0, len(arg)-digits)
	n, err := strconv.ParseUint(string(arg[zeros:]), 10, 64)
	return n, err == nil && len(bytes.TrimLeft(arg[:zeros], "0")) == 0
}

// Scanner scans about count positions of a value, starting at cursor. It calls show for each element, passing the name to match against the
// pattern, and any other values that belong in the reply. It returns the next cursor, or 0 when the scan is complete.
type Scanner func(cursor uint32, count int, show func(name value.Value, rest ...value.Value)) uint32

// ScanValue executes a scan of a value's elements. open looks up the value; its results are like those of Context.LookupTyped.
func (ctx *Context) ScanValue(open func(key []byte) (scan Scanner, found, ok bool)) {
	ctx.ScanPairs("", open)
}

// ScanPairs is like ScanValue, but for a command with the option namesOnly, which is NoValues or NoScores.
func (ctx *Context) ScanPairs(namesOnly string, open func(key []byte) (scan Scanner, found, ok bool)) {
	cursor, ok := ctx.ParseCursor(ctx.Args[2])
	if !ok {
		return
	}
	scan, exists, ok := open(ctx.Args[1])
	if !ok {
		return
	}
	var o ScanOptions
	if exists { // as in Redis, options are not checked for a key that does not exist
		o, ok = ctx.parseScan(ctx.Args[3:], false, namesOnly)
		if !ok {
			return
		}
	}
	var found []value.Value
	next := uint32(0)
	if exists && cursor <= math.MaxUint32 {
		next = scan(uint32(cursor), o.Count, func(name value.Value, rest ...value.Value) {
			ctx.Visit(name)
			if o.namesOnly {
				rest = nil
			}
			if o.Pattern == nil || ctx.Matches(o.Pattern, name.Bytes(ctx.Digits[:])) {
				found = append(append(found, name), rest...)
			}
		})
	}
	size := 0
	for _, v := range found {
		size += v.Len()
	}
	ctx.Spend(int64(len(found)*WorkVisit + size/BytesPerUnit))
	ctx.Out.Array(2)
	ctx.Out.Bulk(strconv.AppendUint(ctx.Digits[:0], uint64(next), 10))
	ctx.Out.Array(len(found))
	for _, v := range found {
		ctx.Out.Bulk(v.Bytes(ctx.Digits[:]))
	}
}
