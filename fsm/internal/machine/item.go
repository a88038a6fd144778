package machine

import (
	"errors"
	"fmt"
	"slices"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/state"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// ItemHooks describe a command whose item needs special treatment (command.Spec.Hooks). Nearly all such commands are internal: nodes
// propose them, and clients cannot send them.
type ItemHooks struct {
	// Check returns an error if the arguments are invalid. It is called before the item is proposed, in place of command.Spec.Check.
	// For an item that is uploaded in parts, it is called during Apply. So it must not lock the machine, and must return the same result on
	// all nodes.
	Check func(m *Machine, args [][]byte) error
	// Items returns the items among the arguments.
	Items func(args [][]byte) [][]byte
	// Guarded returns the items among the arguments whose slots must all be served before any of them runs.
	Guarded func(args [][]byte) [][]byte
	// Footprint adds the slots and databases that the item uses beyond what its Guarded items use.
	Footprint func(m *Machine, f *Footprint, args [][]byte)

	// CountsAs holds the flags that HasFlag reports for the item. If those flags depend on the arguments, set StandsFor instead.
	CountsAs  command.Flags
	StandsFor func(args [][]byte) command.Flags
	// Script is set if the command runs a script. Whether the script writes is known only when it runs.
	Script bool
	// CarriesShortage is set if the item may be proposed although the leader is short of memory or disk space; see headroom.Shortage.
	CarriesShortage bool
	// BringsKeys is set if the item stores keys that come from another group or server. The leader's memory limit then applies only to
	// search indexes.
	BringsKeys bool
	// NeverInParts is set if the item is refused when it is the content of an upload.
	NeverInParts bool
	// Unlimited is set if max-command-work does not apply to the item, because the cluster cannot go on without it.
	Unlimited bool

	// Repeated reports whether an identical command has already taken effect. If so, it writes the reply for success; see
	// Machine.AnswerRepeated.
	Repeated func(ctx *Context) bool
}

// ItemHooksOf returns the hooks of a command. For most commands, it returns the zero value.
func ItemHooksOf(spec *command.Spec) ItemHooks {
	h, _ := spec.Hooks.(ItemHooks)
	return h
}

// ErrNested is what ItemHooks.Check returns for a nested item that is not allowed there.
var ErrNested = errors.New("an item contains one that it must not contain")

// Item returns the item of a command in database 0. The words are the command's name and its arguments.
func Item(words ...string) []byte {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	return logitem.Append(nil, 0, args)
}

// ReadItem decodes an item and finds its command, which may be one that only reads. It appends the arguments to buf. It returns
// an error if this version cannot run the item. It takes no lock.
func (m *Machine) ReadItem(item []byte, buf [][]byte) (spec *command.Spec, args [][]byte, h logitem.Header, err error) {
	return m.catalog.ReadItem(m.Settings().Databases, item, buf)
}

// ReadItem is like Machine.ReadItem, but takes the number of databases.
func (c *Catalog) ReadItem(databases int, item []byte, buf [][]byte) (spec *command.Spec, args [][]byte, h logitem.Header, err error) {
	spec, args, err = c.decode(databases, item, buf, &h)
	return spec, args, h, err
}

// decode is ReadItem, but fills in h, which must be zero.
func (c *Catalog) decode(databases int, item []byte, buf [][]byte, h *logitem.Header) (spec *command.Spec, args [][]byte, err error) {
	args, err = h.Read(item, buf)
	if err != nil {
		return nil, nil, err
	}
	spec, found := c.commands.Lookup(args)
	known := found == command.Found && spec.Accepts(len(args))
	mustNotTravel := known && h.Travels && !MayTravel(spec)
	if !known || h.DB >= databases || mustNotTravel {
		return nil, nil, fmt.Errorf("this version cannot run %.64q with %d arguments on database %d", args[0], len(args)-1, h.DB)
	}
	return spec, args, nil
}

// CheckItem returns an error unless Apply can run the item and its arguments pass ItemHooks.Check or Machine.Check. The leader calls it
// before it proposes an item that another node has forwarded, because an item that cannot be run would stop every node.
func (m *Machine) CheckItem(item []byte) error {
	spec, args, h, err := m.ReadItem(item, nil)
	if err != nil {
		return err
	}
	if (h.Travels || h.Following > 0) && !m.HasLevel(call.LevelPipelines) {
		return fmt.Errorf("fsm: the flags of an item need feature level %d", call.LevelPipelines)
	}
	if h.Arrival.IsSet() && !m.HasLevel(call.LevelDefaults) {
		return fmt.Errorf("fsm: the arrival of an item needs feature level %d", call.LevelDefaults)
	}
	if h.User != "" && !m.HasLevel(call.LevelModules) {
		return fmt.Errorf("fsm: the user of an item needs feature level %d", call.LevelModules)
	}
	if check := ItemHooksOf(spec).Check; check != nil {
		return check(m, args)
	}
	if problem := m.Check(spec, args); problem != "" {
		return fmt.Errorf("fsm: %s is refused: %s", spec.FullName(), problem)
	}
	return nil
}

// Check checks the arguments of a command before it is proposed, with the function in command.Spec.Check. It returns the error to answer
// with, or an empty string. Handlers must repeat these checks, because Check is not called for the commands of scripts and transactions.
//
// Check takes no lock. The state that command.Spec.Check sees has only the feature level and the parameters.
func (m *Machine) Check(spec *command.Spec, args [][]byte) (problem string) {
	check, ok := spec.Check.(call.Checker)
	if !ok {
		return ""
	}
	st := &state.State{Level: m.Level(), Settings: *m.Settings()}
	ctx := m.reads.contexts.Get().(*Context)
	defer m.reads.contexts.Put(ctx)
	ctx.setState(st)
	ctx.Spec = spec
	ctx.Args = args
	ctx.Budget = st.ItemWork()
	if spec.Is(command.Large) && st.Level >= call.LevelMigration {
		ctx.Budget = st.LongItemWork(logitem.Size(args))
	}
	problem = ctx.runCheck(check)
	ctx.Args = nil
	return problem
}

// HasFlag reports whether the command in an item, or in an item nested within it, has a flag. The flags of internal
// commands are ignored, except for ItemHooks.CountsAs. A script counts as a command with only the flag Write.
func (m *Machine) HasFlag(item []byte, flag command.Flags) bool {
	spec, args, _, err := m.ReadItem(item, nil)
	return err == nil && m.CommandHasFlag(spec, args, flag)
}

// CommandHasFlag is like HasFlag, but for a decoded item.
func (m *Machine) CommandHasFlag(spec *command.Spec, args [][]byte, flag command.Flags) bool {
	h := ItemHooksOf(spec)
	switch {
	case h.StandsFor != nil:
		return h.StandsFor(args)&flag == flag
	case h.Script:
		return flag == command.Write
	case h.CountsAs != 0:
		return h.CountsAs&flag == flag
	case h.Items != nil:
		return slices.ContainsFunc(h.Items(args), func(item []byte) bool { return m.HasFlag(item, flag) })
	}
	return spec.Is(flag) && !spec.Is(command.Internal)
}

// ConcernsAllGroups reports whether the command in an item, or in an item nested within it, has the flag AllGroups.
func (m *Machine) ConcernsAllGroups(item []byte) bool {
	spec, args, _, err := m.ReadItem(item, nil)
	if err != nil {
		return false
	}
	if items := ItemHooksOf(spec).Items; items != nil {
		return slices.ContainsFunc(items(args), m.ConcernsAllGroups)
	}
	return spec.Is(command.AllGroups)
}

// AnswerRepeated handles a command that has failed in group 0, once this machine has applied it. If the command failed only because an
// identical command had already run, AnswerRepeated writes the successful reply to out and returns true. It waits for the read lock.
func (m *Machine) AnswerRepeated(spec *command.Spec, args [][]byte, out reply.Sink) bool {
	repeated := ItemHooksOf(spec).Repeated
	if repeated == nil {
		return false
	}
	m.mu.RLock()
	defer m.mu.RUnlock()
	ctx := m.NewContext()
	ctx.begin(m.state, &Call{Spec: spec, Args: args, Out: out}, 0)
	return repeated(ctx)
}
