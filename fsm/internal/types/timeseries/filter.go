package timeseries

import (
	"bytes"
	"math"
	"math/bits"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
)

// A filter selects the series for which all of its conditions hold. At least one of them is a matcher.
type filter []condition

// A condition says that a series has, or does not have, a label with one of some values:
//
//	name=value   name=(a,b)    it has; these are the matchers
//	name!=value  name!=(a,b)   it does not have
//	name!=                     it has the label with any value
//	name=                      it does not have the label at all
type condition struct {
	name     string
	values   []string // sorted and distinct
	anyValue bool
	negated  bool
}

func (c *condition) isMatcher() bool { return !c.negated && !c.anyValue }

func parseFilter(args words) (f filter, problem string) {
	for _, arg := range args {
		c, ok := parseCondition(string(arg))
		if !ok {
			return nil, errFilter
		}
		f = append(f, c)
	}
	if !slices.ContainsFunc(f, func(c condition) bool { return c.isMatcher() }) {
		return nil, errNoMatcher
	}
	return f, ""
}

func parseCondition(text string) (c condition, ok bool) {
	name, value, ok := strings.Cut(text, "=")
	c.name, c.negated = strings.CutSuffix(name, "!")
	list, isList := strings.CutPrefix(value, "(")
	switch {
	case !ok || c.name == "":
		return c, false
	case value == "":
		c.anyValue, c.negated = true, !c.negated
		return c, true
	case !isList:
		c.values = []string{value}
		return c, true
	}
	list, ok = strings.CutSuffix(list, ")")
	if list != "" {
		c.values = strings.Split(list, ",")
	}
	slices.Sort(c.values)
	c.values = slices.Compact(c.values)
	return c, ok && !slices.Contains(c.values, "")
}

// spendLists counts the work and the memory of parsing the lists of values among the command's arguments.
func spendLists(ctx *call.Context) {
	const bytesPerValue = 16
	values := 0
	for _, arg := range ctx.Args {
		n := bytes.Count(arg, []byte(","))
		ctx.SpendSorting(n, len(arg))
		values += n
	}
	ctx.GrowWorkingMemory(0, bytesPerValue*int64(values))
}

// accepts reports whether the conditions hold for a series.
func (f filter) accepts(ctx *call.Context, labels []label) bool {
	for _, c := range f {
		workPerLabel := 1 + int64(len(c.name)/call.BytesPerUnit)
		ctx.Spend(1 + workPerLabel*int64(len(labels)))
		has := slices.ContainsFunc(labels, func(l label) bool {
			if l.name != c.name {
				return false
			}
			ctx.Spend(int64((1 + len(l.value)/call.BytesPerUnit) * bits.Len(uint(len(c.values)))))
			_, found := slices.BinarySearch(c.values, l.value)
			return found || c.anyValue
		})
		if has == c.negated {
			return false
		}
	}
	return true
}

// candidates returns, in order, keys among which are those of all selected series. They are the keys of a matcher that has few.
//
// The index does not know how many keys a tag has. So candidates asks each matcher for a few keys, and then for more, until one has no more.
func (f filter) candidates(ctx *call.Context) []string {
	matchers := slices.DeleteFunc(slices.Clone(f), func(c condition) bool { return !c.isMatcher() })
	limit := 64
	if len(matchers) == 1 {
		limit = math.MaxInt
	}
	for ; ; limit *= 4 {
		for i := range matchers {
			if keys, complete := matchers[i].keys(ctx, limit); complete {
				return keys
			}
		}
	}
}

// keys returns the keys that satisfy a matcher, in order. It gives up if there are more than limit.
func (c *condition) keys(ctx *call.Context, limit int) (keys []string, complete bool) {
	size := 0
	for _, value := range c.values {
		ctx.Spend(2 * ctx.WorkToFind(len(c.name)+len(value)))
		ctx.DB.EachTagged(newLabel(c.name, value).tag, func(key string) bool {
			ctx.Spend(1 + int64(len(value)/call.BytesPerUnit))
			keys = call.Append(keys, key)
			size += len(key)
			return len(keys) <= limit
		})
		if len(keys) > limit {
			return nil, false
		}
	}
	if len(c.values) > 1 {
		ctx.SpendSorting(len(keys), size)
		slices.Sort(keys)
	}
	return slices.Compact(keys), true // a series may have a name twice
}
