package spread

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redraftdb/redraft/cmd/redraft/internal/e2e/harness"
	"github.com/redraftdb/redraft/fsm/redistest"
	"github.com/redraftdb/redraft/server/resp/client"
)

// A largeKind says how a key of one type is filled and kept busy. In the commands, $K is the key, $N a new number, and $V 100 bytes.
type largeKind struct {
	name   string
	create []string
	add    string   // Lua that adds the element e to the key k
	busy   []string // one round of a client
	length string   // Lua for the length of the key k
	growth int64    // how much the length grows per round
	size   int64    // in bytes, if the usual sizes do not suit the type
	check  string   // Lua that is true if the key k has the effects of round n; may be empty
}

func largeKinds() []largeKind {
	return []largeKind{
		{name: "string", add: `c('APPEND',k,e)`, length: `c('STRLEN',k)`, growth: 100,
			busy: []string{"APPEND $K $V", "SETRANGE $K $N x", "SETBIT $K $N 1"}},
		{name: "list", add: `c('RPUSH',k,e)`, length: `c('LLEN',k)`, growth: 1,
			busy: []string{"RPUSH $K $V $V $V", "BLPOP {$K}none $K 1", "LMOVE $K {$K}taken LEFT RIGHT", "LPOP {$K}taken"}},
		{name: "set", add: `c('SADD',k,e)`, length: `c('SCARD',k)`, growth: 1, busy: []string{"SADD $K a$N b$N", "SPOP $K"}},
		{name: "zset", add: `c('ZADD',k,math.random(1e9),e)`, length: `c('ZCARD',k)`, growth: 1,
			busy: []string{"ZADD $K $N a$N $N b$N", "BZPOPMIN $K 1"}},
		{name: "hash", add: `c('HSET',k,i,e)`, length: `c('HLEN',k)`, growth: 1, busy: []string{"HSET $K a$N $V b$N $V", "HDEL $K a$N"}},
		{name: "deadlines", add: `c('HSETEX',k,'EX',9000+i,'FIELDS',1,i,e)`, length: `c('HLEN',k)`, growth: 1,
			busy: []string{"HSET $K a$N $V", "HEXPIRE $K 9000 FIELDS 1 a$N"}},
		{name: "stream", create: []string{"XGROUP CREATE $K slow 0 MKSTREAM", "XGROUP CREATE $K jobs 0"}, length: `c('XLEN',k)`, growth: 1,
			add: `c('XADD',k,'1-*','f',e) if i%200==0 then c('XREADGROUP','GROUP','slow','c'..i%7,'STREAMS',k,'>') end`,
			busy: []string{"XADD $K * f $V", "XADD $K * f $V", "XREADGROUP GROUP jobs w COUNT 2 STREAMS $K >", "XACK $K jobs 1-$N",
				"XTRIM $K MINID 1-$N"}},
		{name: "bloom", create: []string{"BF.RESERVE $K 0.000000001 20000000 NONSCALING"}, add: `for j=1,5 do c('BF.ADD',k,j..':'..i) end`,
			length: `c('BF.CARD',k)`, growth: 3, busy: []string{"BF.ADD $K a$N", "BF.MADD $K b$N c$N"}, size: 100 << 20,
			check: `c('BF.EXISTS',k,'a'..n)+c('BF.EXISTS',k,'c'..n)+c('BF.EXISTS',k,'1:'..n%2000)==3`},
		{name: "json", create: []string{"JSON.SET $K $ []"}, add: `c('JSON.ARRAPPEND',k,'$','{"n":'..i..',"text":"'..e..'"}')`,
			length: `c('JSON.ARRLEN',k)`, growth: 1, size: 60 << 20, check: `c('JSON.GET',k,'$['..n..'].n')=='['..(n+1)..']'`,
			busy: []string{`JSON.ARRAPPEND $K $ {"n":$N} "$V"`, "JSON.ARRPOP $K", "JSON.NUMINCRBY $K $[$N].n 1"}},
		{name: "cuckoo", create: []string{"CF.RESERVE $K 60000000 BUCKETSIZE 4"}, add: `for j=1,5 do c('CF.ADD',k,j..':'..i) end`,
			length: `c('CF.INFO',k)[8]`, growth: 1, size: 60 << 20, busy: []string{"CF.INSERT $K ITEMS a$N b$N", "CF.DEL $K b$N"},
			check: `c('CF.EXISTS',k,'a'..n)+c('CF.EXISTS',k,'1:'..n%2000)==2`},
		{name: "timeseries", create: []string{"TS.CREATE $K DUPLICATE_POLICY LAST"}, add: `for j=0,9 do c('TS.ADD',k,10*i+j,math.random()) end`,
			length: `c('TS.INFO',k)[2]`, growth: 1, size: 30 << 20, busy: []string{"TS.ADD $K 1000000000$N 1", "TS.ADD $K $N $N"},
			check: `#c('TS.RANGE',k,n,n,'FILTER_BY_VALUE',n,n)==1`},
		{name: "vectorset", add: `c('VADD',k,'VALUES',3,math.random(),math.random(),1,i,'EF',10,'SETATTR',e:rep(10))`, length: `c('VCARD',k)`,
			growth: 1, size: 50 << 20, check: `c('VISMEMBER',k,'a'..n)==1`,
			busy: []string{"VADD $K VALUES 3 $N 9 1 a$N", "VADD $K VALUES 3 9 $N 1 b$N", "VREM $K b$N"}},
		{name: "suggestions", add: `c('FT.SUGADD',k,i,1,'PAYLOAD',e)`, length: `c('FT.SUGLEN',k)`, growth: 1, size: 50 << 20,
			busy: []string{"FT.SUGADD $K a$N 1", "FT.SUGADD $K b$N 1", "FT.SUGDEL $K a$N"}},
	}
}

// TestLargeKeysMove moves a key of each type between three processes with the default timeouts: one of 200 MB, and one of 50 MB that is
// busy. It logs the time, the longest wait of a client at the source, at the target and at the moving slot, and the terms.
func TestLargeKeysMove(t *testing.T) {
	redistest.SkipUnlessTimed(t)
	for _, kind := range largeKinds() {
		t.Run("idle-"+kind.name, func(t *testing.T) { harness.Alone(t, func(t *harness.T) { moveLargeKey(t, kind, 200<<20, false) }) })
		t.Run("busy-"+kind.name, func(t *testing.T) { harness.Alone(t, func(t *harness.T) { moveLargeKey(t, kind, 50<<20, true) }) })
	}
}

func moveLargeKey(t *harness.T, kind largeKind, size int64, busy bool) {
	t.NeedsRealTime("latencies")
	c := &harness.SpreadCluster{T: t, Nodes: t.StartCluster(3), Added: 3}
	c.Spread()
	from, to := c.Nodes[1], c.Nodes[2]
	key := c.KeyAt(from, "large")
	size = cmp.Or(kind.size, size)
	kind.fill(from, key, size)
	c.Settle()
	length := kind.lengthOf(from, key)
	before := termsOf(c)

	w := &workload{t: t}
	lines := []string{"INCR {$K}counter"}
	defer w.stop()
	if busy {
		lines = kind.busy
	}
	slot := w.timed(from, key, lines...)
	source := w.timed(from, c.KeyAt(from, "other"), "INCR $K")
	target := w.timed(to, c.KeyAt(to, "other"), "INCR $K")
	began := time.Now()
	c.Move(strconv.Itoa(harness.KeySlot(key)), to)
	took := time.Since(began)
	time.Sleep(time.Second) // the source frees the key
	w.stop()

	after := termsOf(c)
	rounds := w.rounds[0].Load()
	t.Logf("%d MB in %.1f s, beside %d commands; longest pause: source %d ms, target %d ms, slot %d ms; terms %v, then %v", size>>20,
		took.Seconds(), rounds*int64(len(lines)), source.Milliseconds(), target.Milliseconds(), slot.Milliseconds(), before, after)
	if busy {
		length += rounds * kind.growth
	}
	if got := kind.lengthOf(to, key); got != length {
		t.Errorf("%s is %d, want %d", kind.length, got, length)
	}
	if busy && kind.check != "" {
		to.Must("EVAL_RO", fmt.Sprintf("local c, k = redis.call, KEYS[1] for n = 1, %d do assert(%s, n) end", rounds, kind.check), "1", key)
	}
	if redistest.TooSlow(max(*source, *target, *slot), 200*time.Millisecond) || redistest.TimeIsLimited() && !slices.Equal(before, after) {
		t.Error("want no pause of 200 ms, and no election")
	}
}

// fill adds elements until the key takes size bytes.
func (k largeKind) fill(p *harness.Node, key string, size int64) {
	for _, line := range k.create {
		p.Must(strings.Fields(strings.ReplaceAll(line, "$K", key))...)
	}
	const batch = 2000
	script := fmt.Sprintf(`local c, k, v = redis.call, KEYS[1], string.rep('v', 93)
		for i = ARGV[1] + 0, ARGV[1] + %d do local e = i .. v %s end return c('MEMORY', 'USAGE', k)`, batch-1, k.add)
	for i := 0; p.Must("EVAL", script, "1", key, strconv.Itoa(i)).(int64) < size; i += batch {
	}
}

func (k largeKind) lengthOf(p *harness.Node, key string) int64 {
	return p.Must("EVAL_RO", "local c, k = redis.call, KEYS[1] return "+k.length, "1", key).(int64)
}

func termsOf(c *harness.SpreadCluster) (terms []int64) {
	for _, g := range c.Groups() {
		terms = append(terms, g.Term)
	}
	return terms
}

// timed adds a client that repeats a pipeline. The result is its longest round, and is valid after stop.
func (w *workload) timed(p *harness.Node, key string, lines ...string) (longest *time.Duration) {
	conn, err := p.Connect()
	if err != nil {
		w.t.Fatal(err)
	}
	w.t.Cleanup(func() { _ = conn.Close() })
	longest = new(time.Duration)
	w.repeat(lines[0], func(n int) error {
		time.Sleep(time.Millisecond)
		began := time.Now()
		err := runLines(conn, strings.NewReplacer("$K", key, "$N", strconv.Itoa(n+1), "$V", strings.Repeat("v", 100)), lines)
		*longest = max(*longest, time.Since(began))
		return err
	})
	return longest
}

func runLines(conn *client.Conn, names *strings.Replacer, lines []string) error {
	_, err := conn.Write(harness.Encode(strings.Split(names.Replace(strings.Join(lines, "\n")), "\n")...))
	for i := 0; i < len(lines) && err == nil; i++ {
		_, err = conn.Receive()
	}
	return err
}
