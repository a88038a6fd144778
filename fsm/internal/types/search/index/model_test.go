package index

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/geo"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/slots"
)

const modelSchema = " SCHEMA t AS t TEXT g AS g TAG INDEXMISSING n AS n NUMERIC p AS p GEO " +
	"v AS v VECTOR HNSW 8 TYPE UINT8 DIM 2 DISTANCE_METRIC L2 EPSILON 1000"

// modelWords have the same stem if their first three letters are equal.
var modelWords = []string{"run", "runs", "running", "cat", "cats", "dog", "ring", "rug"}

// fields is a document of the model, in the form of a hash.
type fields map[string]string

func (d fields) distance() int { return int(d["v"][0]*d["v"][0] + d["v"][1]*d["v"][1]) }

func (d fields) json() string {
	object := map[string]any{}
	for name, v := range d {
		object[name] = v
		switch name {
		case "g":
			object[name] = strings.Split(v, ",")
		case "n":
			object[name] = json.RawMessage(v)
		case "v":
			object[name] = []int{int(v[0]), int(v[1])}
		}
	}
	return string(must(json.Marshal(object)))
}

type generator struct{ *rand.Rand }

func (g generator) word() string { return modelWords[g.IntN(len(modelWords))] }

func (g generator) document() fields {
	d := fields{"t": g.word(), "g": g.word() + "," + g.word(), "n": strconv.Itoa(g.IntN(20) - 10),
		"p": fmt.Sprint(g.IntN(5), ",", g.IntN(5)), "v": string([]byte{byte(g.IntN(9)), byte(g.IntN(9))})}
	for range g.IntN(6) {
		d["t"] += " " + g.word()
	}
	if g.IntN(20) == 0 {
		d["p"] = "invalid"
	}
	for range g.IntN(3) {
		delete(d, string("tgnpv"[g.IntN(5)]))
	}
	return d
}

// query returns a query, and a function that decides the same for one document.
func (g generator) query(depth int) (string, func(fields) bool) {
	if depth == 0 {
		return []func() (string, func(fields) bool){g.textQuery, g.condition}[g.IntN(2)]()
	}
	a, inA := g.query(depth - 1)
	b, inB := g.query(g.IntN(depth))
	switch g.IntN(4) {
	case 0:
		return "(" + a + " " + b + ")", func(d fields) bool { return inA(d) && inB(d) }
	case 1:
		return "(" + a + "|" + b + ")", func(d fields) bool { return inA(d) || inB(d) }
	case 2:
		return "(~" + b + " " + a + ")", inA
	}
	return "-" + a, func(d fields) bool { return !inA(d) }
}

func (g generator) textQuery() (string, func(fields) bool) {
	a := g.word()
	b := g.word()
	slop := g.IntN(3)
	inOrder := g.IntN(2) == 0
	has := func(s string) func(fields) bool {
		return func(d fields) bool { return strings.Contains(" "+d["t"]+" ", s) }
	}
	switch g.IntN(6) {
	case 0:
		return a, has(" " + a[:3])
	case 1:
		return "@t:" + a[:2] + "*", has(" " + a[:2])
	case 2:
		return "*" + a[1:], has(a[1:] + " ")
	case 3:
		return "*" + a[1:] + "*", has(a[1:])
	case 4:
		return `"` + a + " " + b + `"`, has(" " + a + " " + b + " ")
	}
	return fmt.Sprintf("(%s %s)=>{$slop:%d;$inorder:%t}", a, b, slop, inOrder), func(d fields) (near bool) {
		words := strings.Fields(d["t"])
		for i, x := range words {
			for j, y := range words {
				near = near || x[:3] == a[:3] && y[:3] == b[:3] && max(i-j, j-i) <= slop+1 && (i < j || !inOrder)
			}
		}
		return near
	}
}

func (g generator) condition() (string, func(fields) bool) {
	a, b, n := g.word(), g.word(), 1+g.IntN(20)
	switch g.IntN(5) {
	case 0:
		return "@g:{" + a + "|" + b + "*}", func(d fields) bool {
			return slices.Contains(strings.Split(d["g"], ","), a) || strings.Contains(","+d["g"], ","+b)
		}
	case 1:
		return "ismissing(@g)", func(d fields) bool { return d["g"] == "" }
	case 2:
		return fmt.Sprintf("@n:[(%d %d]", n-15, n-5), func(d fields) bool {
			x, err := strconv.Atoi(d["n"])
			return err == nil && n-15 < x && x <= n-5
		}
	case 3:
		return fmt.Sprintf("@p:[1 1 %d km]", 20*n), func(d fields) bool {
			return d["p"] != "" && geo.Distance(pointOf(d["p"]), geo.Point{Longitude: 1, Latitude: 1}) < float64(20_000*n)
		}
	}
	return fmt.Sprintf("@v:[VECTOR_RANGE %d $origin]", 3*n), func(d fields) bool { return d["v"] != "" && d.distance() <= 3*n }
}

// A model has the keys of a fixture in a map.
type model struct {
	generator
	*fixture
	twin   *fixture // has loaded a snapshot at some time
	stored map[string]modelKey
	shown  slots.Set
}

type modelKey struct {
	content  fields
	expiring string // "key", or the name of a field
	deadline int64
}

func (m *model) write() {
	key := fmt.Appendf(nil, "k%02d", m.IntN(60))
	k := modelKey{m.document(), []string{"key", "t", "g", "n", "p", "v"}[m.IntN(6)], m.now + 1 + m.Int64N(200)}
	if old := m.stored[string(key)].content["t"]; old != "" && m.IntN(2) == 0 {
		k.content["t"] = old
	}
	deadlines := map[string]int64{k.expiring: k.deadline}
	m.stored[string(key)] = k
	switch {
	case m.IntN(5) == 0:
		m.db.PutString(key, nil, 0)
		delete(m.stored, string(key))
	case m.def.OnJSON:
		m.db.PutModule(key, parseJSON(k.content.json()), deadlines["key"])
	default:
		var pairs []string
		for _, name := range slices.Sorted(maps.Keys(k.content)) {
			pairs = append(pairs, name, k.content[name])
		}
		h := m.hash(pairs...)
		if k.content[k.expiring] != "" {
			h.SetDeadline([]byte(k.expiring), k.deadline)
		}
		m.db.PutHash(key, h, deadlines["key"])
	}
	if a, b := m.Update(m.db, key), m.twin.Update(m.db, key); a != b {
		m.t.Fatalf("the work of Update is %d, but %d after a snapshot", a, b)
	}
	m.twin.Update(m.db, fmt.Appendf(nil, "k%02d", m.IntN(60))) // must change nothing
}

// scan returns the visible documents that match.
func (m *model) scan(matches func(fields) bool) (hits []Hit) {
	for key, k := range m.stored {
		d, due := maps.Clone(k.content), k.deadline <= m.now
		if d["p"] == "invalid" || due && k.expiring == "key" || !m.shown.Has(int(command.Slot([]byte(key)))) {
			continue
		}
		if due && !m.def.OnJSON {
			delete(d, k.expiring)
		}
		if matches(d) {
			hits = append(hits, Hit{Key: key})
		}
	}
	return hits
}

func (m *model) check(text string, matches func(fields) bool) {
	m.expect(text, keysOf(m.scan(matches)))
	near := m.scan(func(d fields) bool { return d["v"] != "" && matches(d) })
	slices.SortFunc(near, func(a, b Hit) int {
		return cmp.Or(m.stored[a.Key].content.distance()-m.stored[b.Key].content.distance(), cmp.Compare(a.Key, b.Key))
	})
	m.expect(text+"=>[KNN 4 @v $origin HYBRID_POLICY ADHOC_BF]", keysOf(near[:min(4, len(near))]))
}

// An observation is all that must be equal on two nodes.
type observation struct {
	hits   []Hit
	work   int64
	stats  Stats
	tags   []string
	pieces [][]byte
}

func (f *fixture) observe(text string, scorer Scorer) observation {
	hits, work := f.search(text, SearchOptions{Scores: true, Scorer: scorer})
	return observation{hits, work, f.Stats(f.context()), must(f.TagValues(f.context(), "g")), f.pieces()}
}

func (m *model) step() {
	m.now++
	m.twin.now++
	m.write()
	text, matches := m.query(m.IntN(4))
	m.check(text, matches)
	scorer := Scorer(m.IntN(len(scorerNames)))
	text += []string{"", "=>[KNN 3 @v $origin]"}[m.IntN(2)]
	if a, b := m.observe(text, scorer), m.twin.observe(text, scorer); !reflect.DeepEqual(a, b) {
		m.t.Fatalf("%s:\n%+v\nbut after a snapshot\n%+v", text, a, b)
	}
}

// round takes some steps while another goroutine reads a frozen copy.
func (m *model) round() {
	m.shown = slots.Range(m.IntN(2)*4000, slots.Count-1)
	m.db.Restrict(m.shown, m.shown)
	m.twin = m.reloaded()
	m.check("*", func(fields) bool { return true })
	var tags []string
	visible := m.scan(func(d fields) bool {
		tags = append(tags, strings.Fields(strings.ReplaceAll(d["g"], ",", " "))...)
		return true
	})
	slices.Sort(tags)
	text, _ := m.query(3)
	want := m.observe(text, BM25Std)
	if int(want.stats.Documents) != len(visible) || !slices.Equal(want.tags, slices.Compact(tags)) {
		m.t.Fatalf("got %+v and %q for %d documents", want.stats, want.tags, len(visible))
	}
	view, db := m.db.FreezeReadable()
	defer view.Release(math.MaxInt)
	frozen, meanwhile := &fixture{m.Freeze(), m.t, db, m.now}, make(chan observation, 1)
	go func() { meanwhile <- frozen.observe(text, BM25Std) }()
	for range 20 {
		m.step()
	}
	if !reflect.DeepEqual(<-meanwhile, want) || !reflect.DeepEqual(frozen.observe(text, BM25Std), want) {
		m.t.Fatalf("%s: the frozen copy has changed", text)
	}
}

// TestModel compares random queries with a scan, among writes, expiry, hidden slots, frozen copies and snapshots.
func TestModel(t *testing.T) {
	for seed := range testsize.Of[uint64](2, 40) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			f := newFixture(t, []string{"ON HASH", "ON JSON"}[seed%2]+modelSchema)
			m := model{generator: generator{rand.New(rand.NewPCG(seed, 1))}, fixture: f, stored: map[string]modelKey{}}
			for range 30 {
				m.round()
			}
		})
	}
}

// FuzzSearch indexes any value in each field, and evaluates any query.
func FuzzSearch(f *testing.F) {
	g := generator{rand.New(rand.NewPCG(1, 1))}
	for i := range uint8(20) {
		text, _ := g.query(2)
		f.Add(text+[]string{"", "=>[KNN 2 @v $origin]", " %cut% w'r?n*'"}[i%3], "12", i)
	}
	documents := []string{g.document().json(), g.document().json(), g.document().json()}
	f.Fuzz(func(t *testing.T, text, content string, scorer uint8) {
		hashes, objects := newFixture(t, modelSchema), newFixture(t, "ON JSON"+modelSchema)
		for _, field := range hashes.def.Fields {
			hashes.set(field.Name, field.Name, content[:min(len(content), 2000)])
		}
		for i, d := range documents {
			objects.set(strconv.Itoa(i), d)
		}
		if _, err := hashes.parse(text); err == nil && len(text) < 2000 {
			hashes.reloaded().observe(text, Scorer(int(scorer)%len(scorerNames)))
			objects.observe(text, Scorer(int(scorer)%len(scorerNames)))
		}
	})
}
