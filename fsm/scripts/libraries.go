package scripts

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/lua"
)

const (
	maxLibraryBytes = 64 << 20               // of the sources of all libraries
	maxLibrarySteps = 2 * lua.StepsPerSecond // to compile and run all libraries
)

var (
	errLibraryBytes = fmt.Errorf("the libraries of functions have more than %d bytes", maxLibraryBytes)
	errLibrarySteps = fmt.Errorf("the libraries of functions take more than %d instructions to load, all together", int64(maxLibrarySteps))
)

// Libraries is a set of function libraries. It is immutable: the methods that change a set return a new one. The zero Libraries
// is empty. Errors have the texts for clients, without the leading code.
type Libraries struct {
	all       []*lua.Library      // sorted by name
	functions map[string]Function // by name in lower case
	bytes     int                 // of the sources
}

// Function is a function and the library to which it belongs.
type Function struct {
	Library *lua.Library
	*lua.Function
}

func newLibraries(all []*lua.Library) *Libraries {
	ls := &Libraries{all: all, functions: map[string]Function{}}
	for _, l := range all {
		ls.bytes += len(l.Source)
		for i := range l.Functions {
			ls.functions[strings.ToLower(l.Functions[i].Name)] = Function{l, &l.Functions[i]}
		}
	}
	return ls
}

// All returns the libraries, sorted by name.
func (ls *Libraries) All() []*lua.Library { return ls.all }

// Sources returns the sources of the libraries, sorted by the name of the library.
func (ls *Libraries) Sources() []string {
	sources := make([]string, len(ls.all))
	for i, l := range ls.all {
		sources[i] = l.Source
	}
	return sources
}

// Counts returns the numbers of libraries and of functions.
func (ls *Libraries) Counts() (libraries, functions int) { return len(ls.all), len(ls.functions) }

// Bytes returns the size of all sources.
func (ls *Libraries) Bytes() int { return ls.bytes }

// search returns the index of a library, or the index at which it belongs.
func (ls *Libraries) search(name string) (i int, found bool) {
	return slices.BinarySearchFunc(ls.all, name, func(l *lua.Library, name string) int { return strings.Compare(l.Name, name) })
}

// Has reports whether there is a library with a name.
func (ls *Libraries) Has(name string) bool {
	_, found := ls.search(name)
	return found
}

// Identical returns the library that has a source, or nil.
func (ls *Libraries) Identical(source []byte) *lua.Library {
	h, err := lua.ParseHeader(source)
	if i, found := ls.search(h.Name); err == nil && found && ls.all[i].Source == h.Source {
		return ls.all[i]
	}
	return nil
}

// Find returns the function with a name, ignoring case.
func (ls *Libraries) Find(name []byte) (f Function, found bool) {
	f, found = ls.functions[strings.ToLower(string(name))]
	return f, found
}

// With returns the set with another library, whose name must be new. It fails if the set has a function with the same name as one
// of the library, or if the set would exceed a limit.
func (ls *Libraries) With(l *lua.Library) (*Libraries, error) {
	for i := range l.Functions {
		if name := l.Functions[i].Name; ls.functions[strings.ToLower(name)].Library != nil {
			return nil, fmt.Errorf("Function %s already exists", name) //nolint:staticcheck // Redis' words
		}
	}
	if ls.bytes+len(l.Source) > maxLibraryBytes {
		return nil, errLibraryBytes
	}
	if l.Steps > 0 && ls.steps()+l.Steps > maxLibrarySteps {
		return nil, errLibrarySteps
	}
	i, _ := ls.search(l.Name)
	return newLibraries(slices.Insert(slices.Clone(ls.all), i, l)), nil
}

// steps returns how many instructions it takes to load all libraries. Those that were loaded without limitSteps count as 0.
func (ls *Libraries) steps() (n int64) {
	for _, l := range ls.all {
		n += l.Steps
	}
	return n
}

// Without returns the set without a library.
func (ls *Libraries) Without(name string) *Libraries {
	i, found := ls.search(name)
	if !found {
		return ls
	}
	return newLibraries(slices.Delete(slices.Clone(ls.all), i, i+1))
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
	}
	with, err := ls.Without(h.Name).With(l)
	return with, l, err
}

// Reload is Load for a library of a snapshot. steps contains Library.Steps, by the name of the library, for those that have it.
//
// The names of functions can be the result of a calculation, and some calculations have other results since feature level 2. So
// a library is loaded by the rules of the level at which it was first loaded. That is level 2 if it has steps. Otherwise Reload
// tries the rules of level 0, and then those of level 1.
func (ls *Libraries) Reload(e *lua.Engine, source []byte, steps map[string]int64) (*Libraries, error) {
	h, err := lua.ParseHeader(source)
	if err != nil {
		return nil, err
	}
	rules := []lua.Limits{{}, {CountAll: true}}
	librarySteps, counted := steps[h.Name]
	if counted {
		rules = []lua.Limits{{CountAll: true, CountRest: true, Portable: true}}
	}
	defer e.SetLoadLimits(lua.Limits{})
	for _, limits := range rules {
		limits.Lenient = true // makes no difference to a library that could be loaded without it
		e.SetLoadLimits(limits)
		var with *Libraries
		var l *lua.Library
		if with, l, err = ls.Load(e, source, false, false, nil); err == nil {
			l.Steps = librarySteps
			return with, nil
		}
	}
	return nil, err
}

// Stored is a library as a snapshot or an item contains it.
type Stored struct {
	Source []byte
	Steps  int64 // see lua.Library.Steps
}

var errStored = errors.New("the libraries are not sorted by name, or a function comes twice")

// Replace returns the set of the stored libraries, which must be sorted by name. It loads those that ls does not have, as Reload does.
// It returns ls itself if that is the same set.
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
		all, functions = append(all, l), functions+len(l.Functions)
	}
	if slices.Equal(all, ls.all) {
		return ls, nil
	}
	next := newLibraries(all)
	if len(next.functions) != functions {
		return nil, errStored
	}
	return next, nil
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
	return alone.all[0], nil
}
