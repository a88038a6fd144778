package fsm_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/fsm/reply"
)

var (
	differentialCommands = flag.Int("differential.commands", 5000, "number of random commands in TestDifferential")
	differentialSeed     = flag.Uint64("differential.seed", 0, "seed of TestDifferential; 0 means a random one")
	differentialOnly     = flag.String("differential.only", "", "regular expression for the groups of commands in TestDifferential")
)

// TestDifferential runs random commands, valid and invalid ones, on a machine and on redis-server. The replies
// must be equivalent. At regular intervals it also compares all keys, their encodings and deadlines, and the
// digest of all data.
func TestDifferential(t *testing.T) {
	t.Parallel()
	compareWith70(t, slices.Clone)
}

// TestDifferential86 is TestDifferential for redis-version 8.6 and that server.
func TestDifferential86(t *testing.T) {
	t.Parallel()
	compareWith86(t, func(specs []*command.Spec) []*command.Spec {
		// Redis cannot COPY a vector set. TestVectorSetDifferential86 has VADD instead of COPY.
		return slices.DeleteFunc(specs, func(s *command.Spec) bool { return s.Name == "vadd" })
	})
}

// A choice returns the commands to compare. A command that it returns several times runs more often.
type choice func(specs []*command.Spec) []*command.Spec

// A comparison says with which server a machine is compared, and how the machine is set up.
type comparison struct {
	program string
	level   uint64
	is86    bool
	unknown func(words []string) bool // reports options that only the machine has; nil if there are none
}

func compareWith70(t *testing.T, choose choice) {
	program := machinetest.RedisTool(t, "redis-server")
	t.Run("first level", func(t *testing.T) { comparison{program: program}.run(t, choose) })
	t.Run("newest level", func(t *testing.T) {
		comparison{program: program, level: fsm.NewestLevel, unknown: redistest.UnknownTo70}.run(t, choose)
	})
}

func compareWith86(t *testing.T, choose choice) {
	comparison{program: redistest.Redis86.Program(t, "server"), level: fsm.NewestLevel, is86: true, unknown: redistest.UnknownTo86}.run(t,
		choose)
}

func (c comparison) run(t *testing.T, choose choice) {
	seed := *differentialSeed
	if seed == 0 {
		seed = rand.Uint64()
	}
	t.Logf("repeat with -differential.seed %d", seed)
	socket := machinetest.StartServer(t, c.program, t.TempDir())
	d := &differential{
		T: t, with: c, log: machinetest.NewLog(t), commands: rand.New(rand.NewPCG(seed, 2)),
		redis: [2]*machinetest.RedisClient{machinetest.DialRedis(t, socket), machinetest.DialRedis(t, socket)},
	}
	d.redis[1].Ask("HELLO", "3")
	d.log.Stamp = time.Now().UnixMilli()
	d.log.Apply(nil, fsm.SetLevel(c.level))
	if c.is86 {
		d.log.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamRedisVersion, Value: "8.6"}))
	}
	only := regexp.MustCompile(*differentialOnly)
	// This parameter must not become smaller later. redis-server 7.0.15 may then lose a new node, if its listpack
	// grows into memory that the previous one has just freed, and crash.
	d.set(fsm.Setting{Name: "stream-node-max-bytes", Value: strconv.Itoa(d.commands.IntN(2) * d.commands.IntN(5000))})
	specs := choose(slices.DeleteFunc(dataCommands(d.log.Commands()), func(s *command.Spec) bool {
		// SPOP removes random members, so the data would differ.
		return s.Name == "spop" || !only.MatchString(s.Group) || d.redis[0].Ask("COMMAND", "INFO", s.FullName()) == "*1\n  _\n"
	}))
	for done := 0; done < *differentialCommands; {
		until := min(done+500, *differentialCommands)
		for done < until {
			done += d.batch(specs, min(60, until-done))
		}
		d.compareAllKeys()
		d.newLimits()
	}
	d.log.Check()
}

// dataCommands returns all commands on data that a client can send, with subcommands instead of their containers.
// It leaves out blocking commands, and scripts, because random words are no valid scripts.
func dataCommands(table *command.Table) []*command.Spec {
	var out []*command.Spec
	for _, s := range table.Public() {
		if s.Container() {
			out = append(out, s.Sub...)
		} else {
			out = append(out, s)
		}
	}
	return slices.DeleteFunc(out, func(s *command.Spec) bool {
		return s.Name == "help" || s.Group == "scripting" || s.Is(command.Blocking)
	})
}

// differential is a machine and a redis-server that execute the same commands.
type differential struct {
	*testing.T
	with     comparison
	log      *machinetest.Log
	redis    [2]*machinetest.RedisClient // connections with RESP2 and with RESP3
	commands *rand.Rand
	history  []step
	lag      int64 // the most that the machine's clock has been behind that of redis-server, in ms
}

// step is a command with the replies of the machine (ours) and of redis-server (theirs).
type step struct {
	db     int
	words  []string
	spec   *command.Spec
	ours   string
	theirs string
}

func (s *step) String() string { return fmt.Sprintf("[%d] %.200q", s.db, s.words) }

// batch runs up to n random commands on both sides and compares the replies. It returns how many it has run. It
// ends early after a command that needs a look at the data before the next one.
func (d *differential) batch(specs []*command.Spec, n int) int {
	proto3 := d.commands.IntN(2)
	c := d.redis[proto3]
	db := d.commands.IntN(machinetest.DifferentialDatabases)
	selectDB(c, db)
	var steps []step
	for len(steps) < n {
		s := step{db: db, words: d.command(specs)}
		s.spec = d.accepted(s.words)
		if s.spec == nil {
			continue
		}
		steps = append(steps, s)
		if compareBeforeNextCommand(s.spec) || s.spec.Name == "xsetid" {
			break
		}
	}
	for i := range steps {
		c.Queue(steps[i].words...)
	}
	d.log.Stamp = max(d.log.Stamp, time.Now().UnixMilli())
	c.Send()
	d.log.DB = db
	for i := range steps {
		s := &steps[i]
		s.ours, s.theirs = d.run(s.words, proto3 == 1), d.receive(c, proto3 == 1)
		d.history = append(d.history, *s)
		d.compareStep(c, s)
	}
	if s := &steps[len(steps)-1]; s.spec.Name == "xsetid" {
		d.deleteIfDifferent(c, s.words[1])
	}
	return len(steps)
}

// accepted returns the command of an invocation, or nil if a client could not send it, or if its replies cannot be compared.
func (d *differential) accepted(words []string) *command.Spec {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	spec, result := d.log.Commands().Lookup(args)
	if result != command.Found || !d.log.M.Accepts(spec, len(args)) || spec.Name == "help" {
		return nil
	}
	if strings.HasPrefix(spec.Name, "sort") {
		return nil // SORT changes encodings in Redis, and ignores numbers after one that is out of range; see TestSortAndRedis
	}
	if d.with.is86 && redistest.Breaks86(words) {
		return nil
	}
	if spec.Group == vectorSetGroup && differsOnVectorSets(words) {
		return nil
	}
	if !isComparable(spec, words) || d.with.unknown != nil && d.with.unknown(words) {
		return nil
	}
	switch at := map[string]int{"scan": 1, "hscan": 2, "sscan": 2, "hrandfield": 2, "srandmember": 2, "zscan": 2, "zrandmember": 2,
		"vrandmember": 2}[spec.Name]; {
	case at == 0 || at >= len(words):
	case strings.Contains(spec.Name, "rand"):
		if n, err := strconv.ParseInt(words[at], 10, 64); err == nil && n < -10000 {
			return nil // the reply of redis-server could be extremely large
		}
	case strings.Trim(words[at], "0123456789") != "" || words[at] == "":
		return nil // redis-server also accepts a sign or an empty string as a cursor
	}
	return spec
}

// run runs a command on the machine and returns the reply as text.
func (d *differential) run(words []string, proto3 bool) string {
	if proto3 {
		out := resp3{reply.Recorder{Protocol3: true}}
		d.log.Do(&out, words...)
		return out.String()
	}
	var out resp2
	d.log.Do(&out, words...)
	return out.String()
}

// receive reads a reply of redis-server and returns it as text.
func (d *differential) receive(c *machinetest.RedisClient, proto3 bool) string {
	out := reply.Recorder{Protocol3: proto3}
	c.Receive(&out)
	return out.String()
}

// fail ends the test and logs the last commands with the same arguments, which may have caused the difference.
func (d *differential) fail(s *step, format string, args ...any) {
	d.Helper()
	var lines []string
	for i := len(d.history) - 1; i >= 0 && len(lines) < 25; i-- {
		if h := &d.history[i]; sharesWord(h.words[1:], s.words[1:]) {
			lines = append(lines, h.String())
		}
	}
	slices.Reverse(lines)
	d.Fatalf("%s\nafter\n%s", fmt.Sprintf(format, args...), strings.Join(lines, "\n"))
}

// sharesWord reports whether a and b have a word in common.
func sharesWord(a, b []string) bool {
	return slices.ContainsFunc(a, func(w string) bool { return slices.Contains(b, w) })
}

// compareAllKeys compares all databases, key by key and by digest.
func (d *differential) compareAllKeys() {
	c := d.redis[0]
	d.log.Stamp++
	d.log.Apply(nil)
	for db := range machinetest.DifferentialDatabases {
		selectDB(c, db)
		d.log.DB = db
		d.compareDatabase(c, db)
	}
	if a, b := d.log.M.DebugDigest(), c.Ask("DEBUG", "DIGEST"); "+"+a+"\n" != b {
		d.Fatalf("got digest %s, Redis has %s", a, b)
	}
}

// compareDatabase compares a database key by key. The scan makes redis-server remove all keys that have expired.
func (d *differential) compareDatabase(c *machinetest.RedisClient, db int) {
	scan := step{db: db, words: []string{"scan", "0", "COUNT", "100000"}}
	scan.spec = d.accepted(scan.words)
	scan.ours, scan.theirs = d.log.Ask(scan.words...), c.Ask(scan.words...)
	d.compareStep(c, &scan)
	size := step{db: db, words: []string{"DBSIZE"}, ours: d.log.Ask("DBSIZE"), theirs: c.Ask("DBSIZE")}
	size.spec = d.accepted(size.words)
	d.compareStep(c, &size)
	d.compareAndDeleteVectorSets(c, db)
	var requests [][]string
	for _, line := range elements(d.log.Ask("KEYS", "*"), 1) {
		key, _ := machinetest.Unquote(line)
		requests = append(requests, [][]string{{"OBJECT", "ENCODING", key}, {"PEXPIRETIME", key}, {"GET", key}, {"HGETALL", key},
			{"LRANGE", key, "0", "-1"}, {"SMEMBERS", key}, {"ZRANGE", key, "0", "-1", "WITHSCORES"}, {"XRANGE", key, "-", "+"},
			{"XINFO", "STREAM", key, "FULL", "COUNT", "0"}}...)
	}
	for i, theirs := range askAll(c, requests) {
		words := requests[i]
		d.compareStep(c, &step{db: db, words: words, spec: d.accepted(words), ours: d.run(words, false), theirs: theirs})
	}
}

// newLimits sets new random limits for encodings and nodes on both sides.
func (d *differential) newLimits() {
	intset := d.commands.IntN(20)
	limits := []fsm.Setting{
		{Name: "hash-max-listpack-entries", Value: strconv.Itoa(d.commands.IntN(30))},
		{Name: "hash-max-listpack-value", Value: strconv.Itoa(d.commands.IntN(100))},
		{Name: "set-max-intset-entries", Value: strconv.Itoa(intset)},
		{Name: "list-max-listpack-size", Value: strconv.Itoa(d.commands.IntN(20) - 5)},
		{Name: "hll-sparse-max-bytes", Value: strconv.Itoa(d.commands.IntN(1000))},
		{Name: "zset-max-listpack-entries", Value: strconv.Itoa(d.commands.IntN(30))},
		{Name: "zset-max-listpack-value", Value: strconv.Itoa(d.commands.IntN(100))},
		{Name: "stream-node-max-entries", Value: strconv.Itoa(d.commands.IntN(20))},
	}
	if d.with.is86 {
		// A quicklist of Redis keeps the size of its nodes, which decides when it becomes a listpack. So no list may outlive the limit.
		if d.commands.IntN(20) == 0 {
			d.log.Ask("FLUSHALL")
			d.redis[0].Ask("FLUSHALL")
		} else {
			limits = slices.DeleteFunc(limits, func(s fsm.Setting) bool { return s.Name == "list-max-listpack-size" })
		}
		// With a higher limit than that of intsets, the encoding of a union depends on the order of a hash table.
		limits = append(limits, fsm.Setting{Name: "set-max-listpack-entries", Value: strconv.Itoa(d.commands.IntN(intset + 1))},
			fsm.Setting{Name: "set-max-listpack-value", Value: strconv.Itoa(d.commands.IntN(100))})
	}
	packed := []string{"1073741824", "5", "100"}[d.commands.IntN(3)]
	d.log.Apply(nil, fsm.SetParameters(fsm.Setting{Name: fsm.ParamListPacked, Value: packed}))
	if d.with.is86 && packed == "1073741824" {
		packed = "0" // the default of that server
	}
	d.redis[0].Ask("DEBUG", "QUICKLIST-PACKED-THRESHOLD", packed)
	d.set(limits...)
}

// set sets parameters on both sides.
func (d *differential) set(settings ...fsm.Setting) {
	d.log.Apply(nil, fsm.SetParameters(settings...))
	for _, s := range settings {
		d.redis[0].Ask("CONFIG", "SET", s.Name, s.Value)
	}
}
