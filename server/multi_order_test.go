package server

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/server/pubsub"
)

// TestOrderInTransaction: a command of the session has the effect that it has at its place, or else nothing runs.
func TestOrderInTransaction(t *testing.T) {
	t.Parallel()
	const refused = "-EXECABORT"
	const script = `eval "return redis.call('set','k','v')" 0`
	const denied = "-NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. " +
		"This command is no longer allowed for the following reason: no permission to execute the command or subcommand"
	for _, test := range []struct{ commands, want string }{
		{"config set notify-keyspace-events KEA, set k v", refused},
		{"config set hash-max-ziplist-entries 0, hset k f v", refused},
		{"config set lua-max-steps 100000, " + script, refused},
		{"config set hash-max-listpack-entries 0, set k v", "[+OK +OK]"},
		{"config set hash-max-listpack-entries 512, hset k f v", "[+OK :1]"},
		{"hset k f v, config set hash-max-listpack-entries 0", "[:1 +OK]"},
		{"incr k, config set maxmemory 1gb, incr k", "[:1 +OK :2]"},
		{"config set maxmemory-clients 1gb, lpush k v", "[+OK :1]"},

		{"incr k, acl setuser me -incr, incr k, get k", "[:1 +OK " + denied + " 1]"},
		{"incr k, acl deluser me, incr k", "[:1 :1 -NOAUTH Authentication required.]"},
		{"auth reader r, set k v, get k", "[+OK " + denied + " (nil)]"},
		{"acl setuser me -set, " + script, refused},
		{"acl setuser me >other, " + script, "[+OK +OK]"},
		{"acl setuser reader resetkeys, set k secret", refused},
		{"acl setuser reader -@all, set k secret", refused},
		{"acl setuser reader resetkeys, get k", "[+OK (nil)]"},
		{"acl setuser reader +strlen, set k v", "[+OK +OK]"},
		{"acl setuser new on, set k v", "[+OK +OK]"},

		{"publish c 1, subscribe c, publish c 2", refused},
		{"publish c 1, psubscribe c*, " + script, refused},
		{"subscribe c, unsubscribe, publish c 1", refused},
		{"set k 1, psubscribe __key*, set k 2", refused},
		{"publish c 1, subscribe c, set k v", "[:0 >[subscribe c :1] +OK]"},
		{"publish other 1, subscribe c, publish c 2", "[:0 >[subscribe c :1] :1]"},
		{"subscribe c, unsubscribe c, publish other 1", "[>[subscribe c :1] >[unsubscribe c :0] :0]"},
	} {
		t.Run(test.commands, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				n := start(t)
				admin, c := n.dial(), n.dial()
				admin.expect("acl setuser me on >m ~* &* +@all", "+OK")
				admin.expect("acl setuser reader on >r ~* +get", "+OK")
				admin.expect("config set notify-keyspace-events E$", "+OK")
				c.do("hello 3 auth me m")
				state := func() string { return admin.do("exists k") + admin.do("acl list") + admin.do("config get *") }
				before := state()
				got := c.exec(strings.Split(test.commands, ", ")...)
				if !strings.HasPrefix(got, test.want) {
					t.Errorf("\n got %s\nwant %s", got, test.want)
				}
				if test.want == refused && state() != before {
					t.Error("the transaction has changed something")
				}
			})
		})
	}
}

// TestSubscriptionBeginsWithTransaction: the client gets the messages from after its transaction, and none from before it.
func TestSubscriptionBeginsWithTransaction(t *testing.T) {
	t.Parallel()
	for _, commands := range []string{"subscribe c, set k v", "set k v, subscribe c", "subscribe c, get k", "get k, subscribe c"} {
		simulate(t, func(t testing.TB) {
			n := start(t)
			c := n.dial()
			publish := func(message string) {
				n.cluster.applyItems(logitem.Append(nil, 0, [][]byte{[]byte("publish"), []byte("c"), []byte(message)}))
			}
			publishEarly := func() error {
				publish("early")
				return nil
			}
			n.cluster.onPropose(func(context.Context, int, [][]byte) error { return publishEarly() })
			if strings.Contains(commands, "get") {
				n.cluster.onRead(func(context.Context, int) error {
					if n.srv.node.Hub.Len() > 0 {
						return publishEarly()
					}
					return nil
				})
			}
			c.exec(strings.Split(commands, ", ")...)
			publish("late")
			c.expectReplies("[message c late]")
		})
	}
}

// publishAround makes other clients publish "early" and "late" to the channel c, in the same entry as each transaction. If that has
// parts, "early" precedes each of them, and "late" waits for its turn behind the part with the commands, in group 1.
func (c *testCluster) publishAround() {
	item := func(message string) []byte {
		return logitem.Append(nil, 0, [][]byte{[]byte("publish"), []byte("c"), []byte(message)})
	}
	c.set(func(f *faults) {
		f.surround = func(items [][]byte) (before, after [][]byte) {
			has := func(text string) bool { return bytes.Contains(items[0], []byte(text)) }
			switch {
			case has("redraft-transaction"):
				return [][]byte{item("early")}, [][]byte{item("late")}
			case !has("redraft-propose-part"):
				return nil, nil
			case !has("set") && !has("publish"):
				return [][]byte{item("early")}, nil
			}
			head := fsm.PartHead{ID: fsm.TransactionID{Serial: 1, Coordinator: 7}, Groups: []int{1}, Bundle: true}
			late := fsm.DraftPart(nil, head.Append(nil), nil, []logitem.Draft{{Args: [][]byte{[]byte("publish"), []byte("c"), []byte("late")}}})
			return [][]byte{item("early")}, [][]byte{late.Encode()}
		}
	})
}

// TestSubscriptionBeginsAtItsPlace: the client gets exactly the messages that follow its SUBSCRIBE, even within one entry.
func TestSubscriptionBeginsAtItsPlace(t *testing.T) {
	t.Parallel()
	const script = `eval "return redis.call('publish','c','own')" 1 k`
	const subscribed, own, late = ">[subscribe c :1]", ">[message c own]", ">[message c late]"
	for _, test := range []struct {
		commands, want string
		messages       []string
	}{
		{"set k v, publish c own, subscribe c", "[+OK :0 " + subscribed + "]", []string{late}},
		{script + ", subscribe c", "[:0 " + subscribed + "]", []string{late}},
		{script + ", psubscribe *", "[:0 >[psubscribe * :1]]", []string{">[pmessage * c late]"}},
		{"pubsub numsub c, pubsub channels, pubsub shardchannels, subscribe c, set k v", "[[c :0] [] [] " + subscribed + " +OK]", []string{late}},
		{"set k v, subscribe c, publish c own", "[+OK " + subscribed + " :1]", []string{own, late}},
		{script + ", subscribe c, unsubscribe c", "[:0 " + subscribed + " >[unsubscribe c :0]]", nil},
		{"set k v, acl setuser default resetchannels, subscribe c", "[+OK +OK -NOPERM", nil},
	} {
		for _, sharded := range []bool{false, true} {
			t.Run(fmt.Sprint(test.commands, ", sharded=", sharded), func(t *testing.T) {
				simulate(t, func(t testing.TB) {
					groups, spread := startBeforeSpread(t)
					if sharded {
						spread()
						deliverRootMessages(groups.srv)
					}
					c := groups.client
					c.do("hello 3")
					groups.publishAround()
					if got := c.exec(strings.Split(test.commands, ", ")...); !strings.HasPrefix(got, test.want) {
						t.Fatalf("\n got %s\nwant %s", got, test.want)
					}
					c.send("ping")
					c.expectReplies(append(test.messages, "+PONG")...)
				})
			})
		}
	}
}

// TestSubscriptionAfterTransactionAcrossGroups: the client gets no message of its own parts, and none that another group has published before
// the transaction. It gets the later ones.
func TestSubscriptionAfterTransactionAcrossGroups(t *testing.T) {
	t.Parallel()
	const script = `eval "return redis.call('publish','c','own')" 1 `
	for _, test := range []struct{ before, commands, want string }{
		{"ping", script + "foo, " + script + "bar, publish c own", ":0 :0 :0"},
		{"ping", "strlen foo", ":0"},
		{"watch bar", "incr bar", ":1"},
		{"watch bar foo", "publish c own", ":0"},
		{"select 1", "incr foo, incr bar, dbsize", ":1 :1 :2"},
	} {
		t.Run(test.commands, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				groups := startThreeGroups(t)
				deliverRootMessages(groups.srv)
				c := groups.client
				c.do("hello 3")
				c.do(test.before)
				publish := func(message string) {
					groups.apply(0, logitem.Append(nil, 0, [][]byte{[]byte("publish"), []byte("c"), []byte(message)}))
				}
				var once sync.Once
				groups.onRequest(func() {
					if groups.srv.node.Hub.Len() > 0 {
						once.Do(func() { publish("early") })
					}
				})
				commands := append(strings.Split(test.commands, ", "), "subscribe c")
				if got, want := c.exec(commands...), "["+test.want+" >[subscribe c :1]]"; got != want {
					t.Fatalf("got %s, want %s", got, want)
				}
				publish("late")
				c.expectReplies(">[message c late]")
			})
		})
	}
}

// TestSubscriptionPrecedesWatchCheck: a transaction that only subscribes must do so before it checks the watched keys. Otherwise the client
// could miss both a change and its message.
func TestSubscriptionPrecedesWatchCheck(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		c.expect("watch k", "+OK")
		var subscribed atomic.Bool
		n.cluster.onRead(func(context.Context, int) error {
			subscribed.Store(n.srv.node.Hub.Subscribers(pubsub.Channel, []byte("c")) > 0)
			return nil
		})
		if got := c.exec("subscribe c"); got != "[[subscribe c :1]]" || !subscribed.Load() {
			t.Errorf("got %s; subscribed at the last read: %t", got, subscribed.Load())
		}
	})
}

// TestUnplacedMessagesDisconnect: a client is disconnected if its node cannot tell which messages follow the transaction that subscribes.
func TestUnplacedMessagesDisconnect(t *testing.T) {
	t.Parallel()
	for name, disturb := range map[string]func(*threeGroups){
		"the marks may be missing": func(c *threeGroups) { c.failReads(context.DeadlineExceeded) },
		"a group that has lost its slots publishes": func(c *threeGroups) {
			c.apply(1, logitem.Append(nil, 0, [][]byte{[]byte("publish"), []byte("c"), []byte("unplaced")}))
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(t testing.TB) {
				groups := startThreeGroups(t)
				groups.move(slots.Range(0, 8191), 1, 2)
				var once sync.Once
				groups.onPropose(func(_ context.Context, _ int, items [][]byte) error {
					if bytes.Contains(items[0], []byte("set")) {
						once.Do(func() { disturb(groups) })
					}
					return nil
				})
				c := groups.client
				c.send("multi", "subscribe c", "set k v")
				c.expectReplies("+OK", "+QUEUED", "+QUEUED")
				c.send("exec")
				c.expectClosed()
				groups.failReads(nil)
				groups.node.dial().expect("get k", "v")
			})
		})
	}
}
