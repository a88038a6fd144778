package componenttest

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/components"
	"github.com/redraftdb/redraft/fsm/internal/componenttest/counters"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/wire"
	"github.com/redraftdb/redraft/snapshot"
)

// TestFindsFaults breaks the example in one way at a time. The suite must fail, and name the cause.
func TestFindsFaults(t *testing.T) {
	t.Parallel()
	tests := []struct {
		name  string
		fault func(c *machine.Component)
		want  string // part of the failure; empty if the suite must pass
	}{
		{"no fault", func(*machine.Component) {}, ""},
		{"no Freeze", func(c *machine.Component) { c.Section.Freeze = nil }, "needs Section.Freeze"},
		{"Freeze aliases the state", freezeLate, "Section.Freeze must copy"},
		{"undeclared field", func(c *machine.Component) { c.Section.Fields = nil }, "Section.Fields lacks it"},
		{"field of another component", func(c *machine.Component) { c.Section.Fields[0].Name = "redraft-tokens" }, "declared twice"},
		{"field that is never written", declareField("redraft-unused"), "no snapshot has the field redraft-unused"},
		{"field at every level", writeAlways, "at feature level 11"},
		{"Load drops a counter", dropWhenLoading, "has started from a snapshot differs: the snapshot field redraft-counter"},
		{"Load does not update Bytes", forgetLoadedBytes, "has started from a snapshot differs: DataBytes"},
		{"Load trusts its input", trustInput, "causes a panic"},
		{"Idle lies", changeHooks(func(h *machine.Hooks) { h.Writes.Idle = func() bool { return true } }), "ignores WriteHooks.Idle"},
		{"Expire before Due", changeHooks(delayDue), "calls Hooks.Expire at every entry"},
		{"no Due", changeHooks(func(h *machine.Hooks) { h.Due = nil }), "needs Hooks.Due"},
		{"no Expire", changeHooks(func(h *machine.Hooks) { h.Expire = nil }), "still due"},
		{"no Fork", changeHooks(func(h *machine.Hooks) { h.Fork = nil }), "Hooks.Fork"},
		{"Share without SharedChanged", changeHooks(shareWhetherInUse), "State.SharedChanged"},
		{"ReadShared reads too little", changeHooks(readTooLittle), "Hooks.ReadShared must read"},
		{"write that is declared as a read", changeCommands(declareAsRead), "command.Write"},
		{"command that the scenario lacks", changeCommands(addCommand), "the command counter.other"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := counters.Component()
			test.fault(&c)
			list := append([]machine.Component{c}, components.All()...) // search must be the last component with Hooks.Share
			got := failureOf(t, list)
			if !strings.Contains(got, test.want) || test.want == "" && got != "" {
				t.Errorf("the suite reports %q, want %q", got, test.want)
			}
		})
	}
}

// failureOf runs the suite for the example, and returns its failure, or an empty string.
func failureOf(t *testing.T, list []machine.Component) string {
	r := &failureRecorder{TB: t}
	done := make(chan struct{})
	go func() {
		defer close(done)
		check(r, list, "counters", func(l *Log) {
			l.Set("counter-ttl", "5")
			l.Do("COUNTER.START a")
			l.Do("COUNTER.START b")
			l.Do("SET a 1")
			l.Do("COUNTER.GET a")
		})
	}()
	<-done
	return r.failure
}

// A failureRecorder ends the goroutine of a suite that fails, without failing the test.
type failureRecorder struct {
	testing.TB
	failure string
}

func (r *failureRecorder) Fatalf(format string, args ...any) {
	r.failure = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func freezeLate(c *machine.Component) {
	freeze := c.Section.Freeze
	c.Section.Freeze = func(st *state.State) state.Frozen {
		return state.Frozen{Save: func(out *snapshot.Writer) { freeze(st).Save(out) }}
	}
}

func declareField(name string) func(c *machine.Component) {
	return func(c *machine.Component) {
		c.Section.Fields = append(c.Section.Fields, state.Field{Name: name, Load: func(*state.State, []byte) error { return nil }})
	}
}

func writeAlways(c *machine.Component) {
	declareField("redraft-always")(c)
	freeze := c.Section.Freeze
	c.Section.Freeze = func(st *state.State) state.Frozen {
		frozen := freeze(st)
		return state.Frozen{Save: func(out *snapshot.Writer) {
			frozen.Save(out)
			out.Aux("redraft-always", []byte("x"))
		}}
	}
}

// dropWhenLoading loads only the first counter.
func dropWhenLoading(c *machine.Component) {
	load := c.Section.Fields[0].Load
	c.Section.Fields[0].Load = func(st *state.State, value []byte) error {
		if c.Section.Bytes(st) > 0 {
			return nil
		}
		return load(st, value)
	}
}

// forgetLoadedBytes leaves the counters of a snapshot out of Bytes.
func forgetLoadedBytes(c *machine.Component) {
	size := c.Section.Bytes
	loaded := map[*state.State]int64{}
	c.Section.Loaded = func(st *state.State) error {
		loaded[st] = size(st)
		return nil
	}
	c.Section.Bytes = func(st *state.State) int64 { return size(st) - loaded[st] }
}

// trustInput uses the number of the counter's database without checking it.
func trustInput(c *machine.Component) {
	load := c.Section.Fields[0].Load
	c.Section.Fields[0].Load = func(st *state.State, value []byte) error {
		r := wire.NewReader(value)
		_ = st.Databases[r.Uvarint()]
		return load(st, value)
	}
}

// fixedHooks is an instance that has nothing but hooks.
type fixedHooks machine.Hooks

func (h *fixedHooks) Hooks() machine.Hooks { return machine.Hooks(*h) }

func changeHooks(change func(h *machine.Hooks)) func(c *machine.Component) {
	return func(c *machine.Component) {
		attach := c.Attach
		c.Attach = func(m *machine.Machine) machine.Instance {
			h := attach(m).Hooks()
			change(&h)
			return (*fixedHooks)(&h)
		}
	}
}

// delayDue reports a time that is a millisecond after Expire begins to remove a counter.
func delayDue(h *machine.Hooks) {
	due := h.Due
	h.Due = func() int64 {
		if due() == 0 {
			return 0
		}
		return due() + 1
	}
}

// shareWhetherInUse adds a byte to the shared state that COUNTER.START changes.
func shareWhetherInUse(h *machine.Hooks) {
	h.Share = func() func([]byte) []byte {
		inUse := byte(min(h.Due(), 1))
		return func(dst []byte) []byte { return append(dst, inUse) }
	}
	h.ReadShared = func(_ *machine.Context, r *wire.Reader, _ uint64) (func(), error) {
		r.Byte()
		return func() {}, nil
	}
}

func readTooLittle(h *machine.Hooks) {
	h.Share = func() func([]byte) []byte {
		return func(dst []byte) []byte { return append(dst, "unread"...) }
	}
	h.ReadShared = func(*machine.Context, *wire.Reader, uint64) (func(), error) { return func() {}, nil }
}

func changeCommands(change func(specs []*command.Spec) []*command.Spec) func(c *machine.Component) {
	return func(c *machine.Component) {
		declare := c.Commands
		c.Commands = func() []*command.Spec { return change(declare()) }
	}
}

func declareAsRead(specs []*command.Spec) []*command.Spec {
	specs[0].Flags = command.ReadOnly | command.Own
	return specs
}

func addCommand(specs []*command.Spec) []*command.Spec {
	return append(specs, &command.Spec{Name: "counter.other", Flags: command.Write | command.Internal, Handler: specs[0].Handler})
}
