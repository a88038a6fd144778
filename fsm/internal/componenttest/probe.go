package componenttest

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
)

// A probe is the instance of a component that the suite adds directly after the component under test. The probe causes extra calls to the
// tested component's hooks, which must make no difference. It has no replicated state.
type probe struct {
	hooks machine.Hooks // of the tested component

	ignoresIdle bool // call the tested component's WriteHooks while it is idle, too
	alwaysDue   bool // make the machine call all Expire hooks at every entry
	inEntry     bool
}

func probeOf(m *machine.Machine) *probe { return machine.Find[*probe](m) }

// withProbe returns a copy of list with the probe inserted after list[position]. suite.damage applies to that component.
func (s *suite) withProbe(list []machine.Component, position int) []machine.Component {
	tested := list[position]
	tested.Section.Fields = s.damageable(tested.Section.Fields)

	var hooks machine.Hooks // of the machine that is being created
	if attach := tested.Attach; attach != nil {
		tested.Attach = func(m *machine.Machine) machine.Instance {
			instance := attach(m)
			hooks = instance.Hooks()
			return instance
		}
	}
	added := machine.Component{
		Name:     "probe",
		Commands: probeCommands,
		Attach:   func(*machine.Machine) machine.Instance { return &probe{hooks: hooks} },
	}
	return slices.Replace(slices.Clone(list), position, position+1, tested, added)
}

// damageable returns fields whose values pass through suite.damage before they are loaded.
func (s *suite) damageable(fields []state.Field) (wrapped []state.Field) {
	for _, field := range fields {
		load := func(st *state.State, value []byte) error {
			if s.damage != nil {
				value = s.damage(field.Name, value)
			}
			return field.Load(st, value)
		}
		wrapped = append(wrapped, state.Field{Name: field.Name, Load: load})
	}
	return wrapped
}

// Hooks implements machine.Instance.
func (p *probe) Hooks() machine.Hooks {
	return machine.Hooks{
		BeginEntry: func() { p.inEntry = true },
		EndEntry:   func() { p.inEntry = false },
		Due:        p.due,
		Writes:     p.standIn(),
	}
}

// due reports a time in the past if alwaysDue is set. It does so only during an entry, so that between entries Machine.Due is the same for
// all twins.
func (p *probe) due() int64 {
	if p.alwaysDue && p.inEntry {
		return 1
	}
	return 0
}

// standIn returns a copy of the tested component's WriteHooks that is active while the original is idle. Together they act as if there
// were no Idle hook. The suite cannot remove that hook itself: machine.Find would not find an instance inside a wrapper.
func (p *probe) standIn() *machine.WriteHooks {
	original := p.hooks.Writes
	if original == nil || original.Idle == nil {
		return nil
	}
	w := *original
	w.Idle = func() bool { return !p.ignoresIdle || !original.Idle() }
	w.FirstChanged = nil // only a component that is not idle can answer
	return &w
}

// nameSpend is a read that does a given amount of work. Its reply says whether it ran on a view.
const nameSpend = "redraft-probe-spend"

func probeCommands() []*command.Spec {
	return []*command.Spec{{Name: nameSpend, Usage: "count", Flags: command.ReadOnly | command.Internal, Handler: call.Handler(spendCommand)}}
}

func spendCommand(c *call.Context) {
	ctx := machine.ContextOf(c)
	if work, ok := ctx.Integer(ctx.Args[1]); ok {
		ctx.Spend(work)
		ctx.Out.Bool(ctx.State != ctx.Machine.State())
	}
}
