package observe

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/redistest"
)

// withData starts a redis-server, and returns a connection to it after commands.
func withData(t *testing.T, commands ...command) *Conn {
	t.Helper()
	conn, err := net.Dial("tcp", redistest.StartTCP(t))
	if err != nil {
		t.Fatal(err)
	}
	c, err := Open(t.Context(), conn, "test", Login{})
	if err == nil {
		_, err = c.pipeline(0, commands...)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// allPages returns the rows of all pages of a query.
func allPages(t *testing.T, c *Conn, q Query) (rows []string) {
	t.Helper()
	for next := &q; next != nil; {
		table, err := browse(c, *next)
		if err != nil || len(table.Rows) > pageRows+scanCount {
			t.Fatalf("%+v: got %d rows, %v", *next, len(table.Rows), err)
		}
		rows = append(rows, rowTexts(table)...)
		next = table.Next
	}
	return rows
}

// TestPages: the pages of a list of keys, and of a value of each type, must have everything once.
func TestPages(t *testing.T) {
	t.Parallel()
	const n = 777
	commands := []command{{"SET", "string", strings.Repeat("x", 2*stringBytes) + "\xff"}}
	for i := range n {
		s := fmt.Sprint("e", i)
		commands = append(commands, command{"RPUSH", "list", s}, command{"SADD", "set", s}, command{"HSET", "hash", s, "v"},
			command{"ZADD", "zset", fmt.Sprint(i), s}, command{"XADD", "stream", fmt.Sprint(i, "-1"), s, "v"}, command{"SET", "k:" + s, ""})
	}
	c := withData(t, commands...)
	for key, one := range map[string]string{"list": "776|e776", "set": "e776", "hash": "e776|v", "zset": "776|e776|776", "stream": "776-1|e776 v"} {
		rows := allPages(t, c, Query{HasKey: true, Key: key})
		if different := slices.Compact(slices.Sorted(slices.Values(rows))); len(rows) != n || len(different) != n || !slices.Contains(rows, one) {
			t.Errorf("%s: got %d rows, of which %d differ; want %d, with %q", key, len(rows), len(different), n, one)
		}
	}
	if rows := allPages(t, c, Query{HasKey: true, Key: "string"}); len(rows) != 3 || rows[2] != `8,192|\xff` {
		t.Errorf("string: got %.20q", rows)
	}
	for pattern, want := range map[string]int{"": n + 6, "k:e7?": 10, "none": 0} {
		if got := len(allPages(t, c, Query{Pattern: pattern})); got != want {
			t.Errorf("pattern %q: got %d keys, want %d", pattern, got, want)
		}
	}
	big, err := bigKeys(c, Query{Pattern: "[kz]*"})
	if rows := rowTexts(big); err != nil || len(rows) != bigRows || !strings.HasPrefix(rows[0], "zset|zset|777|") {
		t.Errorf("got the big keys %q, %v", rows, err)
	}
}

func TestLargeElementsAndNames(t *testing.T) {
	t.Parallel()
	large := strings.Repeat("x", pageBytes)
	c := withData(t, command{"RPUSH", "list", large, large, large}, command{"SET", large, "v"}, command{"SET", large[:keyBytes], "other"})
	table, err := browse(c, Query{HasKey: true, Key: "list"})
	if rows := rowTexts(table); err != nil || len(rows) != 1 || rows[0] != "0|"+large[:itemBytes]+"… (1 MiB)" || table.Next == nil {
		t.Errorf("got %d rows, %v; want one cut element, and a next page", len(rows), err)
	}
	table, _ = browse(c, Query{Pattern: "x*"})
	if len(table.Rows) != 2 || (table.Rows[0].Opens == nil) == (table.Rows[1].Opens == nil) {
		t.Errorf("got %.40q; want two keys, of which only the one with the whole name can be opened", rowTexts(table))
	}
}

// TestDeniedKeys: no view may show a key outside the user's patterns, however long its name is.
func TestDeniedKeys(t *testing.T) {
	t.Parallel()
	c := withData(t, command{"MSET", "mine", "v", "secret", "v", strings.Repeat("secret", keyBytes), "v"},
		command{"ACL", "SETUSER", "alice", "on", ">pw", "~mine*", "+@read"}, command{"AUTH", "alice", "pw"})
	for name, load := range map[string]func(*Conn, Query) (Table, error){"keys": browse, "big keys": bigKeys, "tree": keyTree} {
		table, err := load(c, Query{})
		if rows := rowTexts(table); err != nil || len(rows) != 1 || !strings.HasPrefix(rows[0], "mine|") {
			t.Errorf("%s: got %.40q, %v, want only the key mine", name, rows, err)
		}
	}
}

func TestJSON(t *testing.T) {
	t.Parallel()
	long := strings.Repeat("x", stringBytes)
	c := withData(t)
	for text, want := range map[string]string{
		`{"b":1e999,"a":["\n<\\` + "\u202e" + `"]} `: `{|  "b": 1e999,|  "a": [|    "\n<\\\u202e"|  ]|}`,
		`["` + long + `"]`:                           `[|  "` + long + `"|]`,
		`{"a":`:                                      "",
		"12":                                         "",
		strings.Repeat("[", 5000) + strings.Repeat("]", 5000): "",
	} {
		_, _ = c.Do(0, "SET", "k", text)
		table, err := browse(c, Query{HasKey: true, Key: "k"})
		if got := strings.Join(table.Rows[0].JSON, "|"); err != nil || got != want {
			t.Errorf("%.40q: got %.80q, %v, want %.80q", text, got, err, want)
		}
	}
}

func TestHighlightJSON(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		`  "a\":": "b\\",`: `[{   } {"a\":" accent} {:  } {"b\\" good} {, }]`,
		`"{": [`:           `[{"{" accent} {: [ }]`,
		`-1.5e3,`:          `[{-1.5e3 warning} {, }]`,
		`"cut o\`:          `[{"cut o\ good}]`,
	} {
		if got := fmt.Sprint(HighlightJSON(line)); got != want {
			t.Errorf("%s: got %s, want %s", line, got, want)
		}
	}
}
