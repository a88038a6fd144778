package archive

import (
	"context"
	"log/slog"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cluster/periodic"
)

const (
	// interval is how often a Writer copies and syncs the entries that were applied meanwhile.
	interval = time.Second
	// A partial file is completed when its size reaches maxFileBytes, or its age reaches maxFileAge.
	maxFileBytes = 64 << 20
	maxFileAge   = 10 * time.Minute
)

// Log has the entries that a node has applied. Its methods may be called from any goroutine.
type Log interface {
	// Range returns the indexes of the first entry that can be read, and of the last one that was applied. If no entry can be read, first is
	// greater than last.
	Range() (first, last uint64)
	// Read returns an entry that Range has covered. An error means that the entry has been removed since, or is damaged.
	Read(index uint64) (Entry, error)
	// Skipped returns the names of the entries that were skipped.
	Skipped() []string
}

// Status describes the state of a Writer. The zero value describes a Writer that has not looked at the archive yet.
type Status struct {
	// The archive has all entries from First to Last on disk. Last is First - 1 if nothing was archived since the last gap.
	First, Last uint64
	// Gaps counts how often entries were missing from the log since the Writer was created.
	Gaps uint64
	// Err is the error of the last attempt to write, or nil.
	Err error
}

// Writer copies the entries that a node has applied from its log to the archive. No client write waits for it, so a slow or full disk stops
// only the archive. If an entry leaves the log before it is copied, the Writer leaves a gap in the archive, and continues after it.
type Writer struct {
	// Disk is used for all changes to files. The field must not be modified once Run has been called.
	Disk fileutil.Disk

	dir, cluster, node string
	applied            Log
	log                *slog.Logger
	status             atomic.Pointer[Status]
	flushes            chan chan struct{} // Run closes each channel that it receives here, after its next step

	// Only Run uses these:
	first uint64   // the archive has all entries from first to next - 1
	next  uint64   // 0 until resume has looked at the archive
	gaps  uint64   // see Status
	open  *partial // nil if there is none
	past  history
}

// NewWriter returns a Writer for the node with the given ID. dir is the directory of the cluster's archive. Run creates it if necessary.
func NewWriter(dir, cluster, node string, applied Log, log *slog.Logger) *Writer {
	w := &Writer{dir: dir, cluster: cluster, node: node, applied: applied, log: log, flushes: make(chan chan struct{}, 1)}
	w.status.Store(new(Status))
	return w
}

// Status returns the present state. Any goroutine may call it.
func (w *Writer) Status() Status { return *w.status.Load() }

// Run copies entries until ctx ends. Then it copies the rest, and completes its file. After an error it tries again.
func (w *Writer) Run(ctx context.Context) {
	w.step(time.Now(), false)
	for {
		select {
		case done := <-w.flushes:
			w.step(time.Now(), false)
			close(done)
		case <-time.After(periodic.UntilNextMultiple(interval)):
			w.step(time.Now(), false)
		case <-ctx.Done():
			w.step(time.Now(), true)
			return
		}
	}
}

// Flush makes Run copy the applied entries now. It returns when that is done or has failed, or when ctx ends. If the previous request is
// still queued, Flush returns at once, because the disk may hang. Any goroutine may call it.
func (w *Writer) Flush(ctx context.Context) {
	done := make(chan struct{})
	select {
	case w.flushes <- done:
	default:
		return
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// step copies what was applied, and reports the outcome. If final is set, it also completes the partial file.
func (w *Writer) step(now time.Time, final bool) {
	err := w.copyApplied(now)
	fileIsDue := w.open != nil && (final || now.Sub(w.open.created) >= maxFileAge)
	if err == nil && fileIsDue {
		err = w.completeFile()
	}
	before := w.Status()
	if err == nil {
		w.publish()
		if before.Err != nil {
			w.log.Info("the archive is written again", "dir", w.dir, "index", w.next-1)
		}
		return
	}
	if w.open != nil {
		w.open.abandon()
	}
	w.open, w.next = nil, 0
	if before.Err == nil {
		w.log.Error("the archive cannot be written, and this node keeps trying: check the space and the permissions of archive-dir",
			"error", err)
	}
	w.status.Store(&Status{First: before.First, Last: before.Last, Gaps: w.gaps, Err: err})
}

// publish updates the status. All entries before w.next must be on disk.
func (w *Writer) publish() {
	w.status.Store(&Status{First: w.first, Last: w.next - 1, Gaps: w.gaps})
}

// copyApplied copies the entries up to the last one that is applied now, and syncs them.
func (w *Writer) copyApplied(now time.Time) error {
	first, last := w.applied.Range()
	skipped := w.applied.Skipped() // called after Range, so that the list covers all entries up to last
	if w.next == 0 {
		if err := w.resume(first); err != nil {
			return err
		}
	}
	if err := w.checkHistory(first, last); err != nil {
		return err
	}
	for w.next <= last {
		var e Entry
		var readErr, err error
		if w.next >= first {
			e, readErr = w.applied.Read(w.next)
		}
		if w.next < first || readErr != nil {
			err = w.leaveGap(w.nextReadable(last), readErr)
		} else {
			err = w.add(e, skipped, now)
		}
		if err != nil {
			return err
		}
	}
	if w.open == nil {
		return nil
	}
	return w.open.sync()
}

// add appends e, the entry at w.next. It first completes the open file if that file is full, or if its header does not list all skipped
// entries.
func (w *Writer) add(e Entry, skipped []string, now time.Time) (err error) {
	if w.open != nil && (w.open.size >= maxFileBytes || !slices.Equal(w.open.Skipped, skipped)) {
		if err := w.completeFile(); err != nil {
			return err
		}
		w.publish()
	}
	if w.open == nil {
		header := Header{Cluster: w.cluster, First: e.Index, Skipped: skipped}
		w.open, err = createPartial(w.Disk, w.dir, w.node, header, now)
		if err != nil {
			return err
		}
	}
	w.next++
	return w.open.add(e)
}

// completeFile completes the partial file, if there is one.
func (w *Writer) completeFile() error {
	if w.open == nil {
		return nil
	}
	if err := w.open.complete(); err != nil {
		return err
	}
	w.open = nil
	return nil
}

// nextReadable returns the index of the first readable entry after w.next, or an index beyond last if there is none.
func (w *Writer) nextReadable(last uint64) uint64 {
	first, _ := w.applied.Range()
	index := max(first, w.next+1)
	for ; index <= last; index++ {
		if _, err := w.applied.Read(index); err == nil {
			break
		}
	}
	return index
}

// leaveGap skips to the entry at resumeAt, because the log no longer has the entries before it. cause may be nil.
func (w *Writer) leaveGap(resumeAt uint64, cause error) error {
	if err := w.completeFile(); err != nil {
		return err
	}
	details := []any{"from", w.next, "to", resumeAt - 1}
	if cause != nil {
		details = append(details, "error", cause)
	}
	w.log.Warn("this node cannot archive some entries, because its log does not have them. Other nodes may archive them; "+
		"the archive gets a new base", details...)
	w.first, w.next = resumeAt, resumeAt
	w.gaps++
	return nil
}

// resume finds out where to continue, at startup and after an error. oldest is the index of the log's first entry.
//
// It continues with the first entry that is in the log, but not in the complete files. It ignores entries before the first file: they may
// have been pruned. If the files end before the log begins, copyApplied finds the gap.
func (w *Writer) resume(oldest uint64) error {
	files, err := w.prepareDir()
	if err != nil {
		return err
	}
	var first, next uint64
	for _, f := range files {
		if f.Last == 0 {
			continue // a partial file that another node is writing
		}
		if f.First > next {
			if next != 0 && f.First > max(next, oldest) {
				break // a gap that the log may be able to fill
			}
			first = f.First
		}
		next = max(next, f.Last+1)
	}
	if next == 0 {
		first, next = oldest, oldest
	}
	w.first = first
	w.next = next
	w.past.found = next - 1
	return nil
}

// prepareDir creates the directory, and completes the partial files of this node. It returns all archive files in the directory.
func (w *Writer) prepareDir() ([]File, error) {
	if err := w.Disk.MkdirAll(w.dir, 0o700); err != nil {
		return nil, err
	}
	files, err := List(w.dir)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		if filepath.Base(f.Path) != partialName(f.First, w.node) {
			continue
		}
		if err := completeLeftover(w.Disk, f); err != nil {
			return nil, err
		}
	}
	return List(w.dir)
}
