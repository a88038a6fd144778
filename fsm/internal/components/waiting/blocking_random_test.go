package waiting_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/reply"
)

// TestBlockingRandom lets clients block on keys, and other clients write them at random, on a machine and on
// redis-server. The same blocked clients must be served with the same elements. None of the commands overwrites a
// value with a list or a sorted set, because Redis 7.0 does not serve blocked clients then.
//
// If several keys become ready at once, Redis serves them in the order in which they were created, redraft in the
// order in which they were first written (docs/reference/differences.md). The difference is visible only if a key is
// written, removed and created again. The test avoids such keys in two ways. Transactions satisfy keepsTypes. And
// blocking commands that move elements are used only without transactions, and only move elements to keys with a
// higher name, never back.
func TestBlockingRandom(t *testing.T) {
	t.Parallel()
	t.Run("transactions", func(t *testing.T) { compareBlocking(t, true) })
	t.Run("moves", func(t *testing.T) { compareBlocking(t, false) })
}

// compareBlocking is TestBlockingRandom, either with transactions or with blocking commands that move elements.
func compareBlocking(t *testing.T, transactions bool) {
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 1))
	socket := machinetest.StartRedis(t, t.TempDir())
	l, writer := machinetest.NewLog(t), machinetest.DialRedis(t, socket)
	var ours [8]*machinetest.WaitingClient
	var theirs [8]*machinetest.RedisClient
	waits := [8]bool{}
	for i := range ours {
		ours[i], theirs[i] = l.NewClient(uint64(i)), machinetest.DialRedis(t, socket)
		theirs[i].Ask("HELLO", "3")
	}
	var history []string
	collect := func(clients ...int) {
		t.Helper()
		for _, i := range clients {
			if !waits[i] || ours[i].Woken == 0 {
				continue
			}
			waits[i] = false
			out := &reply.Recorder{Protocol3: true}
			_ = theirs[i].Conn.SetReadDeadline(time.Now().Add(20 * time.Second))
			err := machinetest.ReadReply(theirs[i].In, out)
			if a, b := ours[i].Out.String(), out.String(); a != b || err != nil {
				t.Fatalf("after\n%s\nclient %d: got %sRedis replies %s (error %v)", strings.Join(history, "\n"), i, a, b, err)
			}
		}
	}
	all := []int{0, 1, 2, 3, 4, 5, 6, 7}
	for range 2000 {
		i := rnd.IntN(len(ours))
		if words := blockingWords(rnd, !transactions); !waits[i] {
			history = append(history, fmt.Sprintf("%d> %q", i, words))
			waits[i] = true
			blocked := countBlocked(writer)
			ours[i].Ask(words...)
			theirs[i].Queue(words...)
			theirs[i].Send()
			if ours[i].Woken == 0 && !waitForMoreBlocked(writer, blocked) { // Redis serves clients in the order in which they were blocked
				t.Fatalf("after\n%s\nclient %d is blocked here, but not in Redis", strings.Join(history, "\n"), i)
			}
			collect(all...)
			continue
		}
		commands := [][]string{pushWords(rnd)}
		if transactions && rnd.IntN(3) == 0 {
			commands = transactionWords(rnd)
			writer.Ask("MULTI")
		}
		n := len(commands)
		var items [][]byte
		var a, b string
		for _, words := range commands {
			history = append(history, fmt.Sprintf("%q of %d", words, n))
			items = append(items, l.ItemOf(words...))
			b = writer.Ask(words...)
		}
		if n > 1 {
			b = writer.Ask("EXEC")
			a = machinetest.Replies(l, [][]byte{fsm.Transaction(nil, nil, items)})
		} else {
			a = machinetest.Replies(l, items)
		}
		if a != b {
			t.Fatalf("after\n%s\ngot %sRedis replies %s", strings.Join(history, "\n"), a, b)
		}
		collect(all...)
		history = history[max(0, len(history)-60):]
	}
	l.Check()
}

// countBlocked returns the number of blocked clients of a redis-server.
func countBlocked(c *machinetest.RedisClient) string {
	_, after, _ := strings.Cut(c.Ask("INFO", "clients"), "blocked_clients:")
	n, _, _ := strings.Cut(after, "\\r")
	return n
}

// waitForMoreBlocked waits until the number of blocked clients of a redis-server differs from before. It returns
// false if that does not happen within 20 seconds.
func waitForMoreBlocked(c *machinetest.RedisClient, before string) bool {
	for deadline := time.Now().Add(20 * time.Second); time.Now().Before(deadline); {
		if countBlocked(c) != before {
			return true
		}
	}
	return false
}

// blockingWords returns a random blocking command. It moves an element to another key only if moves is set.
func blockingWords(rnd *rand.Rand, moves bool) []string {
	key := func() string { return string(rune('a' + rnd.IntN(4))) }
	side := func() string { return []string{"LEFT", "RIGHT"}[rnd.IntN(2)] }
	kind := rnd.IntN(9)
	for !moves && (kind == 2 || kind == 3) {
		kind = rnd.IntN(9)
	}
	switch kind {
	case 6:
		return []string{"BZPOPMIN", key(), key(), "0"}
	case 7:
		return []string{"BZPOPMAX", key(), "0"}
	case 8:
		return []string{"BZMPOP", "0", "2", key(), key(), "MAX", "COUNT", "2"}
	case 0:
		return []string{"BLPOP", key(), "0"}
	case 1:
		return []string{"BRPOP", key(), key(), "0"}
	case 2:
		from, to := key(), key()
		return []string{"BLMOVE", min(from, to), max(from, to), side(), side(), "0"}
	case 3:
		from, to := key(), key()
		return []string{"BRPOPLPUSH", min(from, to), max(from, to), "0"}
	case 4:
		return []string{"BLMPOP", "0", "2", key(), key(), side(), "COUNT", "2"}
	}
	return []string{"BLPOP", key(), key(), key(), "0"}
}

// transactionWords returns the commands of a random transaction that satisfies keepsTypes.
func transactionWords(rnd *rand.Rand) [][]string {
	for {
		commands := make([][]string, 2+rnd.IntN(3))
		for i := range commands {
			commands[i] = pushWords(rnd)
		}
		if keepsTypes(commands) {
			return commands
		}
	}
}

// keepsTypes reports whether no command of a transaction can write a key that a later one removes and creates
// again with another type. That is so if all commands are about lists, or if commands use a key again only to push
// to it.
func keepsTypes(commands [][]string) bool {
	lists, again := true, false
	named := map[string]int{} // keys, with the first command that names each
	for i, words := range commands {
		lists = lists && !slices.Contains([]string{"ZADD", "ZREM", "RENAME", "COPY"}, words[0])
		pushes := slices.Contains([]string{"LPUSH", "RPUSH", "ZADD"}, words[0])
		for _, word := range words[1:] {
			if len(word) != 1 || word < "a" {
				continue // not a key
			}
			if first, found := named[word]; !found {
				named[word] = i
			} else if first != i && !pushes {
				again = true
			}
		}
	}
	return lists || !again
}

// pushWords returns a random command that may add elements to a key, remove them, or replace the key.
func pushWords(rnd *rand.Rand) []string {
	key := func() string { return string(rune('a' + rnd.IntN(4))) }
	n := fmt.Sprint(rnd.IntN(1000))
	switch rnd.IntN(12) {
	case 7:
		return []string{"ZADD", key(), n, "m" + n}
	case 8:
		return []string{"ZADD", key(), n, "m" + n, "1", "one"}
	case 9:
		return []string{"ZREM", key(), "one"}
	case 0:
		return []string{"RPUSH", key(), n, "x" + n}
	case 1:
		return []string{"DEL", key()}
	case 2:
		return []string{"RENAME", key(), key()}
	case 3:
		return []string{"COPY", key(), key()}
	case 4:
		return []string{"LMOVE", key(), key(), "LEFT", "RIGHT"}
	case 5:
		return []string{"SET", key(), n}
	case 6:
		return []string{"LPOP", key()}
	}
	return []string{"LPUSH", key(), n}
}
