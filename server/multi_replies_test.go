package server

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
)

// TestInfoCountsKeysAtItsPlace: INFO in a transaction counts the keys of the earlier writes, and not those of the later ones.
func TestInfoCountsKeysAtItsPlace(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, _, n *node) {
		c := n.dial()
		for _, test := range []struct{ commands, want string }{
			{"info keyspace, set a 1", "keys=1,"},
			{"info, set a 1, set b 1", "keys=1,"},
			{"get a, info everything, flushall", "keys=1,"},
			{"info keysizes, set a 1", "strings_sizes:1=1\r"},
			{"set a 1, info keyspace, get a, publish c m", "keys=2,"},
			{"set a 1, info server, set b 1", "redis_version"},
			{"config resetstat, get a, info commandstats keyspace, set a 1", "cmdstat_get:calls=1,"},
			{"set a 1, info, set b 1", "-EXECABORT"},
		} {
			c.expect("flushall", "+OK")
			c.expect("set old 1", "+OK")
			if got := c.exec(strings.Split(test.commands, ", ")...); !strings.Contains(got, test.want) {
				t.Errorf("%s: the reply lacks %q: %.200q", test.commands, test.want, got)
			}
		}
	})
}

// TestDebugSeesNoLaterWrite: the subcommands of DEBUG that describe keys must not see the writes that follow them.
func TestDebugSeesNoLaterWrite(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		c := start(t, "enable-debug-command", "yes").dial()
		for _, line := range []string{"debug digest", "debug digest-value k", "debug object k"} {
			if got := c.exec(line, "set k v"); !strings.HasPrefix(got, "-EXECABORT") {
				t.Errorf("%s before a write: got %s", line, got)
			}
			if got := c.exec("set k v", line, "get k"); strings.HasPrefix(got, "-") {
				t.Errorf("%s after a write: got %s", line, got)
			}
		}
	})
}

// TestProtocolChangesAtItsPlace: the commands of a transaction reply in the protocol that applies at their place.
func TestProtocolChangesAtItsPlace(t *testing.T) {
	t.Parallel()
	onLeaderAndFollower(t, func(t testing.TB, leader, n *node) {
		leader.dial().expect("zadd z 1.5 m", ":1")
		leader.dial().expect("acl setuser u on >p ~* +@all", "+OK")
		const resp2, resp3, refused = " 1.5", " ,1.5", "-EXECABORT"
		for _, test := range []struct{ before, commands, want string }{
			{"hello 2", "hello 3, zscore z m", resp3},
			{"hello 2", "hello 3, set k v, zscore z m", resp3},
			{"hello 3", "hello 2, set k v, zscore z m", resp2},
			{"hello 2", "hello 3 auth u p, zscore z m", resp3},
			{"hello 2", "hello 3 auth u wrong, zscore z m", resp2},
			{"hello 2", "hello 4, zscore z m", resp2},
			{"hello 2", "ping, zscore z m, hello 3", resp2},
			{"hello 3", "get k, hello, hello 3, zscore z m", resp3},
			{"hello 2", "get k, hello 3, zscore z m", refused},
			{"hello 2", "subscribe c, publish c m, hello 3", refused},
		} {
			c := n.dial()
			c.do(test.before)
			if got := c.exec(strings.Split(test.commands, ", ")...); !strings.Contains(got, test.want) {
				t.Errorf("%s: got %s, want %q", test.commands, got, test.want)
			}
		}

		c := n.dial()
		c.expect("watch k", "+OK")
		leader.dial().expect("set k changed", "+OK")
		c.send("multi", "hello 3", "get k", "exec", "zscore z m")
		c.expectReplies("+OK", "+QUEUED", "+QUEUED")
		if line, _ := c.in.ReadString('\n'); line != "*-1\r\n" {
			t.Errorf("the transaction that has not run returns %q", line)
		}
		c.expectReplies("1.5")
	})
}

// TestNoMessageAfterLastUnsubscribe: in RESP2, a client without subscriptions would take a message for the reply to its next command.
func TestNoMessageAfterLastUnsubscribe(t *testing.T) {
	t.Parallel()
	for commands, want := range map[string]string{
		"subscribe c, publish c own, unsubscribe c":   "-EXECABORT",
		"psubscribe *, publish c own, punsubscribe":   "-EXECABORT",
		"subscribe c, set k v, unsubscribe c":         "[[subscribe c :1] +OK [unsubscribe c :0]]",
		"subscribe c, publish other m, unsubscribe c": "[[subscribe c :1] :0 [unsubscribe c :0]]",
	} {
		for _, sharded := range []bool{false, true} {
			t.Run(fmt.Sprint(commands, ", sharded=", sharded), func(t *testing.T) {
				simulate(t, func(t testing.TB) {
					groups, spread := startBeforeSpread(t)
					if sharded {
						spread()
					}
					groups.publishAround()
					c := groups.client
					if got := c.exec(strings.Split(commands, ", ")...); !strings.HasPrefix(got, want) {
						t.Errorf("\n got %s\nwant %s", got, want)
					}
					synctest.Wait()
					c.expect("echo next", "next")
				})
			})
		}
	}
}
