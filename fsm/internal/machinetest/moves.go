package machinetest

import (
	"bytes"
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/logitem"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/slots"
)

// A Move lets a test drive one attempt to move slots, step by step.
type Move struct {
	fsm.Attempt
	Source, Target *Log
	Sender         *fsm.Sender
}

// SlotsOf returns the slots of keys.
func SlotsOf(keys ...string) (set slots.Set) {
	for _, key := range keys {
		set.Add(int(command.Slot([]byte(key))))
	}
	return set
}

// MoveAnswer applies an item of a move, and returns the group's answer.
func (l *Log) MoveAnswer(item []byte) ownership.Answer {
	var out reply.Recorder
	l.Apply([]reply.Sink{&out}, item)
	a, _ := ownership.ParseStatus(strings.Trim(out.String(), "+\n"))
	return a
}

// MoveStep applies an item of a move. It fails the test unless the item is valid and its answer equals want.
func (l *Log) MoveStep(want ownership.Answer, item []byte) {
	l.T.Helper()
	if err := l.M.CheckItem(item); err != nil {
		l.T.Fatal(err)
	}
	if got := l.MoveAnswer(item); got != want {
		l.T.Fatalf("%.40q: got %v, want %v", item, got, want)
	}
}

// BeginMove starts to move a set of slots: it applies Leave to the source and Arrive to the target.
func BeginMove(from, to *Log, set slots.Set) *Move {
	from.T.Helper()
	o := from.M.Ownership()
	v := &Move{From: o.Group, To: to.M.Ownership().Group, Number: o.LastAttempt + 1, Slots: set, Source: from, Target: to}
	from.MoveStep(ownership.OK, fsm.Leave(v.Attempt))
	to.MoveStep(ownership.OK, fsm.Arrive(v.Attempt))
	var err error
	v.Sender, err = from.M.Send(v.Attempt)
	if err != nil {
		from.T.Fatal(err)
	}
	from.T.Cleanup(v.Sender.Close)
	return v
}

// Next returns the sender's next item, or nil if nothing is waiting.
func (v *Move) Next(maxBytes int) []byte {
	v.Source.T.Helper()
	item, err := v.Sender.Next(maxBytes)
	if err != nil {
		v.Source.T.Fatal(err)
	}
	return item
}

// Send sends all keys that are waiting.
func (v *Move) Send() *Move {
	v.Source.T.Helper()
	for item := v.Next(4096); item != nil; item = v.Next(4096) {
		v.Target.MoveStep(ownership.OK, item)
	}
	return v
}

// Freeze applies Freeze to the source.
func (v *Move) Freeze() *Move {
	v.Source.T.Helper()
	v.Source.MoveStep(ownership.OK, fsm.Freeze(v.Attempt))
	return v
}

// Give sends the remaining keys, and applies Give to the source.
func (v *Move) Give() *Move {
	v.Source.T.Helper()
	v.Send().Source.MoveStep(ownership.OK, fsm.Give(v.Attempt, v.Sender.Receipt()))
	return v
}

// Take returns the item with which the target takes the slots.
func (v *Move) Take() []byte { return fsm.Take(v.Attempt, v.Source.M.Ownership().Receipt) }

// Finish applies Take to the target, and then Drop to the source until it is no longer pending.
func (v *Move) Finish() {
	v.Source.T.Helper()
	v.Target.MoveStep(ownership.Taken, v.Take())
	for v.Source.MoveAnswer(fsm.Drop(v.Attempt)) == ownership.Pending {
	}
}

// MoveSlots moves slots from one group to another, with all steps.
func MoveSlots(from, to *Log, set slots.Set) {
	from.T.Helper()
	BeginMove(from, to, set).Send().Freeze().Give().Finish()
}

// SmallPage is the size of pages in these tests. Each key that FillLarge creates needs several pages.
const SmallPage = 2000

// LargeKeys returns the keys that FillLarge creates: two for each group of commands.
func LargeKeys() (keys []string) {
	for _, group := range []string{"string", "hyperloglog", "list", "set", "hash", "sorted-set", "stream"} {
		keys = append(keys, "{x}"+group+":0", "{x}"+group+":1")
	}
	return keys
}

// FillLarge recreates each of LargeKeys that is missing, too small, too large, or of the wrong type. The second key of each group gets
// deadlines.
func (l *Log) FillLarge() {
	long := strings.Repeat("v", 70)
	for i, key := range LargeKeys() {
		db, group := l.State().Databases[0], key[3:len(key)-2] // the key is {x}GROUP:N
		typ := cmp.Or(map[string]string{"hyperloglog": "string", "sorted-set": "zset"}[group], group)
		if ref, found := db.Find([]byte(key)); found && ref.Type().String() == typ && db.Size(ref) > SmallPage && db.Size(ref) < 99*SmallPage {
			continue
		}
		run := func(name, args string) { l.Ask(strings.Fields(name + " " + key + " " + args)...) }
		run("DEL", "")
		switch group {
		case "string":
			run("SET", strings.Repeat(long, 200+900*(i%2)))
		case "hyperloglog":
			run("PFADD", Repeated("#", 1200))
			if i%2 == 1 {
				run("PFDEBUG TODENSE", "")
			}
		case "list":
			run("RPUSH", Repeated("# "+long, 200))
		case "set":
			run("SADD", Repeated("# m#", 200))
		case "hash":
			run("HSET", Repeated("# # f# "+long, 100))
			for field := range 30 * (i % 2) {
				run("HPEXPIRE", fmt.Sprint(100+field*field*50, " FIELDS 1 ", 3*field))
			}
		case "sorted-set":
			run("ZADD", Repeated([]string{"# # -#.5 m#", "0 # 0 m#"}[i%2], 150))
		case "stream":
			for range 130 {
				run("XADD", "60-* f0 "+long)
			}
			for _, reader := range []string{"g0 c0", "g0 c1", "g1 c1"} {
				run("XGROUP CREATE", reader[:2]+" 0")
				run("XREADGROUP GROUP "+reader+" COUNT 40 STREAMS", ">")
			}
			run("XDEL", "60-7")
		}
		if i%2 == 1 {
			run("PEXPIRE", "20000")
		}
	}
}

// Stored returns everything that a snapshot would store for a key, even a hidden key: encoding, nodes, deadlines of fields, groups,
// consumers and so on.
func (l *Log) Stored(key string) []byte {
	db := l.State().Databases[0]
	b := keyspace.NewBatch()
	if ref, found := db.Find([]byte(key)); found {
		b.Add(db, ref)
	}
	file, _, _ := b.Close()
	return file
}

// CatchUp sends everything that is pending, and compares the keys on both sides. It returns the number of bytes sent. The cause argument is
// only printed in failure messages.
func (v *Move) CatchUp(cause any, keys ...string) (sent int) {
	v.Source.T.Helper()
	for item := v.Next(SmallPage); item != nil; item = v.Next(SmallPage) {
		sent += len(item)
		if v.Target.MoveAnswer(item) != ownership.OK {
			v.Source.T.Fatalf("after %.100q the target refuses %.300q", cause, item)
		}
	}
	for _, key := range keys {
		if !bytes.Equal(v.Source.Stored(key), v.Target.Stored(key)) {
			v.Source.T.Fatalf("after %.100q the target has another %s", cause, key)
		}
	}
	return sent
}

// BeginLargeMove begins to move LargeKeys. The target's parameters differ from the source's, and its clock is a day ahead.
func BeginLargeMove(t *testing.T) *Move {
	from := NewLatestLog(t)
	to := NewDataLog(from, 1)
	to.Stamp += 24 * 3600 * 1000
	from.Config("list-max-listpack-size", "7")
	from.Config("stream-node-max-entries", "9")
	from.FillLarge()
	return BeginMove(from, to, SlotsOf("x"))
}

// CommandOnLarge returns a random invocation that is likely to change LargeKeys, and the keys that it names.
func CommandOnLarge(rnd *rand.Rand, spec *command.Spec) (args [][]byte, keys []string) {
	group := strings.NewReplacer("geo", "sorted-set", "bitmap", "string").Replace(spec.Group)
	args = RandomCall(rnd.IntN, spec, func(a *usage.Argument) []byte {
		switch {
		case a.Type == usage.Key:
			key := fmt.Sprintf("{x}%s:%d", group, rnd.IntN(2))
			if all := LargeKeys(); (!slices.Contains(all, key) && !spec.InModule()) || rnd.IntN(30) == 0 {
				key = all[rnd.IntN(len(all))]
			}
			keys = append(keys, key)
			return []byte(key)
		case spec.InModule():
			return ModuleArgument(rnd.IntN, spec, a)
		case group == "stream", group == "hyperloglog": // left to DifferentialArgument
		case spec.Name == "zremrangebylex" && rnd.IntN(2) == 0:
			return fmt.Appendf(nil, "[%d", rnd.IntN(99))
		case a.Name == "stop" && group == "list":
			return []byte("-2")
		case slices.Contains([]string{"field", "member", "element", "pivot"}, a.Name):
			return call.Decimal(rnd.IntN(220))
		case slices.Contains([]string{"timeout", "count", "increment", "start", "stop"}, a.Name) && rnd.IntN(4) > 0:
			return call.Decimal(rnd.IntN(9))
		}
		return DifferentialArgument(rnd, spec, a)
	})
	return args, keys
}

// CommandsWithKeys returns the commands that have keys, except scripts.
func CommandsWithKeys(m *fsm.Machine) []*command.Spec {
	return slices.DeleteFunc(slices.Clone(Core(m).Commands().Public()), func(s *command.Spec) bool { return !s.HasKeys() || s.Script != 0 })
}

// Disturb makes a random change during the move. Usually it runs a command on the source: by itself, in a script, in a transaction, or as a
// blocking command. Sometimes it changes a parameter, refills the keys, or evicts a key on either side.
func (v *Move) Disturb(rnd *rand.Rand, specs []*command.Spec) {
	l, spec := v.Source, specs[rnd.IntN(len(specs))]
	l.Stamp += int64(rnd.IntN(40))
	args, _ := CommandOnLarge(rnd, spec)
	item := logitem.Append(nil, 0, args)
	n := rnd.IntN(40)
	switch {
	case n == 0:
		names := []string{"list-max-listpack-size", "stream-node-max-entries", "hash-max-listpack-entries", "zset-max-listpack-entries",
			"set-max-intset-entries", fsm.ParamListPacked}
		l.Config(names[rnd.IntN(len(names))], strconv.Itoa(1+rnd.IntN(99)))
	case n == 1:
		l.Config(fsm.ParamActiveExpire, strconv.Itoa(rnd.IntN(2)))
	case n == 2:
		l.FillLarge()
	case n == 3:
		l.Apply(nil, logitem.Append(nil, 1, args))
	case n == 4:
		evict := fsm.Evict(0, Args(LargeKeys()[rnd.IntN(len(LargeKeys())):][:1]))
		side := []*Log{v.Source, v.Target}[rnd.IntN(2)]
		side.Apply(nil, evict)
	case n < 9:
		l.Apply(nil, fsm.Transaction(nil, nil, [][]byte{item, item}))
	case n < 14:
		script := Args([]string{"EVAL", "redis.pcall(unpack(ARGV)) redis.pcall(unpack(ARGV))", "0"})
		l.Apply(nil, logitem.Append(nil, 0, append(script, args...)))
	case spec.Is(command.Blocking) && spec.IsWrite():
		l.Apply(nil, fsm.Blocking(logitem.Origin{Node: "n", Session: l.Index, Request: 1}, 0, args))
	default:
		l.Apply(nil, item)
	}
}
