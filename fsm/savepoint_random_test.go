package fsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/value"
)

// runsArguments is a script that calls the commands in its arguments, each of which is preceded by its number of words. It ignores errors.
const runsArguments = `local i = 1
while i <= #ARGV do
	local n = tonumber(ARGV[i])
	redis.pcall(unpack(ARGV, i + 1, i + n))
	i = i + n + 1
end`

// workLimit is a value of max-command-work that tooMuchWork exceeds, before it has done anything.
const workLimit = 30_000_000

func tooMuchWork() [][]byte { return wordsOf("SETRANGE {x}stop 536000000 x") }

func wordsOf(line string) [][]byte { return machinetest.Args(strings.Fields(line)) }

// A unitKind turns commands into the item of a script or a transaction.
type unitKind func(db int, commands [][][]byte) []byte

func asScript(db int, commands [][][]byte) []byte {
	args := [][]byte{[]byte("EVAL"), []byte(runsArguments), []byte("0")}
	for _, c := range commands {
		args = append(append(args, []byte(strconv.Itoa(len(c)))), c...)
	}
	return fsm.ForScript("default", logitem.Append(nil, db, args))
}

func asTransaction(db int, commands [][][]byte) []byte {
	var items [][]byte
	for _, c := range commands {
		items = append(items, logitem.Append(nil, db, c))
	}
	return fsm.Transaction(nil, nil, items)
}

// asScriptInTransaction puts the second half of the commands into a script.
func asScriptInTransaction(db int, commands [][][]byte) []byte {
	var items [][]byte
	half := len(commands) / 2
	for _, c := range commands[:half] {
		items = append(items, logitem.Append(nil, db, c))
	}
	return fsm.Transaction(nil, nil, append(items, asScript(db, commands[half:])))
}

// An observedLog is a log with everything that a machine tells its node.
type observedLog struct {
	*machinetest.ReplicationLog
	feed     machinetest.FeedLog
	messages *[]string
	tracker  machinetest.RecordingTracker
}

func newObservedLog(t *testing.T) *observedLog {
	l := &observedLog{ReplicationLog: machinetest.NewReplicationLog(t)}
	l.feed.Log = l.Log
	l.tracker.Keys = map[string]bool{}
	fsm.ChangeFeedOf(l.M).SetSink(&l.feed)
	l.Config("changes-keep-bytes", "1000000000")
	l.LimitWork(workLimit)
	l.messages = l.RecordMessages(1)
	l.M.Track(&l.tracker)
	l.Apply(nil, asScript(0, nil)) // a stopped script stays in the cache
	return l
}

// takeNews returns what the machine has told its node since the last call.
func (l *observedLog) takeNews() string {
	news := fmt.Sprintf("feed %q\nreplicas %q at %v\nmessages %q\ntracker %q", l.feed.Frames, l.Data, l.Position, *l.messages, l.tracker.Lines)
	l.feed.Frames, l.Data, *l.messages, l.tracker.Lines = nil, nil, nil, nil
	return news
}

// liveBytes returns the size of all cells, so that it shows a leak or a double free. The machine must have no views.
func (l *observedLog) liveBytes() (live int64) {
	for _, db := range l.State().Databases {
		db.FreeAll()
		live += db.Memory().Arena.Stats().Live
	}
	return live
}

// A unitSource draws the commands of scripts and transactions.
type unitSource struct {
	*rand.Rand
	writes, withKeys []*command.Spec
}

// rareCommands are those that random arguments seldom suit, or that change more than keys. # stands for a small number.
func rareCommands() []string {
	long := strings.Repeat("long", 2500)
	return []string{
		"FLUSHDB", "FLUSHALL", "SWAPDB 0 1", "SWAPDB 1 2", "MOVE {x}hash:0 1", "COPY {x}set:0 copy DB 2 REPLACE", "PUBLISH channel #",
		"FT.CREATE more# PREFIX 1 doc: SCHEMA text TEXT", "FT.DROPINDEX more#", "FT.ALTER docs SCHEMA ADD n# NUMERIC", "FT.DROPINDEX more# DD",
		"FT.ALIASUPDATE alias# docs", "FT.ALIASDEL alias#", "FT.DICTADD words word#", "FT.SYNUPDATE docs group word#",
		"SCRIPT LOAD return(#)", "FUNCTION FLUSH", "DEL {x}list:0 {x}sorted-set:1", "RENAME {x}hash:1 renamed", "RENAME renamed {x}hash:1",
		"HSET {x}hash:0 long# " + long, "HDEL {x}hash:0 long#", "HSET {x}hash:0 " + long + "# v", "HDEL {x}hash:0 " + long + "#",
		"HPEXPIRE {x}hash:0 #000 FIELDS 1 #", "SET " + long + "# v PX #00", "APPEND " + long + "# more", "LINSERT {x}list:1 BEFORE # " + long,
		"ZREMRANGEBYRANK {x}sorted-set:0 # 100", "LTRIM {x}list:0 # -90", "XTRIM {x}stream:0 MAXLEN #0", "XADD {x}stream:0 MAXLEN 99 * f #",
	}
}

// moduleCommands make sure that each module type, and each kind of index, has values that grow.
func moduleCommands() []string {
	return []string{
		"HSET doc:# text word# tag t# v #234", "DEL doc:#", "HSET doc:#0 v 1#34", "FT.SEARCH docs word#", "VADD vectors VALUES 2 # 1.# e#",
		"VREM vectors e#", "BF.ADD bloom #", "CF.ADD cuckoo #", "CF.DEL cuckoo #", "CMS.INCRBY cms # 1", "TOPK.ADD topk #",
		"TDIGEST.ADD digest # 0.#", "TS.ADD series #000 # ON_DUPLICATE SUM LABELS l v", "TS.ALTER series LABELS l #", "FT.SUGADD sug word# #",
		"FT.SUGDEL sug word#", "JSON.SET json $.n #", "JSON.ARRAPPEND json $.list #", "SETBIT {x}string:1 #000 1",
		"XGROUP CREATE {x}stream:1 g# 0", "XREADGROUP GROUP g# c# COUNT # STREAMS {x}stream:1 >", "XAUTOCLAIM {x}stream:1 g# c# 0 0 COUNT #",
		"XADD {x}stream:1 IDMP producer # * f v", "XACK {x}stream:1 g1 60-# 60-1#", "XGROUP DELCONSUMER {x}stream:1 g# c#", "XDEL {x}stream:1 60-#",
		"JSON.NUMINCRBY json $.n 1", "JSON.SET pages $[#00] #", "JSON.NUMINCRBY pages $[#0#] 1", "JSON.ARRINSERT pages $ #00 #",
		"TS.CREATERULE series sums AGGREGATION twa #000", "TS.DELETERULE series sums", "TS.CREATE sums", "TS.DEL series #000 9000",
		"TS.INCRBY series # TIMESTAMP #000", "DEL series", "VSETATTR vectors e# #", "CMS.MERGE cms 1 cms WEIGHTS #", "TDIGEST.MERGE digest 1 digest",
	}
}

func fillModules(l *machinetest.Log) {
	l.Apply(nil, indexesOnAll()...)
	for _, line := range []string{
		"FT.CREATE docs PREFIX 1 doc: SCHEMA text TEXT tag TAG v VECTOR HNSW 6 TYPE INT8 DIM 4 DISTANCE_METRIC L2", "CMS.INITBYDIM cms 3000 2",
		"TOPK.RESERVE topk 3", "TDIGEST.CREATE digest COMPRESSION 10", `JSON.SET json $ {"n":1,"list":[]} NX`,
		"JSON.SET pages $ [" + strings.Repeat("1,", 5000) + "1] NX",
	} {
		l.Apply(nil, machine.Item(strings.Fields(line)...))
	}
}

func (s unitSource) line(lines []string) [][]byte {
	line := lines[s.IntN(len(lines))]
	for strings.Contains(line, "#") {
		line = strings.Replace(line, "#", strconv.Itoa(1+s.IntN(9)), 1)
	}
	return wordsOf(line)
}

func (s unitSource) draw(l *machinetest.Log) (commands [][][]byte) {
	for size := 1 + s.IntN(40); len(commands) < size; {
		var args [][]byte
		switch n := s.IntN(40); {
		case n < 2:
			args = s.line(rareCommands())
		case n < 12:
			args = s.line(moduleCommands())
		case n < 22:
			args = machinetest.RandomCommand(s.Rand, s.writes)
		default:
			args, _ = machinetest.CommandOnLarge(s.Rand, s.withKeys[s.IntN(len(s.withKeys))])
		}
		if spec, found := l.Commands().Lookup(args); found == command.Found && spec.Accepts(len(args)) && spec.Script == 0 {
			commands = append(commands, args)
		}
	}
	return commands
}

// One machine runs each random script or transaction twice: first with a last command that exceeds the limit, and then without. The other
// machine runs only that last command the first time. They must be indistinguishable. Only the first has views, and a short journal.
func TestStoppedUnitsLeaveNothing(t *testing.T) {
	t.Parallel()
	for seed := range uint64(testsize.Of(2, 40)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			t.Parallel()
			a, b := newObservedLog(t), newObservedLog(t)
			source := unitSource{rand.New(rand.NewPCG(seed, 99)), machinetest.WriteCommands(a.Commands()), machinetest.CommandsWithKeys(a.M)}
			source.withKeys = slices.DeleteFunc(source.withKeys, func(spec *command.Spec) bool { return !spec.IsLogged() })
			for round := range 150 {
				for _, l := range []*observedLog{a, b} {
					l.Stamp += 50
					if round%10 == 0 {
						l.Config("list-max-listpack-size", []string{"7", "-2"}[round/10%2])
						l.Config("stream-node-max-entries", []string{"9", "200", "100"}[round/10%3])
						l.FillLarge()
						fillModules(l.Log)
					}
				}
				compareUnit(t, a, b, source)
			}
		})
	}
}

func compareUnit(t *testing.T, a, b *observedLog, source unitSource) {
	commands := source.draw(a.Log)
	unit := []unitKind{asScript, asTransaction, asScriptInTransaction}[source.IntN(3)]
	db := source.IntN(20) / 19
	a.Core().SetJournalLimit([]int{value.JournalLimit, source.IntN(100_000), source.IntN(2000)}[source.IntN(3)])
	var viewed []byte
	var endView func() []byte
	if source.IntN(3) == 0 {
		viewed, endView = a.Image(), a.BeginSnapshot()
	}
	step := func(what string, itemOfA, itemOfB []byte) (replies [2]string) {
		replies = [2]string{machinetest.Replies(a.Log, [][]byte{itemOfA}), machinetest.Replies(b.Log, [][]byte{itemOfB})}
		if got, want := a.takeNews(), b.takeNews(); got != want {
			t.Fatalf("%s %.60q, the node is told\n%.2000s\nwant\n%.2000s", what, commands, got, want)
		}
		if a.DataBytes() != b.DataBytes() {
			t.Fatalf("%s %.60q, the data takes %d bytes, want %d", what, commands, a.DataBytes(), b.DataBytes())
		}
		return replies
	}

	stopped := append(slices.Clip(commands), tooMuchWork())
	replies := step("after stopping", unit(db, stopped), unit(db, stopped[len(commands):]))
	if !strings.HasPrefix(replies[0], "-") || strings.Count(replies[0], "\n") != 1 {
		t.Fatalf("the reply to %.60q is %.200q", stopped, replies[0])
	}
	if endView == nil {
		requireSameState(t, a, b, "after stopping", commands)
	}

	replies = step("after running", unit(db, commands), unit(db, commands))
	if replies[0] != replies[1] || a.Work() != b.Work() {
		t.Fatalf("%.60q: the replies are %.2000q, with %d and %d units of work", commands, replies, a.Work(), b.Work())
	}
	if endView != nil {
		if !bytes.Equal(endView(), viewed) {
			t.Fatalf("%.60q has changed a view", commands)
		}
		requireSameState(t, a, b, "after stopping and running", commands)
	}
}

func requireSameState(t *testing.T, a, b *observedLog, what string, commands [][][]byte) {
	t.Helper()
	a.Check()
	if t.Failed() || !bytes.Equal(a.Image(), b.Image()) || a.liveBytes() != b.liveBytes() {
		t.Fatalf("%s %.60q, the machines differ; their cells take %d and %d bytes", what, commands, a.liveBytes(), b.liveBytes())
	}
}
