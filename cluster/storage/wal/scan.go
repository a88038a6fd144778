package wal

import (
	"errors"
	"hash/crc32"
	"io"
	"slices"
)

// readSize is how many bytes of a segment are read at once.
const readSize = 128 << 10

// segmentEnd says how far a segment can be read. Offsets are in bytes.
type segmentEnd struct {
	offset    int64  // just after the last commit; 0 if there is none
	lastBatch int64  // offset of the batch that this commit ends
	entries   uint64 // number of entries up to there
	table     int64  // offset of the table of entries if the segment is closed, otherwise 0
}

// readEnd reads a segment up to the first batch that is not whole, or the end of what was written.
func readEnd(f io.ReaderAt) (segmentEnd, error) { return scan(f, func([]byte) error { return nil }) }

// scan is like readEnd, but also calls visit with the content of each entry. If visit returns an error, scan stops and returns it.
func scan(f io.ReaderAt, visit func(content []byte) error) (end segmentEnd, err error) {
	w := window{file: f, bytes: make([]byte, 0, readSize)}
	next := end                  // what end becomes if the next frame is a valid commit
	for at := segmentHeader; ; { // at is an offset in the window, which starts at the current batch
		filled, err := w.fill(at + frameHeader)
		if !filled {
			return end, err
		}
		frame, ok := parseFrame(w.bytes[at:])
		switch {
		case !ok || frame.kind == 0:
			return end, nil
		case frame.kind == entryFrame:
			next.entries++
		case frame.kind == tableFrame:
			next.table = w.offset + int64(at) + frameHeader
		case frame.sum != crc32.Checksum(w.bytes[:at], castagnoli()): // from here on, the frame is a commit
			return end, nil
		default:
			if err := visitBatch(w.bytes[:at], end.offset == 0, visit); err != nil {
				return end, err
			}
			next.lastBatch = w.offset
			w.drop(at + frameHeader)
			next.offset, at = w.offset, 0
			end = next
			continue
		}
		at += frameHeader + int(frame.padded)
	}
}

// visitBatch calls visit with each entry of a whole batch. The first batch of a segment begins with the segment's header.
func visitBatch(batch []byte, isFirstBatch bool, visit func([]byte) error) error {
	if isFirstBatch {
		batch = batch[segmentHeader:]
	}
	for len(batch) > 0 {
		frame, _ := parseFrame(batch) // it was parsed before
		if frame.kind == entryFrame {
			if err := visit(batch[frameHeader : frameHeader+frame.length]); err != nil {
				return err
			}
		}
		batch = batch[frameHeader+frame.padded:]
	}
	return nil
}

// window is the part of a file that is in memory.
type window struct {
	file   io.ReaderAt
	offset int64 // file offset of bytes[0]
	bytes  []byte
	start  []byte // the memory that bytes was cut from, if its front was dropped
}

// fill reads until the window holds at least size bytes. It reports false at the end of the file.
func (w *window) fill(size int) (bool, error) {
	for len(w.bytes) < size {
		if w.start != nil {
			w.bytes = append(w.start[:0], w.bytes...)
			w.start = nil
		}
		// size may come from a damaged header, so the window at most doubles before the next read.
		more := min(size-len(w.bytes), len(w.bytes))
		w.bytes = slices.Grow(w.bytes, max(readSize-len(w.bytes), more))
		n, err := w.file.ReadAt(w.bytes[len(w.bytes):cap(w.bytes)], w.offset+int64(len(w.bytes)))
		w.bytes = w.bytes[:len(w.bytes)+n]
		if n == 0 || (err != nil && !errors.Is(err, io.EOF)) {
			if errors.Is(err, io.EOF) {
				err = nil
			}
			return false, err
		}
	}
	return true, nil
}

// drop removes n bytes from the window's front.
func (w *window) drop(n int) {
	if w.start == nil {
		w.start = w.bytes
	}
	w.bytes = w.bytes[n:]
	w.offset += int64(n)
}
