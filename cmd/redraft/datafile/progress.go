package datafile

import (
	"context"
	"io"
	"strconv"

	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/meter"
)

// progress counts how much of the Files has been read. Its readers fail when ctx ends.
type progress struct {
	ctx   context.Context
	meter *meter.Meter
	done  int64 // bytes in the files before the current one
}

// reader returns a reader for the current file, starting at offset.
func (p *progress) reader(f file, offset int64) io.Reader {
	p.meter.Set(p.done + offset) // reset the count, because the RDB reader may have read beyond offset
	return p.meter.Reader(cancelable{p.ctx, io.NewSectionReader(f, offset, f.size-offset)})
}

// cancelable is a reader that fails when ctx has ended.
type cancelable struct {
	ctx  context.Context
	from io.Reader
}

// Read implements io.Reader.
func (r cancelable) Read(b []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}
	return r.from.Read(b)
}

// headBytes is how far usedMemory looks into a file.
const headBytes = 4096

// usedMemory returns the auxiliary field used-mem from the beginning of an RDB file, or 0 if the field is missing.
func usedMemory(f file) int64 {
	rd := snapshot.NewReader(io.NewSectionReader(f, 0, headBytes), snapshot.Limits{String: headBytes})
	for {
		e, err := rd.Next()
		if err != nil || e.Op != snapshot.OpAux {
			return 0
		}
		if string(e.Key) == "used-mem" {
			bytes, _ := strconv.ParseInt(string(e.Value), 10, 64) // 0 if it is not a number
			return bytes
		}
	}
}
