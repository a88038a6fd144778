package scripting

import (
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/scripts"
	"github.com/redraftdb/redraft/snapshot"
)

// The auxiliary fields of a snapshot. The libraries themselves need no such field, because the RDB format supports them.
const (
	FieldScript  = "redraft-script"  // a script of the cache
	FieldLibrary = "redraft-library" // the name of a library, and its lua.Library.Steps
)

// store is the replicated state of the component.
type store struct {
	cache     scripts.Cache
	libraries *scripts.Libraries // immutable

	// These are used only while a snapshot is read.
	steps  map[string]int64 // lua.Library.Steps by the name of the library
	engine *lua.Engine
}

func section() state.Section {
	return state.Section{
		New: func(*state.State) any { return &store{libraries: new(scripts.Libraries), steps: map[string]int64{}} },
		Fields: []state.Field{
			{Name: FieldLibrary, Load: loadSteps},
			{Name: FieldScript, Load: func(st *state.State, value []byte) error { return storeOf(st).cache.Decode(string(value)) }},
		},
		Freeze:      freeze,
		LoadLibrary: reloadLibrary,
		Loaded: func(st *state.State) error {
			storeOf(st).engine = nil
			return nil
		},
	}
}

func storeOf(st *state.State) *store { return state.Of[store](st) }

// Libraries returns the libraries of functions in a state. They are immutable.
func Libraries(st *state.State) *scripts.Libraries { return storeOf(st).libraries }

// LendLibraries is like machine.Rules.Lend, but for libraries.
func LendLibraries(st *state.State, libraries *scripts.Libraries) { storeOf(st).libraries = libraries }

func freeze(st *state.State) state.Frozen {
	libraries := storeOf(st).libraries
	cached := storeOf(st).cache.Encode()
	save := func(out *snapshot.Writer) {
		for _, l := range libraries.All() {
			if l.Steps > 0 {
				out.Aux(FieldLibrary, []byte(l.Name+" "+strconv.FormatInt(l.Steps, 10)))
			}
		}
		for _, script := range cached {
			out.Aux(FieldScript, []byte(script))
		}
	}
	return state.Frozen{Save: save, SaveLibraries: func(out *snapshot.Writer) { WriteLibraries(out, libraries) }}
}

// WriteLibraries writes libraries to an RDB file.
func WriteLibraries(out *snapshot.Writer, libraries *scripts.Libraries) {
	for _, source := range libraries.Sources() {
		out.Function([]byte(source))
	}
}

func loadSteps(st *state.State, value []byte) error {
	name, text, _ := strings.Cut(string(value), " ")
	steps, err := strconv.ParseUint(text, 10, 64)
	storeOf(st).steps[name] = int64(steps)
	return err
}

// reloadLibrary adds a library of a snapshot, by the rules under which it was first loaded.
func reloadLibrary(st *state.State, source []byte) (err error) {
	s := storeOf(st)
	if s.engine == nil {
		s.engine = lua.NewEngine()
	}
	s.libraries, err = s.libraries.Reload(s.engine, source, s.steps)
	return err
}

// ImportLibrary adds a library of an RDB file to the initial state of a cluster. A library from another server is loaded by the rules of
// the newest feature level, as if a client had sent it. A library from a redraft snapshot keeps its old rules. After an error, the state
// has not changed.
func ImportLibrary(st *state.State, engine *lua.Engine, source []byte) (err error) {
	s := storeOf(st)
	var updated *scripts.Libraries
	if st.Format == 0 { // redraft did not write the file
		engine.SetLoadLimits(lua.Limits{CountAll: true, CountRest: true, Portable: true, Lenient: true, Large: true, Edition: edition(st)})
		updated, _, err = s.libraries.Load(engine, source, false, true, nil)
	} else {
		updated, err = s.libraries.Reload(engine, source, s.steps)
	}
	if err == nil {
		s.libraries = updated
	}
	return err
}
