package datafile

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/snapshot/aof"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// gzipMagic is the start of a gzip file.
const gzipMagic = "\x1f\x8b"

// Load reads all files into a Loader, and counts their bytes with m. It does not call Finish. Errors name the file and the offset.
//
// If the last file ends in the middle of a command or transaction, Load skips the incomplete part, with a warning. A server that crashes
// leaves such a file, and loads it in the same way.
func (fs *Files) Load(ctx context.Context, loader *fsm.Loader, m *meter.Meter, log *slog.Logger) error {
	p := &progress{ctx: ctx, meter: m}
	for i, f := range fs.files {
		end := int64(0)
		var err error
		if i == 0 {
			m.SetMemory(usedMemory(f))
			end, err = loadRDB(loader, f, p)
		}
		if err == nil {
			end, err = loadCommands(loader, aof.NewReader(p.reader(f, end), end))
		}
		if errors.Is(err, aof.ErrTruncated) && i == len(fs.files)-1 {
			log.Warn("the AOF ends in the middle of a command or transaction, which is left out", "file", f.Name(),
				"offset", end, "bytes_left_out", f.size-end)
		} else if err != nil {
			return fmt.Errorf("%s: %w", f.Name(), err)
		}
		p.done += f.size
	}
	return nil
}

// loadRDB loads the RDB at the start of a file, and returns the offset after it. The offset is 0 if the file has only commands.
func loadRDB(loader *fsm.Loader, f file, p *progress) (end int64, err error) {
	var buf [len(gzipMagic)]byte
	n, err := f.ReadAt(buf[:], 0)
	head := string(buf[:n])
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return 0, err
	case head == "" && !strings.HasSuffix(f.Name(), ".aof"): // only an AOF can be empty
		return 0, errors.New("the file ends at byte 0")
	case head == "", head[0] == '*', head[0] == '#': // an AOF starts with a command or an annotation
		return 0, nil
	case head == gzipMagic:
		return 0, errors.New("it is compressed with gzip: unpack it first")
	}
	end, err = loader.ReadRDB(p.reader(f, 0))
	if end < 0 || (err == nil && isEndMark(f, end)) {
		end = f.size
	}
	return end, err
}

// isEndMark reports whether the rest of a file, from offset on, is the mark that a server sends at the end of a transfer: 40 hexadecimal
// digits. `redis-cli --rdb -` leaves the mark in its output, because it cannot truncate a stream.
func isEndMark(f file, offset int64) bool {
	var mark [40]byte
	if f.size-offset != int64(len(mark)) {
		return false
	}
	_, err := f.ReadAt(mark[:], offset)
	return err == nil && strings.Trim(string(mark[:]), "0123456789abcdef") == ""
}

// loadCommands runs the commands of a file. It returns the offset up to which they were complete.
func loadCommands(loader *fsm.Loader, r *aof.Reader) (end int64, err error) {
	var stream fsm.ForeignStream // each file begins in database 0
	for {
		commands, err := r.Next()
		if errors.Is(err, io.EOF) {
			return r.Complete(), nil
		}
		if err != nil {
			return r.Complete(), err
		}
		for _, c := range commands {
			if err := loader.Run(&stream, c.Args); err != nil {
				return c.Offset, fmt.Errorf("at byte %d: %w", c.Offset, err)
			}
		}
	}
}
