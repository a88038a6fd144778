package machinetest

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/reply"
)

// Repeated returns n copies of format, each preceded by a space. In the i-th copy, # is replaced with i.
func Repeated(format string, n int) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(" " + strings.ReplaceAll(format, "#", strconv.Itoa(i)))
	}
	return b.String()
}

// FillHashes stores n hashes named doc:0, doc:1 and so on. Each has a numeric field "n" and a text field "text".
func (l *Log) FillHashes(n int) {
	var items [][]byte
	for i := range n {
		items = append(items, machine.Item("HSET", fmt.Sprint("doc:", i), "n", fmt.Sprint(i), "text", fmt.Sprint("word", i, " of many")))
	}
	l.Apply(nil, items...)
}

// FillSlot adds two keys of each basic type to the slot of a hash tag. They have names such as {tag}list:0 and {tag}list:1.
func (l *Log) FillSlot(tag string) {
	for i := range 2 {
		for _, line := range []string{"SET @string:# secret", "HSET @hash:# secret 1", "RPUSH @list:# secret", "SADD @set:# secret",
			"ZADD @sorted-set:# 1 secret", "XADD @stream:# 1-1 secret 1", "XGROUP CREATE @stream:# streams 0", "PFADD @hyperloglog:# secret"} {
			l.Ask(strings.Fields(strings.NewReplacer("@", "{"+tag+"}", "#", fmt.Sprint(i)).Replace(line))...)
		}
	}
}

// LongStream creates a stream of n entries, some of them deleted, with two consumer groups that have read part of it.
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

// DocumentOf returns a JSON document with a list of n objects. It is shaped to match the JSON paths among the examples of package json.
func DocumentOf(n int) string {
	return `{"list":[` + strings.Repeat(`{"n":2,"on":true,"text":"two"},`, n) + `1]}`
}
