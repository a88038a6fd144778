package settings

import (
	"math"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/dialect"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// The names of the parameters to which code refers.
const (
	Databases     = "databases"
	RedisVersion  = "redis-version"
	RequirePass   = "requirepass"
	ProtoMaxBulk  = "proto-max-bulk-len"
	Policy        = "maxmemory-policy"
	MinReplicas   = "min-replicas-to-write"
	MaxLag        = "min-replicas-max-lag"
	RDBVersion    = "rdb-version"
	CommandWork   = "max-command-work"
	LuaSteps      = "lua-max-steps"
	LuaMemory     = "lua-max-memory"
	ActiveExpire  = "active-expire"  // set by DEBUG SET-ACTIVE-EXPIRE
	AccessExpired = "access-expired" // set by DEBUG SET-ALLOW-ACCESS-EXPIRED

	WritesPausedUntil = "writes-paused-until" // set by CLIENT PAUSE

	importMode     = "import-mode"
	nestedExpire   = "lazyexpire-nested-arbitrary-keys"
	samples        = "maxmemory-samples"
	lfuFactor      = "lfu-log-factor"
	lfuDecay       = "lfu-decay-time"
	replicaVersion = "repl-redis-version"
)

// Core declares the parameters that belong to no component.
func Core() []*parameter.Spec {
	return append([]*parameter.Spec{
		{Name: Databases, Kind: parameter.Int, Default: "16", Min: 1, Max: 1 << 16, Flags: parameter.Immutable,
			Help: "number of databases, chosen when the cluster is created"},
		{Name: RedisVersion, Kind: parameter.Enum, Default: "7.0", Values: dialect.Names(), Level: call.LevelRedis8,
			Help: "version of Redis whose replies, errors and encodings the cluster uses; all commands work with either"},
		{Name: RequirePass, Kind: parameter.String, Flags: parameter.Sensitive,
			Help: "password of the default user; empty for no password"},
		renamesParameter(),
		{Name: ProtoMaxBulk, Kind: parameter.Memory, Default: "536870912", Min: 1 << 20, Max: math.MaxInt64,
			Help: "maximum length of a string, in a request or as a value"},
		{Name: Policy, Kind: parameter.Enum, Default: "noeviction", Values: eviction.Policies(),
			ValueLevels: map[string]uint64{"volatile-lrm": call.LevelRedis8, "allkeys-lrm": call.LevelRedis8},
			Help:        "which keys are evicted when memory runs low"},
		{Name: samples, Kind: parameter.Int, Default: "5", Min: 1, Max: math.MaxInt32,
			Help: "number of keys that are sampled for each eviction"},
		{Name: lfuFactor, Kind: parameter.Int, Default: "10", Max: math.MaxInt32,
			Help: "how slowly the access counter of a key grows"},
		{Name: lfuDecay, Kind: parameter.Int, Default: "1", Max: math.MaxInt32,
			Help: "minutes after which the access counter of a key goes down by one; 0 for never"},
		{Name: nestedExpire, Kind: parameter.Bool, Default: "yes", Level: call.LevelRedis8,
			Help: "whether SCAN and RANDOMKEY may delete expired keys in a transaction or a script"},
		{Name: importMode, Kind: parameter.Bool, Default: "no", Level: call.LevelRedis8,
			Help: "disable active expiry and eviction during an import; clients that sent CLIENT IMPORT-SOURCE ON can still see expired keys"},
		{Name: MinReplicas, Aliases: []string{"min-slaves-to-write"}, Kind: parameter.Int, Default: "0", Max: math.MaxInt32,
			Help: "minimum number of followers that must have the data and be in contact with the leader for it to accept writes; " +
				"0 for no minimum. Every write reaches a majority of the voters regardless"},
		{Name: MaxLag, Aliases: []string{"min-slaves-max-lag"}, Kind: parameter.Int, Default: "10", Max: math.MaxInt32,
			Help: "a follower counts for min-replicas-to-write if it was in contact within this many seconds; 0 disables min-replicas-to-write"},
		{Name: replicaVersion, Kind: parameter.Enum, Default: "7.0", Values: []string{"6.2", "7.0", "7.4", "8.6"}, Level: call.LevelMigration,
			ValueLevels: map[string]uint64{"8.6": call.LevelRedis8},
			Help:        "oldest version among the Redis servers that replicate the cluster; they get only commands that this version has"},
		{Name: RDBVersion, Kind: parameter.Enum, Default: "10", Values: []string{"9", "10", "11", "12", "13", "80"},
			ValueLevels: map[string]uint64{"13": call.LevelRedis8},
			Level:       call.LevelMigration, Flags: parameter.Explicit,
			Help: "RDB version for DUMP, MIGRATE, exports and replicas: 9 for Redis 5 and 6, 10 for 7.0, 11 for 7.2 and Valkey 8, " +
				"12 for Redis 7.4, 13 for 8.6, 80 for Valkey 9. Only 12 and higher keep the TTLs of hash fields, " +
				"and only 13 keeps the idempotent producers of streams. " +
				"Until you set it, DUMP and MIGRATE use a higher version for a value that needs one"},
		{Name: CommandWork, Kind: parameter.Int, Default: "500000000", Min: 1000, Max: 1 << 60, Level: call.LevelBoundedWork,
			Help: "maximum work of a command, in units of about 20 ns; visiting an element, or copying or comparing 64 bytes, costs one unit"},
		{Name: LuaSteps, Kind: parameter.Int, Default: "500000000", Min: 1000, Max: 1 << 60,
			Help: "maximum number of instructions of a script that goes through the log"},
		{Name: LuaMemory, Kind: parameter.Memory, Default: "1073741824", Min: 1 << 20, Max: 1 << 40,
			Help: "maximum memory of a script, in bytes"},
		{Name: ActiveExpire, Kind: parameter.Int, Default: "1", Max: 1, Flags: parameter.Internal,
			Help: "whether expired keys are deleted in the background; with 0, they are deleted only when a command accesses them"},
		{Name: AccessExpired, Kind: parameter.Int, Default: "0", Max: 1, Flags: parameter.Internal, Level: call.LevelRedis8,
			Help: "whether commands find expired keys and fields that have not been deleted yet"},
		{Name: WritesPausedUntil, Kind: parameter.Int, Default: "0", Max: math.MaxInt64, Flags: parameter.Internal, Level: call.LevelDefaults,
			Help: "log time until which the nodes hold back the writes of clients, in ms since the epoch"},
	}, encodingParameters()...)
}

// deriveCore sets the fields for the parameters in Core.
func (v *Values) deriveCore() {
	v.Databases = int(v.Int(Databases))
	v.Renames, _ = command.ParseRenames(v.Text(Renames), nil) // the value was checked
	v.CommandWork = v.Int(CommandWork)
	v.LuaSteps = v.Int(LuaSteps)
	v.LuaMemory = v.Int(LuaMemory)
	v.WritesPausedUntil = v.Int(WritesPausedUntil)

	data := &v.Data
	data.ProtoMaxBulk = v.Int(ProtoMaxBulk)
	data.Eviction.Policy = eviction.ParsePolicy(v.Text(Policy))
	data.Eviction.Samples = int(v.Int(samples))
	data.Eviction.LFU.LogFactor = v.Int(lfuFactor)
	data.Eviction.LFU.DecayMinutes = v.Int(lfuDecay)
	data.RDBVersion = int(v.Int(RDBVersion))
	data.RDBVersionSet = v.texts[v.positionOf(RDBVersion)] != notSet
	data.ReplicaVersion = parseRedisVersion(v.Text(replicaVersion))
	data.NestedExpire = v.Bool(nestedExpire)
	data.ImportMode = v.Bool(importMode)
	data.AccessExpired = v.Int(AccessExpired) == 1
	data.ActiveExpire = v.Int(ActiveExpire) == 1
}

// parseRedisVersion converts "major.minor" to 100*major + minor, such as 704 for "7.4".
func parseRedisVersion(text string) int {
	major, minor, _ := strings.Cut(text, ".")
	a, _ := strconv.Atoi(major)
	b, _ := strconv.Atoi(minor)
	return 100*a + b
}

// RequiredReplicas returns how many followers the leader must have heard from, and within how many seconds, to accept writes. followers
// is 0 if there is no such requirement.
func (v *Values) RequiredReplicas() (followers int, seconds int64) {
	seconds = v.Int(MaxLag)
	if seconds == 0 {
		return 0, 0
	}
	return int(v.Int(MinReplicas)), seconds
}
