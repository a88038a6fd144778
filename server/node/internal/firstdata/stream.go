package firstdata

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"github.com/redraftdb/redraft/cmd/redraft/backup"
	"github.com/redraftdb/redraft/cmd/redraft/datafile"
	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// A source is the open data of a new cluster; see datafile.Files.
type source interface {
	Size() int64
	Load(ctx context.Context, loader *fsm.Loader, m *meter.Meter, log *slog.Logger) error
	Close()
}

// open opens local files, an encrypted file or an object.
func (f *Loader) open(ctx context.Context, path string) (source, error) {
	if !backup.NeedsAccess(path) {
		return datafile.Open(path)
	}
	r, size, err := f.options.BackupAccess().Open(ctx, path)
	return &stream{path, r, size}, err
}

// stream is an RDB file that is loaded while it is downloaded or decrypted, so that it needs no space on the disk.
type stream struct {
	name string
	r    io.ReadCloser
	size int64
}

func (s *stream) Size() int64 { return s.size }

func (s *stream) Close() { _ = s.r.Close() } // it was only read

func (s *stream) Load(_ context.Context, loader *fsm.Loader, m *meter.Meter, _ *slog.Logger) error {
	const unlimited = 1 << 62
	counted := &io.LimitedReader{R: m.Reader(s.r), N: unlimited}
	end, err := loader.ReadRDB(counted)
	if err == nil {
		_, err = io.Copy(io.Discard, counted)
	}
	compressed := end < 0
	if err == nil && !compressed && unlimited-counted.N > end {
		err = errors.New("other data follows the RDB file; an AOF has to be a local file that is not encrypted")
	}
	if err != nil {
		return fmt.Errorf("%s: %w", s.name, err)
	}
	return nil
}
