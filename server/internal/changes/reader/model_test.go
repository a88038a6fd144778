package reader

import (
	"cmp"
	"errors"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/fsm/clustermap"
)

// A world is a Source for a cluster in which keys change and move, and groups come and go, also between the calls of one reply. The value of a
// key is a counter, which its records have in place of the time.
type world struct {
	rnd    *rand.Rand
	calm   bool // nothing happens, and nothing fails
	groups []*worldGroup
	keys   []*worldKey // in the order of a copy
}

type worldGroup struct {
	feed         changefeed.Writer
	heads        []changefeed.Head // after each entry
	stage        stage
	given, moved uint64
	taken        []changefeed.Move
	leaving      *worldKey
	target       int
	took         bool
}

type worldKey struct {
	name   []byte
	place  changefeed.Place
	owner  int
	moving bool
	value  int64
}

func newWorld(seed uint64) *world {
	w := &world{rnd: rand.New(rand.NewPCG(seed, 0)), groups: []*worldGroup{{stage: opened, heads: []changefeed.Head{{On: true}}}}}
	for i := range 8 {
		name := []byte(strconv.Itoa(i))
		w.keys = append(w.keys, &worldKey{name: name, place: new(Reader).placeOf(&changefeed.Record{Key: name})})
	}
	slices.SortFunc(w.keys, func(a, b *worldKey) int { return cmp.Compare(a.place.Cursor, b.place.Cursor) })
	return w
}

func (g *worldGroup) mark(kind changefeed.Kind, group int, attempt uint64) {
	g.feed.Write(&changefeed.Record{Kind: kind, Move: changefeed.Move{Group: group, Attempt: attempt}})
	g.endEntry()
}

func (g *worldGroup) endEntry() {
	g.heads = append(g.heads, changefeed.Head{On: true, End: g.feed.End(), History: g.feed.History})
}

func (w *world) step() {
	var live []int
	for number, g := range w.groups {
		if g.stage != dropped {
			live = append(live, number)
		}
	}
	k, number := w.keys[w.rnd.IntN(len(w.keys))], live[w.rnd.IntN(len(live))]
	g, owner := w.groups[number], w.groups[k.owner]
	if g.feed.History == 0 && w.rnd.IntN(30) == 0 { // the group reaches feature level 12
		g.feed.History = changefeed.History(w.rnd.Uint32() | 1)
		g.endEntry()
	}
	what := w.rnd.IntN(20)
	switch {
	case k.moving:
		w.continueMove(k.owner)
	case what == 0 && len(live) < 5:
		w.groups[0].mark(changefeed.Added, len(w.groups), 0)
		w.groups = append(w.groups, &worldGroup{heads: []changefeed.Head{{On: true}}})
	case what < 3:
		if number != 0 && !slices.ContainsFunc(w.keys, func(k *worldKey) bool { return k.owner == number }) {
			g.stage = dropped
			w.groups[0].mark(changefeed.Dropped, number, g.moved)
		}
	case what < 12:
		if g != owner && owner.leaving == nil {
			owner.given++
			owner.leaving = k
			owner.target = number
			owner.took = false
			k.moving = true
			owner.mark(changefeed.Gave, k.owner, owner.given)
		}
	default:
		unit := owner.feed.End()
		for range 3 {
			k.value++
			owner.feed.Write(&changefeed.Record{Kind: changefeed.Write, Back: owner.feed.End() - unit, Key: k.name, Time: k.value})
		}
		owner.endEntry()
	}
}

func (w *world) continueMove(number int) {
	from := w.groups[number]
	switch to := w.groups[from.target]; {
	case to.stage == dropped: // the source retakes
	case !from.took:
		to.mark(changefeed.Took, number, from.given)
		to.taken, from.took = append(to.taken, changefeed.Move{Group: number, Attempt: from.given}), true
		return
	default:
		from.leaving.owner, from.moved = from.target, from.given
		if to.stage == added {
			to.stage = opened
			w.groups[0].mark(changefeed.Opened, from.target, 0)
		}
	}
	from.leaving.moving, from.leaving = false, nil
}

// disturb lets something happen, and sometimes returns an error.
func (w *world) disturb() error {
	if w.calm || w.rnd.IntN(4) > 0 {
		return nil
	}
	w.step()
	if w.rnd.IntN(10) == 0 {
		return ErrUnreachable
	}
	return nil
}

func (w *world) Scarce() bool { return w.rnd.IntN(50) == 0 }

func (w *world) ReserveMoved(bytes int64) error { return w.Reserve(bytes) }

func (w *world) Reserve(int64) error {
	if !w.calm && w.rnd.IntN(50) == 0 {
		return ErrMemory
	}
	return nil
}

func (w *world) Head(group int, confirm bool) (changefeed.Head, error) {
	err, g := w.disturb(), w.groups[group]
	if g.stage == dropped {
		err = ErrDropped
	}
	last := len(g.heads) - 1
	if !confirm {
		last = max(0, last-w.rnd.IntN(3))
	}
	return g.heads[last], err
}

func (w *world) Position(group int) (p changefeed.Position, err error) {
	for range w.rnd.IntN(15) {
		w.step()
	}
	p.Head, err = w.Head(group, true)
	p.Given = w.groups[group].given
	p.Taken = w.groups[group].taken
	p.Map = &clustermap.Map{LastGroup: len(w.groups) - 1}
	for number, g := range w.groups {
		if g.stage != dropped {
			p.Map.Groups = append(p.Map.Groups, clustermap.Group{Number: number, TakenAt: uint64(g.stage)})
		}
	}
	return p, err
}

func (w *world) Frames(group int, offset uint64) ([]byte, error) {
	frames := w.groups[group].feed.Frames[offset:]
	return changefeed.Intact(offset, frames[:min(len(frames), 30)]), w.disturb()
}

func (w *world) Page(from changefeed.Place, _ int) (changefeed.Page, error) {
	err := w.disturb()
	i := slices.IndexFunc(w.keys, func(k *worldKey) bool { return !k.place.Before(from) })
	k, next := w.keys[i], changefeed.Place{DB: 1}
	for k.moving {
		w.continueMove(k.owner)
	}
	if i+1 < len(w.keys) {
		next = w.keys[i+1].place
	}
	var page changefeed.Writer
	page.Write(&changefeed.Record{Kind: changefeed.Copy, Key: k.name, Time: k.value})
	return changefeed.Page{Group: k.owner, Offset: w.groups[k.owner].feed.End(), Next: next, Frames: page.Frames}, err
}

// A counter is a consumer that checks each change.
type counter struct {
	t        *testing.T
	cursor   []byte
	withCopy bool
	values   map[string]int64
	open     *ID // the unit that is incomplete
}

func (c *counter) emit(id ID, r *changefeed.Record) {
	last, known := c.values[string(r.Key)]
	if known && (id.Copy || r.Time != last+1) || !known && c.withCopy != id.Copy || c.open != nil && *c.open != id {
		c.t.Fatalf("after %v and within %v, the consumer gets %v: %+v", c.values, c.open, id, r)
	}
	c.values[string(r.Key)], c.open = r.Time, nil
	if r.Time%3 != 0 {
		c.open = &id
	}
}

func (c *counter) read(w *world, confirm bool) Status {
	cursor, err := ParseCursor(c.cursor, "")
	if err != nil {
		c.t.Fatal(err)
	}
	before := map[string]int64{}
	for _, k := range w.keys {
		before[string(k.name)] = k.value
	}
	r := Reader{Source: w, Memory: w, Cursor: cursor, Filter: Filter{DB: AllDatabases},
		Count: 1 + w.rnd.IntN(20), Databases: 1, Confirm: confirm, Emit: c.emit}
	status, _, err := r.Read()
	if err == ErrUnreachable || errors.Is(err, ErrMemory) {
		return Behind
	}
	maps.DeleteFunc(before, func(key string, value int64) bool {
		have, known := c.values[key]
		return known && have >= value || !known && !c.withCopy
	})
	if err != nil || c.open != nil && status != Partial || confirm && status == Current && len(before) > 0 {
		c.t.Fatalf("%s and %v, within %v; the consumer has %v, and lacks %v", status, err, c.open, c.values, before)
	}
	c.cursor = cursor.Text("")
	return status
}

// TestRandomWorlds: a consumer gets each value of each key once and in order, and units are not mixed.
func TestRandomWorlds(t *testing.T) {
	t.Parallel()
	for seed := range uint64(300) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			w, c := newWorld(seed), &counter{t: t, withCopy: seed%2 == 0, values: map[string]int64{}}
			for tries := 0; c.cursor == nil; tries++ {
				if cursor, err := Begin(w, c.withCopy); err == nil && tries > w.rnd.IntN(5) {
					c.cursor = cursor.Text("")
				}
			}
			for range 30 {
				for range w.rnd.IntN(1 << w.rnd.IntN(8)) {
					w.step()
				}
				c.read(w, w.rnd.IntN(2) == 0)
			}
			w.calm = true
			for reads := 0; c.read(w, true) != Current; reads++ {
				if reads > 10_000 {
					t.Fatal("the consumer does not catch up")
				}
			}
		})
	}
}

// TestOldCursorAdoptsAHistory: a cursor from before feature level 12 is accepted, and its successor is checked.
func TestOldCursorAdoptsAHistory(t *testing.T) {
	t.Parallel()
	read := func(c *Cursor, h changefeed.History) error {
		w := newWorld(0)
		w.calm, w.groups[0].heads[0].History = true, h
		_, _, err := (&Reader{Source: w, Memory: w, Cursor: c, Count: 1, Confirm: true}).Read()
		return err
	}
	c := &Cursor{groups: []*progress{{stage: opened}}}
	got := []error{read(c, 0), read(c, 1), read(c, 1), read(c, 2), read(c, 0)}
	if want := []error{nil, nil, nil, ErrDiverged, ErrDiverged}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
