package datafile

import (
	"context"
	"io"
	"log/slog"
	"time"
)

// progressInterval is the time between two messages about the progress.
const progressInterval = 2 * time.Second

// progress logs how much of the Files has been read. It also ends the reading when ctx ends.
type progress struct {
	ctx           context.Context
	log           *slog.Logger
	total, done   int64 // bytes of all files, and of those before the present one
	began, logged time.Time
}

// reader returns a reader for the present file, which begins at an offset.
func (p *progress) reader(f file, offset int64) io.Reader {
	return &progressReader{p, io.NewSectionReader(f, offset, f.size-offset), p.done + offset}
}

// report logs that so many bytes have been read, unless the last message is recent.
func (p *progress) report(read int64, now time.Time) {
	if now.Sub(p.logged) < progressInterval || read == 0 {
		return
	}
	p.logged = now
	left := time.Duration(float64(now.Sub(p.began)) * float64(p.total-read) / float64(read))
	p.log.Info("still loading", "percent", read*100/p.total, "bytes", read, "of", p.total, "left", left.Round(time.Second))
}

type progressReader struct {
	*progress
	from io.Reader
	read int64 // bytes of all files
}

// Read implements io.Reader.
func (r *progressReader) Read(b []byte) (int, error) {
	if r.ctx.Err() != nil {
		return 0, context.Cause(r.ctx)
	}
	n, err := r.from.Read(b)
	r.read += int64(n)
	r.report(r.read, time.Now())
	return n, err
}
