package undo

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
)

// Names of files in a History.
const (
	AppliedFile = "applied.json"
	flushesFile = "flushes.jsonl" // only in a set
)

// Applied is the content of AppliedFile. It tells other processes which entries of a log they may apply. The log itself cannot tell them,
// because its last entries may never be committed.
type Applied struct {
	Cluster string   `json:"cluster_id"`
	Group   int      `json:"group"`
	First   uint64   `json:"first"`
	Last    uint64   `json:"last"`
	Skipped []string `json:"skipped,omitempty"` // the names of the skipped entries
}

// Flush records the position of a flush in a log.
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
	Flushes []Flush   // oldest first; only a set has them
	Damage  error     // why Flushes is incomplete, or nil; the History can still be used
	Current time.Time // when these stores were last up to date with what the leader had applied; zero for a set
}

// ReadHistory describes the History in dir. A node may be writing to it.
func ReadHistory(dir string) (History, error) {
	h := History{Dir: dir}
	path := filepath.Join(dir, AppliedFile)
	raw, err := os.ReadFile(path)
	if err != nil {
		return h, err
	}
	if json.Unmarshal(raw, &h.Applied) != nil || h.Cluster == "" || h.Group < 0 {
		return h, fmt.Errorf("%s is damaged", path)
	}
	raw, err = os.ReadFile(filepath.Join(dir, flushesFile))
	switch {
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return h, err
	case err == nil || strings.HasPrefix(filepath.Base(dir), setPrefix):
		h.parseFlushes(raw)
		return h, nil
	}
	info, err := os.Stat(path)
	if err == nil {
		h.Current = info.ModTime()
	}
	return h, err
}

// parseFlushes reads the lines up to the flush at h.Last. Any later lines come from an unfinished write.
func (h *History) parseFlushes(lines []byte) {
	damage := fmt.Errorf("%s is damaged, so flushes up to entry %d may not be listed", filepath.Join(h.Dir, flushesFile), h.Last)
	for line := range bytes.Lines(lines) {
		var f Flush
		if json.Unmarshal(line, &f) != nil || f.Item < 0 || f.Index < h.First || f.Index > h.Last {
			h.Damage = damage
			continue
		}
		h.Flushes = append(h.Flushes, f)
		if f.Index == h.Last {
			return
		}
	}
	h.Damage = damage
}

func (a *Applied) encode() []byte {
	raw, _ := json.Marshal(a) // cannot fail: Applied has only numbers and strings
	return append(raw, '\n')
}

// Publisher keeps AppliedFile in the stores of a group up to date. One goroutine at a time may use it.
type Publisher struct {
	Disk    fileutil.Disk
	Dir     string
	written *History // nil until the first call of Publish
}

// Publish writes applied to AppliedFile, unless the file already covers those entries, as it does while a node replays its log after a
// start. upToDateAt is stored as the file's modification time. A reader gets it as History.Current, and can use it to distinguish an idle
// group from a node that lags or is stopped. A zero time leaves History.Current unchanged.
//
// Publish does not sync, and ignores errors. An older file is still accurate, and the next call replaces one that a crash has damaged.
func (p *Publisher) Publish(applied Applied, upToDateAt time.Time) {
	if p.written == nil {
		p.written = &History{Current: time.Unix(0, 0)}
		if h, err := ReadHistory(p.Dir); err == nil && h.Cluster == applied.Cluster {
			p.written = &h
		}
	}
	path := filepath.Join(p.Dir, AppliedFile)
	upToDateAt = cmp.Or(upToDateAt, p.written.Current)
	var err error
	switch {
	case applied.Last < max(1, p.written.Last):
		return
	case applied.Last == p.written.Last && applied.First == p.written.First:
		err = os.Chtimes(path, upToDateAt, upToDateAt)
	default:
		err = p.replaceFile(path, applied.encode(), upToDateAt)
	}
	if err == nil {
		p.written.Applied = applied
		p.written.Current = upToDateAt
	}
}

// replaceFile changes the content and the modification time of a file in one step.
func (p *Publisher) replaceFile(path string, content []byte, modified time.Time) error {
	temporary := path + ".tmp"
	f, err := p.Disk.OpenFile(temporary, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err := errors.Join(err, f.Close(), os.Chtimes(temporary, modified, modified)); err != nil {
		return err
	}
	return p.Disk.Rename(temporary, path)
}
