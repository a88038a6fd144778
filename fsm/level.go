package fsm

import (
	"fmt"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
)

// The feature level determines how Apply behaves. It is part of the replicated state. When every member runs a version of the
// program that knows a new level, an entry of the log raises the level (cluster/level.go). So all nodes change their behaviour at
// the same index. Code that changes the state, or replies, differently from an earlier version must depend on state.level.
//
// A node whose version does not know a level stops at the entry that raises it, and refuses snapshots taken after that.
const (
	// levelBoundedWork limits the work of a command, and of an entry.
	levelBoundedWork = 1
	// levelAllWork also counts work that levelBoundedWork does not count, such as that on the rules of users. The limit for an
	// entry is lower, so that clients do not wait for several expensive commands of others. Scripts calculate powers, sines and
	// the like with package elementary. All changes of a key by one command are remembered as one change.
	levelAllWork = 2
	// levelFailover lets applications go on while the leader changes: their blocking commands go on waiting (markAway), and
	// notify-keyspace-events is a replicated parameter.
	levelFailover = LevelFailover
	// levelMigration lets data come from other servers and go to them: RESTORE takes the payloads of all versions, and values that
	// are larger than an entry. The cluster can follow a Redis server, and Redis servers can follow the cluster.
	levelMigration = LevelMigration

	// levelGroups lets a cluster spread its slots over several groups: it has a cluster map, slots can move, and the shared state
	// has a version. A data group begins with this level.
	levelGroups = LevelGroups
	// levelSafeguards closes ways in which a command lost data or passed its user's rights.
	//   - ACL rules see all keys of the commands that a script calls (checkScript).
	//   - DUMP keeps the deadlines of fields while rdb-version was never set (dumpVersion).
	//   - migration-one-shard is a replicated parameter.
	levelSafeguards = LevelSafeguards

	// NewestLevel is the highest feature level that this version can apply. New clusters begin with it.
	//
	// Level 6 is final: versions with it are in use. A further change needs level 7.
	NewestLevel = levelSafeguards
)

// The levels that package server needs.
const (
	LevelFailover   = 3 // levelFailover
	LevelMigration  = 4 // levelMigration
	LevelGroups     = 5 // levelGroups
	LevelSafeguards = 6 // levelSafeguards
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
	if level, err := strconv.ParseUint(string(ctx.args[1]), 10, 64); err != nil || level > NewestLevel {
		return fmt.Sprintf("ERR feature level %.20q: this version knows %d", ctx.args[1], NewestLevel)
	}
	return ""
}

// knownLevel returns the level in the first argument. It stops the machine if this version does not know the level.
func (ctx *commandContext) knownLevel() uint64 {
	if checkLevel(ctx) != "" {
		panic(newerVersion(fmt.Sprintf("the cluster has gone on to feature level %.20s, and this version knows %d", ctx.args[1], NewestLevel)))
	}
	level, _ := strconv.ParseUint(string(ctx.args[1]), 10, 64)
	return level
}

func levelCommand(ctx *commandContext) {
	if level := ctx.knownLevel(); level > ctx.state.level { // a lower level, from an old proposal, changes nothing
		if ctx.machine.group != 0 {
			ctx.out.Error(errOnlyGroup0)
			return
		}
		if ctx.state.level < levelSafeguards && level >= levelSafeguards {
			ctx.setParameters(ctx.state.parameters.withoutDefaults())
		}
		ctx.state.level = level
		ctx.state.sharedChanged()
	}
	ctx.out.Status("OK")
}

// HasLevel reports whether the feature level in force is at least level.
func (m *Machine) HasLevel(level uint64) bool { return m.level.Load() >= level }

// Introduced reports whether the feature level in force has reached the one that introduces a command (command.Spec.Level).
// Below it, the server treats the command as unknown.
func (m *Machine) Introduced(spec *command.Spec) bool {
	return spec.Level == 0 || spec.Level <= m.level.Load()
}

func (st *state) introduced(spec *command.Spec) bool { return spec.Level <= st.level }

// FeatureLevels returns the feature level in force and the newest one that this machine supports.
func (m *Machine) FeatureLevels() (current, newest uint64) { return m.level.Load(), NewestLevel }
