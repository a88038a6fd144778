package backup

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
)

// reachSuffix follows the id of a node in the name of the file with its reach.
const reachSuffix = ".reach"

// A reach says that the entries up to Index are all that a group had acknowledged at Time.
//
// An archive that ends before a time may lack writes, or its group may have been idle. In a spread cluster some group is nearly always
// idle. So a restore could never be sure of a time without the reach.
type reach struct {
	Log   string `json:"log"` // see logName
	Index uint64 `json:"index"`
	Time  int64  `json:"time"` // of the log, in ms since the epoch
}

// A confirmer is an archive.Log that can find out the Index and the Time of a reach.
type confirmer interface {
	Confirm(ctx context.Context) (index uint64, timestamp int64, err error)
}

// noteReach writes the reach if the cluster is spread, and the archive has all entries. In a busy group, the next entry proves the same.
// After an error, the archive only reaches less far.
func (a *groupArchive) noteReach() {
	log, ok := a.applied.(confirmer)
	if !ok || !a.service.options.Map().IsSpread() {
		return
	}
	ctx, cancel := context.WithTimeout(a.ctx, checkInterval)
	defer cancel()
	if index, now, err := log.Confirm(ctx); err == nil && index <= a.Archived() {
		raw, _ := json.Marshal(reach{a.bases.cluster, index, now}) // it has only numbers and strings
		_ = a.service.options.Disk.WriteFile(filepath.Join(a.bases.dir, a.bases.node+reachSuffix), append(raw, '\n'))
	}
}

// readReach reads what noteReach has written.
func readReach(path string) (r reach, ok bool) {
	raw, err := os.ReadFile(path)
	ok = err == nil && json.Unmarshal(raw, &r) == nil && r.Log != ""
	return r, ok
}
