// Package datafile loads the files from which a new cluster is created: an RDB file, the AOF directory of Redis 7 and later, or
// the single AOF of earlier versions.
//
// All of them are a list of files, each with an RDB at its beginning, commands, or an RDB and then commands. Only the first file
// may have an RDB. The content says what a file is, and not its name.
package datafile

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
	"os"
	"time"

	"github.com/redraftdb/redraft/fsm"
)

// Source is a list of open files. Only one goroutine may use it.
type Source struct {
	files []file
	size  int64 // of all files, in bytes
}

// file is an open file. Only the bytes that it had when it was opened are read.
type file struct {
	*os.File
	size int64
}

// Open opens the file at path. The caller has to call Close.
func Open(path string) (*Source, error) {
	s := new(Source)
	if err := s.add(path); err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// add opens one more file.
func (s *Source) add(path string) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() { // opening a pipe could block
		return fmt.Errorf("%s is not a regular file", path)
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	size, err := f.Seek(0, io.SeekEnd)
	s.files, s.size = append(s.files, file{f, size}), s.size+size
	return err
}

// Close closes the files.
func (s *Source) Close() {
	for _, f := range s.files {
		_ = f.Close() // it was only read
	}
}

// digestBytes is how many bytes at the end of each file Digest reads.
const digestBytes = 64 << 10

// Digest returns a short text that tells these files from others, wherever they are stored. It is made of the length and the end
// of each file. The end of an RDB file is a checksum of all its bytes.
func (s *Source) Digest() (string, error) {
	sum := sha256.New()
	for _, f := range s.files {
		_, _ = fmt.Fprintln(sum, f.size) // a hash returns no errors
		n := min(f.size, digestBytes)
		if _, err := io.Copy(sum, io.NewSectionReader(f, f.size-n, n)); err != nil {
			return "", err
		}
	}
	return hex.EncodeToString(sum.Sum(nil)[:16]), nil
}

// Load reads all files into a Loader, and logs its progress. It does not call Finish. Errors name the file and the offset.
func (s *Source) Load(ctx context.Context, into *fsm.Loader, log *slog.Logger) error {
	now := time.Now()
	p := &progress{ctx: ctx, log: log, total: s.size, began: now, logged: now}
	for _, f := range s.files {
		if _, err := into.ReadRDB(p.reader(f, 0)); err != nil {
			return fmt.Errorf("%s: %w", f.Name(), err)
		}
		p.done += f.size
	}
	return nil
}
