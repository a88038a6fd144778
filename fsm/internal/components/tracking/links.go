package tracking

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/machine"
)

// keyAndLinksChanged reports a change of a key, and of the keys that its value is linked to. A read of such a key may follow the link: with
// LATEST, the destination of a compaction rule answers with the open bucket of its source.
func (t *Tracking) keyAndLinksChanged(c machine.KeyChange) {
	t.keyChanged(c)
	if t.tracker == nil || (c.How != call.Written && c.How != call.Expired) {
		return
	}
	db := t.machine.State().Databases[c.DB]
	ref, _ := db.Find(c.Key)
	for _, linked := range db.LinksAt(ref) {
		c.Key = []byte(linked)
		t.keyChanged(c)
	}
}

// watchLinks makes the databases report the links of the values that they drop, because keyAndLinksChanged comes too late for those.
func (t *Tracking) watchLinks() {
	if t.tracker == nil {
		return
	}
	for _, db := range t.machine.State().Databases {
		db.OnUnlink(t.unlinked)
	}
}

// keyUnlinked reports a change of a key that a dropped value has named.
func (t *Tracking) keyUnlinked(key string) {
	if t.tracker != nil {
		t.changed(t.machine.Entry().Author, []byte(key))
	}
}
