package server

import (
	"crypto/sha1"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/topology"
)

// A shardPair is a master and a replica of Redis Cluster, and two nodes of redraft that claim their addresses.
type shardPair struct {
	nodes  [2]*node
	addrs  [2]string // of Redis
	ours   [2]string // the names of the nodes
	theirs [2]string
}

func startShardPair(t *testing.T) *shardPair {
	p := &shardPair{ours: [2]string{topology.Node{ID: "n1"}.Name(), topology.Node{ID: "n2"}.Name()}}
	var servers [2]*client
	var bus [2]string
	for i := range servers {
		_, bus[i], _ = net.SplitHostPort(redistest.FreeAddr(t))
		p.addrs[i] = redistest.StartTCP(t, "--cluster-enabled", "yes", "--cluster-port", bus[i], "--repl-diskless-sync-delay", "0",
			"--cluster-announce-ip", "127.0.0.1", "--repl-ping-replica-period", "1")
		servers[i] = dialAddr(t, p.addrs[i])
		p.theirs[i] = servers[i].do("cluster myid")
	}
	_, port, _ := net.SplitHostPort(p.addrs[0])
	servers[0].expect("cluster addslotsrange 0 16383", "+OK")
	servers[1].expect("cluster meet 127.0.0.1 "+port+" "+bus[0], "+OK")
	redistest.Eventually(t, "the replica to know its master", func() bool { return servers[1].do("cluster replicate "+p.theirs[0]) == "+OK" })
	for _, c := range servers {
		redistest.Eventually(t, "the cluster to be up", func() bool { return strings.Contains(c.do("cluster info"), "cluster_state:ok") })
		redistest.Eventually(t, "the replica to be online", func() bool { return strings.Contains(c.do("cluster slots"), p.theirs[1]) })
	}
	p.nodes[0], p.nodes[1] = startShard(t, p.addrs)
	for _, n := range p.nodes {
		setCluster(n.srv, oneLink{n.cluster}) // as in Redis; a real node has several links to each other node
	}
	return p
}

// compare sends a command to both sides. The replies must be equal, apart from the names of the nodes and from what varying matches.
func (p *shardPair) compare(pair *rawPair, line string, varying *regexp.Regexp) {
	pair.t.Helper()
	script := fmt.Sprintf("%x", sha1.Sum([]byte("#!lua flags=no-cluster\nreturn 1")))
	var replies [2]string
	for i, c := range []*client{pair.us, pair.them} {
		names := [2][2]string{p.ours, p.theirs}[i]
		c.send(strings.NewReplacer("LEADER", names[0], "FOLLOWER", names[1], "SCRIPT", script).Replace(line))
		r, err := readRaw(c.in)
		if err != nil {
			pair.t.Fatalf("%s: %v", line, err)
		}
		replies[i] = strings.NewReplacer(names[0], "LEADER", names[1], "FOLLOWER").Replace(strings.Join(r, ""))
		if varying != nil {
			replies[i] = varying.ReplaceAllString(replies[i], "N")
		}
	}
	if replies[0] != replies[1] {
		pair.t.Errorf("%s:\n     redraft %q\nredis-server %q", line, replies[0], replies[1])
	}
}

// TestClusterModeReplies compares the bytes of replies with those of Redis Cluster, at the master and at its replica, in RESP2 and RESP3.
func TestClusterModeReplies(t *testing.T) {
	t.Parallel()
	p := startShardPair(t)
	script, err := os.ReadFile("testdata/clustermode.txt")
	if err != nil {
		t.Fatal(err)
	}
	for _, protocol := range []int{2, 3} {
		for i, role := range []string{"master", "replica"} {
			t.Run(fmt.Sprint(role, "/RESP", protocol), func(t *testing.T) {
				p.nodes[i].t = t
				pair := dialPair(t, p.nodes[i], p.addrs[i], protocol)
				p.compareDescriptions(pair)
				for line := range strings.Lines(string(script)) {
					line = strings.TrimSpace(strings.TrimPrefix(line, role+":"))
					if line != "" && line[0] != '#' && !strings.HasSuffix(strings.Fields(line)[0], ":") {
						p.compare(pair, line, nil)
					}
				}
			})
		}
	}
	p.nodes[1].t = t
	compareRouting(t, dialPair(t, p.nodes[1], p.addrs[1], 2), withSubcommands(commandTable(p.nodes[1].srv)))
}

// compareDescriptions compares the replies that describe the cluster or the connection.
func (p *shardPair) compareDescriptions(pair *rawPair) {
	p.compare(pair, "cluster slots", nil)
	p.compare(pair, "cluster shards", regexp.MustCompile(`offset\r\n:\d+`))
	p.compare(pair, "cluster replicas LEADER", regexp.MustCompile(`\$\d+|@\d+| \d+ \d+ \d+ `))
	p.compare(pair, "hello", regexp.MustCompile(`id\r\n:\d+`))
	p.compare(pair, "info cluster", nil)
	for line, wanted := range map[string]*regexp.Regexp{
		"cluster nodes": regexp.MustCompile(`^[$=]|txt:| 127\S+@| \S*(master -|slave)| connected.*\n`),
		"cluster info":  regexp.MustCompile(`^[$=]|txt:|cluster_(state|slots\w+|known_nodes|size):\w+\r\n|\w+(epoch|messages_sent|messages_received|exceeded):`),
		"cluster links": regexp.MustCompile(`[*%](6|12)\r\n\$9\r\ndirection\r\n\$2\r\nto\r\n\$4\r\nnode\r\n\$40`),
		"info server":   regexp.MustCompile(`redis_mode:\w+`),
	} {
		ours, theirs := pair.ask(words(line)...)
		a, b := wanted.FindAllString(strings.Join(ours, ""), -1), wanted.FindAllString(strings.Join(theirs, ""), -1)
		slices.Sort(a)
		if len(a) == 0 || !slices.Equal(a, slices.Sorted(slices.Values(b))) {
			pair.t.Errorf("%s:\n     redraft %q\nredis-server %q", line, ours, theirs)
		}
	}
	for _, line := range []string{"readonly", "readwrite"} {
		p.compare(pair, line, nil)
		p.compare(pair, "client info", regexp.MustCompile(`(?s)\d+\r\n.* flags=| db=.*`))
	}
}

// compareRouting sends random invocations of all commands with keys to the replicas. Both must answer with the same MOVED, or with CROSSSLOT.
func compareRouting(t *testing.T, pair *rawPair, all []*command.Spec) {
	redirects := func(r rawReply) bool {
		return strings.HasPrefix(r[0], "-MOVED ") || strings.HasPrefix(r[0], "-CROSSSLOT ")
	}
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd, counts := rand.New(rand.NewPCG(seed, 0)), map[string]int{}
	for _, spec := range all {
		if !spec.HasKeys() || spec.Is(command.Own) || spec.Since > "7.0.9" {
			continue
		}
		for range 20 {
			var line []string
			for _, arg := range spec.Random(rnd.IntN, func(a *usage.Argument) []byte {
				if a.Type == usage.Key {
					return fmt.Appendf(nil, "{%d}%d", rnd.IntN(2), rnd.IntN(9))
				}
				return []byte("1")
			}) {
				line = append(line, string(arg))
			}
			if slices.Contains(line, "STORE") && slices.Contains(line, "STOREDIST") {
				continue // Redis looks only at the last of these keys
			}
			if redistest.UnknownTo70(line) {
				continue
			}
			ours, theirs := pair.ask(line...)
			if !redirects(ours) && !redirects(theirs) {
				continue // the invocation has no keys
			}
			counts[strings.Fields(ours[0])[0]]++
			if !slices.Equal(ours, theirs) {
				t.Errorf("%q:\n     redraft %q\nredis-server %q", line, ours, theirs)
			}
		}
	}
	t.Logf("replies: %v", counts)
	if counts["-MOVED"] < 1000 || counts["-CROSSSLOT"] < 100 {
		t.Error("too few commands were redirected")
	}
}
