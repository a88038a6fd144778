package fsm_test

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/reply"
)

// A keyProbe finds out whether a command uses a key that it has not declared. It runs the command on two machines. On one, each
// argument is the name of a key. The other has only the declared keys. The replies must be equal, and no other key may change.
type keyProbe struct {
	t             *testing.T
	rnd           *rand.Rand
	all, declared *machinetest.Log
	payload       []byte // for RESTORE
}

func newKeyProbe(t *testing.T) *keyProbe {
	p := &keyProbe{t: t, rnd: rand.New(rand.NewPCG(12, 6)), all: machinetest.NewLog(t), declared: machinetest.NewLog(t)}
	for _, l := range []*machinetest.Log{p.all, p.declared} {
		l.Apply(nil, fsm.SetLevel(fsm.NewestLevel))
		l.Do(reply.Discard, "SET", "k", "v")
		l.Do(reply.Discard, "FT.CREATE", "a", "PREFIX", "1", "b", "SCHEMA", "a", "TAG")
	}
	p.payload = (&machinetest.Workload{Log: p.all}).Dump("k")
	return p
}

// invoke returns a random invocation. Its keywords are in upper case. Keys, groups, members and so on have the same keywords
// as names, in lower case.
func (p *keyProbe) invoke(spec *command.Spec) [][]byte {
	names := []string{"a", "b"}
	usage.Walk(spec.Arguments(), "", func(a *usage.Argument, _ string) {
		if a.Token != "" {
			names = append(names, strings.ToLower(a.Token))
		}
	})
	one := func(of ...string) []byte { return []byte(of[p.rnd.IntN(len(of))]) }
	return machinetest.RandomCall(p.rnd.IntN, spec, func(a *usage.Argument) []byte {
		if b := machinetest.ModuleArgument(p.rnd.IntN, spec, a); b != nil {
			return b
		}
		switch {
		case a.Name == "serialized-value":
			return p.payload
		case a.Name == "subcommand":
			return one("ENCODING")
		case a.Name == "operation":
			return one("and", "not")
		case a.Name == "pattern":
			return one("*", string(one(names...)), string(one(names...)))
		case spec.Group == "stream" && slices.Contains([]string{"id", "start", "end", "threshold", "last-id", "stream-id"}, a.Name):
			return one("0", "1-1", "9-9", ">")
		case slices.Contains([]string{"min", "max"}, a.Name) && strings.Contains(spec.Name, "lex"):
			return one("-", "+")
		case a.Type == usage.Key, a.Type == usage.String && p.rnd.IntN(8) > 0 && a.Name != "min" && a.Name != "max":
			return one(names...)
		}
		return one("0", "1", "1", "2")
	})
}

// rearrange moves, repeats or drops options, or drops the last argument. Handlers accept more than their usage lines show.
func (p *keyProbe) rearrange(spec *command.Spec, args [][]byte) [][]byte {
	names := 1 + strings.Count(spec.FullName(), "|")
	options := [][][]byte{}
	for i, arg := range args[names:] {
		if i == 0 || usage.IsToken(string(arg)) {
			options = append(options, nil)
		}
		options[len(options)-1] = append(options[len(options)-1], arg)
	}
	for n := p.rnd.IntN(3); n > 0 && len(options) > 0; n-- {
		i, j := p.rnd.IntN(len(options)), p.rnd.IntN(len(options))
		switch p.rnd.IntN(5) {
		case 0, 1:
			options[i], options[j] = options[j], options[i]
		case 2:
			options = slices.Insert(options, j, options[i])
		case 3:
			options = slices.Delete(options, i, i+1)
		default:
			options[i] = options[i][:max(0, len(options[i])-1)]
		}
	}
	return slices.Concat(args[:names], slices.Concat(options...))
}

// create gives a key a value that a command can use. Its members, fields and groups have the given names.
func (p *keyProbe) create(l *machinetest.Log, spec *command.Spec, group, key string, names []string) {
	if examples := machinetest.ExamplesOf(spec); examples.Add != "" && group == spec.Group {
		l.CreateExample(examples, key, 2)
		return
	}
	do := func(words ...string) { l.Do(reply.Discard, words...) }
	switch group {
	case "string", "bitmap":
		do("SET", key, "1")
		return
	case "json":
		do("JSON.SET", key, "$", machinetest.DocumentOf(2))
		return
	case "stream":
		do("XADD", key, "1-1", "f", "v")
	}
	for _, name := range names {
		switch group {
		case "stream":
			do("XGROUP", "CREATE", key, name, "0")
		case "hyperloglog":
			do("PFADD", key, key, name)
		case "hash":
			do("HSET", key, name, "1")
		case "set":
			do("SADD", key, name)
		case "sorted-set", "geo":
			do("GEOADD", key, "1", "1", name)
		default:
			do("RPUSH", key, name)
		}
	}
}

// dumpOf returns the reply to DUMP, or an empty string if the key does not exist. Log.Ask would spend most of its time on quoting the bytes.
func dumpOf(l *machinetest.Log, key string) string {
	out := bulkSink{Sink: reply.Discard}
	l.Do(&out, "DUMP", key)
	return out.text
}

// A bulkSink keeps only a bulk string.
type bulkSink struct {
	reply.Sink
	text string
}

func (s *bulkSink) Bulk(b []byte) { s.text = string(b) }

// run runs one invocation, and reports whether it got an answer other than an error.
func (p *keyProbe) run(spec *command.Spec, args [][]byte) (worked bool) {
	words := make([]string, len(args))
	others := map[string]bool{}
	for i, arg := range args {
		words[i] = string(arg)
		if i > 0 {
			others[words[i]] = true
		}
	}
	names := slices.Sorted(maps.Keys(others))
	members := slices.DeleteFunc(slices.Clone(names), usage.IsToken)
	keys, _ := spec.AppendKeys(nil, args)
	for _, key := range keys {
		delete(others, string(key))
	}
	before := map[string]string{}
	for _, name := range names {
		group := spec.Group
		if p.rnd.IntN(10) == 0 { // an error about the type also tells something about a key
			group = "string"
		}
		if !others[name] && p.rnd.IntN(10) == 0 {
			continue
		}
		p.create(p.all, spec, group, name, members)
		if others[name] {
			before[name] = dumpOf(p.all, name)
		} else {
			p.create(p.declared, spec, group, name, members)
		}
	}
	p.all.PrepareExample(spec, args)
	p.declared.PrepareExample(spec, args)
	p.declared.Index = max(p.all.Index, p.declared.Index) // random choices depend on the index
	p.all.Index = p.declared.Index
	with, without := p.all.Ask(words...), p.declared.Ask(words...)
	if with != without {
		p.t.Errorf("%q declares %q, and answers %.80q, or %.80q without the other keys", args, keys, with, without)
	}
	for name := range others {
		if dumpOf(p.all, name) != before[name] || strings.TrimSpace(p.declared.Ask("EXISTS", name)) != ":0" {
			p.t.Errorf("%q declares %q, and changes %q", args, keys, name)
		}
	}
	for _, l := range []*machinetest.Log{p.all, p.declared} {
		l.Do(reply.Discard, append([]string{"DEL"}, words...)...)
	}
	return !strings.HasPrefix(with, "-")
}

// TestHandlersUseOnlyDeclaredKeys runs every command with keywords as the names of keys, groups and so on. ACL rules, routing and
// tracking rely on the declared keys. All of them must find the same ones.
func TestHandlersUseOnlyDeclaredKeys(t *testing.T) {
	t.Parallel()
	p := newKeyProbe(t)
	var specs []*command.Spec
	for _, spec := range p.all.Commands().Public() {
		specs = append(append(specs, spec), spec.Sub...)
	}
	for _, spec := range specs {
		if _, ours := spec.Handler.(call.Handler); !ours || spec.Container() || machine.UsesAllKeys(spec, 0) || !spec.HasKeys() {
			continue
		}
		tries, worked := 40, spec.Group == "scripting" // each command of a script has its own keys
		if spec.Keys[len(spec.Keys)-1].Begin.Kind != command.BeginIndex {
			tries = testsize.Of(300, 1000) // keywords say where the keys are
		}
		for try := 0; try < tries || !worked && try < 50*tries; try++ {
			args := p.rearrange(spec, p.invoke(spec))
			if !spec.Accepts(len(args)) {
				continue
			}
			checkSameKeys(t, spec, args)
			if spec.DynamicKeysOption(args) == "" { // otherwise the user must be allowed to read all keys
				worked = p.run(spec, args) || worked
			}
		}
		if !worked {
			t.Errorf("%s always answered with an error; add suitable arguments to keyProbe.invoke", spec.FullName())
		}
	}
}

// checkSameKeys checks that ACL rules, tracking, routing and the check of a machine's slots find the same keys in valid arguments.
func checkSameKeys(t *testing.T, spec *command.Spec, args [][]byte) {
	tracked, err := spec.AppendKeys(nil, args)
	if err != nil || len(tracked) == 0 {
		return
	}
	var allowed, guarded [][]byte
	slot := command.NoSlot
	refs, _ := spec.AppendKeyRefs(nil, args)
	for _, ref := range refs {
		allowed = append(allowed, args[ref.Index])
		slot = command.CommonSlot(slot, int(command.Slot(args[ref.Index])))
	}
	spec.EachKey(args, func(key []byte, _ bool) { guarded = append(guarded, key) })
	routed := spec.SlotOf(args) // NoSlot if a stream has no ID
	if !slices.EqualFunc(tracked, allowed, bytes.Equal) || !slices.EqualFunc(tracked, guarded, bytes.Equal) || routed != slot && routed != command.NoSlot {
		t.Errorf("%q: tracking finds %q, ACL rules %q, the machine %q, and routing the slot %d", args, tracked, allowed, guarded, routed)
	}
}

// TestScriptKeysByLevel checks which keys the ACL rules of a script's user are compared with. Below LevelSafeguards a node must decide
// as the nodes of earlier versions do.
func TestScriptKeysByLevel(t *testing.T) {
	t.Parallel()
	for _, call := range []string{
		`'XREADGROUP', 'COUNT', '1', 'GROUP', 'g', 'streams', 'STREAMS', 'secret', '>'`,
		`'XREADGROUP', 'COUNT', '1', 'GROUP', 'streams', 'stream1', 'STREAMS', 'secret', '>'`,
		`'PFMERGE', 'counter'`,
	} {
		for _, level := range []uint64{fsm.LevelGroups, fsm.LevelSafeguards} {
			l := machinetest.NewLog(t)
			l.Apply(nil, fsm.SetLevel(level), fsm.SetUser("default", []string{"resetkeys", "~stream*", "~STREAMS"}))
			l.Do(reply.Discard, "XGROUP", "CREATE", "secret", "g", "0", "MKSTREAM")
			l.Do(reply.Discard, "XGROUP", "CREATE", "secret", "streams", "0")
			got := l.Ask("EVAL", "return redis.call("+call+")", "0")
			denied := level >= fsm.LevelSafeguards
			if strings.Contains(got, "can't access at least one of the keys") != denied || strings.HasPrefix(got, "-") != denied {
				t.Errorf("level %d, %s: got %s", level, call, got)
			}
		}
	}
}
