package backup

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/redraftdb/redraft/cluster/fileutil"
	"github.com/redraftdb/redraft/cmd/redraft/internal/encryption"
	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
	"github.com/redraftdb/redraft/snapshot"
)

// CheckTarget returns an error unless a backup may be written to path, which means that path is unused or holds another backup.
func CheckTarget(path string) error {
	info, err := os.Lstat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if _, err := os.Stat(filepath.Dir(path)); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("the directory %s does not exist: create it first", filepath.Dir(path))
		}
		return nil
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return occupied(path)
	}
	return new(Access).checkReplaceable(context.Background(), path)
}

// CheckTarget is like the function CheckTarget, for a path or an s3:// URL. It also checks the settings, as Check does.
func (a *Access) CheckTarget(ctx context.Context, target string) error {
	if err := a.Check(""); err != nil {
		return err
	}
	if !objects.IsURL(target) {
		return CheckTarget(target)
	}
	err := a.checkReplaceable(ctx, target)
	if errors.Is(err, objects.ErrNotFound) {
		return nil
	}
	return err
}

// checkReplaceable returns an error unless a file or an object is a backup. It needs no key to recognize an encrypted backup.
func (a *Access) checkReplaceable(ctx context.Context, name string) error {
	s, err := a.openStored(ctx, name)
	if err != nil {
		return err
	}
	_ = s.Close() // it was only read
	if _, err := parseInfo(s.head, ""); err != nil && encryption.ReadLabel(s.head) == "" {
		return occupied(name)
	}
	return nil
}

func occupied(name string) error {
	return fmt.Errorf("%s exists, and %w: choose another name, or move it away", name, errNoBackup)
}

// Write writes a backup to path, with mode 0600. The file gets that name only when it is on disk, and has been read back and checked. It
// may replace another backup, but no other file. After an error nothing has changed, unless only the final sync of the directory has
// failed.
func Write(path string, src io.Reader) (Info, error) {
	return writeFile(path, src, encryption.Recipients{})
}

// Write is like the function Write, for a path or an s3:// URL, and encrypts the backup if there are Recipients. An object appears
// only if the backup is undamaged, and the store has confirmed the checksum of each part. sizeHint is an approximate upper bound of
// the size in bytes, or 0.
func (a *Access) Write(ctx context.Context, target string, src io.Reader, sizeHint int64) (Info, error) {
	recipients, err := a.recipients()
	if err != nil {
		return Info{}, err
	}
	src = cancelable{io.NopCloser(src), ctx}
	if !objects.IsURL(target) {
		return writeFile(target, src, recipients)
	}
	store, name, err := a.connectObject(target)
	if err != nil {
		return Info{}, err
	}
	defer store.Close()
	info, err := deliver(src, recipients, func(content io.Reader) error {
		lastCheck := atEnd{content, func() error { return a.recheckTarget(ctx, target) }}
		return store.Upload(ctx, name, lastCheck, sizeHint)
	})
	info.Path = target
	return info, err
}

// recheckTarget is CheckTarget for the end of an upload. It retries for a while, because a failure wastes the whole upload.
func (a *Access) recheckTarget(ctx context.Context, target string) error {
	const attempts, pause = 4, 2 * time.Second
	for attempt := 1; ; attempt++ {
		err := a.CheckTarget(ctx, target)
		if err == nil || errors.Is(err, errNoBackup) || attempt == attempts {
			return err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return err
		}
	}
}

// Stream copies a backup to w, and encrypts it if there are Recipients. Damage is detected only at the end, so the caller has to discard
// the output after an error.
func (a *Access) Stream(w io.Writer, src io.Reader) (Info, error) {
	recipients, err := a.recipients()
	if err != nil {
		return Info{}, err
	}
	return deliverTo(w, src, recipients)
}

func writeFile(path string, src io.Reader, recipients encryption.Recipients) (Info, error) {
	temporary, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*.tmp")
	if err != nil {
		return Info{}, err
	}
	return writeVia(fileutil.Disk{}, temporary, src, recipients, func(Info) string { return path })
}

// temporaryFile is a new file that is open for writing.
type temporaryFile interface {
	io.WriteCloser
	Name() string
	Sync() error
}

// writeVia is like Write, but uses the caller's temporary file. It closes that file, and then renames or removes it. name returns the final
// path.
func writeVia(disk fileutil.Disk, temporary temporaryFile, src io.Reader, recipients encryption.Recipients,
	name func(Info) string) (info Info, err error) {
	defer func() {
		if err != nil {
			_ = disk.Remove(temporary.Name()) // report the original error, not a failure to clean up
		}
	}()
	written := crc32.NewIEEE()
	info, err = deliverTo(io.MultiWriter(fileutil.WriteBehind(temporary), written), src, recipients)
	if err == nil {
		err = temporary.Sync()
	}
	err = errors.Join(err, temporary.Close())
	if err != nil {
		return Info{}, err
	}
	if err := readBack(temporary.Name(), written.Sum32()); err != nil {
		return Info{}, fmt.Errorf("checking what was written: %w", err)
	}
	info.Path = name(info)
	if err := CheckTarget(info.Path); err != nil {
		return Info{}, err
	}
	if err := disk.Rename(temporary.Name(), info.Path); err != nil {
		return Info{}, err
	}
	return info, disk.Sync(filepath.Dir(info.Path))
}

// readBack checks that a file has the checksum of what was written to it. Unlike verify, that also works for an encrypted file.
func readBack(path string, want uint32) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	sum := crc32.NewIEEE()
	_, err = io.Copy(sum, f)
	if err == nil && sum.Sum32() != want {
		err = errors.New("the file has other content than was written")
	}
	return errors.Join(err, f.Close())
}

// deliverTo is like deliver, and copies the content to w.
func deliverTo(w io.Writer, src io.Reader, recipients encryption.Recipients) (Info, error) {
	return deliver(src, recipients, func(content io.Reader) error {
		_, err := io.Copy(w, content)
		return err
	})
}

// deliver passes a backup to consume, encrypted if there are recipients. It verifies the backup on the way: if that is damaged, the reader
// returns an error instead of io.EOF. The result has no Path.
func deliver(src io.Reader, recipients encryption.Recipients, consume func(content io.Reader) error) (Info, error) {
	head, src, err := peek(src)
	if err != nil {
		return Info{}, err
	}
	info, err := parseInfo(head, "")
	if err != nil {
		return Info{}, fmt.Errorf("checking the backup: %w", err)
	}
	verified, stop := verifying(src)
	defer stop()
	content, err := recipients.WithLabel(info.Cluster).Encrypt(verified)
	if err != nil {
		return Info{}, err
	}
	var size byteCounter
	if err := consume(io.TeeReader(content, &size)); err != nil {
		return Info{}, err
	}
	info.Size = int64(size)
	return info, nil
}

// verifying returns a reader of src that returns an error instead of io.EOF if src is not a complete and undamaged RDB file. The
// caller has to call stop.
func verifying(src io.Reader) (_ io.Reader, stop func()) {
	r, w := io.Pipe()
	done := make(chan struct{})
	var verdict error
	go func() {
		defer close(done)
		if err := snapshot.Verify(r); err != nil {
			verdict = fmt.Errorf("checking the backup: %v", err) // no %w: it may wrap io.ErrUnexpectedEOF
		}
		r.CloseWithError(verdict)
	}()
	stop = func() {
		_ = w.Close()
		<-done
	}
	return atEnd{io.TeeReader(src, w), func() error {
		stop()
		return verdict
	}}, stop
}

// atEnd is a reader that calls check when r has ended, and returns the error of check instead of io.EOF.
type atEnd struct {
	r     io.Reader
	check func() error
}

func (e atEnd) Read(p []byte) (int, error) {
	n, err := e.r.Read(p)
	if err == io.EOF {
		if err := e.check(); err != nil {
			return 0, err
		}
	}
	return n, err
}

// byteCounter counts the bytes that are written to it.
type byteCounter int64

func (c *byteCounter) Write(p []byte) (int, error) {
	*c += byteCounter(len(p))
	return len(p), nil
}
