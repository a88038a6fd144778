package migrate

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/cmd/redraft/internal/cli"
	"github.com/redraftdb/redraft/server/config"
)

// These tests cover the versions and addresses that the tests with real servers cannot have.

// newChecker returns a checker without connections, and its output.
func newChecker(s *survey, oldAddr string, members ...string) (*checker, *strings.Builder) {
	out := new(strings.Builder)
	m := &migration{dialog: newDialog(&cli.Env{Stdout: out}, nil, false), old: &conn{addr: oldAddr}, cluster: &cluster{id: "id", members: members}}
	return &checker{migration: m, survey: s}, out
}

func TestCheckVersions(t *testing.T) {
	for info, want := range map[string]string{
		"redis_version:6.0.20":                      "FAILED   Redis 6.0.20 has no FAILOVER",
		"redis_version:6.2.14":                      "ok",
		"redis_version:8.10.0":                      "warning  Redis 8.10.0 is newer",
		"redis_version:7.2.4\nvalkey_version:9.1.2": "ok",
		"redis_version:7.2.4\nvalkey_version:10.0":  "warning  Valkey 10.0 is newer",
		"redis_version:7.0.15\nloading:1":           "FAILED   the old server is still loading",
	} {
		old := parseInfo(info)
		c, out := newChecker(&survey{oldInfo: old, release: releaseOf(old), info: fields{"raft_feature_level": "12"}}, "")
		if err := c.checkKind(t.Context()); err != nil || !strings.HasPrefix(out.String(), "  "+want) {
			t.Errorf("%q: got %q and error %v, want %q", info, out, err, want)
		}
	}
}

func TestCheckAddresses(t *testing.T) {
	for _, c := range []struct{ old, members, user, want string }{
		{"redis:6379", "pod-0.nodes:6379 pod-1.nodes:6379", "#a", ""},
		{"127.0.0.1:6379", "127.0.0.1:7001 127.0.0.2:7001", "nopass", ""},
		{"localhost:6379", "192.0.2.1:7001 192.0.2.1:7002", "#a", ""},
		{"localhost:6379", "192.0.2.1:6379 192.0.2.2:6379", "#a", "leads each node to its own machine"},
		{"192.0.2.9:6379", "[::1]:7001", "#a", "announce loopback addresses"},
		{"192.0.2.9:6379", "192.0.2.1:6379", "nopass", "protected mode"},
	} {
		s := &survey{config: fields{"protected-mode": "yes"}, users: []user{parseUser("user default on " + c.user)}}
		checker, out := newChecker(s, c.old, strings.Fields(c.members)...)
		err := checker.checkAddresses(t.Context())
		if err != nil || !strings.Contains(out.String(), c.want) || (checker.failures > 0) != (c.want != "") {
			t.Errorf("%+v: got %q and error %v", c, out, err)
		}
	}
}

func TestDifferingSettings(t *testing.T) {
	for _, name := range comparedParameters() {
		if _, known := config.New().Lookup(name); !known {
			t.Fatalf("%s is not a parameter", name)
		}
	}
	s := &survey{release: release{"redis", "6.2.14"}, nodeMemory: 1000,
		oldConfig: fields{"hash-max-ziplist-entries": "64", "maxmemory": "950", "maxmemory-policy": "unheard-of", "databases": "4",
			"notify-keyspace-events": "EKA", "requirepass": "secret", "bf-error-rate": "0.5"}, // a cluster of an earlier version lacks the last one
		config: fields{"redis-version": "8.6", "hash-max-listpack-entries": "512", "maxmemory": "0", "databases": "16",
			"notify-keyspace-events": "AKE", "maxmemory-policy": "noeviction"}}
	var got []string
	for _, d := range differingSettings(s) {
		got = append(got, d.name+map[bool]string{true: "=" + d.old, false: " stays"}[d.obstacle == ""])
	}
	const want = "redis-version=7.0, maxmemory stays, maxmemory-policy stays, databases stays, hash-max-listpack-entries=64"
	if strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
