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
