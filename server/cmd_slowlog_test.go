package server

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// TestSlowlogLikeRedis compares the entries of the slow log with those of redis-server: their commands and clients.
func TestSlowlogLikeRedis(t *testing.T) {
	t.Parallel()
	many := strings.TrimSpace(strings.Repeat("x ", 40))
	d := &dialogue{hidden: `\[\[?:\d+ :\d+ :\d+|127.0.0.1:\d+|id :\d+`, lines: []string{
		"a> CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 50", "a> SLOWLOG RESET", "a> CLIENT SETNAME me", "a> SET key value", "a> GET key", "a> SADD set " + many,
		"a> SET key " + strings.Repeat("y", 129), "a> SET key " + strings.Repeat("y", 128), "b> PING", "a> MULTI", "a> SET key 1", "a> PING", "a> EXEC", "a> NOSUCH", "a> GET", "a> INCRBYFLOAT key 1.5",
		"a> AUTH x", "a> AUTH x y", "a> HELLO 3 AUTH default x SETNAME you", "a> CONFIG SET masterauth x", "a> CONFIG SET masterauth ''", "a> CONFIG SET requirepass '' maxclients 1000",
		"a> BLPOP list 0.01 x", "a> RPUSH list 1", "a> BLPOP list 0", "a> LPUSH key x", "a> SLOWLOG GET -1", "a> SLOWLOG LEN", "a> SLOWLOG GET 2",
		"a> SLOWLOG GET", "a> SLOWLOG GET 0", "a> SLOWLOG GET -2", "a> SLOWLOG GET x", "a> SLOWLOG GET 1 2", "a> SLOWLOG x", "a> SLOWLOG LEN x", "a> CONFIG SET slowlog-max-len 3", "a> SLOWLOG LEN", "a> SLOWLOG GET 10",
		"a> CONFIG SET slowlog-log-slower-than -1", "a> SLOWLOG RESET", "a> PING", "a> SLOWLOG LEN", "a> SLOWLOG GET", "a> CONFIG SET slowlog-log-slower-than -2", "a> CONFIG SET slowlog-max-len -1",
		"a> CONFIG SET slowlog-log-slower-than 1000000", "a> PING", "a> SLOWLOG LEN",
	}}
	d.compare(t, start(t), redistest.StartTCP(t))
}

// TestLatencyLikeRedis compares the replies of LATENCY with those of redis-server. The latency events themselves differ.
func TestLatencyLikeRedis(t *testing.T) {
	t.Parallel()
	d := &dialogue{hidden: `(?m)(histogram_usec )\{[^}]*\}|\[:\d{9,} :\d+|:\d{9,} :\d+ :\d+|high \d+ ms, low \d+ ms|high \d+ ms|p50=\d+\.\d{3},p99=\d+\.\d{3},p99.9=\d+\.\d{3}|p0.5=\d+\.\d{3}|id :\d+|^:?\d$| +$`, lines: []string{
		"a> LATENCY LATEST", "a> LATENCY HISTORY command", "a> LATENCY RESET", "a> LATENCY GRAPH command", "a> LATENCY HISTORY", "a> LATENCY x", "a> LATENCY LATEST x", "a> LATENCY",
		"a> CONFIG SET latency-monitor-threshold 30", "a> DEBUG SLEEP 0.05",
		"a> CONFIG SET latency-monitor-threshold 0", // on a busy machine, any of the next commands may take 30 ms
		"a> LATENCY LATEST", "a> LATENCY HISTORY command", "a> LATENCY HISTORY COMMAND", "a> LATENCY GRAPH command",
		"a> LATENCY RESET nosuch", "a> LATENCY RESET COMMAND nosuch", "a> LATENCY LATEST", "a> HELLO 3", "a> CONFIG RESETSTAT", "a> SET key value", "a> SET key value", "a> GET key", "a> CLIENT ID",
		"a> LATENCY HISTOGRAM set", "a> LATENCY HISTOGRAM nosuch get SET", "a> LATENCY HISTOGRAM client", "a> LATENCY HISTOGRAM client|id", "a> LATENCY HISTOGRAM zadd",
		"a> CONFIG SET latency-tracking-info-percentiles '0.5'", "a> CONFIG RESETSTAT", "a> INFO latencystats", "a> CONFIG SET latency-tracking-info-percentiles '50.10000 x'", "a> CONFIG SET latency-tracking-info-percentiles '101'", "a> CONFIG SET latency-tracking-info-percentiles ''",
		"a> CONFIG GET latency-tracking-info-percentiles", "a> CONFIG SET latency-tracking no", "a> INFO latencystats", "a> CONFIG RESETSTAT", "a> LATENCY HISTOGRAM",
	}}
	d.compare(t, start(t, "enable-debug-command", "yes"), redistest.StartTCP(t, "--enable-debug-command", "yes"))
}

// TestSlowlogExcludesWaiting: the time of a command must include neither the time that it waits nor the time of other commands.
func TestSlowlogExcludesWaiting(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t, "slowlog-log-slower-than", "70000")
		c, other := n.dial(), n.dial()
		c.send("blpop list 0")
		redistest.Eventually(t, "the client to be blocked", func() bool { return other.info("clients")["blocked_clients"] == "1" })
		time.Sleep(100 * time.Millisecond)
		other.expect("rpush list x", ":1")
		c.read()
		c.send("client pause 100 write", "set key value")
		c.read()
		c.read()
		c.expect("slowlog len", ":0")
		n.delayLog(100 * time.Millisecond)
		c.expect("set key value", "+OK")
		c.expect("multi", "+OK")
		c.expect("set key value", "+QUEUED")
		c.expect("exec", "[+OK]")
		c.expect("slowlog len", ":0")
		if usec := regexp.MustCompile(`usec=(\d+)`).FindStringSubmatch(c.info("commandstats")["cmdstat_blpop"]); usec == nil || len(usec[1]) > 5 || len(usec[1]) == 5 && usec[1] > "70000" {
			t.Errorf("the execution time of BLPOP is %v µs, want less than 70000", usec)
		}
		c.expect("config set latency-monitor-threshold 20", "+OK")
		c.expect("set key value", "+OK")
		if got := c.do("latency latest"); !strings.HasPrefix(got, "[[log-commit ") {
			t.Errorf("LATENCY LATEST: %s", got)
		}
	})
}
