package undo

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Names of files in a History.
const (
	AppliedFile = "applied.json"
	flushesFile = "flushes.jsonl" // only in a set
)

// Applied is the content of AppliedFile. It tells other processes which entries of a log they may apply. The log itself does not: its last
// entries may never be committed.
type Applied struct {
	Cluster string   `json:"cluster_id"`
	Group   int      `json:"group"`
	First   uint64   `json:"first"`
	Last    uint64   `json:"last"`
	Skipped []string `json:"skipped,omitempty"` // names of entries
}

// Flush says where in a log a flush is.
type Flush struct {
	Index   uint64          `json:"index"`
	Item    int             `json:"item"`    // its position in the entry, from 0
	Time    int64           `json:"time"`    // the timestamp of the entry, in ms since the epoch
	Details json.RawMessage `json:"details"` // from the state machine
}

// A History is a directory with snapshots and a log: the stores of a group, or a set.
type History struct {
	Dir string
	Applied
	Flushes []Flush // of a set, the oldest first; nil for the stores of a group
}

// ReadHistory describes the History in dir. A node may be writing to it.
func ReadHistory(dir string) (History, error) {
	h, path := History{Dir: dir}, filepath.Join(dir, AppliedFile)
	raw, err := os.ReadFile(path)
	if err != nil {
		return h, err
	}
	if json.Unmarshal(raw, &h.Applied) != nil || h.Cluster == "" || h.Group < 0 {
		return h, fmt.Errorf("%s is damaged", path)
	}
	if raw, err = os.ReadFile(filepath.Join(dir, flushesFile)); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return h, err
	}
	for line := range bytes.Lines(raw) {
		var f Flush
		if json.Unmarshal(line, &f) == nil && f.Item >= 0 && h.First <= f.Index && f.Index <= h.Last { // otherwise it is unfinished
			h.Flushes = append(h.Flushes, f)
		}
	}
	return h, nil
}

func (a *Applied) encode() []byte {
	raw, _ := json.Marshal(a) // it has only numbers and strings
	return append(raw, '\n')
}

// Publisher keeps AppliedFile in the stores of a group up to date. One goroutine at a time may use it.
type Publisher struct {
	Dir     string
	written *Applied // nil until the first call of Publish
}

// Publish replaces the file, unless that says as much already: after a start, a node applies its log again.
//
// It does not sync, and ignores errors. An older file is still true, and the next call replaces one that a crash has damaged.
func (p *Publisher) Publish(a Applied) {
	if p.written == nil {
		p.written = new(Applied)
		if h, err := ReadHistory(p.Dir); err == nil && h.Cluster == a.Cluster {
			p.written = &h.Applied
		}
	}
	if a.Last < max(1, p.written.Last) || a.Last == p.written.Last && a.First == p.written.First {
		return
	}
	path := filepath.Join(p.Dir, AppliedFile)
	if os.WriteFile(path+".tmp", a.encode(), 0o600) == nil && os.Rename(path+".tmp", path) == nil {
		p.written = &a
	}
}
