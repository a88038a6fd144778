package capture

import (
	"github.com/redraftdb/redraft/fsm/changefeed"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// wholeAtOnce is the number of bytes of whole values that a unit (see Recorder) records immediately, in the order of its commands. Keys
// that exceed this allowance are postponed to the end of the unit, and recorded only once. Otherwise a script that renames a large key in a
// loop would fill the disks.
const wholeAtOnce = 1 << 20

// postponed holds the keys whose whole values will be recorded at the end of the unit.
type postponed struct {
	spent int64 // bytes that count toward wholeAtOnce
	keys  []postponedKey
	byDB  map[int]*postponedDB
}

type postponedKey struct {
	db   *postponedDB
	name string
}

type postponedDB struct {
	number int // SWAPDB changes it
	names  map[string]bool
}

func (p *postponed) has(db int, key []byte) bool {
	return p.byDB != nil && p.byDB[db] != nil && p.byDB[db].names[string(key)]
}

func (p *postponed) database(number int) *postponedDB {
	if p.byDB == nil {
		p.byDB = map[int]*postponedDB{}
	}
	if p.byDB[number] == nil {
		p.byDB[number] = &postponedDB{number, map[string]bool{}}
	}
	return p.byDB[number]
}

func (p *postponed) add(number int, key []byte) {
	k := postponedKey{p.database(number), bigcopy.String(key)}
	p.keys = append(p.keys, k)
	k.db.names[k.name] = true
}

func (p *postponed) swap(a, b int) {
	first, second := p.database(a), p.database(b)
	first.number, second.number = b, a
	p.byDB[a], p.byDB[b] = second, first
}

// writeWhole records a key's whole value, or a DEL if the key does not exist. It does so now, or at the end of the unit.
func (r *Recorder) writeWhole(kind changefeed.Kind, number int, key []byte) {
	p, db := &r.postponed, r.state.Databases[number]
	ref, found := db.Find(key)
	switch {
	case p.has(number, key):
	case !found:
		r.values.deleted(kind, number, key)
	case p.spent+db.Size(ref) <= wholeAtOnce:
		p.spent += db.Size(ref)
		r.values.whole(kind, number, db, ref)
	default:
		p.add(number, key)
	}
}

func (r *Recorder) writePostponed() {
	keys := r.postponed.keys
	r.postponed = postponed{}
	for _, k := range keys {
		db, key := r.state.Databases[k.db.number], bigcopy.Append(nil, k.name)
		if ref, found := db.Find(key); found {
			r.values.whole(changefeed.Write, k.db.number, db, ref)
		} else {
			r.values.deleted(changefeed.Write, k.db.number, key)
		}
	}
}
