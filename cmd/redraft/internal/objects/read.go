package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

// A download resumes up to maxResumes times. Each resumeProgress bytes without an interruption reset that count.
const (
	maxResumes     = 3
	resumeProgress = 1 << 20
)

func (s *s3) Open(ctx context.Context, name string) (io.ReadCloser, Object, error) {
	r, err := s.get(ctx, briefly(), name, 0)
	if err != nil {
		return nil, Object{}, s.explain(ctx, name, err)
	}
	return &download{store: s, ctx: ctx, object: r.object, body: r.body}, r.object, nil
}

// reading is the response to a GET request.
type reading struct {
	body   io.ReadCloser
	object Object // Size is the length of body, or -1 if the store does not announce it
	header http.Header
}

// get requests the content of an object from offset on.
func (s *s3) get(ctx context.Context, p persistence, name string, offset int64) (r reading, err error) {
	var options minio.GetObjectOptions
	if offset > 0 {
		options.Set("Range", fmt.Sprintf("bytes=%d-", offset))
	}
	var info minio.ObjectInfo
	err = s.retry(ctx, p, func() (err error) {
		r.body, info, r.header, err = s.client.GetObject(ctx, s.bucket, s.prefix+name, options)
		return err
	})
	r.object = Object{Name: name, Size: info.Size, Modified: info.LastModified, Version: info.ETag}
	if now, err := http.ParseTime(r.header.Get("Date")); err == nil {
		r.object.Age = max(0, now.Sub(info.LastModified)-time.Second) // both times are rounded down to seconds
	}
	return r, err
}

// download reads an object, and resumes after a broken connection.
type download struct {
	store  *s3
	ctx    context.Context
	object Object

	body      io.ReadCloser
	offset    int64 // how much has been read
	resumes   int
	resumedAt int64 // the offset of the last resume
	err       error // once it is set, all reads return it
}

func (d *download) Read(p []byte) (n int, err error) {
	for d.err == nil && n == 0 && len(p) > 0 {
		n, err = d.body.Read(p)
		d.offset += int64(n)
		switch {
		case err == nil:
		case d.offset == d.object.Size, err == io.EOF && d.object.Size < 0:
			d.err = io.EOF
		default:
			d.err = d.resume(err)
		}
	}
	if n > 0 {
		return n, nil
	}
	return 0, d.err
}

// resume replaces the body, which has failed with cause, by the rest of the object.
func (d *download) resume(cause error) error {
	_ = d.body.Close()
	if d.ctx.Err() != nil {
		return d.store.explain(d.ctx, d.object.Name, cause)
	}
	if d.offset-d.resumedAt >= resumeProgress {
		d.resumes = 0
	}
	if d.resumes == maxResumes {
		return d.truncated(cause.Error())
	}
	d.resumes++
	d.resumedAt = d.offset
	r, err := d.store.get(d.ctx, patiently(), d.object.Name, d.offset)
	switch {
	case errors.Is(err, context.Canceled):
		return d.store.explain(d.ctx, d.object.Name, err)
	case isMissing(err):
		return d.truncated("the object has been deleted")
	case err != nil:
		return d.truncated(d.store.describe(err))
	}
	d.body = r.body
	if r.object.Version != d.object.Version {
		return d.truncated("the object has been replaced")
	}
	if d.offset > 0 && !strings.HasPrefix(r.header.Get("Content-Range"), fmt.Sprintf("bytes %d-", d.offset)) {
		return d.truncated("the store cannot resume it")
	}
	return nil
}

func (d *download) truncated(reason string) error {
	return fmt.Errorf("%s: the download is truncated after %d of %d bytes: %s", d.store.URL(d.object.Name), d.offset, d.object.Size, reason)
}

func (d *download) Close() error {
	d.err = fs.ErrClosed
	return d.body.Close()
}
