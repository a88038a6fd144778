package backup

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
)

// reachSuffix follows the id of a node in the name of its reach file.
const reachSuffix = ".reach"

// A reach records that, at Time, a group had acknowledged no entries after Index.
//
// An archive that ends before a given time may be missing writes, or its group may simply have been idle. In a sharded cluster, some group
// is nearly always idle, so without the reach a restore could never be sure that it has everything.
type reach struct {
	Log   string `json:"log"` // see logName
	Index uint64 `json:"index"`
	Time  int64  `json:"time"` // the log's time, in ms since the epoch
}

// A confirmer is an archive.Log that can find out the Index and the Time of a reach.
type confirmer interface {
	Confirm(ctx context.Context) (index uint64, timestamp int64, err error)
}

// noteReach writes the reach file if the cluster is sharded and the archive has all entries. A busy group needs no such file, because its
// next entry proves just as well that no earlier entry is missing. Errors are ignored: they only mean that the archive is not proven
// complete up to now.
func (a *groupArchive) noteReach() {
	log, ok := a.applied.(confirmer)
	if !ok || !a.service.options.Map().IsSpread() {
		return
	}
	ctx, cancel := context.WithTimeout(a.ctx, checkInterval)
	defer cancel()
	if index, now, err := log.Confirm(ctx); err == nil && index <= a.Archived() {
		raw, _ := json.Marshal(reach{a.bases.cluster, index, now}) // cannot fail: a reach has only numbers and strings
		_ = a.service.options.Disk.WriteFile(filepath.Join(a.bases.dir, a.bases.node+reachSuffix), append(raw, '\n'))
	}
}

// readReach reads what noteReach has written.
func readReach(path string) (r reach, ok bool) {
	raw, err := os.ReadFile(path)
	ok = err == nil && json.Unmarshal(raw, &r) == nil && r.Log != ""
	return r, ok
}
