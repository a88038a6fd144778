package machinetest

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/reply"
)

// Repeated returns format n times, with a counter in the place of #.
func Repeated(format string, n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(" " + strings.ReplaceAll(format, "#", strconv.Itoa(i)))
	}
	return b.String()
}

// FillHashes stores hashes with a number and a text.
func (l *Log) FillHashes(n int) {
	var items [][]byte
	for i := range n {
		items = append(items, machine.Item("HSET", fmt.Sprint("doc:", i), "n", fmt.Sprint(i), "text", fmt.Sprint("word", i, " of many")))
	}
	l.Apply(nil, items...)
}

// FillSlot adds the keys that taggedCommand uses.
func (l *Log) FillSlot(tag string) {
	for i := range 2 {
		for _, line := range []string{"SET @string:# secret", "HSET @hash:# secret 1", "RPUSH @list:# secret", "SADD @set:# secret",
			"ZADD @sorted-set:# 1 secret", "XADD @stream:# 1-1 secret 1", "XGROUP CREATE @stream:# streams 0", "PFADD @hyperloglog:# secret"} {
			l.Ask(strings.Fields(strings.NewReplacer("@", "{"+tag+"}", "#", fmt.Sprint(i)).Replace(line))...)
		}
	}
}

// LongStream creates a stream of n entries, some of them deleted, with two groups that have read a part of it.
func LongStream(l *Log, rnd *rand.Rand, key string, n int) {
	l.Ask("XGROUP", "CREATE", key, "a", "0", "MKSTREAM")
	l.Ask("XGROUP", "CREATE", key, "b", "0")
	var ids []string
	for i := range n {
		id, _ := Unquote(l.Ask("XADD", key, "*", "f"+strconv.Itoa(rnd.IntN(10)/9), string(RandomText(rnd)), "n", strconv.Itoa(i)))
		ids = append(ids, id)
	}
	for range n / 20 {
		l.Ask("XDEL", key, ids[rnd.IntN(n)], ids[rnd.IntN(n)])
		for _, group := range []string{"a", "b"} {
			l.Do(reply.Discard, "XREADGROUP", "GROUP", group, "c"+strconv.Itoa(rnd.IntN(5)), "COUNT", strconv.Itoa(rnd.IntN(20)), "STREAMS",
				key, ">")
		}
	}
}

// DocumentOf returns a document with n objects, in which the paths that ModuleArgument returns have matches.
func DocumentOf(n int) string {
	return `{"list":[` + strings.Repeat(`{"n":2,"on":true,"text":"two"},`, n) + `1]}`
}
