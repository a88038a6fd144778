package server

import (
	"bufio"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// target is a fake server to which keys are migrated. It records the commands, and the function reply of the test decides on the
// replies.
type target struct {
	t     testing.TB
	l     net.Listener
	reply func(words []string) string // returns the encoded reply to a command; "" means no reply

	mu   sync.Mutex
	seen []string
	done sync.WaitGroup
}

func newTarget(t testing.TB, reply func(words []string) string) *target {
	l := listenLocal(t)
	s := &target{t: t, l: l, reply: reply}
	s.done.Go(func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			s.done.Go(func() { s.serve(conn) })
		}
	})
	t.Cleanup(func() {
		_ = l.Close()
		s.done.Wait()
	})
	return s
}

// serve answers the commands of a connection. A command is encoded like a reply, so readReply can read it.
func (s *target) serve(conn net.Conn) {
	defer conn.Close()
	for in := bufio.NewReader(conn); ; {
		text, err := readReply(in)
		if err != nil {
			return
		}
		words := strings.Split(strings.Trim(text, "[]"), " ")
		shown := words[0]
		if shown == "RESTORE" {
			shown += " " + words[1]
			if words[len(words)-1] == "REPLACE" {
				shown += " REPLACE"
			}
		} else {
			shown = strings.Join(words, " ")
		}
		s.mu.Lock()
		s.seen = append(s.seen, shown)
		s.mu.Unlock()
		if _, err := conn.Write([]byte(s.reply(words))); err != nil {
			return
		}
	}
}

func (s *target) commands() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return strings.Join(s.seen, ", ")
}

// migrate returns the beginning of a MIGRATE command, up to the port of addr.
func migrate(addr string) string {
	host, port, _ := net.SplitHostPort(addr)
	return "migrate " + host + " " + port + " "
}

// TestMigrateAnswers: MIGRATE must give the same replies as redis-server.
func TestMigrateAnswers(t *testing.T) {
	t.Parallel()
	there := redistest.StartTCP(t, "--user", "mover", "on", ">secret", "~*", "+@all")
	nobody := redistest.FreeAddr(t)
	ask := func(t *testing.T, c *client) {
		other := dialAddr(t, there)
		other.expect("flushall", "+OK")
		c.expect("mset k v l w m x n y", "+OK")
		for _, step := range [][2]string{
			{"migrate h 1 k 0", "-ERR wrong number of arguments for 'migrate' command"},
			{"migrate h 1 k 0 0 foo", "-ERR syntax error"},
			{"migrate h 1 k 0 0 auth", "-ERR syntax error"},
			{"migrate h 1 k 0 0 auth2 a", "-ERR syntax error"},
			{"migrate h 1 k 0 0 keys a", "-ERR When using MIGRATE KEYS option, the key argument must be set to the empty string"},
			{"migrate h 1 k x 0", "-ERR value is not an integer or out of range"},
			{"migrate h 1 k 0 x", "-ERR value is not an integer or out of range"},
			{"migrate h 1 nokey 99 -1", "+NOKEY"},
			{"migrate h 1 '' 0 0 keys nokey nor", "+NOKEY"},
			{migrate(nobody) + "k 0 20000", "-IOERR error or timeout writing to target instance"},
			{migrate(there) + "k 0 20000 copy auth2 mover secret", "+OK"},
			{"get k", "v"},
			{migrate(there) + "'' 0 20000 copy keys k l", "-ERR Target instance replied with error: BUSYKEY Target key name already exists."},
			{migrate(there) + "'' 0 20000 keys k m", "-ERR Target instance replied with error: BUSYKEY Target key name already exists."},
			{"mget k l m", "[v w (nil)]"},
			{"pexpire k 100000", ":1"},
			{migrate(there) + "'' 3 20000 replace keys k nokey l", "+OK"},
			{"mset d v e w", "+OK"},
			{migrate(there) + "'' 3 20000 replace keys d d", "+OK"},
			{migrate(there) + "'' 3 20000 keys e e", "-ERR Target instance replied with error: BUSYKEY Target key name already exists."},
			{"exists d e", ":0"},
			{"mget k l", "[(nil) (nil)]"},
		} {
			c.expect(step[0], step[1])
		}
		other.expect("mget k l m", "[v w x]")
		other.expect("ttl k", ":-1")
		other.expect("select 3", "+OK")
		other.expect("mget k l d e", "[v w v w]")
		if ttl := other.do("ttl k"); ttl != ":100" && !strings.HasPrefix(ttl, ":9") {
			t.Errorf("the migrated key has a TTL of %s, want about 100", ttl)
		}
		refused := "-ERR Target instance replied with error: "
		c.expect(migrate(there)+"n 99 20000", refused+"ERR DB index is out of range")
		c.expect(migrate(there)+"n 4 20000 replace auth2 mover wrong", refused+"WRONGPASS invalid username-password pair or user is disabled.")
		c.expect("get n", "y")
	}
	t.Run("redis-server", func(t *testing.T) { ask(t, dialAddr(t, redistest.StartTCP(t))) })
	t.Run("leader", func(t *testing.T) { ask(t, start(t).dial()) })
	t.Run("follower", func(t *testing.T) { ask(t, start(t).follower().dial()) })
}

// TestMigrateChanges: a key changes while it is migrated. The target must get the latest value, or delete the key if it was
// deleted. Only then may the source delete its key.
func TestMigrateChanges(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		other, c := n.dial(), n.dial()
		changes := []string{"append k 1", "set k 2", "del k"}
		s := newTarget(t, func(words []string) string {
			if words[0] == "RESTORE" && len(changes) > 0 {
				other.do(changes[0])
				changes = changes[1:]
			}
			if words[0] == "DEL" {
				return ":1\r\n"
			}
			return "+OK\r\n"
		})
		c.expect("mset k 0 l 0", "+OK")
		c.expect(migrate(s.l.Addr().String())+"'' 0 10000 keys k l", "+OK")
		c.expect("exists k l", ":0")
		// Key l has not changed, but is sent before the change of k is noticed.
		if got, want := s.commands(), "SELECT 0, RESTORE k, RESTORE l, "+
			"SELECT 0, RESTORE k REPLACE, SELECT 0, DEL k"; got != want {
			t.Errorf("the target received\n %s, want\n %s", got, want)
		}

		const attempts = 16 // after which MIGRATE gives up
		changes = nil
		for i := range 2 * attempts {
			changes = append(changes, fmt.Sprint("set k ", i))
		}
		c.expect("set k x", "+OK")
		c.expect(migrate(s.l.Addr().String())+"k 0 10000", "-"+errMigrateChanges)
		c.expect("get k", fmt.Sprint(attempts-1))
		c.expect("multi", "+OK")
		c.expect(migrate(s.l.Addr().String())+"k 0 10000", "-ERR Command not allowed inside a transaction")
	})
}

// TestMigrateInterrupted: the target stops responding after the first key. Only that key may be deleted at the source. A client
// that is killed during MIGRATE must be disconnected at once.
func TestMigrateInterrupted(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		var silent atomic.Bool
		s := newTarget(t, func(words []string) string {
			if silent.Load() || words[1] == "l" {
				silent.Store(true)
				return ""
			}
			return "+OK\r\n"
		})
		c.expect("mset k 0 l 0 m 0", "+OK")
		c.expect(migrate(s.l.Addr().String())+"'' 0 2000 keys k l m", "-IOERR error or timeout reading to target instance")
		c.expect("mget k l m", "[(nil) 0 0]")

		silent.Store(false)
		c.send(migrate(s.l.Addr().String()) + "l 0 1000000")
		redistest.Eventually(t, "the key to be sent", func() bool { return strings.HasSuffix(s.commands(), "RESTORE l") })
		began := time.Now()
		n.dial().expect("client kill type normal skipme yes", ":1")
		c.expectClosed()
		redistest.Eventually(t, "the killed session to end", func() bool { return clientCount(n.srv) == 1 })
		if d := time.Since(began); redistest.TooSlow(d, 5*time.Second) {
			t.Errorf("the killed session ended after %v, want at most 5s", d)
		}
	})
}

// TestMigrateLargeValue: MIGRATE reads a value of any size. If that exceeds the target's limit of work, it must not delete the value.
func TestMigrateLargeValue(t *testing.T) {
	t.Parallel()
	simulate(t, func(t testing.TB) {
		n := start(t)
		c := n.dial()
		n.raiseLevel()
		for i := range 2 {
			words := []string{"sadd", "s"}
			for j := range 100_000 {
				words = append(words, strconv.Itoa(i*100_000+j)+"x")
			}
			if _, err := c.conn.Write([]byte(request(words...))); err != nil {
				t.Fatal(err)
			}
			c.read()
		}
		c.expect("config set max-command-work 1000000 lua-max-steps 1000000", "+OK")
		target := start(t)
		target.raiseLevel()
		there, migrate := target.dial(), "migrate "+strings.Replace(target.addr, ":", " ", 1)+" s 0 60000"
		there.expect("config set max-command-work 1000000 lua-max-steps 1000000", "+OK")
		if got := c.do(migrate); !strings.Contains(got, "max-command-work") {
			t.Fatalf("got %.200s, want the target's error", got)
		}
		c.expect("scard s", ":200000")
		there.expect("config set max-command-work 100000000", "+OK")
		c.expect(migrate, "+OK")
		there.expect("scard s", ":200000")
	})
}

const errMigrateChanges = "ERR a key changes faster than it can be moved; the other server has an older state of it, and it stays here"
