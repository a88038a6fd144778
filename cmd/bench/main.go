// Command bench compares redraft with redis-server, or one build of redraft with another.
//
//	bench [flags] throughput SYSTEM,SYSTEM[,…] [WORKLOAD…]
//	bench [flags] across SYSTEM[,…] [WORKLOAD…]
//	bench [flags] memory|node-memory|files|latency|sizes|ranking SYSTEM,SYSTEM[,…]
//	bench [flags] restart|failover|join|idle SYSTEM
//	bench [flags] json|json-memory|vectors|indexing|index-recovery SYSTEM
//	bench [flags] changes|changes-waiting|once|other-indexes SYSTEM WORKLOAD…
//	bench [flags] changes-delay|type-rates|type-growth SYSTEM
//
// The servers listen on loopback and store their data in a temporary directory. Because the load and the servers share the CPUs, only
// ratios within the same run are meaningful, and only if nothing else runs on the machine. docs/reference/performance.md has results.
//
// throughput can also measure servers that are already running on other hosts: see remote.go.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
)

const usage = `bench [flags] throughput SYSTEM,SYSTEM[,…] [WORKLOAD…]
bench [flags] across SYSTEM[,…] [WORKLOAD…]
bench [flags] memory|node-memory|files|latency|sizes|ranking SYSTEM,SYSTEM[,…]
bench [flags] restart|failover|join|idle SYSTEM
bench [flags] json|json-memory|vectors|indexing|index-recovery SYSTEM
bench [flags] changes|changes-waiting|once|other-indexes SYSTEM WORKLOAD…
bench [flags] changes-delay|type-rates|type-growth SYSTEM

flags:
`

// options are the flags.
type options struct {
	binary       string // the redraft binary, unless a system names another
	peers        string // servers to measure in addition to redis-server, separated by commas; see withPeers
	redisVersion string // redis-version of redraft; empty for the default
	dir          string // for the servers' data
	rounds       int
	touch        int           // MB; see touchMemory
	threads      int           // of the load generator
	password     string        // of the servers on other hosts
	length       time.Duration // the length of a run
	keys         int
	dim          int           // elements of a vector
	rtt          time.Duration // added to each round trip between two nodes
}

// withoutKeys returns the options for starting an empty system.
func (o *options) withoutKeys() *options {
	empty := *o
	empty.keys = 0
	return &empty
}

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	var o options
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.StringVar(&o.binary, "redraft", "bin/redraft", "the program to measure")
	flags.StringVar(&o.peers, "peers", "", "paths of other Redis or Valkey servers, separated by commas; throughput compares with the fastest")
	flags.StringVar(&o.redisVersion, "redis-version", "", "the parameter redis-version of redraft, if not the default")
	flags.IntVar(&o.rounds, "rounds", 3, "runs of each workload on each system, in turn; results are medians")
	flags.IntVar(&o.threads, "threads", 1, "threads that send the load of throughput")
	flags.IntVar(&o.touch, "touch", 0, "`MB` of memory that index-recovery uses and frees just before it starts a node")
	flags.DurationVar(&o.length, "for", 3*time.Second, "duration of a run")
	flags.IntVar(&o.keys, "keys", 0, "keys of 16 bytes with 64-byte values, or documents or items;\n"+
		"0: 100000 for throughput, changes, tokens, documents and items, "+
		"300000 for ranking and index-recovery, 10000000 for sizes, 1000000 otherwise")
	flags.IntVar(&o.dim, "dim", 768, "floats in a vector, for vectors and indexing")
	flags.DurationVar(&o.rtt, "rtt", 0, "time that a proxy adds to each round trip between two nodes; clients are not delayed")
	flags.Usage = func() {
		fmt.Fprint(os.Stderr, usage)
		flags.PrintDefaults()
		fmt.Fprintf(os.Stderr, "\nsystems, which can name a binary (redraft=/path/to/redraft):\n%s\n%s\nworkloads:\n%s",
			listSystems(), remoteHelp, listWorkloads())
	}
	err := flags.Parse(args)
	if errors.Is(err, flag.ErrHelp) {
		return nil
	}
	if err != nil {
		return err
	}
	if flags.NArg() < 2 {
		return errors.New("what to measure, and on which system? bench -help lists both")
	}
	if o.rounds < 1 || o.threads < 1 {
		return errors.New("-rounds and -threads must be at least 1")
	}
	names := strings.Split(flags.Arg(1), ",")
	if slices.ContainsFunc(names, isRemote) && (flags.Arg(0) != "throughput" || o.rtt > 0) {
		return errors.New("servers on other hosts can be measured only with throughput, and without -rtt")
	}
	o.password = os.Getenv(passwordVariable)
	dir, err := os.MkdirTemp("", "redraft-bench-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	o.dir = dir
	if o.rtt > 0 {
		// A goroutine in sleepUntil holds on to its P for a while. The other goroutines must not have to wait for it.
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 8)
	}
	if o.keys == 0 {
		o.keys = defaultKeys(flags.Arg(0))
	}
	return dispatch(&o, flags.Arg(0), names, flags.Args()[2:])
}

func defaultKeys(what string) int {
	switch what {
	case "throughput", "across", "json", "json-memory", "vectors", "indexing", "changes", "changes-delay", "changes-waiting", "once",
		"other-indexes", "type-rates", "type-growth":
		return 100_000
	case "ranking", "index-recovery":
		return 300_000
	case "sizes":
		return fullKeys
	}
	return 1_000_000
}

// dispatch runs the measurement that the command line names.
func dispatch(o *options, what string, systems, workloads []string) error {
	switch what {
	case "throughput":
		return throughput(o, systems, workloads)
	case "across":
		return across(o, systems, workloads)
	case "memory":
		return memory(o, systems)
	case "node-memory":
		return nodeMemory(o, systems)
	case "files":
		return files(o, systems)
	case "latency":
		return latency(o, systems)
	case "sizes":
		return sizes(o, systems)
	case "restart":
		return onOneSystem(o, systems[0], measureRestart)
	case "failover":
		return onOneSystem(o, systems[0], measureFailover)
	case "join":
		return onOneSystem(o, systems[0], measureJoin)
	case "idle":
		return onOneSystem(o, systems[0], measureIdle)
	case "json":
		return jsonPaths(o, systems[0])
	case "json-memory":
		return jsonMemory(o, systems[0])
	case "type-rates":
		return typeRates(o, systems[0])
	case "type-growth":
		return typeGrowth(o, systems[0])
	case "vectors":
		return vectors(o, systems[0])
	case "indexing":
		return indexing(o, systems[0])
	case "index-recovery":
		return indexRecovery(o, systems[0])
	case "ranking":
		return ranking(o, systems)
	case "changes":
		return changes(o, systems[0], workloads)
	case "changes-delay":
		return changesDelay(o, systems[0])
	case "changes-waiting":
		return waitingOnFeed(o, systems[0], workloads)
	case "other-indexes":
		return unrelatedIndexes(o, systems[0], workloads)
	case "once":
		return once(o, systems[0], workloads)
	}
	return fmt.Errorf("%q is nothing to measure; bench -help lists what is", what)
}
