package crossgroup

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/scripts"
	"github.com/redraftdb/redraft/fsm/wire"
)

// rules are the parameters, users and libraries with which a rehearsed part has begun. All its passes use them. Otherwise a new function
// or a lower limit could stop the part in this group, after the other groups have trusted its verdict.
//
// A snapshot contains them only if the shared state has changed since.
type rules struct {
	version   uint64 // of the shared state
	core      machine.Rules
	libraries *scripts.Libraries
	encoded   []byte // if not empty, it stands for core and libraries; see decode
}

func rulesOf(st *state.State) rules {
	return rules{version: st.Shared.Version, core: machine.RulesOf(st), libraries: scripting.Libraries(st)}
}

func (r *rules) lend(st *state.State) {
	r.core.Lend(st)
	scripting.LendLibraries(st, r.libraries)
}

// underRules calls run, whose commands then follow the rules of the rehearsal.
func (r *runner) underRules(run func()) {
	m, st, kept := r.machine, r.machine.State(), &r.part.rehearsal.rules
	// A part in group 0 may itself change the shared state, and that change must not be lost.
	if kept.version == st.Shared.Version || slices.ContainsFunc(r.part.commands, m.ConcernsAllGroups) {
		run()
		return
	}
	if err := kept.decode(m, st); err != nil {
		panic("fsm: the rules of a transaction: " + err.Error()) // checkState has accepted them, or this machine has written them
	}
	current := rulesOf(st)
	kept.lend(st)
	run()
	current.lend(st)
}

// append appends the rules for a snapshot of a state with the given version of the shared state, and feature level.
func (r *rules) append(dst []byte, version, level uint64) []byte {
	encoded := r.encoded
	if r.version != version && len(encoded) == 0 {
		encoded = scripting.AppendLibraries(r.core.Encode(level), r.libraries)
	}
	return wire.AppendBytes(appendNumbers(dst, int64(r.version)), encoded)
}

func readRules(r *wire.Reader) rules { return rules{version: r.Uvarint(), encoded: r.Bytes()} }

// adoptRules is state.Section.Loaded. It gives the state's own rules to the rehearsals for which a snapshot has none.
func adoptRules(st *state.State) error {
	s := sectionOf(st)
	for t := range s.queue.Pending() {
		if p := s.parts[t.ID]; p != nil && p.rehearsal.isUnderWay() && len(p.rehearsal.rules.encoded) == 0 {
			p.rehearsal.rules = rulesOf(st)
		}
	}
	return nil
}

// decode must be called before rules that may come from a snapshot are used. That needs a machine, so readRules cannot do it.
func (r *rules) decode(m *machine.Machine, st *state.State) (err error) {
	if len(r.encoded) == 0 {
		return nil
	}
	in := wire.NewReader(r.encoded)
	r.encoded = nil
	r.core, err = m.ReadRules(&in, st.Level)
	if err == nil {
		r.libraries, err = scripting.Of(m).ReadLibraries(&in, scripting.Libraries(st))
	}
	return err
}
