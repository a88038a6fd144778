package subcommands

import (
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/member"
)

// A guess says what to do instead, for words that users may expect to be subcommands. A configuration file or a subcommand with the same
// name takes precedence.
type guess struct {
	words  string // separated by spaces
	advice string
}

func guesses() []guess {
	return []guess{
		{"undo unflush rollback revert", "to undo a FLUSHALL, run `redraft export --dir DIR --before-flush last before.rdb`, and then " +
			"`redraft import --keep-existing before.rdb`. See docs/undo.md"},
		{"shard shards sharding reshard rebalance balance", "`redraft spread` shards a cluster, or rebalances its slots. See docs/sharding.md"},
		{"unshard unspread merge", "`redraft gather` moves all slots back into one group"},
		{"add add-node join meet scale", member.HowToAdd},
		{"leave forget del-node decommission", "`redraft member remove` removes a node"},
		{"failover switchover stepdown leader", "`redraft member transfer` changes the leader"},
		{"node nodes peers ls", "`redraft member list` lists the nodes"},
		{"info health stats state doctor", "`redraft status` shows the state of a cluster, and what to do about its problems"},
		{"cluster", "`redraft status` shows a cluster, `redraft member` changes its nodes, and `redraft dev` runs a local cluster"},
		{"start run serve server up init create bootstrap", "redraft runs a node if you give it no subcommand, and `redraft dev` runs a " +
			"local cluster"},
		{"stop shutdown restart down", "run `redraft ping --safe-to-stop`, and then stop the node with your service manager, or with " +
			"SIGTERM. See docs/stopping.md"},
		{"upgrade update", "restart one node at a time with the new version. See docs/upgrading.md"},
		{"dump save snapshot bgsave", "`redraft backup` writes the data to an RDB file"},
		{"load", "`redraft import` copies an RDB file into a running cluster, and `redraft --restore FILE` creates a cluster from the file"},
		{"abandon salvage repair", "if a cluster or a group has lost its majority, see docs/recovery.md"},
		{"shell connect exec get set", "`redraft cli COMMAND` sends one command. For a prompt, use redis-cli"},
		{"console ui web dashboard", "a node with --http-port serves the web console, and `redraft top` shows the same in a terminal"},
		{"config configure", "`redraft help parameters` lists the parameters, and `redraft FILE --check-config` checks a configuration file"},
		{"log logs", "a node logs to its standard output, or to its logfile. `redraft top` shows the recent events of a cluster"},
	}
}

// guessAdvice returns the advice for a word in guesses, or for host:port.
func guessAdvice(word string) (advice string, ok bool) {
	for _, g := range guesses() {
		if slices.Contains(strings.Fields(g.words), strings.ToLower(word)) {
			return g.advice, true
		}
	}
	host, port, _ := net.SplitHostPort(word)
	_, err := strconv.ParseUint(port, 10, 16)
	if err != nil || host == "" || strings.ContainsAny(host, "/@") {
		return "", false
	}
	return "`redraft status " + word + "` shows the cluster at that address, and `redraft --join " + word + "` starts a node that joins it", true
}
