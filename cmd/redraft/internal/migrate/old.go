package migrate

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
)

// The values of master_failover_state.
const (
	failoverWaiting    = "waiting-for-sync"
	failoverInProgress = "failover-in-progress"
)

// A release is a version of Redis or Valkey.
type release struct {
	product string // "redis" or "valkey"
	version string // such as "8.6.3"
}

// releaseOf returns the release that INFO server describes.
func releaseOf(info fields) release {
	if version := info["valkey_version"]; version != "" {
		return release{"valkey", version}
	}
	return release{"redis", info["redis_version"]}
}

func (r release) String() string {
	if r.product == "valkey" {
		return "Valkey " + r.version
	}
	return "Redis " + r.version
}

func (r release) atLeast(major, minor int) bool {
	parts := make([]int, 2)
	_, _ = fmt.Sscanf(r.version, "%d.%d", &parts[0], &parts[1]) // a missing part is 0
	return slices.Compare(parts, []int{major, minor}) >= 0
}

// isNewerThanKnown reports whether the release may have commands and data types that redraft lacks.
func (r release) isNewerThanKnown() bool {
	if r.product == "valkey" {
		return r.atLeast(9, 2)
	}
	return r.atLeast(8, 7)
}

// dialect returns the value of redis-version with which the cluster replies most like the release.
func (r release) dialect() string {
	if r.atLeast(7, 2) {
		return "8.6"
	}
	return "7.0"
}

// readOldConfig returns the old server's parameters. Its login for replication has the names that Redis uses, which Valkey may hide.
func readOldConfig(ctx context.Context, old *conn) (fields, error) {
	config, err := readConfig(ctx, old)
	if _, isValkey := config["primaryauth"]; isValkey {
		config["masteruser"], config["masterauth"] = config["primaryuser"], config["primaryauth"]
	}
	return config, err
}

// masterOf returns the address of a server's master from its INFO, or an empty string if the server is a master.
func masterOf(info fields) string {
	if info["role"] == "master" || info["master_host"] == "" {
		return ""
	}
	return net.JoinHostPort(info["master_host"], info["master_port"])
}

// isFailingOver reports whether a server's INFO shows that it is carrying out FAILOVER.
func isFailingOver(info fields) bool {
	state := info["master_failover_state"]
	return state == failoverWaiting || state == failoverInProgress
}

// hasRestarted reports whether two replies to INFO are from different processes.
func hasRestarted(before, after fields) bool { return before["run_id"] != after["run_id"] }

// mayHaveWritten reports whether a server may have accepted a write since it got FAILOVER. before is its INFO from that time, and after is
// its INFO now that it is a master again.
func mayHaveWritten(before, after fields) bool {
	// When a server becomes a master again, it keeps its former ID, and the offset of the first byte that it writes afterwards.
	if after["master_replid2"] != before["master_replid"] {
		return true
	}
	if after.number("master_repl_offset")+1 == after.number("second_repl_offset") {
		return false
	}
	// The offset also grows when a paused server pings its replicas. The number of changes does not, but a save resets it.
	const changes, saved = "rdb_changes_since_last_save", "rdb_last_save_time"
	return after[changes] == "" || after[changes] != before[changes] || after[saved] != before[saved]
}

// replicasOf returns the state of each replica in a server's INFO, by address.
func replicasOf(info fields) map[string]string {
	states := map[string]string{}
	for i := range info.number("connected_slaves") {
		parts := fields{}
		for part := range strings.SplitSeq(info[fmt.Sprint("slave", i)], ",") {
			name, value, _ := strings.Cut(part, "=")
			parts[name] = value
		}
		states[net.JoinHostPort(parts["ip"], parts["port"])] = parts["state"]
	}
	return states
}

// isOnline reports whether a server's INFO lists addr as a replica that has its snapshot.
func isOnline(info fields, addr string) bool { return replicasOf(info)[addr] == "online" }

// modeOf returns "standalone", "cluster" or "sentinel".
func modeOf(info fields) string { return cmp.Or(info["redis_mode"], info["server_mode"]) }

// countSentinels returns how many Sentinels monitor a server. Each of them subscribes to the same channel there.
func countSentinels(ctx context.Context, old *conn) (int64, error) {
	return countSubscribers(ctx, old, "__sentinel__:hello")
}

func countSubscribers(ctx context.Context, old *conn, channel string) (int64, error) {
	reply, err := old.do(ctx, "PUBSUB", "NUMSUB", channel)
	if list := elements(reply); len(list) == 2 {
		n, _ := list[1].(int64)
		return n, nil
	}
	return 0, err
}

// sentinelAdvice says what to do about a server that Sentinel monitors.
const sentinelAdvice = "Sentinel would undo the cut-over, or promote another replica; send SENTINEL REMOVE to every Sentinel first"
