package survey

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/server/internal/core"
)

// This file measures the progress of slot moves, and of the backups that clients fetch.

// moveTotal counts the slots that were planned to move since the last time that no move was pending. The cluster map cannot provide that
// total, because it lists only the slots that have yet to move.
type moveTotal struct {
	pending, total atomic.Int64
}

// MapApplied must be called with each new cluster map, by one goroutine at a time.
func (s *Survey) MapApplied(m *clustermap.Map) { s.moves.note(int64(m.Moving().Len())) }

func (t *moveTotal) note(pending int64) {
	if before := t.pending.Swap(pending); pending == 0 {
		t.total.Store(0)
	} else if pending > before {
		t.total.Add(pending - before)
	}
}

// WatchBackups returns a wrapper around b, so that this node's report shows each backup from Open until it is closed. It returns nil if b
// is nil.
func (s *Survey) WatchBackups(b core.Backups) core.Backups {
	if b == nil {
		return nil
	}
	return watchedBackups{b, &s.downloads}
}

type watchedBackups struct {
	core.Backups
	downloads *downloads
}

// downloads tracks the backups that clients fetch from this node.
type downloads struct {
	open     sync.Map     // its keys are the open *download values
	lastTime atomic.Int64 // the Unix time at which the last complete download began; 0 if there was none
}

func (b watchedBackups) Open(ctx context.Context) (_ io.ReadCloser, size int64, err error) {
	d := &download{all: b.downloads, began: time.Now()}
	d.all.open.Store(d, nil)
	d.backup, size, err = b.Backups.Open(ctx)
	if err != nil {
		d.all.open.Delete(d)
		return nil, 0, err
	}
	d.size.Store(size)
	return d, size, nil
}

// A download is a backup that a client fetches.
type download struct {
	backup     io.ReadCloser
	all        *downloads
	began      time.Time
	sent, size atomic.Int64 // size is 0 while the snapshot is being taken
	reachedEnd atomic.Bool
}

func (d *download) Read(p []byte) (int, error) {
	n, err := d.backup.Read(p)
	d.sent.Add(int64(n))
	if errors.Is(err, io.EOF) {
		d.reachedEnd.Store(true)
	}
	return n, err
}

func (d *download) Close() error {
	d.all.open.Delete(d)
	if d.reachedEnd.Load() {
		d.all.lastTime.Store(d.began.Unix())
	}
	return d.backup.Close()
}

// describeBackups adds the progress of snapshots and downloads to a node's record.
func (s *Survey) describeBackups(r record, counts map[int]keyCount) {
	var saved, toSave, downloads, sent, size int64
	for _, count := range counts {
		saved += count.saved
		toSave += count.toSave
	}
	r["current_save_keys_processed"] = decimal(saved)
	r["current_save_keys_total"] = decimal(toSave)
	for key := range s.downloads.open.Range {
		d := key.(*download)
		downloads++
		sent += d.sent.Load()
		size += d.size.Load()
	}
	if last := s.downloads.lastTime.Load(); last > 0 {
		r["download_last_time"] = decimal(last)
	}
	if downloads > 0 {
		r["downloads"] = decimal(downloads)
		r["download_sent_bytes"] = decimal(sent)
		r["download_total_bytes"] = decimal(size)
	}
}
