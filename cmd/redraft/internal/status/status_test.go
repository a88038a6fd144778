package status

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
	"github.com/redraftdb/redraft/server/identity"
	"github.com/redraftdb/redraft/server/identity/authority"
	"github.com/redraftdb/redraft/server/resp/client"
)

// A look is a result of Options.Fetch.
type look struct {
	cluster overview.Cluster
	err     error
}

// fetching returns an Options.Fetch that returns the looks, and then repeats the last one.
func fetching(looks ...look) func(context.Context) (overview.Cluster, error) {
	return func(context.Context) (overview.Cluster, error) {
		next := looks[0]
		looks = looks[min(1, len(looks)-1):]
		return next.cluster, next.err
	}
}

func TestExitStatusAndWaiting(t *testing.T) {
	var (
		well     = look{cluster: overview.Cluster{Severity: overview.OK, Writable: true}}
		warning  = look{cluster: overview.Cluster{Severity: overview.Warning, Writable: true}}
		moving   = look{cluster: overview.Cluster{Severity: overview.OK, Writable: true, Pending: "moves"}}
		refusing = look{cluster: overview.Cluster{Severity: overview.Critical, Headline: "full"}}
		away     = look{err: io.EOF}
		denied   = look{err: client.Error("WRONGPASS no")}
	)
	broken := func(localPort int) look {
		return look{err: &net.OpError{Op: "read", Source: &net.TCPAddr{Port: localPort}, Addr: &net.TCPAddr{Port: 9}, Err: io.EOF}}
	}
	for i, test := range []struct {
		looks      []look
		wait, took time.Duration
		exit       int
		progress   string
	}{
		{looks: []look{well}},
		{looks: []look{moving}},
		{looks: []look{warning}, exit: 2},
		{looks: []look{refusing}, exit: 3},
		{looks: []look{away}},
		{looks: []look{{err: &tls.CertificateVerificationError{Err: io.EOF}}}, wait: time.Minute},
		{looks: []look{denied}, wait: time.Minute},
		{[]look{away, refusing, moving, moving, warning}, time.Minute, time.Second, 0, "waiting: EOF\nwaiting: full\nwaiting: moves\n"},
		{[]look{moving}, time.Second, time.Second, 4, "waiting: moves\ngave up after 1s: moves\n"},
		{[]look{away}, time.Second, time.Second, 0, "waiting: EOF\ngave up after 1s: EOF\n"},
		{[]look{broken(1), broken(2), well}, time.Minute, time.Second / 2, 0, "waiting: read :9: EOF\n"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var progress strings.Builder
			began := time.Now()
			exit, err := Run(t.Context(), Options{Fetch: fetching(test.looks...), Wait: test.wait, Out: io.Discard, Progress: &progress})
			last := test.looks[len(test.looks)-1]
			took := time.Since(began)
			if exit != test.exit || !errors.Is(err, last.err) || took != test.took || progress.String() != test.progress {
				t.Errorf("case %d: got %d, %v after %v, with %q", i, exit, err, took, progress.String())
			}
		})
	}
}

// TestRejectedCertificate: --wait stops at a certificate that fails the check against --cacert.
func TestRejectedCertificate(t *testing.T) {
	ca := authority.New(t)
	own, err := identity.Load(identity.Options{CAFile: ca.File})
	if err != nil {
		t.Fatal(err)
	}
	for issuer, until := range map[*authority.Authority]time.Time{authority.New(t): {}, ca: time.Now().Add(-time.Hour)} {
		pair, err := tls.LoadX509KeyPair(issuer.Issue(authority.Leaf{Name: "node", Until: until}))
		if err != nil {
			t.Fatal(err)
		}
		err = own.ClientConfig("").VerifyConnection(tls.ConnectionState{PeerCertificates: []*x509.Certificate{pair.Leaf}})
		if !isPermanent(err) {
			t.Errorf("it keeps waiting after %v", err)
		}
	}
}

func TestBusyNode(t *testing.T) {
	for asJSON, want := range map[bool]string{false: "a:1 answers BUSY", true: `"kind": "busy"`} {
		var out strings.Builder
		exit, err := Run(t.Context(), Options{Fetch: fetching(look{err: client.Error("BUSY now")}), Addr: "a:1", JSON: asJSON, Out: &out})
		if got := out.String(); exit != ExitCritical || err != nil || !strings.Contains(got, want) || strings.Contains(got, "null") {
			t.Errorf("got %d, %v, and %s", exit, err, got)
		}
	}
}

func example() overview.Cluster {
	return overview.Cluster{Headline: "Available", FeatureLevel: 9,
		Nodes: []overview.Node{
			{ID: "a", Addr: "a:1", Role: overview.Leader, Up: true, Health: "up", Detailed: true, Version: "1.0", ClockOffsetMillis: 1500,
				DiskFree: 5e9, Memory: 2e6, Clients: 3, CommandsPerSecond: 40},
			{ID: "b", Addr: "b:1", Role: overview.Voter, Health: "down", Lag: overview.Unknown}},
		Groups: []overview.Group{
			{Leader: "a", Health: "up", SlotCount: 384, Keys: 1, Bytes: 1000},
			{Number: 1, Health: "no leader", SlotCount: 16000, IncomingCount: 384, Keys: 2, Bytes: 2000, Members: []overview.Member{{ID: "b"}}}},
		Work:     []overview.Work{{Text: "Moving slots", Done: 128, Total: 512, Unit: "slots", Waiting: "it is full"}},
		Problems: []overview.Problem{{Severity: overview.Warning, Text: strings.Repeat("Start it. ", 10)}},
	}
}

func TestScreen(t *testing.T) {
	const want = `Available
Nodes up: 1 of 2   May fail: 0   Keys: 3   Feature level: 9

NODE  ROLE    STATE  LAG  CLOCK  DISK FREE  MEMORY  CLIENTS  OPS/S  VERSION
a:1   leader  up     0    +1.5s  5.0 GB     2.0 MB  3        40     1.0
b:1   voter   down   -    -      -          -       -        -      -

GROUP  STATE      SLOTS       KEYS  MEMORY  LEADER  OTHER MEMBERS
0      up         384         1     1.0 kB  a:1     all nodes
1      no leader  16000 +384  2     2.0 kB  -       b:1 (down)

Running
  Moving slots, 25% (128 of 512 slots); it is full

Needs attention
  warning: Start it. Start it. Start it. Start it. Start it. Start it. Start it. Start it. Start it.
    Start it.
`
	if got := screen(new(example())); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

// TestJSONNames: scripts depend on the names, so a name may be added, but not changed. The reference must explain each.
func TestJSONNames(t *testing.T) {
	const stable = `cluster_id headline severity writable settled pending may_fail mode epoch feature_level nodes id addr cluster_addr self
		role voter up ready draining lag health detailed version console_url uptime_seconds clock_offset_ms disk_free_bytes
		disk_reserved_bytes memory_bytes maxmemory_bytes clients commands_per_second groups number leader home members caught_up leaving
		slots slot_count incoming incoming_count keys bytes abandoned work kind node text done total unit waiting problems`
	var out strings.Builder
	if _, err := Run(t.Context(), Options{Fetch: fetching(look{cluster: example()}), JSON: true, Out: &out}); err != nil {
		t.Fatal(err)
	}
	for name := range strings.FieldsSeq(stable) {
		if !strings.Contains(out.String(), `"`+name+`":`) {
			t.Errorf("the JSON lacks %s", name)
		}
	}
	page, err := os.ReadFile("../../../../docs/reference/status.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(`"(\w+)":`).FindAllStringSubmatch(out.String(), -1) {
		if !strings.Contains(string(page), "`"+m[1]+"`") {
			t.Errorf("the reference lacks %s", m[1])
		}
	}
}

// TestUnknownFeatureLevel: a node that has had no leader since its start does not know the level.
func TestUnknownFeatureLevel(t *testing.T) {
	c := example()
	c.FeatureLevel = 0
	if got := screen(&c); !strings.Contains(got, "Feature level: -\n") {
		t.Errorf("got\n%s", got)
	}
}
