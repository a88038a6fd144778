package server

import (
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
)

func newTestCommands(t *testing.T) *commands {
	t.Helper()
	table, err := newCommands(fsm.Commands(), sessionCommands())
	if err != nil {
		t.Fatal(err)
	}
	return table
}

// TestTableIsComplete: the server's table must have every command of the machine, except internal ones, and each command needs a
// handler or a route.
func TestTableIsComplete(t *testing.T) {
	t.Parallel()
	table := newTestCommands(t)
	for _, spec := range fsm.Commands() {
		if table.table.Named(spec.Name) == nil && spec.Group != "" && spec.Name[0] != 'r' {
			t.Errorf("the command %s of the machine is not in the server's table", spec.Name)
		}
	}
	for _, e := range table.all {
		if e.route == onSession && e.run == nil && !e.spec.Container() {
			t.Errorf("the command %s has no handler", e.name)
		}
		if e.route == asRead && !e.spec.IsRead() && !e.spec.Container() && e.spec.Group != "scripting" {
			t.Errorf("%s is executed as a read, but is not declared as one", e.name)
		}
	}
}

// withoutLevel lists the commands of this package that scripts know at every feature level. It does not grow.
const withoutLevel = `
acl acl|cat acl|deluser acl|dryrun acl|getuser acl|genpass acl|list acl|load acl|log acl|save acl|setuser acl|users
acl|whoami acl|help auth bgrewriteaof bgsave client client|caching client|getredir client|tracking client|trackinginfo
client|getname client|id client|info client|kill client|list client|no-evict client|no-touch client|pause client|reply
client|setinfo client|setname client|unblock client|unpause client|help cluster cluster|addslots cluster|addslotsrange
cluster|cancelslotmigrations cluster|migrateslots
cluster|bumpepoch cluster|count-failure-reports cluster|countkeysinslot cluster|delslots cluster|delslotsrange
cluster|failover cluster|flushslots cluster|forget cluster|getkeysinslot cluster|info cluster|keyslot cluster|links
cluster|meet cluster|myid cluster|nodes cluster|replicas cluster|replicate cluster|reset cluster|saveconfig
cluster|set-config-epoch cluster|setslot cluster|shards cluster|slaves cluster|slots cluster|help command command|count
command|docs command|getkeys command|getkeysandflags command|info command|list command|help config config|get config|set
config|resetstat config|rewrite config|help debug discard echo exec function|help function|kill function|stats hello
info lastsave latency latency|doctor latency|graph latency|histogram latency|history latency|latest latency|reset
latency|help lolwut memory|doctor memory|malloc-stats memory|purge memory|stats memory|help migrate monitor multi
object|help pfselftest ping psubscribe pubsub pubsub|channels pubsub|numpat pubsub|numsub pubsub|shardchannels
pubsub|shardnumsub pubsub|help punsubscribe quit raft raft|status raft|members raft|add raft|remove raft|promote
raft|demote raft|transfer raft|snapshot raft|digest raft|consistency raft|help readonly readwrite reset role save
script|debug script|help script|kill select shutdown slowlog slowlog|get slowlog|len slowlog|reset slowlog|help
ssubscribe subscribe sunsubscribe time unsubscribe unwatch wait waitaof watch xgroup|help xinfo|help`

// TestNewCommandsHaveLevel: a script that calls a command gets the same answer on all nodes, even if that is only an error. Nodes of
// an earlier version do not know a new command. So scripts may know it only from a feature level on.
func TestNewCommandsHaveLevel(t *testing.T) {
	t.Parallel()
	old := strings.Fields(withoutLevel)
	for _, e := range newTestCommands(t).all {
		if e.route == onSession && !slices.Contains(old, e.name) && (e.spec.Level == 0 || e.spec.Level > fsm.NewestLevel) {
			t.Errorf("%s: its Level is %d; set it to the feature level that introduces the command (fsm/level.go)", e.name, e.spec.Level)
		}
	}
}

// A command on data that names no key runs in group 0, where database 0 of a spread cluster is empty. That must be a decision.
func TestKeylessCommandsHaveSpreadRules(t *testing.T) {
	t.Parallel()
	inGroup0 := []string{"publish", "function", "script"} // with their subcommands
	for _, e := range newTestCommands(t).all {
		name, _, _ := strings.Cut(e.name, "|")
		keyless := e.route != onSession && len(e.spec.Keys) == 0 && !e.spec.Container()
		if keyless && e.spreadRefusal == nil && !slices.Contains(inGroup0, name) {
			t.Errorf("%s has no keys: give it a rule in setSpreadRules, or list it here", e.name)
		}
	}
}
