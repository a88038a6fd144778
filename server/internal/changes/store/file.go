package store

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/fsm/changefeed"
)

var (
	errDamaged = errors.New("the file is damaged or incomplete")
	errNoRoom  = errors.New("the rest of the disk is needed for the log; lower changes-keep-bytes, or enlarge the disk")
)

// A file holds the frames of a range of the feed. It is open only while it is in use. The lock of its Store guards the fields that change.
type file struct {
	disk       fileutil.Disk
	path       string
	start, end uint64
	checked    bool // the file is known to be intact: this process has written or read all of it

	unsynced uint64 // the first offset that may not be durable, or allSynced
	// doubtful says that a sync of the frames from unsynced on may have failed. Linux then keeps them readable for a while, but no later
	// sync writes them.
	doubtful bool
}

const allSynced = math.MaxUint64

const (
	suffix     = ".feed"
	nameDigits = 20
)

func (s *Store) newFile(start, end uint64) *file {
	name := fmt.Sprintf("%0*d%s", nameDigits, start, suffix)
	return &file{disk: s.disk, path: filepath.Join(s.dir, name), start: start, end: end, unsynced: allSynced}
}

func parseName(name string) (start uint64, ok bool) {
	digits, ok := strings.CutSuffix(name, suffix)
	start, err := strconv.ParseUint(digits, 10, 63)
	return start, ok && err == nil && len(digits) == nameDigits
}

func (f *file) append(frames []byte) error {
	out, err := f.openForWriting()
	if err != nil {
		return err
	}
	_, err = out.WriteAt(frames, int64(f.end-f.start))
	err = errors.Join(err, out.Close())
	if err == nil {
		f.end += uint64(len(frames))
	}
	return err
}

// rewriteIfDoubtful overwrites doubtful frames with themselves, so that the next sync writes them.
func (f *file) rewriteIfDoubtful() error {
	if !f.doubtful {
		return nil
	}
	out, err := f.openForWriting()
	if err != nil {
		return err
	}
	buf := make([]byte, tailBytes)
	for at := f.unsynced; at < f.end && err == nil; {
		var frames []byte
		frames, err = f.read(at, f.end, buf)
		if len(frames) == 0 { // the rest is damaged, which the next reader finds out
			break
		}
		_, err = out.WriteAt(frames, int64(at-f.start))
		at += uint64(len(frames))
	}
	err = errors.Join(err, out.Close())
	f.doubtful = err != nil
	return err
}

// openForWriting creates the file and its directories if they are missing. It leaves syncing them to Store.Sync, because a sync here would
// delay the entries that are waiting to be applied.
func (f *file) openForWriting() (fileutil.File, error) {
	out, err := f.disk.OpenFile(f.path, os.O_WRONLY|os.O_CREATE, 0o600)
	if !errors.Is(err, fs.ErrNotExist) {
		return out, err
	}
	store := filepath.Dir(f.path)
	for _, dir := range []string{filepath.Dir(store), store} {
		if err := f.disk.Mkdir(dir, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
			return nil, err
		}
	}
	return f.disk.OpenFile(f.path, os.O_WRONLY|os.O_CREATE, 0o600)
}

// read returns the intact frames between two offsets, as many as fit into buf. A file that is gone has none.
func (f *file) read(from, to uint64, buf []byte) ([]byte, error) {
	in, err := os.Open(f.path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	n, err := in.ReadAt(buf[:min(uint64(len(buf)), to-from)], int64(from-f.start))
	if err == io.EOF {
		err = nil
	}
	return changefeed.Intact(from, buf[:n]), errors.Join(err, in.Close())
}

// differs reports whether the file can be read at an offset, and differs from b there.
func (f *file) differs(offset uint64, b []byte) bool {
	in, err := os.Open(f.path)
	if err != nil {
		return false
	}
	defer func() { _ = in.Close() }()
	stored := make([]byte, min(uint64(len(b)), f.end-offset))
	n, _ := in.ReadAt(stored, int64(offset-f.start)) // ignore the error: file.read reports it later
	return !bytes.HasPrefix(b, stored[:n])
}

// intactUpTo returns the offset of the first frame before end that is damaged, or end.
func (f *file) intactUpTo(end uint64) (uint64, error) {
	buf := make([]byte, tailBytes)
	for at := f.start; ; {
		frames, err := f.read(at, end, buf)
		at += uint64(len(frames))
		if len(frames) == 0 || err != nil {
			return at, err
		}
	}
}

func (f *file) remove() error {
	if err := f.disk.Remove(f.path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
