package json

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/json/jsonpath"
)

// simpleSteps is the maximum number of steps in a simple path: one that jsonpath.Simple can parse, which avoids allocation.
const simpleSteps = 8

// The bytes that a command keeps for each match and its result, and for each step of a location.
const matchBytes, stepBytes = 72, 32

// A footprint is the memory that a command keeps for matches and results, in bytes. The size of the document does not bound it, because a
// path can select a value many times: $[0,0][0,0] selects one value four times. The work limit does not bound it either, because the budget
// of a long read is renewed.
type footprint int64

// grow adds bytes to the footprint. It stops the command unless the work budget has two units left for each byte of the footprint, which by
// default allows 250 MB. In a log entry, the cluster's nodes must also have room for those bytes.
func (f *footprint) grow(ctx *call.Context, bytes int) {
	*f += footprint(bytes)
	ctx.Afford(2 * int64(*f))
	ctx.GrowWorkingMemory(int64(*f)-int64(bytes), int64(*f))
}

// compile compiles a path for the command that runs in ctx.
func compile(ctx *call.Context, text []byte) (*jsonpath.Path, error) {
	path, err := jsonpath.Parse(text, ctx)
	if err == nil && ctx.MayTakeShortcuts() {
		path = path.WithShortcuts()
	}
	return path, err
}

// selectValues returns the values that a path selects, or only the first. For a simple path, it returns the result in buf.
func selectValues(ctx *call.Context, buf *[1]document.Node, root document.Node, path []byte, onlyFirst bool) ([]document.Node, error) {
	if at, ok := jsonpath.Simple(make(document.Location, 0, simpleSteps), path); ok {
		buf[0], ok = root.At(at, ctx)
		if !ok {
			return nil, nil
		}
		return buf[:], nil
	}
	compiled, err := compile(ctx, path)
	if err != nil {
		return nil, err
	}
	var values []document.Node
	var memory footprint
	unsupported := compiled.Locate(root, ctx, func(_ document.Location, n document.Node) bool {
		ctx.Spend(call.WorkCopy)
		memory.grow(ctx, matchBytes)
		values = append(values, n)
		return !onlyFirst
	})
	if err := patternError(ctx, unsupported); err != nil {
		return nil, err
	}
	return values, nil
}

// patternError returns the error for a result of jsonpath.Path.Locate. The matches are incomplete if there is one.
func patternError(ctx *call.Context, unsupported string) error {
	if unsupported == "" || ctx.State.Level < call.LevelDefaults {
		return nil
	}
	return document.Error("ERR " + unsupported)
}

// A match is a value that a write has selected.
type match struct {
	at     document.Location
	value  document.Node // the value before the command
	number int           // position of the match in the order of the path
}

// locate returns the matches of a path. If the path names a single location, target is that location, even if no value is there. Otherwise
// target is nil.
func locate(ctx *call.Context, root document.Node, path []byte) (_ []match, target document.Location, err error) {
	if at, ok := jsonpath.Simple(make(document.Location, 0, simpleSteps), path); ok {
		target = append(make(document.Location, 0, len(at)), at...)
		if n, found := root.At(at, ctx); found {
			return []match{{at: target, value: n}}, target, nil
		}
		return nil, target, nil
	}
	compiled, err := compile(ctx, path)
	if err != nil {
		return nil, nil, err
	}
	var matches []match
	var memory footprint
	unsupported := compiled.Locate(root, ctx, func(at document.Location, n document.Node) bool {
		ctx.Spend(call.WorkStore + call.WorkVisit*int64(len(at)))
		memory.grow(ctx, matchBytes+stepBytes*len(at))
		matches = append(matches, match{slices.Clone(at), n, len(matches)})
		return true
	})
	if err := patternError(ctx, unsupported); err != nil {
		return nil, nil, err
	}
	target, _ = compiled.Location()
	return matches, target, nil
}

// sortForChange orders matches so that changing or removing one does not move those that follow: a value comes before its container, and
// an element before those with lower indexes.
func sortForChange(ctx *call.Context, matches []match) {
	size := 0
	for _, m := range matches {
		for _, s := range m.at {
			size += call.BytesPerUnit + len(s.Name)
		}
	}
	ctx.SpendSorting(len(matches), size)
	slices.SortFunc(matches, func(a, b match) int {
		return cmp.Or(compareShared(a.at, b.at), len(b.at)-len(a.at), a.number-b.number)
	})
}

// compareShared compares the leading steps of two locations, up to the length of the shorter one. Names sort in ascending order, and
// indexes in descending order. The result is 0 if one location is a prefix of the other.
func compareShared(a, b document.Location) int {
	n := min(len(a), len(b))
	return slices.CompareFunc(a[:n], b[:n], func(x, y document.Step) int {
		if x.Name != nil {
			return bytes.Compare(x.Name, y.Name)
		}
		return y.Index - x.Index
	})
}

// outermost sorts matches for a change, and leaves out those that duplicate another match or lie within it.
func outermost(ctx *call.Context, matches []match) []match {
	sortForChange(ctx, matches)
	kept := matches[:0]
	for _, m := range matches {
		for len(kept) > 0 && compareShared(kept[len(kept)-1].at, m.at) == 0 {
			kept = kept[:len(kept)-1]
		}
		kept = append(kept, m)
	}
	return kept
}
