package request

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/search/index"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/reply"
	"github.com/redraftdb/redraft/fsm/value"
)

const (
	vectorField = " VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2"
	onHashes    = "SCHEMA t TEXT g TAG n NUMERIC SORTABLE x NUMERIC v" + vectorField
	onJSON      = "ON JSON SCHEMA $.t AS t TEXT $.g AS g TAG $.n AS n NUMERIC SORTABLE $.x AS x NUMERIC $.v AS v" + vectorField
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// words splits arguments at spaces. A tilde stands for a space within one.
func words(s string) [][]byte {
	all := bytes.Fields([]byte(s))
	for i, w := range all {
		all[i] = bytes.ReplaceAll(w, []byte("~"), []byte(" "))
	}
	return all
}

// A group is a database with one index.
type group struct {
	db *keyspace.Database
	Target
}

func newGroup(definition string) group {
	return group{keyspace.New(1), Target{Index: index.New(must(schema.Parse(words("i " + definition)))), Progress: 1}}
}

func (g group) putHash(key string, pairs ...string) {
	h := value.NewHash(g.db.Memory())
	for pair := range slices.Chunk(pairs, 2) {
		h.Set([]byte(pair[0]), []byte(pair[1]), value.HashLimits{Entries: 128, Value: 64})
	}
	g.db.PutHash([]byte(key), h, 0)
	g.Index.Update(g.db, []byte(key))
}

// A sample is a random document. Its values often tie with those of others, and a sum of x depends on the order.
type sample struct {
	key, t, g string
	n         int
	x         float64
	v         [2]byte
}

func samples(r *rand.Rand, n int) (all []sample) {
	pick := func(choices ...string) string { return choices[r.IntN(len(choices))] }
	for _, i := range r.Perm(n) {
		all = append(all, sample{fmt.Sprint("k", i), pick("red", "blue") + " " + pick("hat", "shoes", "red socks"), pick("a", "b", "a,c"),
			r.IntN(5), [...]float64{1e17, -1e17, 3, 0.1}[r.IntN(4)], [2]byte{'a' + byte(r.IntN(4)), 'a' + byte(r.IntN(4))}})
	}
	return all
}

func (g group) put(s sample) {
	x := "x"
	if s.n == 0 {
		x = "other" // so that some rows lack a value
	}
	if !g.Index.Definition().OnJSON {
		g.putHash(s.key, "t", s.t, "g", s.g, "n", fmt.Sprint(s.n), x, fmt.Sprint(s.x), "v", string(s.v[:]))
		return
	}
	text := fmt.Appendf(nil, `{"t":%q,"g":%q,"n":%d,%q:%g,"v":[%d,%d]}`, s.t, s.g, s.n, x, s.x, s.v[0], s.v[1])
	g.db.PutModule([]byte(s.key), document.New(must(document.Parse(text, new(module.Tally)))), 0)
	g.Index.Update(g.db, []byte(s.key))
}

// divide returns a group with n random documents, and several groups that have the same ones between them.
func divide(seed uint64, definition string, n int) (whole group, shares []group) {
	r := rand.New(rand.NewPCG(seed, 0))
	whole = newGroup(definition)
	for range 1 + r.IntN(5) {
		shares = append(shares, newGroup(definition))
	}
	for _, s := range samples(r, n) {
		whole.put(s)
		shares[r.IntN(len(shares))].put(s)
	}
	return whole, shares
}

// An example is a command, with its arguments after the index.
type example struct {
	Command
	rest string
}

func (e example) args() [][]byte { return words("command i " + e.rest) }

func (g group) context(e example, out reply.Sink) *call.Context {
	return &call.Context{DB: g.db, Args: e.args(), Out: out, Now: 1, State: &call.State{Clock: 1, Level: g.Settings.Level},
		Parameters: &call.Parameters{}, Budget: call.UnboundedWork}
}

// recorded returns a reply without the figures of FT.HYBRID and FT.PROFILE, which depend on the groups.
func recorded(out *reply.Recorder) string {
	if !out.Complete() || out.String() == "" {
		panic("an incomplete reply:\n" + out.String())
	}
	s, _, _ := strings.Cut(out.String(), "+execution_time")
	s, _, _ = strings.Cut(s, "+Shards")
	return s
}

func (g group) answer(e example, resp3 bool) (text string, work int64) {
	out := &reply.Recorder{Protocol3: resp3}
	ctx := g.context(e, out)
	e.Answer(ctx, g.Target)
	return recorded(out), call.UnboundedWork - ctx.Budget
}

type partCatcher struct {
	reply.Sink
	part []byte
}

func (c *partCatcher) Bulk(b []byte) { c.part = bytes.Clone(b) }

// part returns nil after an error.
func (g group) part(e example) []byte { return g.partOfRound(e, e.args()) }

func (g group) partOfRound(e example, args [][]byte) []byte {
	out := &partCatcher{Sink: reply.Discard}
	ctx := g.context(e, out)
	ctx.Args = args
	e.Partial(ctx, g.Target)
	return out.part
}

// rounds returns the parts of each round.
func (e example) rounds(shares []group) (all [][][]byte) {
	for args := e.args(); args != nil; {
		var parts [][]byte
		for _, g := range shares {
			parts = append(parts, g.partOfRound(e, args))
		}
		all = append(all, parts)
		args, _ = NextRound(args, parts) // after an error, Merge reports it too
	}
	return all
}

// latest returns g with the newest level, and with settings that change nothing.
func (g group) latest() group {
	g.Settings = Settings{Level: call.NewestLevel, Dialect: 1, TanhFactor: 4, SearchResults: 1 << 31, AggregateResults: 1 << 31,
		AggregateGroups: 1 << 26}
	return g
}

func allLatest(shares []group) (all []group) {
	for _, g := range shares {
		all = append(all, g.latest())
	}
	return all
}

func (e example) merged(resp3 bool, parts ...[]byte) string {
	out := &reply.Recorder{Protocol3: resp3}
	e.Merge(e.args(), parts, out, &call.Meter{Budget: call.UnboundedWork})
	return recorded(out)
}

func (e example) over(shares []group, resp3 bool) string {
	rounds := e.rounds(shares)
	return e.merged(resp3, rounds[len(rounds)-1]...)
}

func isError(text string) bool { return strings.HasPrefix(text, "-") }
