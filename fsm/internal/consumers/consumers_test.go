package consumers_test

import (
	"bytes"
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/logitem"
)

func args(line string) [][]byte { return machinetest.Args(machinetest.CommandWords(line)) }

func item(line string) []byte { return logitem.Append(nil, 0, args(line)) }

func feeds(m *fsm.Machine, item, key []byte) bool {
	var s fsm.ItemScan
	m.ScanFedKeys(&s, item)
	return s.FeedsAny || slices.ContainsFunc(s.Fed, func(fed []byte) bool { return bytes.Equal(fed, key) })
}

// TestFedKeysOfAllCommands: whenever a random command makes a list, a sorted set or a stream longer, the scan must have named that key.
func TestFedKeysOfAllCommands(t *testing.T) {
	t.Parallel()
	l := machinetest.NewLogAt(t, fsm.NewestLevel)
	rnd := rand.New(rand.NewPCG(1, 1))
	specs := slices.DeleteFunc(machinetest.WriteCommands(l.Commands()), (*command.Spec).InModule)
	length := func(key []byte) (n int) {
		for _, name := range []string{"LLEN", "ZCARD", "XLEN"} {
			answer := machinetest.Replies(l, [][]byte{logitem.Append(nil, 0, [][]byte{[]byte(name), key})})
			if answer[0] == ':' {
				n = max(n, integerIn(t, answer))
			}
		}
		return n
	}
	growing := map[string]bool{}
	for range 6000 {
		words := machinetest.ReplicatedCommand(rnd, specs)
		write := logitem.Append(nil, 0, words)
		if err := l.M.CheckItem(write); err != nil {
			continue
		}
		spec, _ := l.Commands().Lookup(words)
		before := map[string]int{}
		spec.EachKey(words, func(key []byte, _ bool) { before[string(key)] = length(key) })
		l.Apply(nil, write)
		for key, n := range before {
			if length([]byte(key)) <= n {
				continue
			}
			growing[spec.Name] = true
			if !feeds(l.M, write, []byte(key)) {
				t.Fatalf("%q has fed %s unnoticed", words, key)
			}
		}
	}
	if len(growing) < 12 {
		t.Errorf("only %q have fed a key", slices.Sorted(maps.Keys(growing)))
	}
}

func integerIn(t *testing.T, answer string) int {
	n, err := strconv.Atoi(strings.TrimSpace(answer[1:]))
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func part(head fsm.PartHead, command logitem.Draft) []byte {
	draft := fsm.DraftPart(nil, head.Append(nil), binary.AppendUvarint(nil, 0), []logitem.Draft{command})
	return draft.Encode()
}

func TestFedKeys(t *testing.T) {
	t.Parallel()
	m := machinetest.NewLogAt(t, fsm.NewestLevel).M
	_, upload := machinetest.InParts("id", item("RPUSH k 1"))
	transaction := fsm.DraftTransaction(nil, binary.AppendUvarint(nil, 0), []logitem.Draft{{Args: args("SET a 1")}, {Args: args("RPUSH k 1")}})
	head := fsm.PartHead{ID: fsm.TransactionID{Serial: 1}, Groups: []int{0, 1}}
	for _, write := range [][]byte{
		item("MOVE k 1"), item("COPY a k DB 1"), item("RENAME a k"), item("RESTORE k 0 x"), item("SORT a STORE k"), item("SWAPDB 0 1"),
		item("XGROUP SETID k g 0"), item("GEORADIUS a 0 0 1 m STORE k"), machinetest.ScriptItem("return 1"), upload, transaction.Encode(),
		part(head, logitem.Draft{Args: args("RPUSH k 1")}), fsm.Blocking(logitem.Origin{Node: "n"}, 0, args("BLMOVE a k LEFT LEFT 0")),
	} {
		if !feeds(m, write, []byte("k")) {
			t.Errorf("%q is not seen to feed k", write)
		}
	}
	for _, line := range []string{"RPUSH a k", "LPOP k", "DEL k", "LMOVE k a LEFT LEFT", "XREADGROUP GROUP g c STREAMS k >"} {
		if feeds(m, item(line), []byte("k")) {
			t.Errorf("%s is seen to feed k", line)
		}
	}
}

// TestPendingPops: a pop that waits for its turn behind a stuck transaction is a consumer. Its dismissal, and a new term, cancel it.
func TestPendingPops(t *testing.T) {
	t.Parallel()
	client := logitem.Process{Node: "n1", Incarnation: 7}
	for _, across := range []bool{false, true} {
		for _, how := range []string{"not at all", "dismissal", "term"} {
			l := machinetest.NewLogAt(t, fsm.NewestLevel)
			stuck := fsm.PartHead{ID: fsm.TransactionID{Serial: 1}, Groups: []int{0, 1}}
			head := fsm.PartHead{ID: fsm.TransactionID{Serial: 2}, Groups: []int{0}}
			_, pop, _ := logitem.Read(l.NewClient(1).Start("BLPOP", "k", "0"), nil)
			if across {
				head.Pops = true
				head.Ticket = logitem.Ticket{Number: 1, Issuer: client}
				pop = args("BLPOP k 0")
			}
			l.Apply(nil, item("RPUSH k 1"), part(stuck, logitem.Draft{Args: args("DEL k")}), part(head, logitem.Draft{Args: pop}))
			if got := l.M.Consumers(nil); len(got) != 1 || string(got[0].Keys[0]) != "k" {
				t.Fatalf("across %v: the consumers are %+v", across, got)
			}
			want := ":1"
			switch how {
			case "dismissal":
				l.Apply(nil, l.M.Dismissals(client)...)
			case "term":
				l.Term = 2
			default:
				want = ":0"
			}
			l.Apply(nil, fsm.ClosePart(stuck.ID, 1))
			got := strings.TrimSpace(machinetest.Replies(l, [][]byte{item("LLEN k")}))
			if got != want || len(l.M.Dismissals(client)) > 0 {
				t.Errorf("across %v, cancelled by %s: LLEN returns %s, want %s", across, how, got, want)
			}
		}
	}
}
