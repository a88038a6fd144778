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
//
// From feature level 13 on, a value or a list may be in quotes, and white space around the values of a list is ignored.
type condition struct {
	name     string
	values   []string // sorted and distinct
	written  []string // the values that have lost quotes or white space, as they were written
	anyValue bool
	negated  bool
}

func (c *condition) isMatcher() bool { return !c.negated && !c.anyValue }

func parseFilter(args words, legacy bool) (f filter, problem string) {
	for _, arg := range args {
		c, ok := parseCondition(string(arg), legacy)
		if !ok {
			return nil, errFilter
		}
		if !legacy && strings.HasSuffix(c.name, " ") && bytes.Contains(arg, []byte("= ")) {
			return nil, errSpacedFilter
		}
		f = append(f, c)
	}
	if !slices.ContainsFunc(f, func(c condition) bool { return c.isMatcher() }) {
		return nil, errNoMatcher
	}
	return f, ""
}

func parseCondition(text string, legacy bool) (c condition, ok bool) {
	name, value, ok := strings.Cut(text, "=")
	c.name, c.negated = strings.CutSuffix(name, "!")
	switch {
	case !ok || c.name == "":
		return c, false
	case value == "":
		c.anyValue, c.negated = true, !c.negated
		return c, true
	case !legacy && strings.HasPrefix(unquote(value), "("): // no label has a parenthesis
		value = unquote(value)
	}
	list, isList := strings.CutPrefix(value, "(")
	if !isList {
		c.values = []string{value}
	} else {
		list, ok = strings.CutSuffix(list, ")")
		if list != "" {
			c.values = strings.Split(list, ",")
		}
	}
	if !legacy {
		c.unwrapValues(isList)
	}
	slices.Sort(c.values)
	c.values = slices.Compact(c.values)
	return c, ok && !slices.Contains(c.values, "")
}

// unwrapValues removes the quotes around the values, and in a list also the white space.
func (c *condition) unwrapValues(isList bool) {
	for i, written := range c.values {
		value := written
		if isList {
			value = strings.Trim(value, " \t\r\n")
		}
		c.values[i] = unquote(value)
		if c.values[i] != written {
			c.written = append(c.written, written)
		}
	}
}

// unquote strips the single or double quotes around a string. It does not interpret escape sequences.
func unquote(text string) string {
	if n := len(text); n >= 2 && text[0] == text[n-1] && (text[0] == '"' || text[0] == '\'') {
		return text[1 : n-1]
	}
	return text
}

// isAmbiguous reports whether a series has a value as it was written, with its quotes or white space. Redis takes each value literally, so
// the client may mean that series. Only the keys for which counts returns true are considered.
func (f filter) isAmbiguous(ctx *call.Context, counts func(key []byte) bool) (found bool) {
	for _, c := range f {
		for _, written := range c.written {
			ctx.Spend(2 * ctx.WorkToFind(len(c.name)+len(written)))
			ctx.DB.EachTagged(newLabel(c.name, written).tag, func(key string) bool {
				ctx.Spend(ctx.WorkToFind(len(key)))
				found = counts([]byte(key))
				return !found
			})
			if found {
				return true
			}
		}
	}
	return false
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
