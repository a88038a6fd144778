package server

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
)

// TestCutOverAdoptsFormats: the source's first snapshot must have its own RDB version, unless someone may rely on the current version.
func TestCutOverAdoptsFormats(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, product, version, setting string
		hasReplica                      bool
		want                            string // rdb-version, repl-redis-version, and whether rdb-version counts as set
	}{
		{name: "Redis 8.6", product: "redis", version: "8.6.3", want: "13 8.6 true"},
		{name: "Valkey 9", product: "valkey", version: "9.1.2", want: "80 7.4 true"},
		{name: "Redis 6.2", product: "redis", version: "6.2.14", want: "9 6.2 true"},
		{name: "Redis 7.2", product: "redis", version: "7.2.5", want: "10 7.0 false"},
		{name: "chosen", product: "redis", version: "8.6.3", setting: "rdb-version 10", want: "10 7.0 true"},
		{name: "other replica", product: "redis", version: "8.6.3", hasReplica: true, want: "10 7.0 false"},
	} {
		t.Run(c.name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n, admin := startMaster(t)
				if c.setting != "" {
					admin.expect("config set "+c.setting, "+OK")
				}
				if c.hasReplica {
					n.dial().fullResync()
				}
				admin.expect("replicaof "+fakeAddress(t, func(conn net.Conn) { answerHello(conn, c.product, c.version) }), "+OK")
				n.finishLoad()
				source := n.dial()
				source.send(fmt.Sprintf("psync %s 101 failover", sourceID))
				if got := source.syncLine(); !strings.HasPrefix(got, "+FULLRESYNC") {
					t.Fatalf("PSYNC FAILOVER: %s", got)
				}
				m := n.cluster.m
				rdb, _ := m.Setting("rdb-version")
				stream, _ := m.Setting("repl-redis-version")
				if got := fmt.Sprint(rdb, " ", stream, " ", m.WasSet("rdb-version")); got != c.want {
					t.Errorf("got %s, want %s", got, c.want)
				}
			})
		})
	}
}

// answerHello acts as a source that tells its version, and never answers PSYNC.
func answerHello(conn net.Conn, product, version string) {
	for lines := bufio.NewScanner(conn); lines.Scan(); {
		switch lines.Text() {
		case "INFO", "REPLCONF":
			_, _ = io.WriteString(conn, "+OK\r\n")
		case "HELLO":
			_, _ = fmt.Fprintf(conn, "*4\r\n$6\r\nserver\r\n$%d\r\n%s\r\n$7\r\nversion\r\n$%d\r\n%s\r\n", len(product), product, len(version), version)
		}
	}
}
