package bloom

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func scandumpCommand(ctx *call.Context) {
	f, ok := lookupExisting(ctx)
	if !ok {
		return
	}
	iterator, ok := number.ParseInt(ctx.Args[2])
	if !ok {
		ctx.Out.Error(errDumpIterator)
		return
	}
	var next int64 // 0 at the end
	var chunk []byte
	if iterator == 0 {
		ctx.Spend(call.WorkCopy * int64(f.Len()))
		next = paged.FirstPosition
		chunk = f.Header()
	} else if b, offset := f.Locate(iterator); b != nil {
		size := min(maxChunk, b.Len()-offset)
		ctx.SpendGrowth(0, int(size))
		next = iterator + int64(size)
		chunk = b.Append(nil, offset, offset+size)
	}
	ctx.Out.Array(2)
	ctx.Out.Int(next)
	ctx.Out.Bulk(chunk)
}

func loadchunkCommand(ctx *call.Context) {
	iterator, ok := number.ParseInt(ctx.Args[2])
	if !ok {
		ctx.Out.Error(errLoadIterator)
		return
	}
	f, found, ok := datatype.Write[*filter](ctx, ctx.Args[1])
	switch {
	case !ok:
	case found:
		loadChunk(ctx, f, iterator, ctx.Args[3])
	case iterator == paged.FirstPosition:
		loadHeader(ctx, ctx.Args[3])
	default:
		ctx.Out.Error(errNotFound)
	}
}

func loadHeader(ctx *call.Context, header []byte) {
	ctx.Spend(int64(len(header) / call.DigitsPerUnit))
	if f, ok := parseHeader(header); ok {
		create(ctx, f)
	} else {
		ctx.Out.Error(errBadChunk)
	}
}

// loadChunk writes a chunk into the filter. end is the iterator that points just past the chunk.
func loadChunk(ctx *call.Context, f *filter, end int64, chunk []byte) {
	if end < max(paged.FirstPosition, int64(len(chunk))) {
		ctx.Out.Error(errBadChunk)
		return
	}
	ctx.Spend(int64(f.Len()))
	b, offset := f.Locate(end - int64(len(chunk)))
	switch {
	case b == nil:
		ctx.Out.Error(errChunkOffset)
	case uint64(len(chunk)) > b.Len()-offset:
		ctx.Out.Error(errChunkSize)
	default:
		b.Write(ctx.DB.Memory(), offset, chunk)
		ctx.Touched(ctx.Args[1])
		ctx.Out.Status("OK")
	}
}
