package scripts

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/lua"
)

const (
	maxLibraryBytes = 64 << 20               // total size of the sources of all libraries
	maxLibrarySteps = 2 * lua.StepsPerSecond // total steps for compiling and running all libraries

	// largeFlag is set in Library.Steps, and therefore in snapshots and log items, if the library was loaded with Limits.Large.
	largeFlag = 1 << 40
	// The bits below largeFlag hold the number of steps, and the bits above it hold the lua.Edition.
	stepsMask    = largeFlag - 1
	editionShift = 41
)

var (
	errLibraryBytes = fmt.Errorf("the libraries of functions have more than %d bytes", maxLibraryBytes)
	errLibrarySteps = fmt.Errorf("the libraries of functions take more than %d instructions to load, all together", int64(maxLibrarySteps))
)

// Libraries is a set of function libraries. It is immutable: the methods that change a set return a new one. The zero Libraries
// is empty. Errors contain the messages for clients, without the leading code.
type Libraries struct {
	all       *tree[*lua.Library] // by name
	functions *tree[Function]     // by name in lower case
	steps     int64               // total cost of loading; libraries that were loaded without limitSteps count as 0
	bytes     int                 // total size of the sources
}

// Function is a function and the library to which it belongs.
type Function struct {
	Library *lua.Library
	*lua.Function
}

// All returns the libraries, sorted by name.
func (ls *Libraries) All() []*lua.Library { return ls.all.appendValues(nil) }

// Sources returns the sources of the libraries, sorted by the name of the library.
func (ls *Libraries) Sources() []string {
	sources := make([]string, ls.all.len())
	for i, l := range ls.All() {
		sources[i] = l.Source
	}
	return sources
}

// Counts returns the numbers of libraries and of functions.
func (ls *Libraries) Counts() (libraries, functions int) { return ls.all.len(), ls.functions.len() }

// Bytes returns the size of all sources.
func (ls *Libraries) Bytes() int { return ls.bytes }

// Named returns the library with the given name, or nil.
func (ls *Libraries) Named(name string) *lua.Library {
	l, _ := ls.all.get(name)
	return l
}

// Has reports whether there is a library with the given name.
func (ls *Libraries) Has(name string) bool { return ls.Named(name) != nil }

// Identical returns the library that has the given source, or nil.
func (ls *Libraries) Identical(source []byte) *lua.Library {
	h, err := lua.ParseHeader(source)
	if l := ls.Named(h.Name); err == nil && l != nil && l.Source == h.Source {
		return l
	}
	return nil
}

// Find returns the function with the given name, ignoring case.
func (ls *Libraries) Find(name []byte) (f Function, found bool) {
	return ls.functions.get(strings.ToLower(string(name)))
}

// With returns the set with one more library, whose name must be new. It fails if the set has a function with the same name as
// one of the library's functions, or if the set would exceed a limit.
func (ls *Libraries) With(l *lua.Library) (*Libraries, error) {
	for i := range l.Functions {
		name := l.Functions[i].Name
		if _, found := ls.functions.get(strings.ToLower(name)); found {
			return nil, fmt.Errorf("Function %s already exists", name) //nolint:staticcheck // Redis' words
		}
	}
	next := ls.add(l)
	if next.bytes > maxLibraryBytes {
		return nil, lua.OverLimit{Err: withTotal(errLibraryBytes, l, int64(next.bytes))}
	}
	if l.Steps > 0 && next.steps > maxLibrarySteps {
		return nil, lua.OverLimit{Err: withTotal(errLibrarySteps, l, next.steps)}
	}
	return next, nil
}

// withTotal appends the total that the set would reach to the error for an exceeded limit. It does so starting at feature level 8.
func withTotal(err error, l *lua.Library, total int64) error {
	if !l.Large {
		return err
	}
	return fmt.Errorf("%w: %d with this one", err, total)
}

// add is like With, but without the checks.
func (ls *Libraries) add(l *lua.Library) *Libraries {
	next := &Libraries{ls.all.with(l.Name, l), ls.functions, ls.steps + l.Steps&stepsMask, ls.bytes + len(l.Source)}
	for i := range l.Functions {
		next.functions = next.functions.with(strings.ToLower(l.Functions[i].Name), Function{l, &l.Functions[i]})
	}
	return next
}

// Without returns the set without a library.
func (ls *Libraries) Without(name string) *Libraries {
	l := ls.Named(name)
	if l == nil {
		return ls
	}
	next := &Libraries{ls.all.without(name), ls.functions, ls.steps - l.Steps&stepsMask, ls.bytes - len(l.Source)}
	for _, f := range l.Functions {
		next.functions = next.functions.without(strings.ToLower(f.Name))
	}
	return next
}

// Load runs the source of a library on an engine, and returns the set with this library. If replace is set, a library with the
// same name is replaced; otherwise it is an error. log receives what the library logs; it may be nil.
func (ls *Libraries) Load(e *lua.Engine, source []byte, replace, limitSteps bool, log func(level int, text string)) (*Libraries, *lua.Library, error) {
	h, err := lua.ParseHeader(source)
	if err != nil {
		return nil, nil, err
	}
	if ls.Has(h.Name) && !replace {
		return nil, nil, fmt.Errorf("Library '%s' already exists", h.Name) //nolint:staticcheck // Redis' words
	}
	l, err := e.Load(h, log)
	if err != nil {
		return nil, nil, err
	}
	if limitSteps {
		l.Steps = e.StepsUsed() + e.CompileSteps()
		if l.Large {
			l.Steps |= largeFlag
		}
		l.Steps |= int64(l.Edition) << editionShift
	}
	updated, err := ls.Without(h.Name).With(l)
	return updated, l, err
}

// Reload is like Load, but for a library from a snapshot. stepsByName maps library names to Library.Steps, and omits the libraries whose
// steps were not counted.
//
// The names of functions can be the result of a calculation, and some calculations give different results since feature level 2.
// So a library is loaded by the rules of the level at which it was first loaded. If its steps were counted, those are the rules of level 2,
// or of level 8 if largeFlag is set. Otherwise Reload tries the rules of level 0, then of level 1, and then, for a large library from
// Redis, of level 8. The library also keeps its lua.Edition.
func (ls *Libraries) Reload(e *lua.Engine, source []byte, stepsByName map[string]int64) (*Libraries, error) {
	h, err := lua.ParseHeader(source)
	if err != nil {
		return nil, err
	}
	newest := lua.Limits{CountAll: true, CountRest: true, Portable: true, Large: true}
	rules := []lua.Limits{{}, {CountAll: true}, newest}
	librarySteps, counted := stepsByName[h.Name]
	if counted {
		newest.Large = librarySteps&largeFlag != 0
		edition := librarySteps >> editionShift
		newest.Edition = lua.Edition(edition)
		if int64(newest.Edition) != edition || !newest.Edition.Known() {
			return nil, errField
		}
		rules = []lua.Limits{newest}
	}
	defer e.SetLoadLimits(lua.Limits{})
	for _, limits := range rules {
		limits.Lenient = true // makes no difference to a library that could be loaded without it
		e.SetLoadLimits(limits)
		var updated *Libraries
		var l *lua.Library
		updated, l, err = ls.Load(e, source, false, false, nil)
		if err == nil {
			l.Steps = librarySteps
			updated.steps += librarySteps & stepsMask
			return updated, nil
		}
	}
	return nil, err
}

// Stored is a library in the form in which a snapshot or a log item stores it.
type Stored struct {
	Source []byte
	Steps  int64 // see lua.Library.Steps
}

var errStored = errors.New("the libraries are not sorted by name, or a function comes twice")

// Replace returns the set of the stored libraries, which must be sorted by name. It loads those that ls does not have, as Reload does.
// It returns ls itself if ls already contains exactly these libraries.
func (ls *Libraries) Replace(e *lua.Engine, stored []Stored) (*Libraries, error) {
	var all []*lua.Library
	functions := 0
	for _, s := range stored {
		l, err := ls.findOrReload(e, s)
		if err != nil {
			return nil, err
		}
		if len(all) > 0 && all[len(all)-1].Name >= l.Name {
			return nil, errStored
		}
		all = append(all, l)
		functions += len(l.Functions)
	}
	if slices.Equal(all, ls.All()) {
		return ls, nil
	}
	next := ls.changedTo(all)
	if next.functions.len() != functions {
		return nil, errStored
	}
	return next, nil
}

// changedTo returns a set with the given libraries. It shares with ls whatever both have in common.
func (ls *Libraries) changedTo(all []*lua.Library) *Libraries {
	wanted := map[*lua.Library]bool{}
	for _, l := range all {
		wanted[l] = true
	}
	for _, l := range ls.All() {
		if !wanted[l] {
			ls = ls.Without(l.Name)
		}
	}
	for _, l := range all {
		if !ls.Has(l.Name) {
			ls = ls.add(l)
		}
	}
	return ls
}

// findOrReload returns the library of the set that is the same as s, or else loads s.
func (ls *Libraries) findOrReload(e *lua.Engine, s Stored) (*lua.Library, error) {
	if l := ls.Identical(s.Source); l != nil && l.Steps == s.Steps {
		return l, nil
	}
	h, err := lua.ParseHeader(s.Source)
	if err != nil {
		return nil, err
	}
	steps := map[string]int64{}
	if s.Steps > 0 {
		steps[h.Name] = s.Steps
	}
	alone, err := new(Libraries).Reload(e, s.Source, steps)
	if err != nil {
		return nil, err
	}
	return alone.Named(h.Name), nil
}
