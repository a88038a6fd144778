package routing

import (
	"crypto/sha1"
	"fmt"
	"math/rand/v2"
	"strings"
)

// generator makes a random pipeline whose replies are the same in Redis, with one group, and in a sharded cluster. Commands are written as
// for harness.Pipeline. In addition, % stands for a random value.
type generator struct {
	*rand.Rand
	tags  []string
	tag   string // the hash tag of the next commands
	lines []string
}

// lastReply ends the replies to a random pipeline.
const lastReply = "end-of-the-pipeline"

func randomPipeline(seed uint64) []string {
	g := generator{Rand: rand.New(rand.NewPCG(seed, 0))}
	for range 1 + g.IntN(4) {
		g.tags = append(g.tags, fmt.Sprintf("{%d}", g.IntN(1000)))
	}
	g.add("RESET", "FLUSHALL", "SCRIPT LOAD "+pushScript, "CLIENT REPLY SKIP", g.oneOf("HELLO 2", "HELLO 3"))
	unusual := g.IntN(40) // percent; a low value makes long runs of plain commands
	for length := 20 + g.IntN(300); len(g.lines) < length; {
		g.tag = g.oneOf(g.tags...)
		if g.IntN(100) < unusual {
			g.addUnusual()
		} else {
			g.add(g.command())
		}
	}
	for _, db := range []string{"0", "1"} {
		g.add("SELECT "+db, "DBSIZE")
		for _, g.tag = range g.tags {
			g.add("MGET @a @b @n", "LRANGE @l 0 -1", "HGETALL @h", "ZRANGE @z 0 -1 WITHSCORES")
		}
	}
	return append(g.lines, "ECHO "+lastReply)
}

func (g *generator) oneOf(choices ...string) string { return choices[g.IntN(len(choices))] }

func (g *generator) add(lines ...string) {
	for _, line := range lines {
		g.lines = append(g.lines, strings.NewReplacer("@", g.tag, "%", g.value()).Replace(line))
	}
}

func (g *generator) value() string {
	if g.IntN(30) == 0 {
		return strings.Repeat(fmt.Sprint("v", g.IntN(10)), 1<<(8+g.IntN(10))) // up to 256 KiB
	}
	return fmt.Sprint(g.IntN(1000))
}

// command returns a command on one slot, which may be in a transaction.
func (g *generator) command() string {
	n := g.IntN(20)
	switch {
	case n < 8:
		return g.oneOf("GET @a", "GET @b", "GET @n", "MGET @a @n @l", "STRLEN @a", "EXISTS @a @b", "TYPE @l", "TTL @n",
			"LLEN @l", "LINDEX @l -1", "LRANGE @l -3 -1", "HGET @h f", "HGETALL @h", "ZSCORE @z m", "ZRANGE @z 0 -1 WITHSCORES",
			"SMEMBERS @s", "GETRANGE @a 1 5")
	case n < 16:
		return g.oneOf("SET @a %", "SET @b % GET", "SET @b % NX EX 9999", "APPEND @a %", "INCR @n", "INCR @n", "GETDEL @b", "DEL @a @l",
			"MSET @a % @b 1", "RENAME @a @b", "COPY @b @a REPLACE", "RPUSH @l %", "LPOP @l", "LPOP @l 2", "HSET @h f %", "ZINCRBY @z 1.5 m",
			"SADD @s 1 2", "SREM @s 1", "PEXPIREAT @a 1")
	case n < 19:
		return g.oneOf("EVAL "+pushScript+" 1 @l %", "EVAL "+lengthScript+" 1 @l", "EVAL #!lua_flags=no-writes\n"+lengthScript+" 1 @l",
			fmt.Sprintf("EVALSHA %x 1 @l %%", sha1.Sum([]byte(strings.ReplaceAll(pushScript, "_", " ")))),
			"EVAL if_redis.call('exists',KEYS[1])==1_then_return_redis.call('incr',KEYS[2])_end 2 @a @n",
			"EVAL redis.call('incr',KEYS[1])_return_{err='MINE_failed'} 1 @n", "EVAL return_redis.pcall('get',KEYS[1]) 1 @l",
			"EVAL return_true 0")
	}
	return g.oneOf("GET @l", "HGET @n f", "INCRBY @n x", "SET @a 1 EX 0", "SET @a 1 NX XX", "LSET @l 99 x", "GET", "SET @a", "NOSUCH @a",
		"EVALSHA "+strings.Repeat("0", 40)+" 1 @l", "PING", "ECHO %")
}

func (g *generator) addCommands(limit int) {
	for range g.IntN(limit + 1) {
		g.add(g.command())
	}
}

func (g *generator) addUnusual() {
	other := g.oneOf(g.tags...)
	switch g.IntN(12) {
	case 0:
		g.add(g.oneOf("SELECT 0", "SELECT 0", "SELECT 1", "SELECT 99"))
	case 1:
		g.add("CLIENT REPLY SKIP", g.oneOf("HELLO 2", "HELLO 3", g.command(), g.command())) // the reply to HELLO names the server
	case 2:
		g.add("CLIENT REPLY OFF")
		g.addCommands(4)
		g.addTransaction()
		g.add("CLIENT REPLY ON")
	case 3, 4:
		g.add(g.oneOf("MGET @a "+other+"n @b", "MSET @a % "+other+"b 2", "DEL @b "+other+"a", "EXISTS @a "+other+"a @a"))
	case 5:
		g.add(g.oneOf("DBSIZE", "KEYS @n", "FLUSHDB", "EXEC", "DISCARD", "UNWATCH", "PUBLISH channel %"))
	case 6:
		g.add("RPUSH @l %", g.oneOf("BLPOP @l 0", "BLMOVE @l @l LEFT RIGHT 0", "BLPOP @none 0.002"))
	case 7, 8:
		g.add(g.oneOf("WATCH @a @b", "WATCH @n", "WATCH @l @n"))
		g.addCommands(4)
		g.addTransaction()
	default:
		g.addTransaction()
	}
}

func (g *generator) addTransaction() {
	g.add("MULTI")
	g.addCommands(5)
	g.add(g.oneOf("EXEC", "EXEC", "EXEC", "EXEC", "DISCARD"))
}
