package fsm

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A workload is a machine with large values, on which the time of commands is measured. Database 1 has a copy of
// each value. It replaces the value in database 0 after a command has changed that.
type workload struct {
	*testLog
	keys map[string][]string // by the group of their commands
	size int                 // number of elements of each large value

	payload []byte // a payload of RESTORE
	begun   []byte // a snapshot of the original data
}

func newWorkload(t testing.TB, size int) *workload {
	w := &workload{testLog: newLog(t), size: size, keys: map[string][]string{}}
	w.apply(nil, SetLevel(NewestLevel))
	w.db = 1
	w.strings()
	w.modules()
	w.each("list", "list", func(i int) []string { return []string{"RPUSH", fmt.Sprint("element:", i)} })
	w.each("list", "list of long", func(i int) []string { return []string{"RPUSH", strings.Repeat("y", 200) + fmt.Sprint(i)} })
	w.each("set", "set", func(i int) []string { return []string{"SADD", fmt.Sprint("member:", i)} })
	w.each("set", "other set", func(i int) []string { return []string{"SADD", fmt.Sprint("member:", 2*i)} })
	w.each("hash", "hash", func(i int) []string { return []string{"HSET", fmt.Sprint("field:", i), "value"} })
	w.each("hash", "hash of long", func(i int) []string { return []string{"HSET", fmt.Sprint("field:", i), strings.Repeat("z", 200)} })
	w.each("sorted-set", "zset", func(i int) []string { return []string{"ZADD", fmt.Sprint(i), fmt.Sprint("member:", i)} })
	w.each("sorted-set", "lex", func(i int) []string { return []string{"ZADD", "0", fmt.Sprint("member:", i)} })
	w.each("geo", "geo", func(i int) []string {
		return []string{"GEOADD", fmt.Sprint(float64(i%1000) / 100), fmt.Sprint(float64(i/1000) / 100), fmt.Sprint("member:", i)}
	})
	w.each("stream", "stream", func(i int) []string { return []string{"XADD", fmt.Sprint("1-", i+1), "f", fmt.Sprint(i)} })
	w.do(reply.Discard, "XGROUP", "CREATE", "stream", "g0", "0")
	w.do(reply.Discard, "XREADGROUP", "GROUP", "g0", "c0", "COUNT", fmt.Sprint(size/2), "STREAMS", "stream", ">")
	w.do(reply.Discard, "XADD", "groups", "1-1", "f", "v")
	w.keys["stream"] = append(w.keys["stream"], "groups")
	for i := range size / 4 {
		w.do(reply.Discard, "XGROUP", "CREATE", "groups", fmt.Sprint("g", i), "0")
		w.do(reply.Discard, "XGROUP", "CREATECONSUMER", "groups", "g0", fmt.Sprint("c", i))
	}
	w.do(reply.Discard, "HSET", "hash", "number", "1")
	w.payload = w.dump("set")
	w.db = 0
	w.restoreAll()
	w.begun = w.image()
	return w
}

// dump returns the payload of DUMP.
func (w *workload) dump(key string) []byte {
	var out reply.Recorder
	w.do(&out, "DUMP", key)
	payload, err := strconv.Unquote(strings.TrimSpace(out.String()))
	if err != nil {
		w.t.Fatal(err)
	}
	return []byte(payload)
}

// strings creates strings. They have 640 bytes for each element of the other values.
func (w *workload) strings() {
	w.do(reply.Discard, "SET", "string", strings.Repeat("x", 640*w.size))
	w.do(reply.Discard, "SET", "zeros", strings.Repeat("\x00", 640*w.size))
	w.do(reply.Discard, "SET", "short", strings.Repeat("abcdefgh", 500))
	w.do(reply.Discard, "SET", "number", "1")
	w.keys["string"] = []string{"string", "short", "number"}
	w.keys["bitmap"] = []string{"string", "zeros"}
	for i := range 20 {
		w.do(reply.Discard, "PFADD", "hyperloglog", fmt.Sprint(i))
	}
	w.do(reply.Discard, "PFDEBUG", "TODENSE", "hyperloglog")
	w.keys["hyperloglog"] = []string{"hyperloglog"}
}

// each creates a value with size elements. add returns a command without its key that adds the element i. Up to
// 1000 elements are added at once.
func (w *workload) each(group, key string, add func(i int) []string) {
	w.keys[group] = append(w.keys[group], key)
	var words []string
	for i := range w.size {
		one := add(i)
		if len(words) == 0 {
			words = []string{one[0], key}
		}
		words = append(words, one[1:]...)
		if group == "stream" || i%1000 == 999 || i == w.size-1 {
			w.do(reply.Discard, words...)
			words = nil
		}
	}
}

// restoreAll sets all keys to their original values.
func (w *workload) restoreAll() {
	for _, keys := range w.keys {
		w.restore(keys...)
	}
}

// restore sets keys to their original values.
func (w *workload) restore(keys ...string) {
	for _, key := range keys {
		w.apply(nil, logitem.Append(nil, 1, [][]byte{[]byte("COPY"), []byte(key), []byte(key), []byte("DB"), []byte("0"), []byte("REPLACE")}))
	}
	for w.m.Tidy(1 << 20) {
		continue // until the memory of the previous values is free
	}
}

// threadTime returns the processor time of this thread in ns.
func threadTime() int64 {
	var ts unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &ts); err != nil {
		panic(err)
	}
	return ts.Nano()
}

// leastTime runs do several times and returns its lowest processor time in ns.
func leastTime(times int, do func()) int64 {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	least := int64(math.MaxInt64)
	for range times {
		from := threadTime()
		do()
		least = min(least, threadTime()-from)
	}
	return least
}

// A cost is the work that a command counted, its processor time in ns, and its error.
type cost struct {
	units, time int64
	failed      string
}

// measure applies a command, returns its cost, and restores the values that it has changed.
func (w *workload) measure(args [][]byte) cost {
	item := logitem.Append(nil, 0, args)
	changes := w.m.changes.Load()
	out := errorSink{Sink: reply.Discard}
	from := threadTime()
	w.apply([]reply.Sink{&out}, item)
	c := cost{time: threadTime() - from, units: w.m.worked, failed: out.text}
	if w.m.changes.Load() == changes {
		return c
	}
	if spec, _ := w.m.table.Lookup(args); len(spec.Keys) == 0 { // the command empties or swaps databases
		w.m = New()
		runtime.GC() // so that the new values get the memory of the old ones, which is much cheaper than new pages
		if err := w.m.Restore(bytes.NewReader(w.begun)); err != nil {
			w.t.Fatal(err)
		}
		return c
	}
	w.restoreNamed(args)
	return c
}

// restoreNamed restores the values of the keys among args.
func (w *workload) restoreNamed(args [][]byte) {
	w.apply(nil, logitem.Append(nil, 0, [][]byte{[]byte("DEL"), []byte("destination")}))
	for _, keys := range w.keys {
		for _, key := range keys {
			if slices.ContainsFunc(args, func(a []byte) bool { return string(a) == key }) {
				w.restore(key)
			}
		}
	}
}

// An errorSink keeps only the error of a reply.
type errorSink struct {
	reply.Sink
	text string
}

func (s *errorSink) Error(text string) { s.text = text }

// argument returns a random argument with which a command has much work.
func (w *workload) argument(rnd *rand.Rand, spec *command.Spec, a *usage.Argument) []byte {
	one := func(of ...string) []byte { return []byte(of[rnd.IntN(len(of))]) }
	numbers := []string{"0", "1", "-1", "1000000000", fmt.Sprint(w.size / 2), fmt.Sprint(-w.size / 2)}
	group := spec.Group
	if strings.HasPrefix(spec.Name, "geo") {
		group = "geo"
	}
	keys, known := w.keys[group]
	if !known {
		groups := slices.Sorted(maps.Keys(w.keys))
		keys = w.keys[groups[rnd.IntN(len(groups))]]
	}
	if a.Type == usage.Key {
		if strings.HasPrefix(a.Name, "dest") || a.Name == "dst" || a.Name == "newkey" {
			return []byte("destination")
		}
		return one(keys...)
	}
	if b := moduleArgument(rnd.IntN, spec, a); b != nil {
		return b
	}
	if group == "stream" {
		if b := w.streamArgument(spec, a, one); b != nil {
			return b
		}
	}
	switch a.Name {
	case "pattern":
		return one("*", "*1*2*3*4*5*6", "string*")
	case "cursor", "min-idle-time", "ms":
		return one("0")
	case "timeout":
		return one("0.01")
	case "serialized-value":
		return w.payload
	case "ttl":
		return one("0")
	case "subcommand":
		return one("GETREG", "TODENSE", "ENCODING")
	case "radius", "width", "height":
		return one("10000")
	case "longitude", "latitude":
		return one("1")
	case "min", "start":
		return one("0", "-inf", "-")
	case "max", "stop", "end":
		return one("-1", "+inf", "+")
	case "pivot":
		return fmt.Appendf(nil, "element:%d", rnd.IntN(w.size))
	case "field":
		if strings.HasPrefix(spec.Name, "hincr") {
			return one("number")
		}
		return fmt.Appendf(nil, "field:%d", rnd.IntN(w.size))
	case "element":
		return fmt.Appendf(nil, "element:%d", rnd.IntN(w.size))
	}
	switch {
	case strings.HasPrefix(a.Name, "member"):
		return fmt.Appendf(nil, "member:%d", rnd.IntN(w.size))
	case a.Type == usage.Integer:
		return one(numbers...)
	case a.Type == usage.Double:
		return one("-inf", "+inf", "1")
	}
	return nil
}

// streamArgument is argument for commands on streams.
func (w *workload) streamArgument(spec *command.Spec, a *usage.Argument, one func(...string) []byte) []byte {
	switch a.Name {
	case "group", "groupname":
		return one("g0")
	case "consumer", "consumername":
		return one("c0")
	case "start", "end", "id", "threshold", "last-id", "stream-id":
		switch {
		case spec.Name == "xadd":
			return one("2-*")
		case spec.Name == "xsetid":
			return one("3-1")
		case strings.HasPrefix(spec.Name, "xread"):
			return one("0", ">", "1-1")
		}
		return one("0", "1", "+", "-", fmt.Sprint("1-", w.size/2))
	}
	return nil
}

// invoke returns a random command. Sometimes its last argument is repeated many times.
func (w *workload) invoke(rnd *rand.Rand, spec *command.Spec) [][]byte {
	if args := w.moduleCall(rnd.IntN, spec); args != nil {
		return args
	}
	const more = 20
	args := spec.Random(rnd.IntN, func(a *usage.Argument) []byte { return w.argument(rnd, spec, a) })
	if rnd.IntN(3) == 0 && spec.Accepts(len(args)+more) {
		args = append(args, slices.Repeat(args[len(args)-1:], more)...)
	}
	return args
}

// measuredCommands returns all commands on data, except scripts and internal commands.
func measuredCommands(table *command.Table) (list []*command.Spec) {
	for _, spec := range table.Public() {
		_, ours := spec.Handler.(call.Handler)
		if ours && !spec.Container() && spec.Group != "scripting" && !spec.Is(command.Internal) {
			list = append(list, spec)
		}
	}
	return list
}

// TestLargeWorkIsCounted runs every command on large values, and compares its time with the work that it has
// counted. If a command takes long and counts little, a client can stop all nodes with it. If the test reports
// that a command never did anything, workload.argument needs suitable arguments for it.
func TestLargeWorkIsCounted(t *testing.T) {
	if raceDetector || poisoned {
		t.Skip("measures time")
	}
	const (
		dearer = 6       // how much longer than the average a unit of work may take
		slack  = 400_000 // ns, for other load on the machine
	)
	tries := testsize.Of(3, 10)
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer debug.SetGCPercent(debug.SetGCPercent(200))
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 15))
	w := newWorkload(t, 20_000)
	unit := w.unit()
	t.Logf("a unit takes %.1f ns", unit)
	for _, spec := range measuredCommands(w.m.table) {
		worked, problem := false, ""
		enough := tries
		if len(spec.Keys) == 0 && spec.IsLogged() {
			enough = 1 // because the machine must be restored after each call
		}
		for try := 0; try < enough || !worked && try < 100; try++ {
			args := w.invoke(rnd, spec)
			if !spec.Accepts(len(args)) {
				continue
			}
			c := w.measure(args)
			worked = worked || c.failed == ""
			problem = cmp.Or(c.failed, problem)
			tooLong := func(unit float64) bool { return c.time > int64(unit*dearer*float64(c.units))+slack }
			over := tooLong(unit)
			for again := 0; again < 20 && over; again++ {
				time.Sleep(time.Duration(again) * 5 * time.Millisecond)
				c = w.measure(args)                 // the data may have changed, so that the command counts other work
				over = tooLong(max(unit, w.unit())) // other programs may have started, which also use the processor's caches
			}
			if over {
				t.Errorf("counted %d units of work for %.1f ms: %.200q", c.units, float64(c.time)/1e6, args)
			}
		}
		if !worked {
			t.Errorf("%s never did anything, and replied %q; add suitable arguments to workload.argument, or a value to newWorkload", spec.FullName(), problem)
		}
	}
}

// unit returns the average time of a unit of work in ns, measured with a few commands. On an idle machine it is
// about 20.
func (w *workload) unit() float64 {
	var sum float64
	commands := [][]string{{"SUNIONSTORE", "destination", "set"}, {"ZRANGE", "zset", "0", "-1"}, {"SORT_RO", "list", "ALPHA"}}
	for _, words := range commands {
		args := make([][]byte, len(words))
		for i, word := range words {
			args[i] = []byte(word)
		}
		best := w.measure(args)
		for range 4 {
			best.time = min(best.time, w.measure(args).time)
		}
		sum += float64(best.time) / float64(best.units)
	}
	return max(10, sum/float64(len(commands)))
}
