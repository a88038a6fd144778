package versions

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/command/usage"
	"github.com/redraftdb/redraft/fsm/redistest"
)

var writesSeed = flag.Uint64("writes.seed", 0, "seed of the random writes; 0 means a random one")

// shortDeadline is the longest time after which something that a randomWriter has written expires during a test.
const shortDeadline = 200 * time.Millisecond

// A randomWriter sends all kinds of writes to a server: alone, in transactions and in scripts. It uses so few keys that most succeed.
type randomWriter struct {
	wire  *harness.Wire
	rnd   *rand.Rand
	specs []*command.Spec

	partial   bool // also send the commands for which replicatesPartially is true
	undefined bool // likewise for storesUndefinedOrder and hasUndefinedRange
}

func newRandomWriter(t *harness.T, p *harness.Node) *randomWriter {
	seed := *writesSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("-writes.seed %d", seed)
	table, err := command.NewTable(fsm.Commands()...)
	if err != nil {
		t.Fatal(err)
	}
	w := &randomWriter{wire: t.DialWire(p.Addr, 2), rnd: rand.New(rand.NewPCG(seed, 0))}
	often := map[string]int{"xadd": 12, "xreadgroup": 4, "hset": 3, "hsetex": 3, "sadd": 3, "zadd": 4, "rpush": 4, "set": 4}
	for _, top := range table.Public() {
		for _, s := range append([]*command.Spec{top}, top.Sub...) {
			if s.IsWrite() && s.HasKeys() && s.Name != "pfdebug" && !s.InModule() { // the reference servers are built without modules
				w.specs = append(w.specs, slices.Repeat([]*command.Spec{s}, 1+often[s.Name])...)
			}
		}
	}
	return w
}

// write sends n commands.
func (w *randomWriter) write(n int) {
	for range n {
		spec := w.specs[w.rnd.IntN(len(w.specs))]
		var words []string
		for _, arg := range spec.Random(w.rnd.IntN, func(a *usage.Argument) []byte { return w.argument(spec, a) }) {
			words = append(words, string(arg))
		}
		how := w.rnd.IntN(10)
		switch {
		case redistest.Breaks86(words), !w.partial && replicatesPartially(words):
		case !w.undefined && (w.storesUndefinedOrder(words) || w.hasUndefinedRange(words)):
		case how == 0 || spec.Is(command.Blocking): // in a transaction nothing blocks
			w.wire.Do("MULTI")
			w.wire.Do("INCR", "transactions")
			w.wire.Do(words...)
			w.wire.Do("EXEC")
		case how == 1:
			w.wire.Do(append([]string{"EVAL", "return redis.pcall(unpack(ARGV))", "0"}, words...)...)
		default:
			w.wire.Do(words...)
		}
	}
}

// replicatesPartially reports whether a command may change something that the real servers do not send even to their own replicas.
func replicatesPartially(words []string) bool {
	has := func(word string) bool { return slices.Contains(words, word) }
	return words[0] == "bitfield" && has("FAIL") || words[0] == "xdelex" && has("DELREF") || has("~") && (has("DELREF") || has("ACKED"))
}

// storesUndefinedOrder reports whether a command may store elements in an order that Redis leaves unspecified. SORT with ALPHA and BY
// does not break ties: the members of a set or a sorted set come in the order of a hash table, and with LIMIT the sort is not stable.
func (w *randomWriter) storesUndefinedOrder(words []string) bool {
	has := func(word string) bool { return slices.Contains(words, word) }
	if words[0] != "sort" || !has("ALPHA") || !has("BY") || !has("STORE") {
		return false
	}
	weighted := strings.Contains(words[slices.Index(words, "BY")+1], "*")
	return weighted && (has("LIMIT") || strings.Contains(w.wire.Do("TYPE", words[1]), "set"))
}

// hasUndefinedRange reports whether a command takes a lexicographical range of members whose scores differ. Redis leaves that unspecified.
func (w *randomWriter) hasUndefinedRange(words []string) bool {
	key := words[1]
	if words[0] == "zrangestore" && slices.Contains(words, "BYLEX") {
		key = words[2]
	} else if words[0] != "zremrangebylex" {
		return false
	}
	const script = `local r = redis.pcall('ZRANGE', KEYS[1], 0, -1, 'WITHSCORES') return r[2] == r[#r] and 'equal' or 'different'`
	return strings.Contains(w.wire.Do("EVAL_RO", script, "1", key), "different")
}

func (w *randomWriter) oneOf(words ...string) []byte { return []byte(words[w.rnd.IntN(len(words))]) }

func (w *randomWriter) key(group string) []byte {
	if group == "generic" {
		group = string(w.oneOf("string", "hash", "list", "set", "sorted-set", "stream", "other", "other"))
	}
	return fmt.Appendf(nil, "%s:%d", group, w.rnd.IntN(6))
}

// argument returns a value for an argument, or nil if any will do.
func (w *randomWriter) argument(spec *command.Spec, a *usage.Argument) []byte {
	switch name := a.Name; {
	case a.Type == usage.Key:
		return w.key(spec.Group)
	case name == "serialized-value":
		payload, _ := strconv.Unquote(strings.TrimSpace(w.wire.Do("DUMP", string(w.key("generic")))))
		return []byte(payload)
	case name == "milliseconds" || name == "ttl":
		return w.oneOf("0", "1", "20", fmt.Sprint(shortDeadline.Milliseconds()), "100000000", "200000000")
	case name == "seconds":
		return w.oneOf("0", "100000", "200000")
	case name == "bit":
		return nil
	case a.Type == usage.Integer:
		return w.oneOf("0", "0", "1", "1", "2", "3", "10", "-1", "100")
	case spec.Group == "stream":
		return w.streamArgument(spec, a)
	case strings.Contains(name, "digest"):
		return []byte("e6c632b61e964e1f") // the hash of "a"
	}
	return nil
}

func (w *randomWriter) streamArgument(spec *command.Spec, a *usage.Argument) []byte {
	switch name := a.Name; {
	case strings.HasPrefix(name, "group"), strings.HasPrefix(name, "consumer"):
		return w.oneOf("a", "b")
	case name == "threshold":
		return w.oneOf("3", "20", "100", "1-5")
	case name == "id" && spec.Name == "xadd":
		return []byte("1-*")
	case name == "id" && spec.Name == "xreadgroup":
		return w.oneOf(">", ">", ">", "0")
	case name == "id":
		return fmt.Appendf(nil, "1-%d", w.rnd.IntN(6))
	}
	return nil
}
