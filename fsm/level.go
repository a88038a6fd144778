package fsm

import (
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/call"
)

// NewestLevel is the highest feature level that this version can apply. New clusters begin with it.
//
// Level 12 is not final: no release has it yet.
const NewestLevel = call.LevelProduction

// The levels that package server needs. fsm/internal/call/level.go says what each level changes.
const (
	LevelFailover   = call.LevelFailover
	LevelMigration  = call.LevelMigration
	LevelGroups     = call.LevelGroups
	LevelSafeguards = call.LevelSafeguards
	LevelPipelines  = call.LevelPipelines
	LevelSizes      = call.LevelSizes
	LevelRedis8     = call.LevelRedis8
	LevelModules    = call.LevelModules
	LevelOnce       = call.LevelOnce
	LevelProduction = call.LevelProduction
)

const nameLevel = "redraft-level"

// newerVersion is the panic with which a machine stops at an entry that only newer versions can apply. The entry is not damaged.
type newerVersion string

// Error returns the reason and what to do.
func (e newerVersion) Error() string {
	return string(e) + ": start this node with the version that the other nodes run"
}

// NeedsUpgrade returns true. The caller recognises the error by this method.
func (e newerVersion) NeedsUpgrade() bool { return true }

func levelCommands() []*command.Spec {
	return []*command.Spec{
		{Name: nameLevel, Usage: "level", Group: "server", Summary: "Raise the cluster's feature level",
			Flags: command.Write | command.Internal, Check: checker(checkLevel), Handler: handler(levelCommand),
			Hooks: internalHooks{neverInParts: true}},
	}
}

// SetLevel returns the item that raises the feature level. Every member must know the level. The item answers OK.
func SetLevel(level uint64) []byte { return item(nameLevel, strconv.FormatUint(level, 10)) }

// checkLevel refuses levels that this version does not know, before they are proposed.
func checkLevel(ctx *commandContext) (problem string) {
	if level, err := strconv.ParseUint(string(ctx.Args[1]), 10, 64); err != nil || level > NewestLevel {
		return fmt.Sprintf("ERR feature level %.20q: this version knows %d", ctx.Args[1], NewestLevel)
	}
	return ""
}

// knownLevel returns the level in the first argument. It stops the machine if this version does not know the level.
func (ctx *commandContext) knownLevel() uint64 {
	if checkLevel(ctx) != "" {
		panic(newerVersion(fmt.Sprintf("the cluster has gone on to feature level %.20s, and this version knows %d",
			ctx.Args[1], NewestLevel)))
	}
	level, _ := strconv.ParseUint(string(ctx.Args[1]), 10, 64)
	return level
}

func levelCommand(ctx *commandContext) {
	if level := ctx.knownLevel(); level > ctx.state.Level { // a lower level, from an old proposal, changes nothing
		if ctx.machine.group != 0 {
			ctx.Out.Error(errOnlyGroup0)
			return
		}
		if ctx.state.Level < call.LevelSafeguards && level >= call.LevelSafeguards {
			ctx.setParameters(ctx.state.parameters.withoutDefaults())
		}
		if ctx.state.Level < call.LevelSizes && level >= call.LevelSizes {
			ctx.setParameters(ctx.state.parameters.withRaisedDefaults())
		}
		ctx.state.raiseLevel(level)
		ctx.state.sharedChanged()
	}
	ctx.Out.Status("OK")
}

// raiseLevel sets the feature level, unless it is higher already.
func (st *state) raiseLevel(level uint64) {
	if st.Level < call.LevelSizes && level >= call.LevelSizes {
		for _, db := range st.Databases {
			db.InlineAll()
		}
	}
	st.Level = max(st.Level, level)
}

// HasLevel reports whether the feature level in force is at least level.
func (m *Machine) HasLevel(level uint64) bool { return m.level.Load() >= level }

// Introduced reports whether the feature level in force has reached the one that introduces a command (command.Spec.Level).
// Below it, the server treats the command as unknown.
func (m *Machine) Introduced(spec *command.Spec) bool {
	return spec.Level == 0 || spec.Level <= m.level.Load()
}

// Accepts reports whether a command takes n arguments, names included, at the feature level in force.
func (m *Machine) Accepts(spec *command.Spec, n int) bool { return spec.AcceptsAt(m.level.Load(), n) }

func (st *state) introduced(spec *command.Spec) bool { return spec.Level <= st.Level }

// FeatureLevels returns the feature level in force and the newest one that this machine supports.
func (m *Machine) FeatureLevels() (current, newest uint64) { return m.level.Load(), NewestLevel }
