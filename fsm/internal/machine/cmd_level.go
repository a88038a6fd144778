package machine

import (
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
)

const nameLevel = "redraft-level"

// newerVersion is the value that a machine panics with at an entry that only newer versions can apply. The entry is not damaged.
type newerVersion string

// Error returns the reason for the panic, and tells the operator what to do.
func (e newerVersion) Error() string {
	return string(e) + ": start this node with the version that the other nodes run"
}

// NeedsUpgrade returns true. The code that recovers from the panic recognises the error by this method.
func (e newerVersion) NeedsUpgrade() bool { return true }

func levelCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameLevel, Usage: "level", Group: "server", Summary: "Raise the cluster's feature level",
			Flags: command.Write | command.Internal, Check: Checker(checkLevel), Handler: Handler(levelCommand),
			Hooks: ItemHooks{NeverInParts: true}},
	}
}

// SetLevel returns the item that raises the feature level. Every member must run a version that knows the level. The item answers OK.
func SetLevel(level uint64) []byte { return Item(nameLevel, strconv.FormatUint(level, 10)) }

// checkLevel refuses levels that this version does not know, before they are proposed.
func checkLevel(ctx *Context) (problem string) {
	if level, err := strconv.ParseUint(string(ctx.Args[1]), 10, 64); err != nil || level > call.NewestLevel {
		return fmt.Sprintf("ERR feature level %.20q: this version knows %d", ctx.Args[1], call.NewestLevel)
	}
	return ""
}

// knownLevel returns the level in the first argument. It panics with a newerVersion if this version does not know the level.
func (ctx *Context) knownLevel() uint64 {
	if checkLevel(ctx) != "" {
		panic(newerVersion(fmt.Sprintf("the cluster has gone on to feature level %.20s, and this version knows %d",
			ctx.Args[1], call.NewestLevel)))
	}
	level, _ := strconv.ParseUint(string(ctx.Args[1]), 10, 64)
	return level
}

func levelCommand(ctx *Context) {
	m, st := ctx.Machine, ctx.State
	level := ctx.knownLevel()
	if level <= st.Level { // a lower level, from an old proposal, changes nothing
		ctx.Out.Status("OK")
		return
	}
	if m.group != 0 {
		ctx.OverLimit(errOnlyGroup0)
		return
	}
	if st.Level < call.LevelSafeguards && level >= call.LevelSafeguards {
		m.setParameters(st.Settings.WithoutDefaults())
	}
	if st.Level < call.LevelSizes && level >= call.LevelSizes {
		m.setParameters(st.Settings.WithRaisedDefaults())
	}
	st.RaiseLevel(level)
	st.SharedChanged()
	ctx.Out.Status("OK")
}
