package server

import (
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/server/internal/commands"
	"github.com/redraftdb/redraft/server/internal/session"
)

func newTestCommands(t *testing.T) (*commands.Table, session.Rules) {
	t.Helper()
	table, rules, err := new(families).table()
	if err != nil {
		t.Fatal(err)
	}
	return table, rules
}

// TestTableIsComplete: the server's table must have every command of the machine, except internal ones, and each command needs a
// handler or a route.
func TestTableIsComplete(t *testing.T) {
	t.Parallel()
	table, rules := newTestCommands(t)
	for _, spec := range fsm.Commands() {
		if table.Specs.Named(spec.Name) == nil && spec.Group != "" && spec.Name[0] != 'r' {
			t.Errorf("the command %s of the machine is not in the server's table", spec.Name)
		}
	}
	for _, e := range table.All {
		if e.Route == commands.OnSession && !rules.HasHandler(e) && !e.Spec.Container() {
			t.Errorf("the command %s has no handler", e.Name)
		}
		if e.Route == commands.AsRead && !e.Spec.IsRead() && !e.Spec.Container() && e.Spec.Group != "scripting" {
			t.Errorf("%s is executed as a read, but is not declared as one", e.Name)
		}
	}
}

// withoutLevel lists the commands of the server that scripts know at every feature level. It does not grow.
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
	table, _ := newTestCommands(t)
	for _, e := range table.All {
		if e.Route == commands.OnSession && !slices.Contains(old, e.Name) && (e.Spec.Level == 0 || e.Spec.Level > fsm.NewestLevel) {
			t.Errorf("%s: its Level is %d; set it to the feature level that introduces the command (fsm/level.go)", e.Name, e.Spec.Level)
		}
	}
}

// TestServerUsesOnlyDeclaredKeys: each command with keys that the server runs itself needs a test like TestMigrateUsesOnlyDeclaredKeys.
func TestServerUsesOnlyDeclaredKeys(t *testing.T) {
	t.Parallel()
	table, rules := newTestCommands(t)
	for _, e := range table.All {
		if rules.HasHandler(e) && e.Spec.HasKeys() && e.Name != "migrate" && e.Name != "watch" { // WATCH has only keys
			t.Errorf("%s has keys; test that it uses no others", e.Name)
		}
	}
}
