package objects

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/minio/minio-go/v7"
)

// The limits of S3 for multipart uploads.
const (
	maxParts    = 10000
	maxPartSize = 5 << 30
)

const (
	// minPartSize is the size of the parts of most uploads, and therefore the memory that an upload needs.
	minPartSize = 8 << 20
	// equalParts is how many parts have the size that follows from the hint. Some stores insist on equal parts.
	equalParts = 8000
	// After equalParts, the size doubles every growthParts parts, so that an upload without a good hint still reaches terabytes.
	growthParts = 200
	// abortTimeout limits the cleanup after a failed upload. AbortUploads removes what is left.
	abortTimeout = 2 * time.Second
)

// partSize returns the size of the part with the given number, which starts at 1.
func partSize(sizeHint int64, number int) int {
	size := max(minPartSize, sizeHint/equalParts+1)
	if number > equalParts {
		size = min(size, maxPartSize) << (1 + (number-equalParts-1)/growthParts)
	}
	return int(min(size, maxPartSize))
}

// partReader cuts a stream into parts. All parts share one buffer.
type partReader struct {
	r        io.Reader
	sizeHint int64
	number   int    // of the current part
	part     []byte // the current part
	ended    bool   // the stream has no more data
}

// next reads the next part. It is empty if the stream has ended with the previous part.
func (p *partReader) next() error {
	p.number++
	p.part = p.part[:0]
	size := partSize(p.sizeHint, p.number)
	for len(p.part) < size && !p.ended {
		if len(p.part) == cap(p.part) {
			p.grow(size)
		}
		n, err := p.r.Read(p.part[len(p.part):cap(p.part)])
		p.part = p.part[:len(p.part)+n]
		p.ended = err == io.EOF
		if err != nil && !p.ended {
			return err
		}
	}
	return nil
}

// grow enlarges the buffer. It starts small, because many uploads are much smaller than a part.
func (p *partReader) grow(size int) {
	const first = 256 << 10
	if cap(p.part) == 0 {
		size = first
	}
	p.part = append(make([]byte, 0, size), p.part...)
}

func (s *s3) Upload(ctx context.Context, name string, r io.Reader, sizeHint int64) error {
	parts := &partReader{r: r, sizeHint: sizeHint}
	if err := parts.next(); err != nil {
		return err
	}
	if parts.ended {
		return s.explain(ctx, name, s.overwrite(ctx, briefly(), name, parts.part))
	}
	var id string
	err := s.retry(ctx, briefly(), func() (err error) {
		id, err = s.client.NewMultipartUpload(ctx, s.bucket, s.prefix+name, minio.PutObjectOptions{})
		return err
	})
	if err != nil {
		return s.explain(ctx, name, err)
	}
	err = s.uploadParts(ctx, name, id, parts)
	if err != nil {
		cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
		defer cancel()
		_ = s.abort(cleanupCtx, s.prefix+name, id)
	}
	return err
}

// uploadParts sends the current part and all further ones, and completes the upload.
func (s *s3) uploadParts(ctx context.Context, name, id string, parts *partReader) error {
	var sent []minio.CompletePart
	for len(parts.part) > 0 {
		if parts.number > maxParts {
			return fmt.Errorf("%s: the object needs more than %d parts", s.URL(name), maxParts)
		}
		etag, err := s.uploadPart(ctx, name, id, parts.number, parts.part)
		if err != nil {
			return s.explain(ctx, name, err)
		}
		sent = append(sent, minio.CompletePart{PartNumber: parts.number, ETag: etag})
		if err := parts.next(); err != nil {
			return err
		}
	}
	err := s.retry(ctx, patiently(), func() error {
		_, err := s.client.CompleteMultipartUpload(ctx, s.bucket, s.prefix+name, id, sent, minio.PutObjectOptions{})
		return err
	})
	return s.explain(ctx, name, err)
}

func (s *s3) uploadPart(ctx context.Context, name, id string, number int, content []byte) (etag string, err error) {
	options := minio.PutObjectPartOptions{Md5Base64: checksum(content), DisableContentSha256: true}
	err = s.retry(ctx, patiently(), func() error {
		part, err := s.client.PutObjectPart(ctx, s.bucket, s.prefix+name, id, number, bytes.NewReader(content), int64(len(content)), options)
		etag = part.ETag
		return err
	})
	return etag, err
}

// abort discards an upload, unless it is gone already. key includes the prefix of the store.
func (s *s3) abort(ctx context.Context, key, id string) error {
	err := s.retry(ctx, briefly(), func() error { return s.client.AbortMultipartUpload(ctx, s.bucket, key, id) })
	if minio.ToErrorResponse(err).Code == "NoSuchUpload" {
		return nil
	}
	return err
}

func (s *s3) AbortUploads(ctx context.Context, prefix string, before time.Time) error {
	const pageSize = 1000
	var page minio.ListMultipartUploadsResult
	for {
		afterKey, afterID := page.NextKeyMarker, page.NextUploadIDMarker
		err := s.retry(ctx, briefly(), func() (err error) {
			page, err = s.client.ListMultipartUploads(ctx, s.bucket, s.prefix+prefix, afterKey, afterID, "", pageSize)
			return err
		})
		if minio.ToErrorResponse(err).Code == "NoSuchUpload" { // some servers say so instead of sending an empty list
			return nil
		}
		if err != nil {
			return s.explain(ctx, prefix, err)
		}
		for _, upload := range page.Uploads {
			if !upload.Initiated.Before(before) {
				continue
			}
			if err := s.abort(ctx, upload.Key, upload.UploadID); err != nil {
				return s.explain(ctx, prefix, err)
			}
		}
		advanced := page.NextKeyMarker != afterKey || page.NextUploadIDMarker != afterID
		if !page.IsTruncated || !advanced {
			return nil
		}
	}
}
