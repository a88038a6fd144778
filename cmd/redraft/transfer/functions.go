package transfer

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// librarySet maps the names of function libraries to their code.
type librarySet map[string]string

// readLibraries returns the libraries of a server. A server before version 7.0 has none.
func readLibraries(ctx context.Context, s *server) (librarySet, error) {
	reply, err := s.database(0).do(ctx, "FUNCTION", "LIST", "WITHCODE")
	if err != nil && (s.functions || !isUnknown(err)) {
		return nil, err
	}
	set := librarySet{}
	for _, library := range asList(reply) {
		set[asText(mapValue(library, "library_name"))] = asText(mapValue(library, "library_code"))
	}
	return set, nil
}

// libraries returns the combined libraries of all masters, and those of the target. Both sets are nil if libraries are not selected, or if
// the source does not allow FUNCTION LIST. In the latter case it prints a warning.
func (s *sides) libraries(ctx context.Context) (from, to librarySet, err error) {
	if !s.selection.isAll() {
		return nil, nil, nil
	}
	from = librarySet{}
	for _, m := range s.masters {
		set, err := readLibraries(ctx, m)
		if hasCode(err, "NOPERM") || isUnknown(err) {
			s.progress.say("warning: function libraries are left out: %v", err)
			return nil, nil, nil
		} else if err != nil {
			return nil, nil, err
		}
		for name, code := range set {
			if other, ok := from[name]; ok && other != code {
				return nil, nil, fmt.Errorf("the masters have different code for the function library %q; load the same on all of them", name)
			}
			from[name] = code
		}
	}
	to, err = readLibraries(ctx, s.target)
	return from, to, err
}

// differing returns the names of the libraries that are not the same in both sets, in order.
func (a librarySet) differing(b librarySet) []string {
	names := slices.Concat(slices.Collect(maps.Keys(a)), slices.Collect(maps.Keys(b)))
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return a[name] == b[name] })
}

// copyLibraries makes the target's libraries match the source's, unless libraries are not selected. It returns how many libraries the
// target has afterwards.
func (s *sides) copyLibraries(ctx context.Context) (int, error) {
	if !s.selection.isAll() {
		kept, err := readLibraries(ctx, s.target)
		return len(kept), err
	}
	from, to, err := s.libraries(ctx)
	if err != nil {
		return 0, err
	}
	differing := from.differing(to)
	target := s.target.database(0)
	for _, name := range differing { // delete before loading, because a function may have moved to another library
		_, err := target.do(ctx, "FUNCTION", "DELETE", name)
		if err != nil && !hasCode(err, "ERR") { // ERR means that the library does not exist
			return 0, err
		}
	}
	for _, name := range differing {
		code, ok := from[name]
		if !ok {
			continue
		}
		_, err := target.do(ctx, "FUNCTION", "LOAD", "REPLACE", code)
		if hasCode(err, "ERR") && s.SkipUnsupported {
			s.progress.say("skipped the function library %q: %v", name, err)
			delete(from, name)
		} else if err != nil {
			return 0, fmt.Errorf("function library %q: %w", name, err)
		}
	}
	return len(from), nil
}
