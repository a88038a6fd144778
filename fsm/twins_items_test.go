package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
)

// twinItems makes the random items of TestTwins. It takes the commands from the machine's table, so it includes new ones. There are few
// keys, and their TTLs are short enough to run out during a move.
type twinItems struct {
	rnd      *rand.Rand
	table    *command.Table
	specs    []*command.Spec
	now      int64    // ms since the epoch
	tag      string   // the hash tag of the next keys
	serial   uint64   // of blocking commands and uploads
	payload  []byte   // for RESTORE
	uploaded [][]byte // the remaining items of an upload
}

func newTwinItems(seed uint64) *twinItems {
	w := &twinItems{rnd: rand.New(rand.NewPCG(seed, 0)), table: machinetest.Core(fsm.New()).Commands(), now: 1_700_000_000_000}
	for _, s := range w.table.Public() {
		onKeys := s.HasKeys() || s.IsRead() && s.Group == "generic"
		if onKeys && (s.IsLogged() || s.IsRead()) && !s.Container() && s.Script == 0 && !fsm.RepliesDiffer(s) {
			w.specs = append(w.specs, s)
		}
	}
	w.specs = machinetest.GrowStreams(w.specs, 1)
	return w
}

func (w *twinItems) oneOf(all ...string) string { return all[w.rnd.IntN(len(all))] }

// key returns a key that usually has the right type for a group of commands.
func (w *twinItems) key(group string) string {
	switch {
	case group == "generic" || group == "server" || w.rnd.IntN(40) == 0:
		group = w.oneOf("string", "hash", "list", "set", "zset", "stream", "json", machinetest.ModuleGroup(w.rnd.IntN))
	case machinetest.IsZSetGroup(group):
		group = "zset"
	}
	return fmt.Sprintf("{%s}%s:%d", w.tag, group, w.rnd.IntN(2))
}

func (w *twinItems) argument(spec *command.Spec, a *usage.Argument) []byte {
	ttl := w.rnd.Int64N(5000)
	switch {
	case a.Type == usage.Key:
		return []byte(w.key(spec.Group))
	case a.Name == "serialized-value":
		return w.payload
	case a.Name == "unix-time-milliseconds":
		return fmt.Append(nil, w.now+ttl)
	case a.Type == usage.UnixTime:
		return fmt.Append(nil, (w.now+ttl)/1000)
	case a.Name == "milliseconds" || a.Name == "min-idle-time":
		return fmt.Append(nil, ttl)
	case a.Name == "field":
		return fmt.Append(nil, "field:", w.rnd.IntN(6))
	case spec.Group == "stream":
		return machinetest.StreamArgument(w.rnd, spec, a)
	case a.Type == usage.Integer && !spec.InModule() && a.Name != "bit":
		return fmt.Append(nil, w.rnd.IntN(8)-2)
	}
	return machinetest.RandomArgument(w.rnd, spec, a)
}

// keepPayload remembers the value of a random key.
func (w *twinItems) keepPayload(db *keyspace.Database) {
	if db.Len() > 0 {
		w.payload = db.AppendPayload(nil, db.Nth(w.rnd.IntN(db.Len())), 12)
	}
}

// unlikelyCommand returns a command that random arguments would rarely produce.
func (w *twinItems) unlikelyCommand() string {
	var pairs strings.Builder
	for range 1 << w.rnd.IntN(9) {
		fmt.Fprintf(&pairs, " %d member:%d", w.rnd.IntN(800), w.rnd.IntN(800))
	}
	vector, index := strconv.Itoa(10+w.rnd.IntN(90)), w.oneOf("hashes", "documents", "vectors")
	return w.oneOf(
		w.oneOf("HSET "+w.key("hash"), "RPUSH "+w.key("list"), "SADD "+w.key("set"), "ZADD "+w.key("zset"))+pairs.String(),
		"SET "+w.key("expiring")+" v PX 1000",
		"HSET "+w.key("hash")+w.oneOf("", vector[:1])+" field:0 two field:2 1 v "+vector,
		"JSON.SET "+w.key("json")+" $ "+machinetest.DocumentOf(w.rnd.IntN(60)),
		"XGROUP CREATE "+w.key("stream")+" g0 0 MKSTREAM",
		"XREADGROUP GROUP g0 c0 BLOCK 3000 CLAIM 500 STREAMS "+w.key("stream")+" >",
		w.oneOf("FT.INFO "+index, "FT.SEARCH "+index+" tw* WITHSCORES", "FT.AGGREGATE "+index+" * LOAD *",
			"FT.SEARCH vectors *=>[KNN~3~@v~$v] DIALECT 2 PARAMS 2 v "+vector),
	)
}

func (w *twinItems) command() (args [][]byte) {
	if w.rnd.IntN(5) == 0 {
		for word := range strings.FieldsSeq(w.unlikelyCommand()) {
			args = append(args, []byte(strings.ReplaceAll(word, "~", " ")))
		}
		return args
	}
	for {
		spec := w.specs[w.rnd.IntN(len(w.specs))]
		args = machinetest.RandomCall(w.rnd.IntN, spec, func(a *usage.Argument) []byte { return w.argument(spec, a) })
		if spec.Accepts(len(args)) {
			return args
		}
	}
}

// entry returns items of clients, as the leader m proposes them.
func (w *twinItems) entry(m *fsm.Machine) (items [][]byte) {
	for range 1 + w.rnd.IntN(8) {
		items = append(items, w.clientItem())
	}
	if len(w.uploaded) == 0 {
		parts, last := fsm.Split(fmt.Sprint(w.serial), machine.Item("APPEND", w.key("string"), strings.Repeat("u", 1200)), 1024)
		w.uploaded = append(slices.Collect(parts), last)
	} else if w.rnd.IntN(4) == 0 {
		items, w.uploaded = append(items, w.uploaded[0]), w.uploaded[1:]
	}
	for i, it := range items {
		if m.NeedsLimit(it) {
			items[i] = fsm.LimitedWithTokens(it, machinetest.Core(m).State().DataBytes()+1<<w.rnd.IntN(40), 1<<w.rnd.IntN(60), "")
		}
	}
	return items
}

// clientItem returns a command in one of the forms that it can have in the log.
func (w *twinItems) clientItem() []byte {
	w.serial++
	args := w.command()
	spec, _ := w.table.Lookup(args)
	it := logitem.Append(nil, 0, args)
	n := w.rnd.IntN(10)
	switch {
	case n == 0:
		call := []string{"EVAL", w.oneOf("", "redis.setresp(3) ") + "return redis.pcall(unpack(ARGV))", "1", w.key("string")}
		if w.rnd.IntN(3) == 0 {
			call[0], call[1] = "FCALL", "f"
		}
		it = fsm.ForScript(w.oneOf("default", "default", "a"), logitem.Append(nil, 0, append(machinetest.Args(call), args...)))
	case n < 6 && spec.Is(command.Blocking|command.Write):
		return fsm.Blocking(logitem.Origin{Node: w.oneOf("m", "n"), Incarnation: 1, Session: 1, Request: w.serial}, 0, args)
	case n < 6 && fsm.MayTravel(spec):
		return logitem.Header{Travels: true}.Append(nil, args)
	case n < 2 || !spec.IsLogged():
		it = fsm.Transaction(nil, nil, [][]byte{it, logitem.Append(nil, 0, w.command())})
	}
	if w.rnd.IntN(3) > 0 {
		return it
	}
	token := fsm.NewToken(fmt.Append(nil, w.rnd.IntN(300)), "default")
	token.Add(spec, 0, args)
	return token.AppendItem(nil, 0, w.rnd.IntN(2) == 0, it)
}

// sharedChange returns an item that changes the shared state.
func (w *twinItems) sharedChange() []byte {
	const library = "#!lua name=l\nlocal n, call = 0 redis.register_function('f', function(_, args) call = call or redis.pcall " +
		"if #args == 4 then n = n + 1 end return {n, call(unpack(args))} end)" // a cache, and sometimes a counter
	set := func(name string, values ...string) []byte {
		return fsm.SetParameters(fsm.Setting{Name: name, Value: w.oneOf(values...)})
	}
	work := w.oneOf("30000", "10000000")
	all := append(indexesOnAll(), machinetest.RandomEncodings(w.rnd), machinetest.RandomUserItem(w.rnd), machinetest.RandomUserItem(w.rnd),
		set("once-keep-seconds", "1", "1", "3"), set(fsm.ParamActiveExpire, "0", "1", "1", "1"), set("changes-keep-bytes", "0", "50000", "1gb"),
		set("hash-max-listpack-entries", "2", "512"), set("zset-max-listpack-entries", "2", "128"), set("stream-node-max-entries", "2", "100"),
		set(fsm.ParamPolicy, "noeviction", "allkeys-lfu"),
		fsm.SetParameters(fsm.Setting{Name: "max-command-work", Value: work}, fsm.Setting{Name: "lua-max-steps", Value: work}),
		machine.Item("FUNCTION", "LOAD", "REPLACE", library), machine.Item("SCRIPT", "FLUSH"),
		machine.Item(strings.Fields("FT.CREATE vectors SCHEMA v VECTOR HNSW 8 M 2 TYPE INT8 DIM 2 DISTANCE_METRIC L2")...),
		machine.Item(strings.Fields(w.oneOf("FT.DROPINDEX hashes", "FT.DROPINDEX vectors",
			"FT.ALTER vectors SKIPINITIALSCAN SCHEMA ADD field:0 TEXT"))...))
	return all[w.rnd.IntN(len(all))]
}

// housekeeping returns an item of a node or an operator, for any group.
func (w *twinItems) housekeeping() []byte {
	if w.rnd.IntN(50) == 0 {
		return logitem.Header{Partial: true}.Append(nil, machinetest.Args(strings.Fields(w.oneOf("FLUSHALL", "FLUSHDB 0-9000", "SWAPDB 0 1"))))
	}
	node := w.oneOf("m", "n")
	all := [][]byte{fsm.BuildIndexes(), fsm.PingReplicas(), fsm.TakeDigest(), fsm.NodeAway(node), fsm.NodeReturned(node, 1),
		fsm.NodeReturned(node, 1),
		fsm.Evict(0, [][]byte{[]byte(w.key("generic"))})}
	return all[w.rnd.IntN(len(all))]
}
