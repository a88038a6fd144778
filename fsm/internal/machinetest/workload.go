package machinetest

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A Workload is a machine with large values, on which the time of commands is measured. Database 1 has a copy of
// each value. The copy is used to restore the value in database 0 after a command has changed it.
type Workload struct {
	*Log
	Keys map[string][]string // the keys for each command group
	size int                 // number of elements of each large value

	payload []byte // a payload of RESTORE
	Begun   []byte // a snapshot of the original data
}

// NewWorkload returns a Workload whose large values have size elements.
func NewWorkload(t testing.TB, size int) *Workload {
	w := &Workload{Log: NewLog(t), size: size, Keys: map[string][]string{}}
	w.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
	w.DB = 1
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
	w.Do(reply.Discard, "XGROUP", "CREATE", "stream", "g0", "0")
	w.Do(reply.Discard, "XREADGROUP", "GROUP", "g0", "c0", "COUNT", fmt.Sprint(size/2), "STREAMS", "stream", ">")
	w.Do(reply.Discard, "XADD", "groups", "1-1", "f", "v")
	w.Keys["stream"] = append(w.Keys["stream"], "groups")
	for i := range size / 4 {
		w.Do(reply.Discard, "XGROUP", "CREATE", "groups", fmt.Sprint("g", i), "0")
		w.Do(reply.Discard, "XGROUP", "CREATECONSUMER", "groups", "g0", fmt.Sprint("c", i))
	}
	w.Do(reply.Discard, "HSET", "hash", "number", "1")
	w.payload = w.Dump("set")
	w.DB = 0
	w.RestoreAll()
	w.Begun = w.Image()
	return w
}

// Dump returns the DUMP payload of a key.
func (w *Workload) Dump(key string) []byte {
	var out reply.Recorder
	w.Do(&out, "DUMP", key)
	payload, err := strconv.Unquote(strings.TrimSpace(out.String()))
	if err != nil {
		w.T.Fatal(err)
	}
	return []byte(payload)
}

// strings creates the string values. The two large ones have 640 bytes for each element that the other large values have.
func (w *Workload) strings() {
	w.Do(reply.Discard, "SET", "string", strings.Repeat("x", 640*w.size))
	w.Do(reply.Discard, "SET", "zeros", strings.Repeat("\x00", 640*w.size))
	w.Do(reply.Discard, "SET", "short", strings.Repeat("abcdefgh", 500))
	w.Do(reply.Discard, "SET", "number", "1")
	w.Keys["string"] = []string{"string", "short", "number"}
	w.Keys["bitmap"] = []string{"string", "zeros"}
	for i := range 20 {
		w.Do(reply.Discard, "PFADD", "hyperloglog", fmt.Sprint(i))
	}
	w.Do(reply.Discard, "PFDEBUG", "TODENSE", "hyperloglog")
	w.Keys["hyperloglog"] = []string{"hyperloglog"}
}

// each creates a value with w.size elements. addCommand returns the command that adds element i, with the key left out. Up to 1000 of these
// commands are merged into one.
func (w *Workload) each(group, key string, addCommand func(i int) []string) {
	w.Keys[group] = append(w.Keys[group], key)
	var words []string
	for i := range w.size {
		line := addCommand(i)
		if len(words) == 0 {
			words = []string{line[0], key}
		}
		words = append(words, line[1:]...)
		if group == "stream" || i%1000 == 999 || i == w.size-1 {
			w.Do(reply.Discard, words...)
			words = nil
		}
	}
}

// RestoreAll sets all keys to their original values.
func (w *Workload) RestoreAll() {
	for _, keys := range w.Keys {
		w.Restore(keys...)
	}
}

// Restore sets keys to their original values.
func (w *Workload) Restore(keys ...string) {
	for _, key := range keys {
		w.Apply(nil, logitem.Append(nil, 1, [][]byte{[]byte("COPY"), []byte(key), []byte(key), []byte("DB"), []byte("0"), []byte("REPLACE")}))
	}
	for w.M.Tidy(1 << 20) {
		continue // until the memory of the previous values is free
	}
}

// argument returns a random argument that makes a command do a lot of work.
func (w *Workload) argument(rnd *rand.Rand, spec *command.Spec, a *usage.Argument) []byte {
	oneOf := func(of ...string) []byte { return []byte(of[rnd.IntN(len(of))]) }
	numbers := []string{"0", "1", "-1", "1000000000", fmt.Sprint(w.size / 2), fmt.Sprint(-w.size / 2)}
	group := spec.Group
	if strings.HasPrefix(spec.Name, "geo") {
		group = "geo"
	}
	keys, known := w.Keys[group]
	if !known {
		groups := slices.Sorted(maps.Keys(w.Keys))
		keys = w.Keys[groups[rnd.IntN(len(groups))]]
	}
	if a.Type == usage.Key {
		if strings.HasPrefix(a.Name, "dest") || a.Name == "dst" || a.Name == "newkey" {
			return []byte("destination")
		}
		return oneOf(keys...)
	}
	if b := ModuleArgument(rnd.IntN, spec, a); b != nil {
		return b
	}
	if group == "stream" {
		if b := w.streamArgument(spec, a, oneOf); b != nil {
			return b
		}
	}
	switch a.Name {
	case "pattern":
		return oneOf("*", "*1*2*3*4*5*6", "string*")
	case "cursor", "min-idle-time", "ms":
		return oneOf("0")
	case "timeout":
		return oneOf("0.01")
	case "serialized-value":
		return w.payload
	case "ttl":
		return oneOf("0")
	case "subcommand":
		return oneOf("GETREG", "TODENSE", "ENCODING")
	case "radius", "width", "height":
		return oneOf("10000")
	case "longitude", "latitude":
		return oneOf("1")
	case "min", "start":
		return oneOf("0", "-inf", "-")
	case "max", "stop", "end":
		return oneOf("-1", "+inf", "+")
	case "pivot":
		return fmt.Appendf(nil, "element:%d", rnd.IntN(w.size))
	case "field":
		if strings.HasPrefix(spec.Name, "hincr") {
			return oneOf("number")
		}
		return fmt.Appendf(nil, "field:%d", rnd.IntN(w.size))
	case "element":
		return fmt.Appendf(nil, "element:%d", rnd.IntN(w.size))
	}
	switch {
	case strings.HasPrefix(a.Name, "member"):
		return fmt.Appendf(nil, "member:%d", rnd.IntN(w.size))
	case a.Type == usage.Integer:
		return oneOf(numbers...)
	case a.Type == usage.Double:
		return oneOf("-inf", "+inf", "1")
	}
	return nil
}

// streamArgument is like argument, but for commands on streams.
func (w *Workload) streamArgument(spec *command.Spec, a *usage.Argument, oneOf func(...string) []byte) []byte {
	switch a.Name {
	case "group", "groupname":
		return oneOf("g0")
	case "consumer", "consumername":
		return oneOf("c0")
	case "start", "end", "id", "threshold", "last-id", "stream-id":
		switch {
		case spec.Name == "xadd":
			return oneOf("2-*")
		case spec.Name == "xsetid":
			return oneOf("3-1")
		case strings.HasPrefix(spec.Name, "xread"):
			return oneOf("0", ">", "1-1")
		}
		return oneOf("0", "1", "+", "-", fmt.Sprint("1-", w.size/2))
	}
	return nil
}

// Invoke returns a random command. Sometimes its last argument is repeated many times.
func (w *Workload) Invoke(rnd *rand.Rand, spec *command.Spec) [][]byte {
	value := func(a *usage.Argument) []byte { return w.argument(rnd, spec, a) }
	if args := exampleCall(rnd.IntN, spec, value); args != nil {
		return args
	}
	const repeats = 20
	args := spec.Random(rnd.IntN, value)
	if rnd.IntN(3) == 0 && spec.Accepts(len(args)+repeats) {
		args = append(args, slices.Repeat(args[len(args)-1:], repeats)...)
	}
	return args
}

// MeasuredCommands returns all commands on data, except scripts and internal commands.
func MeasuredCommands(table *command.Table) (list []*command.Spec) {
	for _, spec := range table.Public() {
		_, ours := spec.Handler.(call.Handler)
		if ours && !spec.Container() && spec.Group != "scripting" && !spec.Is(command.Internal) {
			list = append(list, spec)
		}
	}
	return list
}

// modules creates a large value of each module type in the current database, and a search index in database 0.
func (w *Workload) modules() {
	w.Do(reply.Discard, "JSON.SET", "json", "$", DocumentOf(w.size/4))
	w.Keys["json"] = []string{"json"}
	for _, t := range KeyedTypes() {
		if group := t.Module.Category; t.Examples.Add != "" {
			w.CreateExample(t.Examples, group, w.size)
			w.Keys[group] = []string{group}
		}
	}
	l, db := w.Log, w.DB
	w.DB = 0
	l.Says("OK", "FT.CREATE i PREFIX 1 doc: SCHEMA n NUMERIC text TEXT n AS tag TAG v VECTOR FLAT 6 TYPE INT8 DIM 1 DISTANCE_METRIC L2")
	l.Says("OK", "FT.ALIASADD alias i")
	l.FillHashes(w.size / 10)
	w.DB = db
}
