package interop

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// The tests named TestInterop… move data between redraft and redis-server. make test-interop runs them. This file contains what they share.

// requireInterop skips the test unless REDRAFT_INTEROP is 1.
func requireInterop(t *harness.T) {
	t.Helper()
	if os.Getenv("REDRAFT_INTEROP") != "1" {
		t.Skip("skipped without REDRAFT_INTEROP=1: make test-interop runs it")
	}
	harness.RequirePrograms(t, "redis-server", "redis-cli")
}

// startPatientCluster starts three nodes that allow DEBUG, and whose leader does not change because the machine is busy.
func startPatientCluster(t *harness.T) []*harness.Node {
	t.Helper()
	return t.StartCluster(3, append([]string{"--enable-debug-command", "yes"}, harness.PatientFlags...)...)
}

// sameData waits until two servers have the same data. Both must allow DEBUG. It waits because one of them may still be catching up,
// and because keys may be expiring.
func sameData(t *harness.T, addrA, addrB string) {
	t.Helper()
	redistest.Eventually(t, addrA+" and "+addrB+" to have the same data", func() error {
		a, errA := describeData(t, addrA)
		b, errB := describeData(t, addrB)
		if err := errors.Join(errA, errB); err != nil {
			return err
		}
		for i := range min(len(a), len(b)) {
			if a[i] != b[i] {
				return describeDifference(a[i], b[i])
			}
		}
		return nil
	})
}

// describeDifference shows how two lines of describeData begin, and where they first differ. The line of a stream can be very long.
func describeDifference(a, b string) error {
	const context = 60 // bytes before the difference
	at := 0
	for at < min(len(a), len(b)) && a[at] == b[at] {
		at++
	}
	from := max(0, at-context)
	return fmt.Errorf("%.60s: from byte %d\nthe first has  %.200s\nthe second has %.200s", a, from, a[from:], b[from:])
}

// describeData returns a line for each key of a server, with what DEBUG DIGEST leaves out. The last lines have the functions and the
// digest of all data. It uses pipelines: a redis-server that cannot save a snapshot sleeps for five seconds out of seven.
func describeData(t *harness.T, addr string) (lines []string, err error) {
	c, err := t.Connect(addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	note := func(words []string, e error) {
		if e != nil && err == nil {
			err = fmt.Errorf("%s: %.100q: %w", addr, words, e)
		}
	}
	do := func(words ...string) any {
		answer, e := c.Do(words...)
		note(words, e)
		return answer
	}
	forEach := func(keys []any, words ...string) (answers []any) {
		for _, key := range keys {
			note(words, c.Send(append(words, key.(string))...))
		}
		for range keys {
			answer, e := c.Receive()
			note(words, e)
			answers = append(answers, answer)
		}
		return answers
	}
	for db := range 16 {
		do("SELECT", strconv.Itoa(db))
		all, _ := do("KEYS", "*").([]any)
		for keys := range slices.Chunk(all, 500) {
			digests := forEach(keys, "DEBUG", "DIGEST-VALUE")
			deadlines := forEach(keys, "PEXPIRETIME")
			types := forEach(keys, "TYPE")
			for i, key := range keys {
				line := fmt.Sprintf("database %d, key %q: digest %v, deadline %v", db, key, digests[i], deadlines[i])
				if types[i] == "stream" {
					line += fmt.Sprint(withoutFields(do("XINFO", "STREAM", key.(string), "FULL", "COUNT", "0"), localStreamFields()...))
				}
				lines = append(lines, line)
			}
		}
	}
	libraries, _ := do("FUNCTION", "LIST", "WITHCODE").([]any) // FUNCTION DUMP has the same sources, in an order that is random in Redis
	for _, l := range libraries {
		lines = append(lines, fmt.Sprint("library ", client.Field(l, "library_code")))
	}
	slices.Sort(lines)
	return append(lines, fmt.Sprint("digest ", do("DEBUG", "DIGEST"))), err
}

// localStreamFields returns the fields of XINFO STREAM FULL that also differ between a Redis master and its replica.
func localStreamFields() []string {
	return []string{"radix-tree-keys", "radix-tree-nodes", "seen-time"}
}

// withoutFields returns a reply without the fields of the given names, at any depth.
func withoutFields(answer any, names ...string) any {
	list, ok := answer.([]any)
	if !ok {
		return answer
	}
	var rest []any
	for i := 0; i < len(list); i++ {
		if name, ok := list[i].(string); ok && slices.Contains(names, name) {
			i++
			continue
		}
		rest = append(rest, withoutFields(list[i], names...))
	}
	return rest
}

// mixedCommands returns commands of all families that Redis 7.0 has. A semicolon separates the commands of a transaction. Each # stands
// for a small random number. Deadlines are either very near or far away.
func mixedCommands() []string {
	return []string{
		"SET s# v#", "SET s# # EX 100000", "SET s# # PX 1#", "SET s# # NX GET", "SET s# # KEEPTTL", "SETEX s# 200000 v", "SETNX s# #",
		"GETSET s# #", "GETDEL s#", "GETEX s# PX 300000000", "GETEX s# PERSIST", "MSET s# a s# b", "APPEND s# #", "SETRANGE s# # x",
		"INCR n#", "DECRBY n# #", "INCRBYFLOAT f# 0.1#", "SETBIT b# ## 1", "BITFIELD b# INCRBY u8 # #", "BITOP XOR b# b# b#",
		"PFADD p# a## b##", "PFMERGE p# p#", "PFCOUNT p#",
		"EXPIRE l# 400000", "PEXPIRE h# 1#", "PERSIST l#", "DEL s# z#", "UNLINK e#", "RENAME s# s#", "COPY h# h# DB 1 REPLACE", "MOVE n# 2",
		"HSET h# f## v#", "HSETNX h# f# #", "HINCRBY h# n# #", "HINCRBYFLOAT h# g# 1.#", "HDEL h# f##",
		"LPUSH l# # # #", "RPUSH l# # # #", "LPOP l#", "RPOP l# 2", "LMOVE l# l# LEFT RIGHT", "LMPOP 2 l# l# RIGHT COUNT 2", "LREM l# 1 #",
		"LINSERT l# BEFORE # x", "LSET l# 0 #", "LTRIM l# 0 100", "BLPOP l# l# 0.001", "BLMOVE l# l# RIGHT LEFT 0.001", "SORT l# ALPHA STORE l#",
		"SADD e# ## ## ##", "SADD e# m##", "SPOP e#", "SPOP e# 2", "SREM e# ##", "SMOVE e# e# ##", "SUNIONSTORE e# e# e#", "SDIFFSTORE e# e# e#",
		"ZADD z# #.# m## # m##", "ZINCRBY z# 0.# m##", "ZPOPMIN z#", "BZMPOP 0.001 2 z# z# MAX", "ZREM z# m##", "ZREMRANGEBYSCORE z# # (#",
		"ZUNIONSTORE z# 2 z# z# AGGREGATE MAX", "ZRANGESTORE z# z# 0 5", "GEOADD g# 13.## 52.## m##",
		"GEOSEARCHSTORE z# g# FROMLONLAT 13.5 52.5 BYRADIUS 30 km STOREDIST",
		"XADD x# * f #", "XADD x# MAXLEN ~ 150 * f # g #", "XTRIM x# MAXLEN 200", "XGROUP CREATE x# g# 0 MKSTREAM",
		"XREADGROUP GROUP g# c# COUNT 2 STREAMS x# >", "XREADGROUP GROUP g# c# COUNT 2 STREAMS x# 0", "XAUTOCLAIM x# g# c# 1 0 COUNT 3",
		"XGROUP DELCONSUMER x# g# c#", "PUBLISH channel #", "SELECT 0", "SELECT 0", "SELECT 1",
		"MULTI;INCR n#;RPUSH l# #;SPOP e#;EXEC", "MULTI;SET s# # EX 500000;XADD x# * t #;EXEC",
		"EVAL redis.call('set',KEYS[1],math.random(1000))return(redis.call('rpush',KEYS[2],redis.call('time')[2])) 2 s# l#",
		"FCALL mixed 1 e#",
	}
}

const mixedLibrary = "#!lua name=mixed\nredis.register_function('mixed', function(keys) return redis.call('spop', keys[1]) end)"

// mixedLoad sends mixedCommands until stop is called, from one client for each address. A client whose server fails continues at the next
// address. Each client sends at most about a thousand commands per second. stop returns how many commands have succeeded.
func mixedLoad(t *harness.T, addrs ...string) (stop func() int64) {
	t.Helper()
	var ended atomic.Bool
	var succeeded atomic.Int64
	var clients sync.WaitGroup
	for first := range addrs {
		clients.Go(func() {
			for i := first; !ended.Load(); i++ {
				sendMixed(t, addrs[i%len(addrs)], &ended, &succeeded)
				time.Sleep(10 * time.Millisecond)
			}
		})
	}
	stop = func() int64 {
		ended.Store(true)
		clients.Wait()
		return succeeded.Load()
	}
	t.Cleanup(func() { stop() })
	return stop
}

// sendMixed sends mixedCommands over one connection, until the connection fails or ended is set.
func sendMixed(t *harness.T, addr string, ended *atomic.Bool, succeeded *atomic.Int64) {
	c, err := t.Connect(addr)
	if err != nil {
		return
	}
	defer c.Close()
	_, _ = c.Do("FUNCTION", "LOAD", "REPLACE", mixedLibrary)
	for commands := mixedCommands(); !ended.Load(); time.Sleep(time.Millisecond) {
		text := strings.Map(func(r rune) rune {
			if r == '#' {
				return '0' + rand.Int32N(10)
			}
			return r
		}, commands[rand.IntN(len(commands))])
		for line := range strings.SplitSeq(text, ";") {
			var refused client.Error
			switch _, err := c.Do(strings.Fields(line)...); {
			case err == nil:
				succeeded.Add(1)
			case !errors.As(err, &refused):
				return
			}
		}
	}
}
