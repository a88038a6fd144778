package cuckoo

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/paged"
	"github.com/redraftdb/redraft/fsm/value/number"
)

func scandumpCommand(ctx *call.Context) {
	iterator, ok := number.ParseInt(ctx.Args[2])
	if !ok || iterator < 0 {
		ctx.Out.Error(errIterator)
		return
	}
	f, ok := lookupExisting(ctx)
	if !ok {
		return
	}
	next, chunk := nextChunk(ctx, f, iterator)
	ctx.Out.Array(2)
	ctx.Out.Int(next)
	if next == 0 {
		ctx.Out.Null()
	} else {
		ctx.Out.Bulk(chunk)
	}
}

// nextChunk returns the chunk at an iterator. next is 0 at the end. As in Redis, a filter without items has no chunks, not even a header.
func nextChunk(ctx *call.Context, f *filter, iterator int64) (next int64, chunk []byte) {
	if f.items == 0 {
		return 0, nil
	}
	if iterator == 0 {
		return paged.FirstPosition, f.Header()
	}
	b, offset := f.Locate(iterator)
	if b == nil {
		return 0, nil
	}
	size := min(maxChunk, b.Len()-offset)
	ctx.SpendGrowth(0, int(size))
	return iterator + int64(size), b.Append(nil, offset, offset+size)
}

func loadchunkCommand(ctx *call.Context) {
	iterator, ok := number.ParseInt(ctx.Args[2])
	if !ok || iterator == 0 {
		ctx.Out.Error(errIterator)
		return
	}
	f, found, ok := datatype.Write[*filter](ctx, ctx.Args[1])
	if !ok {
		return
	}
	var problem string
	switch isHeader := iterator == paged.FirstPosition; {
	case isHeader && found:
		problem = errExists
	case isHeader:
		problem = loadHeader(ctx, ctx.Args[3])
	case found:
		problem = loadChunk(ctx, f, iterator, ctx.Args[3])
	default:
		problem = errNotFound
	}
	if problem != "" {
		ctx.Out.Error(problem)
		return
	}
	ctx.Touched(ctx.Args[1])
	ctx.Out.Status("OK")
}

func loadHeader(ctx *call.Context, header []byte) (problem string) {
	if len(header) != headerSize {
		return errHeaderSize
	}
	f, ok := parseHeader(header, ctx)
	if !ok {
		return errHeader
	}
	ctx.SpendGrowth(0, int(f.Bytes()))
	datatype.Put(ctx, ctx.Args[1], f)
	return ""
}

// loadChunk writes a chunk into the filter. end is the iterator that points just past the chunk.
func loadChunk(ctx *call.Context, f *filter, end int64, chunk []byte) (problem string) {
	if len(chunk) == 0 || end <= int64(len(chunk)) {
		return errChunk
	}
	b, offset := f.Locate(end - int64(len(chunk)))
	if b == nil || uint64(len(chunk)) > b.Len()-offset {
		return errChunk
	}
	ctx.SpendBytes(len(chunk))
	b.Write(ctx.DB.Memory(), offset, chunk)
	return ""
}
