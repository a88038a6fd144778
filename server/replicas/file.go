package replicas

import (
	"context"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/redraftdb/redraft/snapshot/meter"
)

// spaceCheckBytes is the number of bytes of an export between measurements of the free space.
const spaceCheckBytes = 1 << 20

// writeFile writes a snapshot to the file of an export.
func (h *Hub) writeFile(ctx context.Context, e *export, s Snapshot) (err error) {
	e.file, err = createUnnamed(h.dir)
	if err != nil {
		return err
	}
	began := time.Now()
	w := &fileWriter{ctx: ctx, export: e, node: h.node, meter: meter.New(0, meter.Bytes)}
	defer w.meter.Log(h.log, "writing a snapshot for replicas")()
	if err := s.Write(w); err != nil {
		return err
	}
	h.log.Info("a snapshot was written for replicas", "replicas", e.users.Load()-1, "bytes", e.size, "offset", s.Position.Offset,
		"took", time.Since(began).Round(time.Millisecond))
	return nil
}

// createUnnamed creates a file without a name in a directory. The system deletes it when it is closed, or the process exits.
func createUnnamed(dir string) (*os.File, error) {
	if f, err := openTmpfile(dir); err == nil {
		return f, nil
	}
	f, err := os.CreateTemp(dir, "export-*.tmp") // not every file system has O_TMPFILE
	if err != nil {
		return nil, err
	}
	if err := os.Remove(f.Name()); err != nil {
		_ = f.Close()
		return nil, err
	}
	return f, nil
}

// fileWriter writes the file of an export. It fails when nobody needs the file anymore, or the disk fills up.
type fileWriter struct {
	ctx     context.Context
	export  *export
	node    Node
	meter   *meter.Meter
	checked int64 // size of the file at the last measurement of the free space
}

// Write implements io.Writer.
func (w *fileWriter) Write(b []byte) (int, error) {
	e := w.export
	if err := w.ctx.Err(); err != nil {
		return 0, err
	}
	if e.users.Load() == 1 { // only Run is left
		return 0, errAbandoned
	}
	if size := e.size + int64(len(b)); size-w.checked >= spaceCheckBytes {
		w.checked = size
		if err := w.checkSpace(int64(len(b))); err != nil {
			return 0, err
		}
	}
	n, err := e.file.Write(b)
	e.size += int64(n)
	w.meter.Add(int64(n))
	return n, err
}

// checkSpace returns an error if n bytes, plus the bytes written before the next measurement, would use the space that the node has
// reserved.
func (w *fileWriter) checkSpace(n int64) error {
	var st unix.Statfs_t
	if unix.Fstatfs(int(w.export.file.Fd()), &st) != nil || st.Blocks == 0 {
		return nil // the file system does not report its free space; a write fails if it is full
	}
	reserved := w.node.ReservedBytes()
	free := int64(st.Bavail) * int64(st.Bsize)
	if free-n-spaceCheckBytes < reserved {
		return fmt.Errorf("the disk is too full after %d bytes, since %d are reserved for the log and its snapshot; "+
			"free some space, or use another node", w.export.size, reserved)
	}
	return nil
}
