package componenttest

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A twin is a machine that applies the same entries as a Log's machine, and differs from it in something that must not matter.
type twin struct {
	name string
	hint string // what has probably been forgotten if the twin disagrees
	// prepare is called before each entry, with a snapshot of the Log's machine.
	prepare  func(node *machinetest.Log, snapshot io.Reader) error
	discards bool // the twin discards the replies, like every node except the client's

	node *machinetest.Log
}

// newTwins returns the twins of a Log. Those with fewer differences come first, so that the first failure has the most precise hint.
func newTwins() []*twin {
	return []*twin{
		{
			name:     "discards the replies",
			hint:     "the state must depend only on the entries: not on ctx.Out, on the order of a map, or on the clients of this node",
			prepare:  setProbe(func(*probe) {}),
			discards: true,
		},
		{
			name:    "ignores WriteHooks.Idle",
			hint:    "Idle must return false whenever one of the other WriteHooks has something to do",
			prepare: setProbe(func(p *probe) { p.ignoresIdle = true }),
		},
		{
			name:    "calls Hooks.Expire at every entry",
			hint:    "Expire must change nothing before the time that Hooks.Due reports",
			prepare: setProbe(func(p *probe) { p.alwaysDue = true }),
		},
		{
			name: "has started from a snapshot",
			hint: "Section.Freeze must save all replicated data, and Field.Load must restore it together with what follows from it, " +
				"such as Section.Bytes. The instance must not keep replicated data",
			prepare: func(node *machinetest.Log, snapshot io.Reader) error {
				node.M = node.M.NewSibling(node.Core().Group())
				return node.M.Restore(snapshot)
			},
		},
		{
			name: "has unloaded its state and restored a snapshot",
			hint: "the instance must not keep anything of a state that was replaced; see Hooks.Unloaded and Hooks.Replaced",
			prepare: func(node *machinetest.Log, snapshot io.Reader) error {
				node.M.Unload()
				return node.M.Restore(snapshot)
			},
		},
	}
}

// setProbe returns a twin.prepare that only changes the probe.
func setProbe(change func(p *probe)) func(*machinetest.Log, io.Reader) error {
	return func(node *machinetest.Log, _ io.Reader) error {
		change(probeOf(node.Core()))
		return nil
	}
}

// applyAndCompare applies an entry to the machine and to its twins, and returns the machine's replies.
func (l *Log) applyAndCompare(e entry) []string {
	s := l.suite
	s.t.Helper()
	before := observe(l.node)
	finishSnapshot := l.node.BeginSnapshot()
	replies := e.applyTo(l.node, false)
	if late := finishSnapshot(); !bytes.Equal(late, before.snapshot) {
		s.t.Fatalf("%v changes a snapshot that was begun before it: %s.\nSection.Freeze must copy whatever entries change later",
			e, s.snapshotDifference(late, before.snapshot))
	}
	after := observe(l.node)
	work := l.node.Work()

	for _, tw := range l.twins {
		if err := tw.prepare(tw.node, bytes.NewReader(before.snapshot)); err != nil {
			s.t.Fatalf("the snapshot before %v cannot be restored: %v.\nField.Load must accept whatever Section.Freeze writes", e, err)
		}
		l.require(tw, "before", e, s.difference(observe(tw.node), before))

		twinReplies := e.applyTo(tw.node, tw.discards)
		l.require(tw, "after", e, s.difference(observe(tw.node), after))
		if twinWork := tw.node.Work(); twinWork != work {
			l.require(tw, "after", e, fmt.Sprintf("the work is %d instead of %d", twinWork, work))
		}
		if !tw.discards && !slices.Equal(twinReplies, replies) {
			l.require(tw, "after", e, fmt.Sprintf("the replies are %q instead of %q", twinReplies, replies))
		}
	}
	return replies
}

// require ends the test if difference, which describes how a twin differs, is not empty.
func (l *Log) require(tw *twin, when string, e entry, difference string) {
	l.suite.t.Helper()
	if difference != "" {
		l.suite.t.Fatalf("in group %d, %s %v, a node that %s differs: %s.\nHint: %s", l.Machine().Group(), when, e, tw.name, difference, tw.hint)
	}
}

// applyTo applies the entry, and returns the replies to its items. The replies are empty if discard is set.
func (e entry) applyTo(node *machinetest.Log, discard bool) (replies []string) {
	recorders := make([]reply.Recorder, len(e.items))
	var sinks []reply.Sink
	if !discard {
		for i := range recorders {
			sinks = append(sinks, &recorders[i])
		}
	}
	node.Term = e.term
	node.Stamp = e.stamp
	node.Apply(sinks, e.items...)
	for i := range recorders {
		replies = append(replies, textOf(&recorders[i]))
	}
	return replies
}

func textOf(r *reply.Recorder) string { return strings.TrimSuffix(r.String(), "\n") }

// read runs a command that only reads, and returns its reply. The reply must be the same on a view, and the state must not change.
func (l *Log) read(c machine.Call, line string) string {
	s := l.suite
	s.t.Helper()
	before := observe(l.node)
	answer, _ := readAfterWork(l.Machine(), c, 0)
	if difference := s.difference(observe(l.node), before); difference != "" {
		s.t.Fatalf("%s runs without an entry, but changes the state: %s.\nDoes it need the flag command.Write?", line, difference)
	}

	const longRead = 2_000_000 // units of work
	viewed, onView := readAfterWork(l.Machine(), c, longRead)
	if !onView {
		s.t.Fatalf("a read with %d units of work no longer runs on a view; the suite must spend more", longRead)
	}
	if viewed != answer {
		s.t.Fatalf("%s answers %s on a view, and %s otherwise.\nHooks.Fork must give a view the data that reads use", line, viewed, answer)
	}
	return answer
}

// readAfterWork runs a read in a transaction that first does some work. If the amount is large, the machine moves the transaction to a view.
func readAfterWork(m *machine.Machine, c machine.Call, work int) (answer string, onView bool) {
	var spent, out reply.Recorder
	spend := machine.Call{Spec: m.Commands().Named(nameSpend), Args: Words(fmt.Sprint(nameSpend, " ", work)), Out: &spent}
	c.Out = &out
	m.ReadTogether(0, 1, []machine.Call{spend, c}, func() bool { return true })
	return textOf(&out), textOf(&spent) == "#t"
}

// An observation holds the values that must be the same on all nodes between two entries.
type observation struct {
	snapshot  []byte
	dataBytes int64
	due       int64
}

func observe(node *machinetest.Log) observation {
	return observation{snapshot: node.Image(), dataBytes: node.DataBytes(), due: node.M.Due()}
}

// difference describes how two observations differ. It is empty if they do not.
func (s *suite) difference(got, want observation) string {
	switch {
	case !bytes.Equal(got.snapshot, want.snapshot):
		return s.snapshotDifference(got.snapshot, want.snapshot)
	case got.dataBytes != want.dataBytes:
		return fmt.Sprintf("DataBytes is %d instead of %d", got.dataBytes, want.dataBytes)
	case got.due != want.due:
		return fmt.Sprintf("Due is %d instead of %d", got.due, want.due)
	}
	return ""
}

// snapshotDifference describes the first field in which two snapshots differ.
func (s *suite) snapshotDifference(got, want []byte) string {
	gotFields := s.fieldsOf(got)
	wantFields := s.fieldsOf(want)
	for _, f := range slices.Concat(wantFields, gotFields) {
		gotValues := valuesOf(gotFields, f.name)
		wantValues := valuesOf(wantFields, f.name)
		if !slices.Equal(gotValues, wantValues) {
			return fmt.Sprintf("the snapshot field %s is %.100q instead of %.100q", f.name, gotValues, wantValues)
		}
	}
	return "the snapshot has different keys or libraries"
}
