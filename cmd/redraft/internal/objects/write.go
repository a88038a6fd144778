package objects

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
)

func (s *s3) Create(ctx context.Context, name string, content []byte) error {
	w := &conditionalWrite{s3: s, name: name, content: content}
	return s.explain(ctx, name, w.run(ctx))
}

func (s *s3) Replace(ctx context.Context, name string, content []byte, version string) error {
	if version == "" {
		return s.explain(ctx, name, s.overwrite(ctx, briefly(), name, content))
	}
	w := &conditionalWrite{s3: s, name: name, content: content, version: version}
	return s.explain(ctx, name, w.run(ctx))
}

// overwrite writes an object unconditionally.
func (s *s3) overwrite(ctx context.Context, p persistence, name string, content []byte) error {
	return s.retry(ctx, p, func() error { return s.put(ctx, name, content, minio.PutObjectOptions{}) })
}

// put sends one PUT request.
func (s *s3) put(ctx context.Context, name string, content []byte, options minio.PutObjectOptions) error {
	options.DisableContentSha256 = true
	_, err := s.client.PutObject(ctx, s.bucket, s.prefix+name, bytes.NewReader(content), int64(len(content)), checksum(content), "", options)
	return err
}

// checksum returns the value of the header Content-MD5, which the signature covers. Unlike the newer checksums of S3 and its chunked
// encoding, that header is widely supported by other stores.
func checksum(content []byte) string {
	sum := md5.Sum(content)
	return base64.StdEncoding.EncodeToString(sum[:])
}

// conditionalWrite is one call of Create, or of Replace with a version.
type conditionalWrite struct {
	*s3
	name    string
	content []byte
	version string // empty if the object must not exist

	retried bool // an attempt has failed, but may have taken effect
}

// rejectionLife is how long conditions are emulated after the store has rejected one. Then the store gets another chance.
const rejectionLife = 10 * time.Minute

func (w *conditionalWrite) run(ctx context.Context) error {
	rejected := &w.rejectedReplace
	if w.version == "" {
		rejected = &w.rejectedCreate
	}
	if at := rejected.Load(); at != nil && time.Since(*at) < rejectionLife {
		return w.checkThenWrite(ctx)
	}
	err := w.send(ctx, w.wantsBareETag.Load())
	if rejectsCondition(err) { // a single rejection may be a hiccup of the store or of a proxy
		err = w.send(ctx, w.wantsBareETag.Load())
	}
	if isConflict(err) {
		return w.examineConflict(ctx, err)
	}
	if !rejectsCondition(err) {
		return err
	}
	// The store may have rejected something else, so the rejection counts only if it accepts the request without the condition.
	err = w.checkThenWrite(ctx)
	if err == nil {
		rejected.Store(new(time.Now()))
	}
	return err
}

// send sends the write with its condition.
func (w *conditionalWrite) send(ctx context.Context, bareETag bool) error {
	var options minio.PutObjectOptions
	switch {
	case w.version == "":
		options.SetMatchETagExcept("*")
	case bareETag:
		ctx = context.WithValue(ctx, bareETagKey{}, w.version)
	default:
		options.SetMatchETag(w.version)
	}
	attempts := 0
	return w.retry(ctx, briefly(), func() error {
		attempts++
		w.retried = w.retried || attempts > 1
		return w.put(ctx, w.name, w.content, options)
	})
}

// examineConflict finds out why the store says that the condition does not hold. There are three reasons that are no conflict:
//
//   - An earlier attempt took effect, and only its reply was lost. The object then has the content of this write.
//   - The store compares If-Match with the ETag without removing the quotes, as Ceph 16 does. The object then still has the version.
//   - A concurrent write was in the way, and has not taken effect either. The result is then refusal, the error of the store.
func (w *conditionalWrite) examineConflict(ctx context.Context, refusal error) error {
	isDefinite := minio.ToErrorResponse(refusal).StatusCode == http.StatusPreconditionFailed
	mayWantBareETag := w.version != "" && isDefinite && !w.wantsBareETag.Load()
	if isDefinite && !w.retried && !mayWantBareETag {
		return ErrConflict
	}
	version, written, err := w.inspect(ctx)
	switch {
	case err != nil:
		return err
	case written && w.retried:
		return nil
	case version != w.version:
		return ErrConflict
	case !mayWantBareETag:
		return refusal
	}
	err = w.send(ctx, true)
	if err == nil {
		w.wantsBareETag.Store(true)
	}
	if !isConflict(err) {
		return err
	}
	_, written, err = w.inspect(ctx)
	if err != nil || (written && w.retried) {
		return err
	}
	return ErrConflict
}

// checkThenWrite emulates the condition. It misses a write by somebody else between its two requests.
func (w *conditionalWrite) checkThenWrite(ctx context.Context) error {
	version, _, err := w.inspect(ctx)
	if err != nil {
		return err
	}
	if version != w.version {
		return ErrConflict
	}
	return w.overwrite(ctx, briefly(), w.name, w.content)
}

// inspect returns the current version of the object, which is empty if the object is missing, and whether it has the content of w.
func (w *conditionalWrite) inspect(ctx context.Context) (version string, written bool, err error) {
	r, err := w.get(ctx, briefly(), w.name, 0)
	if isMissing(err) {
		return "", false, nil
	}
	if err != nil {
		return "", false, err
	}
	defer func() { _ = r.body.Close() }()
	if r.object.Version == "" {
		return "", false, errors.New("it has no ETag")
	}
	content, err := io.ReadAll(io.LimitReader(r.body, int64(len(w.content))+1))
	return r.object.Version, bytes.Equal(content, w.content), err
}

// isConflict reports whether a conditional write has failed because of its condition. Amazon S3 replies with 409 to one of two
// concurrent writes, and with 404 to If-Match for a missing object.
func isConflict(err error) bool {
	status := minio.ToErrorResponse(err).StatusCode
	return status == http.StatusPreconditionFailed || status == http.StatusConflict || isMissing(err)
}

// rejectsCondition reports whether a store may have refused a write because it does not support the conditional header.
func rejectsCondition(err error) bool {
	reply := minio.ToErrorResponse(err)
	switch reply.Code {
	case "NotImplemented", "InvalidArgument", "InvalidRequest", "BadRequest", "UnsupportedOperation", "UnsupportedHeader":
		return true
	}
	return reply.StatusCode == http.StatusNotImplemented
}
