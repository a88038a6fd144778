package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/capture"
	"github.com/redraftdb/redraft/fsm/internal/dialect"
	"github.com/redraftdb/redraft/fsm/parameter"
	"github.com/redraftdb/redraft/fsm/value/number"
)

// Names of the replicated parameters to which code refers.
const (
	ParamRequirePass  = "requirepass"
	ParamProtoMaxBulk = "proto-max-bulk-len"
	ParamDatabases    = "databases"
	ParamChannels     = "acl-pubsub-default"
	ParamMinReplicas  = "min-replicas-to-write"
	ParamMaxLag       = "min-replicas-max-lag"
	ParamMaxMemory    = "maxmemory"
	ParamPolicy       = "maxmemory-policy"
	ParamEvents       = "notify-keyspace-events"
	ParamRDBVersion   = "rdb-version"
	ParamRedisVersion = "redis-version"

	// ParamActiveExpire is what DEBUG SET-ACTIVE-EXPIRE sets.
	ParamActiveExpire = "active-expire"

	// ParamAccessExpired is what DEBUG SET-ALLOW-ACCESS-EXPIRED sets.
	ParamAccessExpired = "access-expired"

	// ParamAllowScripts is what DEBUG SET-DISABLE-DENY-SCRIPTS sets.
	ParamAllowScripts = "allow-scripts"

	// ParamListPacked is what DEBUG QUICKLIST-PACKED-THRESHOLD sets.
	ParamListPacked = "quicklist-packed-threshold"

	paramImportMode  = "import-mode"
	paramScanExpire  = "lazyexpire-nested-arbitrary-keys"
	paramSamples     = "maxmemory-samples"
	paramTenacity    = "maxmemory-eviction-tenacity"
	paramLFUFactor   = "lfu-log-factor"
	paramLFUDecay    = "lfu-decay-time"
	paramWork        = "max-command-work"
	paramUpload      = "max-upload-bytes"
	paramLuaSteps    = "lua-max-steps"
	paramLuaMemory   = "lua-max-memory"
	paramPingPeriod  = "repl-ping-replica-period"
	paramBacklogTTL  = "repl-backlog-ttl"
	paramReplVersion = "repl-redis-version"
	paramAutoBalance = "cluster-auto-balance"
	paramMoveRate    = "cluster-move-rate"
)

// notSet is in the place of a value that the cluster does not have; see parameter.OwnFirst and parameter.Explicit. No such
// parameter accepts this text.
const notSet = "\n"

// Parameters returns the replicated parameters: those that affect what commands do. Their values are part of the replicated
// state, so they are the same on every node at the same index of the log. CONFIG SET proposes an entry. The configuration file
// and the command line only set the values of a new cluster.
//
// Snapshots contain the values by name, so a new parameter may be anywhere in the list. A version of the program refuses
// snapshots with a parameter that it does not know, so every new parameter needs a feature level (Spec.Level).
func Parameters() []*parameter.Spec {
	const most, most32 = 1<<63 - 1, 1<<31 - 1
	return slices.Concat([]*parameter.Spec{
		{Name: ParamDatabases, Kind: parameter.Int, Default: "16", Min: 1, Max: 1 << 16, Flags: parameter.Immutable,
			Help: "number of databases, chosen when the cluster is created"},
		{Name: ParamRedisVersion, Kind: parameter.Enum, Default: "7.0", Values: dialect.Names(), Level: call.LevelRedis8,
			Help: "version of Redis whose replies, errors and encodings the cluster has; all commands work with either"},
		{Name: ParamRequirePass, Kind: parameter.String, Flags: parameter.Sensitive,
			Help: "password of the default user; empty for none"},
		{Name: ParamChannels, Kind: parameter.Enum, Default: "resetchannels", Values: []string{"allchannels", "resetchannels"},
			Help: "channels that a new user may use: all or none"},
		renamesParameter(),
		{Name: ParamProtoMaxBulk, Kind: parameter.Memory, Default: "536870912", Min: 1 << 20, Max: most,
			Help: "longest string, in a request or as a value"},
		{Name: ParamMaxMemory, Kind: parameter.Memory, Default: "0", Max: most,
			Help: "bytes that the leader may use before it evicts keys or refuses writes; 0 for no limit"},
		{Name: ParamPolicy, Kind: parameter.Enum, Default: "noeviction", Values: eviction.Policies(),
			ValueLevels: map[string]uint64{"volatile-lrm": call.LevelRedis8, "allkeys-lrm": call.LevelRedis8},
			Help:        "which keys are evicted when memory is short"},
		{Name: paramSamples, Kind: parameter.Int, Default: "5", Min: 1, Max: most32,
			Help: "keys that are compared for each one evicted"},
		{Name: paramTenacity, Kind: parameter.Int, Default: "10", Max: 100,
			Help: "how long a write may look for keys to evict: 0 the shortest time, 10 half a millisecond, 100 without a limit"},
		{Name: paramLFUFactor, Kind: parameter.Int, Default: "10", Max: most32,
			Help: "how slowly the access counter of a key grows"},
		{Name: paramLFUDecay, Kind: parameter.Int, Default: "1", Max: most32,
			Help: "minutes after which the access counter of a key goes down by one; 0 for never"},
		{Name: paramScanExpire, Kind: parameter.Bool, Default: "yes", Level: call.LevelRedis8,
			Help: "whether SCAN and RANDOMKEY may delete expired keys in a transaction or a script"},
		{Name: paramImportMode, Kind: parameter.Bool, Default: "no", Level: call.LevelRedis8,
			Help: "keep expired keys for the tools that have sent CLIENT IMPORT-SOURCE ON, and evict nothing"},
		{Name: ParamMinReplicas, Aliases: []string{"min-slaves-to-write"}, Kind: parameter.Int, Default: "0", Max: most32,
			Help: "followers with data that the leader needs contact with, or it refuses writes; 0 for none. A majority of the voters has every write in any case"},
		{Name: ParamMaxLag, Aliases: []string{"min-slaves-max-lag"}, Kind: parameter.Int, Default: "10", Max: most32,
			Help: "seconds since its last contact within which a follower counts for min-replicas-to-write; 0 to disable min-replicas-to-write"},
		{Name: paramPingPeriod, Aliases: []string{"repl-ping-slave-period"}, Kind: parameter.Int, Default: "10", Min: 1, Max: most32,
			Level: call.LevelMigration, Help: "seconds between two PINGs to replicas that are Redis servers"},
		{Name: paramBacklogTTL, Kind: parameter.Int, Default: "3600", Max: most32, Level: call.LevelMigration,
			Help: "seconds for which a replica that is a Redis server can come back without a full sync, if it was the last; 0 for no limit"},
		{Name: paramReplVersion, Kind: parameter.Enum, Default: "7.0", Values: []string{"6.2", "7.0", "7.4", "8.6"}, Level: call.LevelMigration,
			ValueLevels: map[string]uint64{"8.6": call.LevelRedis8},
			Help:        "oldest version of the replicas that are Redis servers; they get only commands that it has"},
		{Name: paramAutoBalance, Kind: parameter.Bool, Default: "no", Level: call.LevelGroups,
			Help: "spread the slots over several groups, and balance them whenever nodes come or go"},
		{Name: paramMoveRate, Kind: parameter.Memory, Default: "33554432", Max: most, Level: call.LevelGroups,
			Help: "bytes a second that a group sends while slots move to another one; 0 for no limit"},
		{Name: ParamEvents, Check: checkEvents, Flags: parameter.OwnFirst, Level: call.LevelFailover, Usage: "letters",
			EarlierCheck: checkEarlierEvents, CheckLevel: call.LevelRedis8,
			Help: "keyspace events that are published to subscribers, in Redis' letters: K and E for the channels, and classes such as A for nearly all; empty for none"},
		{Name: ParamRDBVersion, Kind: parameter.Enum, Default: "10", Values: []string{"9", "10", "11", "12", "13", "80"},
			ValueLevels: map[string]uint64{"13": call.LevelRedis8},
			Level:       call.LevelMigration, Flags: parameter.Explicit,
			Help: "version of RDB for DUMP, MIGRATE, exports and replicas: 9 for Redis 5 and 6, 10 for 7.0, 11 for 7.2 and Valkey 8, " +
				"12 for Redis 7.4, 13 for 8.6, 80 for Valkey 9. Only 12 and higher keep the deadlines of hash fields, " +
				"and only 13 the idempotent producers of streams. " +
				"While this was never set, DUMP and MIGRATE use a higher one for a value that needs it"},
	}, feedParameters(), encodingParameters(), []*parameter.Spec{
		{Name: paramWork, Kind: parameter.Int, Default: "500000000", Min: 1000, Max: 1 << 60, Level: call.LevelBoundedWork,
			Help: "work that a command may cost, in units of about 20 ns: one for an element visited, or for 64 bytes copied or compared"},
		{Name: paramUpload, Kind: parameter.Memory, Default: "4294967296", Min: 1 << 20, Max: 1 << 40, Level: call.LevelMigration,
			Help: "bytes of all writes together that are on their way into the cluster in parts, because they are longer than about 1 MiB"},
		{Name: paramOnceKeep, Kind: parameter.Int, Default: "300", Min: 1, Max: most32, Level: call.LevelOnce,
			Help: "seconds for which a token of RAFT ONCE and its reply are kept"},
		{Name: paramLuaSteps, Kind: parameter.Int, Default: "500000000", Min: 1000, Max: 1 << 60,
			Help: "instructions that a script may execute as part of an entry"},
		{Name: paramLuaMemory, Kind: parameter.Memory, Default: "1073741824", Min: 1 << 20, Max: 1 << 40,
			Help: "bytes that a script may have at a time"},
		{Name: ParamAllowScripts, Kind: parameter.Int, Default: "0", Max: 1, Flags: parameter.Internal,
			Help: "whether scripts may call commands that are denied to them otherwise"},
		{Name: ParamActiveExpire, Kind: parameter.Int, Default: "1", Max: 1, Flags: parameter.Internal,
			Help: "whether entries remove expired keys; with 0, only a command that meets one does"},
		{Name: ParamAccessExpired, Kind: parameter.Int, Default: "0", Max: 1, Flags: parameter.Internal, Level: call.LevelRedis8,
			Help: "whether commands find expired keys and fields that are not removed yet"},
	}, sourceParameters())
}

// ParseInt reads a 64-bit integer as commands take it: an optional minus sign and digits without a leading zero.
func ParseInt(b []byte) (int64, bool) { return number.ParseInt(b) }

// parameters holds the values of all replicated parameters, as text and in the form that commands need.
type parameters struct {
	version      uint64          // grows with each change
	values       []string        // in the order of Parameters
	data         call.Parameters // for the commands on data
	databases    int
	requirePass  string
	renames      *command.Renames
	allowScripts bool
	commandWork  int64 // units; see work.go
	maxUpload    int64 // bytes of all uploads
	onceKeep     int64 // ms
	luaSteps     int64
	luaMemory    int64
	allChannels  bool // new users may use all channels
	maxMemory    int64
	tenacity     int
	feed         capture.Retention
	minReplicas  int
	maxLag       int64 // seconds
	autoBalance  bool
	moveRate     int64 // bytes a second

	// For replicas that are Redis servers.
	pingPeriod, backlogTTL int64 // seconds
}

// declaredParameters is the result of Parameters, which is too expensive to build for each lookup. Nothing changes it.
var declaredParameters = Parameters()

// Setting is the name and the value of a parameter.
type Setting struct{ Name, Value string }

// defaultParameters returns the parameters of an empty machine, which has feature level 0.
func defaultParameters() parameters {
	p := parameters{}
	for _, d := range declaredParameters {
		value := cmp.Or(earlierDefault(d.Name), d.Default)
		if d.Is(parameter.OwnFirst) || d.Is(parameter.Explicit) {
			value = notSet
		}
		p.values = append(p.values, value)
	}
	p.derive()
	return p
}

// set changes one parameter. The name may be an alias.
func (p *parameters) set(name, value string) error { return p.setAt(NewestLevel, name, value) }

// setAt is set at a feature level. It treats parameters of higher levels as unknown, because members that run an older version do
// not know them.
func (p *parameters) setAt(level uint64, name, value string) error {
	for i, d := range declaredParameters {
		if d.Level > level || !d.Named(name) {
			continue
		}
		v, err := d.At(level).Normalize(value)
		if err != nil {
			return err
		}
		p.values = append([]string(nil), p.values...)
		p.values[i] = v
		p.version++
		p.derive()
		return nil
	}
	return fmt.Errorf("unknown replicated parameter %q", name)
}

// derive calculates the fields that commands read from p.values.
func (p *parameters) derive() {
	for i, d := range declaredParameters {
		n, _ := strconv.ParseInt(p.inForce(i, d), 10, 64) // 0 for text
		switch d.Name {
		case ParamDatabases:
			p.databases = int(n)
		case ParamProtoMaxBulk:
			p.data.ProtoMaxBulk = n
		case ParamRequirePass:
			p.requirePass = p.values[i]
		case ParamRenames:
			p.renames, _ = command.ParseRenames(p.values[i], nil) // the value was checked
		case ParamChannels:
			p.allChannels = p.values[i] == "allchannels"
		case ParamMaxMemory:
			p.maxMemory = n
		case ParamPolicy:
			p.data.Eviction.Policy = eviction.ParsePolicy(p.values[i])
		case paramSamples:
			p.data.Eviction.Samples = int(n)
		case paramTenacity:
			p.tenacity = int(n)
		case paramLFUFactor:
			p.data.Eviction.LFU.LogFactor = n
		case paramLFUDecay:
			p.data.Eviction.LFU.DecayMinutes = n
		case ParamMinReplicas:
			p.minReplicas = int(n)
		case ParamRDBVersion:
			p.data.RDBVersion, p.data.RDBVersionSet = int(n), p.values[i] != notSet
		case ParamMaxLag:
			p.maxLag = n
		case paramPingPeriod:
			p.pingPeriod = n
		case paramBacklogTTL:
			p.backlogTTL = n
		case paramReplVersion:
			p.data.ReplicaVersion = parseRedisVersion(p.values[i])
		case paramAutoBalance:
			p.autoBalance = p.values[i] == "yes"
		case paramFeedBytes:
			p.feed.Bytes = n
		case paramFeedSeconds:
			p.feed.Millis = n * 1000
		case paramMoveRate:
			p.moveRate = n
		case paramScanExpire:
			p.data.NestedExpire = p.values[i] == "yes"
		case paramImportMode:
			p.data.ImportMode = p.values[i] == "yes"
		case ParamAccessExpired:
			p.data.AccessExpired = n == 1
		case ParamActiveExpire:
			p.data.ActiveExpire = n == 1
		case ParamRedisVersion:
			p.data.SetVersion(dialect.Version(slices.Index(d.Values, p.values[i])))
		case ParamAllowScripts:
			p.allowScripts = n == 1
		case paramUpload:
			p.maxUpload = n
		case paramOnceKeep:
			p.onceKeep = n * 1000
		case paramWork:
			p.commandWork = n
		case paramLuaSteps:
			p.luaSteps = n
		case paramLuaMemory:
			p.luaMemory = n
		default:
			deriveEncoding(&p.data, d.Name, n)
		}
	}
}

// inForce returns the value of the i-th parameter, d, or notSet if each node uses its own.
func (p *parameters) inForce(i int, d *parameter.Spec) string {
	if p.values[i] == notSet && d.Is(parameter.Explicit) {
		return cmp.Or(p.data.Version.Dialect().Defaults[d.Name], d.Default) // derive sets Version first
	}
	return p.values[i]
}

// settings returns what snapshots and the shared state have of the parameters at a feature level, in the order of Parameters.
func (p *parameters) settings(level uint64) []Setting {
	var settings []Setting
	for i, d := range declaredParameters {
		value := p.values[i]
		if level < call.LevelSafeguards {
			value = p.inForce(i, d)
		}
		if d.Level <= level && value != notSet {
			settings = append(settings, Setting{d.Name, value})
		}
	}
	return settings
}

// Settings returns the values of all replicated parameters, in the order of Parameters. Those for which each node still uses its
// own value are not among them (parameter.OwnFirst).
func (m *Machine) Settings() []Setting {
	var settings []Setting
	p := m.parameters.Load()
	for i, d := range declaredParameters {
		if value := p.inForce(i, d); value != notSet {
			settings = append(settings, Setting{d.Name, value})
		}
	}
	return settings
}

// Setting returns the value of a replicated parameter. ok is false if the cluster has none, and each node uses its own
// (parameter.OwnFirst).
func (m *Machine) Setting(name string) (value string, ok bool) { return m.parameters.Load().get(name) }

func (p *parameters) get(name string) (value string, ok bool) {
	for i, d := range declaredParameters {
		if d.Name == name && p.inForce(i, d) != notSet {
			return p.inForce(i, d), true
		}
	}
	return "", false
}

// MinReplicas returns the condition under which the leader accepts writes: it has had contact with a number of followers within a
// number of seconds. least is 0 if there is no condition.
func (m *Machine) MinReplicas() (least int, seconds int64) {
	p := m.parameters.Load()
	if p.maxLag == 0 {
		return 0, 0
	}
	return p.minReplicas, p.maxLag
}

// ProtoMaxBulk returns the maximum length of a string in a request, in bytes.
func (m *Machine) ProtoMaxBulk() int64 { return m.parameters.Load().data.ProtoMaxBulk }

// AllChannels reports whether new users may use all channels.
func (m *Machine) AllChannels() bool { return m.parameters.Load().allChannels }

// ImportMode returns the value of import-mode.
func (m *Machine) ImportMode() bool { return m.parameters.Load().data.ImportMode }

// AutoBalance returns the value of cluster-auto-balance.
func (m *Machine) AutoBalance() bool { return m.parameters.Load().autoBalance }

// MoveRate returns the value of cluster-move-rate, in bytes a second; 0 for no limit.
func (m *Machine) MoveRate() int64 { return m.parameters.Load().moveRate }

// Databases returns the number of databases.
func (m *Machine) Databases() int { return m.parameters.Load().databases }
