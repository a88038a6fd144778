package workload

import (
	"fmt"
	"strconv"
	"strings"
	"time"
)

// This file implements the client whose writes the change feed cannot simply pass on: they read other keys, draw random numbers, or use the
// clock. The client moves on to new keys every few seconds, so that no later write repairs a wrong value.

// newerPrefix is the prefix of the keys whose values Redis 7.0 cannot hold.
const newerPrefix = "newer:"

// variedScript moves a random member of a set to a list, and appends the microseconds of the current time to a string.
const variedScript = `redis.call('SADD', KEYS[1], ARGV[1])
redis.call('RPUSH', KEYS[2], redis.call('SPOP', KEYS[1]), math.random(1000))
return redis.call('APPEND', KEYS[3], redis.call('TIME')[2])`

// variedWrites returns patterns of writes. Commands that are separated by semicolons form a transaction. A word with @ is a key, and one
// with % is a key with newerPrefix. $id is a unique string, $n a small number, $ttl a short TTL, $script is variedScript,
// and $ensure is ensureScript.
func variedWrites() []string {
	return []string{
		"APPEND @s $id", "SETRANGE @s $n $id", "INCRBYFLOAT @float 0.1", "BITFIELD @bits INCRBY u8 $n 3", "BITOP XOR @xor @xor @s",
		"MSET @a $id @b $n", "MSETNX @a $n @c $id", "GETDEL @c", "UNLINK @a @b", "APPEND @a $id; RENAME @a @b", "COPY @list @copy REPLACE",
		"RPUSH @list $id $n $n", "LMOVE @list @moved LEFT RIGHT", "RPOPLPUSH @list @list", "LMPOP 2 @copy @list RIGHT", "LREM @list 1 $n",
		"BLPOP @copy @list 0.01", "SORT @set ALPHA STORE @sorted",
		"SADD @set $id $n $n", "SPOP @set 2", "SMOVE @set @set2 $n", "SUNIONSTORE @union @union @set",
		"ZINCRBY @zset 0.1 $n", "ZADD @zset $n $id", "ZPOPMIN @zset", "ZUNIONSTORE @sum 2 @sum @zset", "ZRANGESTORE @top @zset 0 2",
		"HINCRBYFLOAT @hash $n 0.5", "HDEL @hash $n", "XADD @stream * f $id", "XADD @stream MAXLEN ~ 3 * f $id",
		"PFADD @hll $id", "PFMERGE @merged @hll", "GEOADD @geo $n $n $id",
		"EVAL $script 3 @set @moved @s $id", "INCR @n; LPUSH @list $id; LMOVE @list @moved RIGHT LEFT; INCR @n",
		"EXPIRE @moved 2592000", "PERSIST @moved", "SET @b $id EX 2592000",
		"SET @brief $id PX $ttl", "APPEND @brief $id", "GETEX @brief PERSIST", "PEXPIRE @copy $ttl", "COPY @brief @c REPLACE",
	}
}

// newerWrites returns the patterns for keys with newerPrefix. They are used only in database 0.
func newerWrites() []string {
	return []string{
		`JSON.SET %json $ {"n":0,"a":[]} NX; JSON.NUMINCRBY %json $.n 1; JSON.ARRAPPEND %json $.a $n`, "BF.ADD %bloom $id",
		"COPY %json %copy REPLACE", "HINCRBY %hash $n 1", "HSETEX %hash EX 2592000 FIELDS 1 $n 1",
		"HPEXPIRE %hash $ttl FIELDS 3 $n $n $n", "HPERSIST %hash FIELDS 2 $n $n",
	}
}

// typeWrites is like newerWrites, for the types of typesLevel. The values are so small that items collide.
func typeWrites() []string {
	return []string{
		"CF.INSERT %cuckoo CAPACITY 8 ITEMS $id $n", "CF.ADDNX %cuckoo $n; CF.DEL %cuckoo $n", "COPY %cuckoo %copy REPLACE",
		"EVAL $ensure 1 %cms CMS.INITBYDIM 8 2; CMS.INCRBY %cms $id 1 $n 2",
		"EVAL $ensure 1 %cms CMS.INITBYDIM 8 2; EVAL $ensure 1 %cmssum CMS.INITBYDIM 8 2; CMS.MERGE %cmssum 2 %cmssum %cms",
		"EVAL $ensure 1 %topk TOPK.RESERVE 2 2 2 0.9; TOPK.ADD %topk $id $n $n; TOPK.INCRBY %topk $n 7",
		"EVAL $ensure 1 %tdigest TDIGEST.CREATE COMPRESSION 2; TDIGEST.ADD %tdigest $n $n 0.1; TDIGEST.QUANTILE %tdigest 0.5",
		"EVAL $ensure 1 %tdigest TDIGEST.CREATE COMPRESSION 2; TDIGEST.MERGE %tdigestsum 1 %tdigest",
		"TS.ADD %series * $n RETENTION 500 CHUNK_SIZE 48 ON_DUPLICATE MAX", "TS.MADD %series $n $n", "TS.INCRBY %counter 0.1 TIMESTAMP 5",
		"TS.ADD %short $n $n ON_DUPLICATE SUM; TS.DEL %short $n $n; TS.ALTER %short LABELS l $n",
		"VADD %vectors VALUES 2 $n 1 $n", "VADD %reduced REDUCE 2 VALUES 3 $n $n 1 $id", "VREM %vectors $n", "VSETATTR %vectors $n {}",
		"FT.SUGADD %suggestions $n 0.5 INCR PAYLOAD $id", "FT.SUGDEL %suggestions $n",
	}
}

// ensureScript runs a command that creates KEYS[1], unless the key exists.
const ensureScript = `if redis.call('EXISTS', KEYS[1]) == 0 then redis.call(ARGV[1], KEYS[1], unpack(ARGV, 2)) end`

// writeVaried sends varied writes until the load stops, some of them to databases 1 and 2. If flushes is set, it also flushes and swaps
// these two databases. It returns early if a write gets an error that the faults cannot explain.
func (c *worker) writeVaried(flushes bool) error {
	for ; c.runs(); c.seq++ {
		db := 0
		patterns := append(variedWrites(), newerWrites()...)
		if c.load.level >= typesLevel {
			patterns = append(patterns, typeWrites()...)
		}
		if c.rnd.IntN(5) == 0 {
			db = 1 + c.rnd.IntN(2)
			patterns = variedWrites()
		}
		commands := [][]string{{"SELECT", strconv.Itoa(db)}}
		if db > 0 && flushes && c.rnd.IntN(10) == 0 {
			commands = append(commands, [][]string{{"FLUSHDB"}, {"SWAPDB", "1", "2"}}[c.rnd.IntN(2)])
		}
		stem := c.key("varied", c.rnd.IntN(2))
		for range 1 + c.rnd.IntN(8) {
			if pattern := patterns[c.rnd.IntN(len(patterns))]; !c.load.NoExpiry || !strings.Contains(pattern, "$ttl") {
				commands = append(commands, c.expand(pattern, stem)...)
			}
		}
		if len(commands) == 1 {
			continue
		}
		if _, err := c.askAny(commands...); err != nil && !transient(err) {
			return fmt.Errorf("%q: %w", commands[len(commands)-1], err)
		}
		c.rest(40 * time.Millisecond)
	}
	return nil
}

// expand returns the commands for a pattern. The names of their keys contain stem.
func (c *worker) expand(pattern, stem string) (commands [][]string) {
	for command := range strings.SplitSeq(pattern, ";") {
		words := strings.Fields(command)
		for i, word := range words {
			switch {
			case word[0] == '@':
				words[i] = stem + ":" + word[1:]
			case word[0] == '%':
				words[i] = newerPrefix + stem + ":" + word[1:]
			case word == "$id":
				words[i] = c.token()
			case word == "$n":
				words[i] = strconv.Itoa(c.rnd.IntN(10))
			case word == "$ttl":
				words[i] = c.ttl()
			case word == "$script":
				words[i] = variedScript
			case word == "$ensure":
				words[i] = ensureScript
			}
		}
		commands = append(commands, words)
	}
	if len(commands) > 1 {
		return inTransaction(commands)
	}
	return commands
}
