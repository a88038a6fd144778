// Package prompt defines the rules of the console's prompt: what a command may do, its help, and how a reply is formatted.
//
// Each line runs on a connection of its own, which is closed after one reply. So a line leaves no state on the node.
package prompt

import (
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/command"
)

// An Effect says what a command may do.
type Effect int

// The effects.
const (
	Changes         Effect = iota // it may change data or the server
	Looks                         // it changes nothing
	NeedsConnection               // it is useful only on a persistent connection, or in cluster mode
)

// inspections are the commands that neither access data nor change anything. They must be listed, because flags do not distinguish CONFIG
// GET from CONFIG SET. A command that is missing here counts as a change.
const inspections = `ping echo time info role lastsave
	acl|cat acl|dryrun acl|genpass acl|getuser acl|list acl|users acl|whoami
	client|getname client|id client|info client|list
	command command|count command|docs command|getkeys command|getkeysandflags command|info command|list
	commandlog|get commandlog|len slowlog|get slowlog|len config|get hotkeys|get module|list
	function|dump function|list function|stats script|exists script|show
	latency|doctor latency|graph latency|histogram latency|history latency|latest memory|doctor memory|malloc-stats memory|stats
	pubsub|channels pubsub|numpat pubsub|numsub pubsub|shardchannels pubsub|shardnumsub
	raft|groups raft|members raft|moves raft|ready raft|safetostop raft|status`

// connectionCommands change the state of a connection, or turn it into a stream. EffectOf recognizes other such commands by their command
// group.
const connectionCommands = `auth hello quit reset select readonly readwrite asking monitor sync psync replconf raft|consistency
	subscribe psubscribe ssubscribe unsubscribe punsubscribe sunsubscribe script|debug
	client|caching client|capa client|import-source client|no-evict client|no-touch client|reply client|setinfo client|setname client|tracking`

// EffectOf returns the effect of a command. All scripts count as changes: even EVAL_RO can publish, or keep the node busy.
func EffectOf(spec *command.Spec) Effect {
	const changing = command.Write | command.MayReplicate | command.AlwaysTouch | command.Protected
	among := func(names string) bool { return slices.Contains(strings.Fields(names), spec.FullName()) }
	switch {
	case spec.Group == "transactions" || spec.Group == "cluster" || among(connectionCommands):
		return NeedsConnection
	case spec.Flags&changing != 0 || spec.Script != 0:
		return Changes
	case spec.IsRead() && !spec.Is(command.Admin), spec.IsHelp(), among(inspections):
		return Looks
	}
	return Changes
}
