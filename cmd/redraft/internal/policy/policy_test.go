package policy

import (
	"bufio"
	"bytes"
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const (
	repository = "../../../.."
	module     = "github.com/redraftdb/redraft/"
)

// goPackage has the fields of `go list -json` that the tests use.
type goPackage struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	Imports    []string
}

// name returns the path of the package within the module.
func (p *goPackage) name() string { return strings.TrimPrefix(p.ImportPath, module) }

// listPackages returns all packages of the module. All tests share the result, and must not change it.
func listPackages(t *testing.T) []*goPackage {
	t.Helper()
	list, err := listOnce()
	if err != nil {
		t.Fatalf("go list: %v", err)
	}
	return list
}

var listOnce = sync.OnceValues(func() ([]*goPackage, error) {
	cmd := exec.Command("go", "list", "-json=ImportPath,Dir,GoFiles,Imports", "./...")
	cmd.Dir = repository
	out, err := cmd.Output()
	if err != nil {
		return nil, err
	}
	var list []*goPackage
	for dec := json.NewDecoder(bytes.NewReader(out)); dec.More(); {
		p := new(goPackage)
		if err := dec.Decode(p); err != nil {
			return nil, err
		}
		list = append(list, p)
	}
	return list, nil
})

// allowedImports returns, for each package, the packages of the module that it may import. "fsm/*" means all packages below fsm.
func allowedImports() map[string][]string {
	family := func(more ...string) []string { // the commands of a data type know neither the machine nor each other
		return append(more, "fsm/internal/call", "fsm/internal/dialect",
			"fsm/command", "fsm/keyspace", "fsm/value", "fsm/value/*", "fsm/random", "fsm/reply")
	}
	all := map[string][]string{
		"fsm/internal/call": {"fsm/blocked", "fsm/command", "fsm/eviction", "fsm/glob", "fsm/keyspace", "fsm/logitem", "fsm/random", "fsm/replication",
			"fsm/changefeed", "fsm/internal/dialect", "fsm/internal/module", "fsm/reply", "fsm/value", "fsm/value/number", "fsm/value/stream",
			"snapshot", "snapshot/bigcopy"},
		"fsm/changefeed":             {"fsm/clustermap", "fsm/wire"},
		"fsm/internal/capture":       family("fsm/changefeed", "fsm/clustermap", "fsm/internal/module", "fsm/wire", "snapshot"),
		"fsm/internal/dialect":       {"fsm/value/number"},
		"fsm/internal/lettercase":    nil,
		"fsm/internal/idempotence":   {"snapshot"},
		"fsm/internal/ordered":       nil,
		"fsm/internal/move":          family("fsm/blocked", "fsm/internal/module", "fsm/logitem", "fsm/slots", "fsm/wire", "snapshot"),
		"fsm/internal/machinetest":   {"fsm", "fsm/*", "fsm/redistest", "fsm/transcript", "snapshot"},
		"fsm/internal/testsize":      nil,
		"fsm/internal/types/hash":    family("snapshot"),
		"fsm/internal/types/keys":    family("snapshot", "fsm/internal/module"),
		"fsm/internal/types/list":    family(),
		"fsm/internal/types/set":     family(),
		"fsm/internal/types/streams": family("fsm/blocked", "fsm/internal/idempotence", "snapshot"),
		"fsm/internal/types/strings": family("fsm/hll"),
		"fsm/internal/types/zset":    family("fsm/geo"),

		"fsm/command":            {"fsm/command/usage"},
		"fsm/command/usage":      nil,
		"fsm/reply":              nil,
		"fsm/slots":              nil,
		"fsm/ownership":          {"fsm/slots", "fsm/wire"},
		"fsm/clustermap":         {"fsm/slots"},
		"fsm/arena":              nil,
		"fsm/elementary":         nil,
		"fsm/geo":                {"fsm/elementary"},
		"fsm/hll":                {"fsm/internal/murmur"},
		"fsm/internal/murmur":    nil,
		"fsm/glob":               nil,
		"fsm/wire":               nil,
		"fsm/logitem":            {"fsm/wire"},
		"fsm/blocked":            {"fsm/logitem", "fsm/wire"},
		"fsm/internal/turns":     nil,
		"fsm/internal/seeded":    nil,
		"fsm/internal/agreement": {"fsm/command", "fsm/internal/seeded", "fsm/wire"},
		"fsm/internal/once":      {"fsm/command", "fsm/reply", "fsm/slots", "fsm/table", "fsm/wire"},
		"fsm/upload":             {"fsm/wire"},
		"fsm/watch":              {"fsm/wire"},
		"fsm/acl":                {"fsm/command", "fsm/glob", "fsm/wire", "fsm/internal/lettercase"},
		"fsm/parameter":          nil,
		"fsm/transcript":         nil,
		"fsm/redistest":          nil,
		"fsm/table":              {"fsm/arena"},
		"snapshot":               {"snapshot/crc"},
		"snapshot/crc":           nil,
		"snapshot/bigcopy":       nil,
		"snapshot/aof":           nil,
		"snapshot/meter":         nil,
		"fsm/value":              {"fsm/table", "fsm/arena", "fsm/value/listpack", "fsm/value/number", "snapshot"},
		"fsm/value/number":       nil,
		"fsm/value/listpack":     {"fsm/value/number"},
		"fsm/value/stream":       {"fsm/internal/idempotence", "fsm/wire", "fsm/value", "fsm/value/listpack", "fsm/value/number", "snapshot"},
		"fsm/keyspace":           {"fsm/internal/idempotence", "fsm/internal/module", "fsm/value", "fsm/value/*", "fsm/table", "fsm/arena", "fsm/command", "fsm/slots", "snapshot"},
		"fsm/eviction":           {"fsm/keyspace", "fsm/random"},
		"fsm/replication":        nil,
		"fsm/random":             nil,
		"fsm":                    {"fsm/*", "snapshot"},
	}
	for _, more := range []map[string][]string{testImports(), typeImports(), machineImports(), scriptImports(), serverImports(), serverLayerImports(),
		clusterImports(), nodeImports(), programImports()} {
		maps.Copy(all, more)
	}
	return all
}

// programImports is allowedImports for the programs.
func programImports() map[string][]string {
	return map[string][]string{
		"cmd/redraft": {"server/config", "server/node", "server/resp/client", "cmd/redraft/*"},
		"cmd/redraft/internal/subcommands": {"cmd/redraft/internal/rollout",
			"fsm", "fsm/*", "snapshot", "snapshot/meter", "cluster", "cluster/datadir", "server", "server/*",
			"cluster/fileutil", "cmd/redraft/*"},
		"cmd/redraft/internal/dial": {"server/resp/client"},

		"cmd/redraft/internal/secretargs": {"cmd/redraft/internal/cli", "server/config"},

		"cmd/redraft/internal/encryption":                nil,
		"cmd/redraft/internal/encryption/encryptiontest": nil,
		"cmd/redraft/internal/objects":                   nil,
		"cmd/redraft/internal/objects/objectstest":       {"cmd/redraft/internal/objects"},

		"cmd/redraft/datafile": {"fsm", "fsm/command", "snapshot", "snapshot/aof", "snapshot/meter"},
		"cmd/redraft/top":      {"cmd/redraft/observe"},
		"cmd/redraft/transfer": {"cmd/redraft/internal/dial", "cmd/redraft/internal/rdbkeys", "fsm", "fsm/command", "fsm/glob", "server/resp",
			"server/resp/client", "snapshot/meter"},
		"cmd/redraft/metrics": {"cmd/redraft/internal/overview", "cluster", "fsm", "server"},
		"cmd/redraft/daemon":  nil,
		"cmd/redraft/backup": {"cmd/redraft/internal/flushes",
			"cluster", "cluster/archive", "cluster/fileutil", "cluster/periodic", "snapshot", "fsm", "fsm/*",
			"snapshot/meter", "cmd/redraft/internal/bucket", "cmd/redraft/internal/encryption", "cmd/redraft/internal/objects",
			"cmd/redraft/internal/uploader"},
		"cmd/redraft/internal/bucket": {"cluster/archive", "cmd/redraft/internal/encryption", "cmd/redraft/internal/objects"},
		"cmd/redraft/internal/uploader": {"cluster/archive", "cluster/entry", "cluster/fileutil", "cluster/periodic", "fsm/clustermap",
			"cmd/redraft/internal/bucket", "cmd/redraft/internal/encryption", "cmd/redraft/internal/objects", "cmd/redraft/internal/seeded"},
		"cmd/redraft/internal/seeded": nil,
		"cmd/bench":                   {"cmd/bench/load", "cmd/faults/node", "fsm/command", "fsm/slots"},
		"cmd/bench/load":              {"server/stats"},
		"cmd/faults":                  {"cmd/internal/linux", "cmd/faults/*"}, // it uses the program only from outside
		"cmd/faults/history":          nil,
		"cmd/faults/network":          {"cmd/internal/linux"},
		"cmd/internal/linux":          nil,
		"cmd/faults/node":             {"cmd/internal/linux", "cmd/internal/suspend", "fsm/redistest"},
		"cmd/internal/suspend":        nil,
	}
}

// scriptImports is allowedImports for the packages of scripts.
func scriptImports() map[string][]string {
	return map[string][]string{
		"fsm/lua":                    {"fsm/lua/*", "fsm/reply", "fsm/elementary", "fsm/internal/dialect"},
		"fsm/lua/clib":               nil,
		"fsm/scripts":                {"fsm/lua"},
		"fsm/lua/internal/chunk":     {"fsm/lua/internal/vm"},
		"fsm/lua/internal/vm":        nil,
		"fsm/lua/internal/variables": {"fsm/lua/internal/vm"},
	}
}

// serverImports is allowedImports for server and the packages below it.
func serverImports() map[string][]string {
	return map[string][]string{
		"server/identity/authority": nil,
		"server/identity":           {"fsm/command"},
		"server/internal/cgroup":    nil,
		"server/internal/seeded":    nil,
		"server/internal/adapter":   {"cluster", "cluster/link", "fsm", "server/controller", "server/internal/core", "server/topology"},
		"server/internal/procmem":   {"server/internal/cgroup"},
		"server/internal/dial":      nil,
		"server/internal/pump":      nil,
		"server/socket":             nil,
		"server/resp/client":        nil,
		"server/eventloop":          nil,
		"server/stats":              nil,
		"server/controller":         {"fsm", "fsm/clustermap", "fsm/slots", "server/mover", "server/placement"},
		"server/placement":          {"fsm/clustermap", "fsm/slots"},
		"server/topology":           {"fsm/clustermap", "fsm/slots"},
		"server/rediscluster":       {"fsm/reply", "server/topology"},
		"server/commandinfo":        {"fsm/command", "fsm/command/usage", "fsm/reply"},
		"server/sentinel":           {"fsm/command", "fsm/glob", "fsm/reply", "server/commandinfo", "server/resp", "server/topology"},
		"server/push":               {"server/resp"},
		"server/pubsub":             {"fsm", "fsm/glob", "server/config", "server/push", "server/resp"},
		"server/pubsub/peers":       {"fsm", "fsm/glob", "fsm/wire", "server/pubsub", "server/push"},
		"server/internal/remote":    {"fsm", "fsm/glob", "fsm/wire", "server/pubsub"},
		"server/internal/access":    {"cluster/fileutil", "fsm", "fsm/acl", "fsm/command", "fsm/wire"},
		"server/tracking":           {"fsm", "fsm/command", "fsm/logitem", "server/push", "server/resp"},
		"server/resp":               {"fsm/command", "fsm/reply", "server/socket", "server/internal/pump", "server/internal/bigbuf"},
		"server/consistency":        nil,
		"server/config":             {"fsm", "fsm/acl", "fsm/command", "fsm/glob", "fsm/parameter", "server/consistency", "server/identity"},
		"server/deadline":           nil,
		"server/relay":              {"fsm/wire", "server/consistency", "server/resp"},
		"server/forward":            {"fsm/wire"},
		"server/listen":             {"server/config", "server/internal/bind"},
		"server/internal/bind":      nil,
		"server/maxmemory":          {"fsm", "fsm/clustermap", "fsm/eviction"},
		"server/replicas":           {"snapshot/meter"},
		"server/mover":              {"server/internal/seeded", "fsm", "fsm/clustermap", "fsm/command", "fsm/ownership", "fsm/slots", "snapshot/meter"},
		"server/migrator":           {"fsm", "fsm/keyspace", "fsm/reply", "snapshot", "snapshot/meter", "server/internal/dial"},
		"server/running":            {"server/stats"},
		"server":                    {"cluster/fileutil", "fsm", "fsm/acl", "fsm/clustermap", "fsm/command", "fsm/parameter", "fsm/reply", "fsm/slots", "server/*", "snapshot/meter"},
	}
}

// serverLayerImports is allowedImports for the layers of package server, the lowest first.
func serverLayerImports() map[string][]string {
	return map[string][]string{
		"server/internal/errs":     {"fsm", "fsm/acl", "fsm/command", "server/commandinfo", "server/forward", "server/running"},
		"server/internal/bigbuf":   nil,
		"server/internal/cursors":  {"server/internal/errs", "server/internal/output", "server/resp"},
		"server/internal/output":   {"fsm", "server/resp", "server/internal/bigbuf"},
		"server/internal/stripe":   nil,
		"server/internal/commands": {"fsm", "fsm/command", "server/internal/stripe", "server/stats"},
		"server/internal/hotspots": {"fsm/command", "fsm/slots"},
		"server/internal/certs":    {"server/config"},
		"server/internal/tap":      {"fsm/wire"},
		"server/internal/core": {"server/internal/tap", "fsm/wire", "server/internal/access", "server/internal/certs", "server/internal/procmem", "cluster/event",
			"cluster/panics", "cluster/waitlock", "fsm", "fsm/acl", "fsm/clustermap", "fsm/command",
			"fsm/logitem", "server/config", "server/consistency", "server/controller", "server/internal/commands", "server/internal/errs",
			"server/pubsub", "server/pubsub/peers", "server/resp", "server/running", "server/stats", "server/topology",
			"server/tracking", "server/internal/hotspots", "server/internal/stripe"},
		"server/internal/coordinator": {"fsm", "fsm/clustermap", "fsm/command", "fsm/wire", "server/internal/errs", "server/internal/output", "server/resp"},
		"server/internal/receipts":    {},
		"server/internal/causal":      {"fsm/wire"},
		"server/internal/presence":    {"fsm", "fsm/logitem", "fsm/reply", "server/internal/seeded"},
		"server/internal/groups": {"fsm/slots", "server/internal/access", "server/internal/causal", "server/internal/remote", "server/internal/presence", "server/internal/coordinator", "fsm/wire", "server/internal/seeded", "fsm/eviction", "cluster/panics", "fsm", "fsm/acl", "fsm/clustermap", "fsm/command", "fsm/logitem",
			"server/controller", "server/forward", "server/internal/commands", "server/internal/core", "server/internal/errs",
			"server/internal/output", "server/maxmemory", "server/pubsub", "server/push", "server/relay", "server/resp", "server/running",
			"server/pubsub/peers", "server/tracking"},
		"server/internal/leaders": {"cluster/panics", "fsm/clustermap", "fsm/command", "fsm/slots", "server/internal/core",
			"server/internal/groups", "server/topology"},
		"server/internal/router": {"server/internal/receipts", "server/internal/seeded", "fsm/reply", "fsm/value/number", "fsm/wire", "server/internal/coordinator",
			"server/internal/cursors", "cluster/panics", "fsm", "fsm/acl", "fsm/clustermap", "fsm/command", "fsm/logitem",
			"fsm/ownership", "fsm/slots", "fsm/watch", "server/consistency", "server/controller", "server/deadline", "server/forward",
			"server/internal/commands", "server/internal/core", "server/internal/errs", "server/internal/groups",
			"server/internal/leaders", "server/internal/output", "server/push", "server/relay", "server/resp", "server/stats",
			"server/tracking", "server/internal/bigbuf"},
		"server/internal/relayhost": {"cluster/panics", "fsm", "fsm/acl", "fsm/command", "server/commandinfo", "server/config",
			"server/internal/commands", "server/internal/core", "server/internal/errs", "server/internal/groups",
			"server/internal/leaders", "server/internal/output", "server/internal/router", "server/push", "server/relay", "server/resp",
			"server/tracking", "server/internal/bigbuf"},
		"server/internal/replicafeed": {"fsm", "fsm/clustermap", "server/config", "server/internal/core", "server/internal/groups",
			"server/replicas"},
		"server/internal/health": {"server/internal/certs", "server/internal/seeded",
			"cluster/panics", "cluster/waitlock", "fsm/clustermap", "server/internal/core",
			"server/internal/groups", "server/internal/leaders"},
		"server/internal/survey": {"fsm", "fsm/clustermap", "fsm/eviction", "server/internal/core", "server/internal/groups",
			"server/internal/health", "server/internal/leaders", "server/placement", "server/resp"},
		"server/internal/credentials": nil,
		"server/internal/slotjobs":    {"fsm/clustermap", "fsm/reply", "fsm/slots"},
		"server/internal/history":     nil,
		"server/internal/hashtag":     {"fsm/command"},
		"server/internal/clientconn":  {"server/internal/pump", "server/resp", "server/socket"},
		"server/internal/session": {"server/internal/tap", "fsm/glob", "server/internal/access", "cluster/panics", "cluster/waitlock", "fsm", "fsm/acl", "fsm/clustermap", "fsm/command",
			"fsm/logitem", "fsm/reply", "fsm/wire", "server/commandinfo", "server/config", "server/consistency", "server/eventloop",
			"server/internal/bigbuf", "server/internal/clientconn", "server/internal/commands", "server/internal/core", "server/internal/errs",
			"server/internal/groups", "server/internal/leaders", "server/internal/output", "server/internal/router", "server/pubsub",
			"server/internal/credentials", "server/internal/hotspots",
			"server/push", "server/rediscluster", "server/replicas", "server/resp", "server/stats", "server/topology", "server/tracking"},
		"server/internal/changes/store":  {"cluster/diskspace", "cluster/fileutil", "fsm/changefeed"},
		"server/internal/changes/reader": {"fsm/acl", "fsm/changefeed", "fsm/glob", "fsm/keyspace", "fsm/slots", "fsm/wire", "server/internal/bigbuf"},
		"server/internal/changes": {"cluster/fileutil", "fsm", "fsm/acl", "fsm/changefeed", "fsm/command", "fsm/reply", "fsm/wire", "server/consistency",
			"server/internal/bigbuf",
			"server/internal/changes/reader", "server/internal/changes/store", "server/internal/core", "server/internal/errs", "server/internal/procmem",
			"server/internal/groups", "server/internal/output", "server/internal/router", "server/internal/session", "server/resp"},
		"server/internal/info": {"cluster/panics", "server/internal/changes",
			"fsm", "fsm/clustermap", "fsm/command", "fsm/reply", "server/commandinfo",
			"server/internal/commands", "server/internal/core", "server/internal/errs", "server/internal/groups", "server/internal/history",
			"server/internal/leaders", "server/internal/relayhost", "server/internal/router", "server/internal/session", "server/migrator",
			"server/mover", "server/pubsub", "server/replicas", "server/resp", "server/stats", "server/topology", "server/tracking",
			"snapshot/meter", "fsm/eviction", "server/internal/survey"},
		"server/internal/admin": {"fsm/wire", "server/internal/hotspots",
			"cluster/panics", "cluster/waitlock", "fsm", "fsm/acl", "fsm/clustermap", "fsm/command", "fsm/glob",
			"fsm/logitem", "fsm/ownership", "fsm/parameter", "fsm/reply", "fsm/slots", "fsm/watch", "server/commandinfo", "server/config",
			"server/consistency", "server/controller", "server/deadline", "server/forward", "server/internal/core", "server/stats",
			"server/internal/dial", "server/internal/errs", "server/internal/groups", "server/internal/health", "server/internal/leaders",
			"server/internal/output", "server/internal/router", "server/internal/session", "server/migrator", "server/mover",
			"server/internal/credentials", "server/internal/hashtag", "server/internal/slotjobs",
			"server/placement", "server/rediscluster", "server/replicas", "server/resp", "server/topology"},
	}
}

// nodeImports is allowedImports for the packages that put a whole node together. Of those below server, only they know package cluster.
func nodeImports() map[string][]string {
	const setup = "server/node/internal/setup"
	return map[string][]string{
		"server/node": {"cluster/fileutil", "cluster", "cluster/event", "cluster/link", "cmd/redraft/backup", "cmd/redraft/console", "fsm", "fsm/acl", "server",
			"fsm/slots", "fsm/command", "server/*", "server/internal/core", "server/internal/credentials", "snapshot"},
		setup: {"cluster/fileutil", "cluster/datadir", "fsm/command", "server/config", "server/internal/bind", "server/internal/certs",
			"cmd/redraft/backup"},
		"server/node/internal/firstdata": {setup, "cluster", "cmd/redraft/backup", "cmd/redraft/datafile", "fsm", "server", "server/config",
			"snapshot/meter"},
		"cmd/redraft/observe":                 {"cmd/redraft/internal/overview", "server/resp/client"},
		"cmd/redraft/console":                 {"cmd/redraft/observe", "cmd/redraft/console/*", "fsm/command"},
		"cmd/redraft/console/internal/edit":   {"cmd/redraft/observe"},
		"cmd/redraft/console/internal/prompt": {"cmd/redraft/observe", "fsm/command"},
		"server/node/internal/httpport": {setup, "cmd/redraft/console", "cmd/redraft/metrics", "server", "server/config", "server/listen",
			"server/resp"},
		"server/node/internal/joining": {"server/node/internal/*", "cluster", "cluster/join", "cluster/link", "server/config",
			"server/resp/client"},
		"server/node/nodetest": {"fsm/redistest", "server/config", "server/node"},
		"cmd/redraft/internal/changes": {"cluster/fileutil", "fsm/command", "cmd/redraft/internal/cli", "cmd/redraft/internal/overview",
			"cmd/redraft/internal/remote", "server/resp/client"},
		"cmd/redraft/internal/flushes": {"fsm/slots"},
		"cmd/redraft/internal/rollout": {"cmd/redraft/internal/cli"},
		"cmd/redraft/internal/migrate": {"cmd/redraft/internal/cli", "cmd/redraft/internal/dial", "cmd/redraft/internal/overview",
			"cmd/redraft/internal/rdbkeys", "cmd/redraft/transfer", "fsm/command", "fsm/parameter", "server/config", "server/migrator",
			"server/resp", "server/resp/client", "snapshot/meter"},
		"cmd/redraft/internal/member": {"cmd/redraft/internal/cli", "cmd/redraft/internal/overview", "cmd/redraft/internal/remote",
			"fsm/command", "fsm/slots", "server/placement", "server/resp/client"},

		"cmd/redraft/internal/cli": nil,
		"cmd/redraft/internal/remote": {"cmd/redraft/internal/cli", "cmd/redraft/internal/dial", "cmd/redraft/transfer", "server/identity",
			"server/resp/client"},

		"cmd/redraft/internal/overview": {"cmd/redraft/internal/flushes", "fsm/slots", "server/placement", "server/resp/client", "snapshot/meter"},
		"cmd/redraft/internal/status":   {"cmd/redraft/internal/overview", "server/resp/client", "snapshot/meter"},

		"cmd/redraft/internal/rdbkeys": {"fsm", "fsm/command", "fsm/keyspace", "fsm/lua", "fsm/ownership", "fsm/slots", "snapshot"},
		"cmd/redraft/internal/cmdline": {"cluster/fileutil", "cmd/redraft/internal/cli", "cmd/redraft/daemon", "fsm/parameter", "server/config", "server/node",
			"server/resp"},
	}
}

// clusterImports is allowedImports for cluster and the packages below it.
func clusterImports() map[string][]string {
	return map[string][]string{
		"cluster":                  {"cluster/*", "snapshot/meter"},
		"cluster/internal/clocks":  nil,
		"cluster/internal/branch":  {"cluster/entry", "cluster/fileutil"},
		"cluster/internal/fence":   nil,
		"cluster/liblog":           nil,
		"cluster/event":            nil,
		"cluster/entry":            nil,
		"cluster/lease":            nil,
		"cluster/diskspace":        {"cluster/fileutil"},
		"cluster/datadir":          {"cluster/fileutil", "cluster/founding", "cluster/storage"},
		"cluster/internal/recall":  {"cluster/datadir", "cluster/link"},
		"cluster/internal/undo":    {"cluster/event", "cluster/fileutil", "cluster/storage/snapshots"},
		"cluster/founding":         nil,
		"cluster/replacement":      nil,
		"cluster/rollback":         nil,
		"cluster/join":             {"cluster/datadir", "cluster/event", "cluster/link", "cluster/proposal", "cluster/storage", "cluster/storage/snapshots"},
		"cluster/committed":        {"cluster/entry", "cluster/storage", "cluster/storage/snapshots"},
		"cluster/proposal":         {"cluster/entry", "cluster/internal/clocks"},
		"cluster/archive":          {"cluster/fileutil", "cluster/periodic"},
		"cluster/internal/simtest": {"cluster/storage/storagetest", "cluster/memnet"},
		"cluster/panics":           nil,
		"cluster/internal/seeded":  nil,
		"cluster/internal/guarded": nil,
		"cluster/memnet":           nil,
		"cluster/waitlock":         nil,
		"cluster/periodic":         nil,
		"cluster/link":             {"cluster/fileutil", "cluster/periodic"},
		"cluster/transport":        {"cluster/entry", "cluster/lease", "cluster/periodic"},
		"cluster/fileutil":         nil,
		"cluster/storage/damage":   nil,
		"cluster/storage/boltfile": {"cluster/fileutil", "cluster/storage/damage"},
		"cluster/storage/wal":      {"cluster/entry", "cluster/fileutil", "cluster/internal/stdlog", "cluster/storage/boltfile", "cluster/storage/damage"},
		"cluster/storage/snapshots": {"cluster/internal/seeded", "cluster/liblog", "cluster/fileutil", "cluster/storage/damage", "snapshot/crc",
			"snapshot/meter"},
		"cluster/storage":             {"cluster/entry", "cluster/liblog", "cluster/fileutil", "cluster/storage/*"},
		"cluster/storage/storagetest": {"cluster/fileutil", "cluster/diskspace", "cluster/entry"},

		"cluster/internal/stdlog":       {"cluster/internal/stdlog/saved"},
		"cluster/internal/stdlog/saved": nil,

		"cluster/internal/protocol": {"cluster/diskspace", "cluster/internal/fence", "cluster/join", "cluster/link", "cluster/transport"},
		"cluster/internal/tasks":    nil,
		"cluster/internal/raftstate": {"cluster/entry", "cluster/internal/clocks", "cluster/internal/protocol", "cluster/internal/seeded",
			"cluster/join", "cluster/proposal", "cluster/storage", "cluster/storage/snapshots"},
		"cluster/internal/roster": {"cluster/datadir", "cluster/diskspace", "cluster/event", "cluster/internal/fence",
			"cluster/internal/protocol", "cluster/internal/raftstate", "cluster/internal/tasks", "cluster/link", "cluster/rollback"},
		"cluster/internal/reporting": {"cluster/event", "cluster/internal/protocol", "cluster/internal/raftstate",
			"cluster/internal/roster", "cluster/internal/tasks", "cluster/link", "snapshot/meter"},
		"cluster/internal/quorum": {"cluster/event", "cluster/internal/protocol", "cluster/internal/tasks", "cluster/join",
			"cluster/link"},
		"cluster/internal/timekeeping": {"cluster/datadir", "cluster/event", "cluster/founding", "cluster/internal/clocks",
			"cluster/internal/protocol", "cluster/internal/raftstate", "cluster/internal/roster", "cluster/internal/seeded",
			"cluster/internal/tasks", "cluster/proposal"},
		"cluster/internal/skipping": {"cluster/datadir", "cluster/entry", "cluster/internal/protocol", "cluster/internal/raftstate",
			"cluster/internal/roster", "cluster/internal/tasks", "cluster/join", "cluster/link", "cluster/proposal"},
		"cluster/internal/compaction": {"cluster/diskspace", "cluster/internal/protocol", "cluster/internal/raftstate",
			"cluster/internal/roster", "cluster/internal/seeded", "cluster/internal/tasks", "cluster/internal/undo", "cluster/periodic",
			"cluster/storage", "cluster/storage/snapshots"},
		"cluster/internal/apply": {"cluster/entry", "cluster/internal/compaction", "cluster/internal/guarded",
			"cluster/internal/protocol", "cluster/internal/raftstate", "cluster/internal/reporting", "cluster/internal/roster",
			"cluster/internal/seeded", "cluster/internal/skipping", "cluster/internal/tasks", "cluster/proposal",
			"cluster/storage/snapshots"},
		"cluster/internal/reads": {"cluster/committed", "cluster/internal/protocol", "cluster/internal/raftstate",
			"cluster/internal/roster", "cluster/internal/seeded", "cluster/internal/tasks", "cluster/lease", "cluster/link",
			"cluster/proposal", "cluster/transport"},
		"cluster/internal/forwarding": {"cluster/internal/protocol", "cluster/internal/raftstate", "cluster/internal/tasks",
			"cluster/link", "cluster/proposal", "cluster/transport"},
		"cluster/internal/reconfig": {"cluster/internal/fence", "cluster/internal/protocol", "cluster/internal/quorum",
			"cluster/internal/raftstate", "cluster/internal/roster", "cluster/internal/tasks", "cluster/lease", "cluster/proposal",
			"cluster/transport"},
		"cluster/internal/claims": {"cluster/datadir", "cluster/event", "cluster/internal/fence", "cluster/internal/protocol",
			"cluster/internal/raftstate", "cluster/internal/roster", "cluster/internal/seeded", "cluster/internal/tasks", "cluster/join",
			"cluster/link", "cluster/periodic", "cluster/proposal"},
		"cluster/internal/enrollment": {"cluster/datadir", "cluster/event", "cluster/internal/claims", "cluster/internal/fence",
			"cluster/internal/protocol", "cluster/internal/raftstate", "cluster/internal/reconfig", "cluster/internal/roster",
			"cluster/internal/seeded", "cluster/internal/tasks", "cluster/join", "cluster/lease", "cluster/link", "cluster/periodic",
			"cluster/proposal", "cluster/replacement"},
	}
}

// testImports is allowedImports for the packages that test the whole program.
func testImports() map[string][]string {
	all := map[string][]string{
		"cmd/faults/internal/mirror":  {"cmd/faults/node"},
		"cmd/faults/internal/testbed": {"cmd/faults/network", "cmd/faults/node"},
		"cmd/faults/internal/inject":  {"cmd/faults/internal/testbed", "cmd/faults/network", "cmd/faults/node"},
		"cmd/faults/internal/workload": {"cmd/faults/history", "cmd/faults/internal/mirror", "cmd/faults/internal/retry",
			"cmd/faults/internal/serial", "cmd/faults/internal/testbed", "cmd/faults/node"},
		"cmd/faults/internal/serial": {"cmd/faults/history"},
		"cmd/faults/internal/scenario": {"cmd/faults/history", "cmd/faults/internal/inject", "cmd/faults/internal/testbed",
			"cmd/faults/internal/workload"},
		"cmd/faults/internal/simdisk": {"cluster/fileutil"},
		"cmd/faults/internal/simulator": {"cluster/archive", "cluster/datadir", "cluster/memnet", "cmd/faults/*", "fsm", "server/config",
			"cmd/redraft/backup", "server/node", "snapshot"},
		"cmd/faults/internal/retry":   {"cmd/faults/node"},
		"cmd/internal/gotest":         nil,
		"cmd/redraft/internal/policy": nil,
		"cmd/internal/fsmdigest": {"fsm", "fsm/acl", "fsm/changefeed", "fsm/clustermap", "fsm/command", "fsm/command/usage", "fsm/logitem",
			"fsm/ownership", "fsm/reply", "fsm/slots", "fsm/watch", "cmd/internal/fsmdigest/recording"}, // so that it compiles against earlier commits
		"cmd/internal/fsmdigest/recording": {"fsm", "fsm/command", "fsm/reply"},
		"cmd/redraft/internal/e2e/harness": {"cluster/storage/storagetest", "cluster/memnet", "cmd/internal/suspend", "cmd/redraft/internal/cmdline",
			"cmd/redraft/internal/cli", "cmd/redraft/internal/subcommands",
			"cmd/redraft/internal/encryption/encryptiontest", "cmd/redraft/internal/objects", "cmd/redraft/internal/objects/objectstest",
			"fsm", "fsm/*", "fsm/redistest", "server/identity", "server/identity/authority", "server/node", "server/resp/client", "snapshot"},
	}
	const topics = "clients cluster disaster feed interop limits membership monitoring operations program routing spread undo upgrade " +
		"versions zones crossgroup timing"
	for topic := range strings.FieldsSeq(topics) {
		all["cmd/redraft/internal/e2e/"+topic] = nil // these have only tests
	}
	return all
}

// libraryUsers returns, for each library, the packages that may import it.
func libraryUsers() map[string][]string {
	return map[string][]string{
		"github.com/tidwall/redcon":           {"server/resp"},
		"github.com/hashicorp/go-hclog":       {"cluster", "cluster/*"},
		"github.com/hashicorp/raft":           {"cluster", "cluster/*"},
		"github.com/hashicorp/raft-wal":       {"cluster", "cluster/*"},
		"github.com/hashicorp/raft-boltdb/v2": {"cluster", "cluster/*"},
		"github.com/coreos/pkg":               {"cluster/internal/stdlog"},
		"go.etcd.io/bbolt":                    {"cluster", "cluster/*"},
		"github.com/prometheus/client_golang": {"cmd/redraft/metrics"},
		"charm.land/bubbletea/v2":             {"cmd/redraft/top"},
		"github.com/charmbracelet/x/ansi":     {"cmd/redraft/top"},
		"github.com/spf13/pflag":              {"cmd/redraft", "cmd/redraft/internal/*"},
		"al.essio.dev/pkg/shellescape":        {"cmd/redraft"},
		"github.com/RoaringBitmap/roaring/v2": {"fsm/internal/types/search/*"},
		"github.com/blevesearch/snowballstem": {"fsm/internal/types/search/*"},
		"github.com/go-ego/gse":               {"fsm/internal/types/search/text/chinese"},
		"github.com/pierrec/lz4/v4":           {"snapshot"},
		"github.com/tidwall/btree":            {"fsm/internal/ordered"},
		"github.com/redis/go-redis/v9":        {"cmd/redraft/transfer"},
		"github.com/redis/rueidis":            nil, // only for tests
		"github.com/yuin/gopher-lua":          {"fsm/lua", "fsm/lua/internal/*"},
		"github.com/anishathalye/porcupine":   {"cmd/faults/history"},
		"filippo.io/age":                      {"cmd/redraft/internal/encryption", "cmd/redraft/internal/encryption/encryptiontest"},
		"github.com/minio/minio-go/v7":        {"cmd/redraft/internal/objects", "cmd/redraft/internal/objects/objectstest"},
		"golang.org/x/crypto":                 {"cmd/redraft/internal/objects"},
		"golang.org/x/net":                    {"cmd/redraft/internal/objects"},
		"github.com/johannesboyne/gofakes3":   {"cmd/redraft/internal/objects/objectstest", "cmd/faults/internal/simulator"},
	}
}

// TestImports: a package may import only what allowedImports and libraryUsers permit.
func TestImports(t *testing.T) {
	allowed := allowedImports()
	forTests := []string{"fsm/internal/machinetest", "fsm/internal/testsize", "cluster/internal/simtest", "cluster/storage/storagetest",
		"fsm/internal/componenttest", "fsm/internal/componenttest/counters", "fsm/transcript", "fsm/redistest", "server/identity/authority",
		"cmd/redraft/internal/objects/objectstest", "cmd/redraft/internal/encryption/encryptiontest"}
	for _, p := range listPackages(t) {
		may, known := allowed[p.name()]
		if !known {
			may, known = importsOfComponent(p.name())
		}
		if !known {
			t.Errorf("package %s is missing in allowedImports; add it there and to docs/internals/architecture.md", p.name())
		}
		may = append(may, "snapshot/bigcopy") // it stands for append and copy, and imports nothing
		if strings.HasPrefix(p.name(), "fsm/") {
			may = append(may, "fsm/internal/ordered") // it stands for a library
		}
		if !strings.HasPrefix(p.name(), "fsm") && !strings.HasPrefix(p.name(), "snapshot") {
			may = append(may, "cluster/panics", "cluster/waitlock") // for all goroutines of a node
		}
		for _, path := range p.Imports {
			if to, own := strings.CutPrefix(path, module); own {
				if !matches(may, to) || slices.Contains(forTests, to) && !slices.Contains(may, to) { // a pattern is not enough
					t.Errorf("package %s must not import %s", p.name(), to)
				}
				continue
			}
			for prefix, only := range libraryUsers() {
				if (path == prefix || strings.HasPrefix(path, prefix+"/")) && !matches(only, p.name()) {
					t.Errorf("package %s imports %s, but only %s may do so", p.name(), path, strings.Join(only, ", "))
				}
			}
		}
	}
}

func matches(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		below, wild := strings.CutSuffix(pattern, "*")
		return pattern == name || wild && strings.HasPrefix(name, below)
	})
}

// goFile is a parsed source file.
type goFile struct {
	name   string // the path within the repository
	set    *token.FileSet
	syntax *ast.File
}

func (f *goFile) at(n ast.Node) string {
	return f.name + ":" + strconv.Itoa(f.set.Position(n.Pos()).Line)
}

func parsePackage(t *testing.T, p *goPackage) []*goFile {
	t.Helper()
	var files []*goFile
	for _, name := range p.GoFiles {
		files = append(files, parseFile(t, filepath.Join(p.Dir, name), filepath.Join(p.name(), name)))
	}
	return files
}

// parsedFiles maps the name of a file to its *goFile.
var parsedFiles sync.Map

// parseFile parses the file at path. name is its path in the repository. All tests share the result, and must not change it.
func parseFile(t *testing.T, path, name string) *goFile {
	t.Helper()
	if f, ok := parsedFiles.Load(name); ok {
		return f.(*goFile)
	}
	set := token.NewFileSet()
	syntax, err := parser.ParseFile(set, path, nil, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	f := &goFile{name, set, syntax}
	parsedFiles.Store(name, f)
	return f
}

// TestDocumented: every package and every exported name must have a comment.
func TestDocumented(t *testing.T) {
	for _, p := range listPackages(t) {
		files := parsePackage(t, p)
		about, promised := false, map[string]bool{"Error": true, "Unwrap": true}
		for _, f := range files {
			about = about || f.syntax.Doc != nil
			collectPromises(f.syntax, promised)
		}
		if !about {
			t.Errorf("package %s has no package comment", p.name())
		}
		if p.name() == "cmd/redraft" {
			continue // no other package can import it
		}
		for _, f := range files {
			f.undocumented(func(n ast.Node, name string) { t.Errorf("%s: %s has no comment", f.at(n), name) }, promised)
		}
	}
}

// collectPromises adds the methods of the package's interfaces to promised. A method of this name needs no comment of its own,
// because the interface documents it.
func collectPromises(f *ast.File, promised map[string]bool) {
	ast.Inspect(f, func(n ast.Node) bool {
		if i, ok := n.(*ast.InterfaceType); ok {
			for _, m := range i.Methods.List {
				for _, name := range m.Names {
					promised[name.Name] = true
				}
			}
		}
		return true
	})
}

func (f *goFile) undocumented(report func(n ast.Node, name string), promised map[string]bool) {
	for _, d := range f.syntax.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			if d.Name.IsExported() && d.Doc == nil && !(d.Recv != nil && (promised[d.Name.Name] || !exportedReceiver(d))) {
				report(d, d.Name.Name)
			}
		case *ast.GenDecl:
			for _, s := range d.Specs {
				switch s := s.(type) {
				case *ast.TypeSpec:
					if s.Name.IsExported() && s.Doc == nil && d.Doc == nil && s.Comment == nil {
						report(s, s.Name.Name)
					}
				case *ast.ValueSpec:
					if s.Names[0].IsExported() && s.Doc == nil && d.Doc == nil && s.Comment == nil {
						report(s, s.Names[0].Name)
					}
				}
			}
		}
	}
}

// exportedReceiver reports whether a method belongs to an exported type.
func exportedReceiver(d *ast.FuncDecl) bool {
	e := d.Recv.List[0].Type
	for {
		switch x := e.(type) {
		case *ast.StarExpr:
			e = x.X
		case *ast.IndexExpr:
			e = x.X
		case *ast.IndexListExpr:
			e = x.X
		case *ast.Ident:
			return x.IsExported()
		default:
			return false
		}
	}
}

// TestTopLevel: the top directory of the repository must have exactly the expected files and directories. What make creates there
// is in .gitignore.
func TestTopLevel(t *testing.T) {
	want := []string{"cmd", "fsm", "server", "snapshot", "cluster", "docs", "go.mod", "go.sum", "Makefile",
		"README.md", "CONTRIBUTING.md", "SECURITY.md", "LICENSE", "Dockerfile", "docker-compose.yml"}
	made := map[string]bool{}
	ignore, err := os.Open(filepath.Join(repository, ".gitignore"))
	if err != nil {
		t.Fatal(err)
	}
	defer ignore.Close()
	for in := bufio.NewScanner(ignore); in.Scan(); {
		made[strings.Trim(in.Text(), "/")] = true
	}
	entries, err := os.ReadDir(repository)
	if err != nil {
		t.Fatal(err)
	}
	var have []string
	for _, e := range entries {
		if name := e.Name(); !strings.HasPrefix(name, ".") && !made[name] {
			have = append(have, name)
			if !slices.Contains(want, name) {
				t.Errorf("%s does not belong at the top of the repository", name)
			}
		}
	}
	for _, name := range want {
		if !slices.Contains(have, name) {
			t.Errorf("%s is missing at the top of the repository", name)
		}
	}
}
