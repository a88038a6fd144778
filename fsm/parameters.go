package fsm

import (
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/components"
	"github.com/redraftdb/redraft/fsm/internal/components/evictions"
	"github.com/redraftdb/redraft/fsm/internal/components/messages"
	scripts "github.com/redraftdb/redraft/fsm/internal/components/scripting"
	"github.com/redraftdb/redraft/fsm/internal/components/source"
	"github.com/redraftdb/redraft/fsm/internal/components/users"
	"github.com/redraftdb/redraft/fsm/internal/dialect"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// The names of the replicated parameters to which other packages refer.
const (
	ParamRequirePass     = settings.RequirePass
	ParamProtoMaxBulk    = settings.ProtoMaxBulk
	ParamDatabases       = settings.Databases
	ParamChannels        = users.ParamChannels
	ParamMinReplicas     = settings.MinReplicas
	ParamMaxLag          = settings.MaxLag
	ParamMaxMemory       = evictions.ParamMaxMemory
	ParamPolicy          = settings.Policy
	ParamEvents          = messages.ParamEvents
	ParamRDBVersion      = settings.RDBVersion
	ParamRedisVersion    = settings.RedisVersion
	ParamRenames         = settings.Renames
	ParamSourceUser      = source.ParamSourceUser
	ParamSourcePassword  = source.ParamSourcePassword
	ParamSkipUnsupported = source.ParamSkipUnsupported
	ParamOneShard        = source.ParamOneShard

	ParamActiveExpire  = settings.ActiveExpire     // set by DEBUG SET-ACTIVE-EXPIRE
	ParamAccessExpired = settings.AccessExpired    // set by DEBUG SET-ALLOW-ACCESS-EXPIRED
	ParamAllowScripts  = scripts.ParamAllowScripts // set by DEBUG SET-DISABLE-DENY-SCRIPTS
	ParamListPacked    = settings.ListPacked       // set by DEBUG QUICKLIST-PACKED-THRESHOLD

	ParamWritesPausedUntil = settings.WritesPausedUntil // set by CLIENT PAUSE
)

// Parameters declares the replicated parameters: those that affect what commands do. Their values are part of the replicated state.
func Parameters() []*parameter.Spec { return components.Parameters(components.All()) }

// Setting is the name and the value of a parameter.
type Setting = settings.Setting

// SetParameters returns the item that sets replicated parameters. The values must be valid.
func SetParameters(values ...Setting) []byte { return machine.SetParameters(values...) }

// Settings returns the values of all replicated parameters, in the order of Parameters.
func (m *Machine) Settings() []Setting { return m.core().Settings().All() }

// Setting returns the value of a replicated parameter. ok is false if the name is unknown, or if the cluster has no value yet, so that
// each node uses its own.
func (m *Machine) Setting(name string) (value string, ok bool) {
	return m.core().Settings().Lookup(name)
}

// WasSet reports whether a parameter with the flag parameter.Explicit was ever set in the cluster.
func (m *Machine) WasSet(name string) bool { return m.core().Settings().WasSet(m.core().Level(), name) }

// Databases returns the number of databases.
func (m *Machine) Databases() int { return m.core().Settings().Databases }

// ProtoMaxBulk returns the maximum length of a string in a request, in bytes.
func (m *Machine) ProtoMaxBulk() int64 { return m.core().Settings().Data.ProtoMaxBulk }

// ImportMode returns the value of import-mode.
func (m *Machine) ImportMode() bool { return m.core().Settings().Data.ImportMode }

// Renames returns the current value of rename-command, or nil if no command is renamed.
func (m *Machine) Renames() *command.Renames { return m.core().Settings().Renames }

// MinReplicas returns the condition under which the leader accepts writes: how many followers it must have heard from, and
// within how many seconds. followers is 0 if there is no such requirement.
func (m *Machine) MinReplicas() (followers int, seconds int64) {
	return m.core().Settings().RequiredReplicas()
}

// WritesPausedUntil returns the log time at which the last CLIENT PAUSE ends, in ms since the epoch, or 0. The machine only stores it.
func (m *Machine) WritesPausedUntil() int64 { return m.core().Settings().WritesPausedUntil }

// A Dialect lists the replies that depend on the parameter redis-version.
type Dialect = dialect.Dialect

// Dialect returns the dialect of the current value of redis-version.
func (m *Machine) Dialect() *Dialect { return m.core().Settings().Data.Version.Dialect() }

// NewestDialect returns the dialect of the highest value of redis-version.
func NewestDialect() *Dialect { return dialect.Redis86.Dialect() }
