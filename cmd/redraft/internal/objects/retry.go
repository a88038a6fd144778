package objects

import (
	"context"
	"crypto/tls"
	"errors"
	"net/http"
	"time"

	"github.com/minio/minio-go/v7"
)

// persistence says how hard a request is retried. No attempt starts later than the window after the first.
type persistence struct {
	attempts int
	pause    time.Duration // before the second attempt; it doubles each time
	window   time.Duration
}

// briefly suits a request that the caller can cheaply retry itself.
func briefly() persistence { return persistence{3, 200 * time.Millisecond, 3 * time.Second} }

// patiently suits a step of a long transfer, whose failure would waste all earlier steps.
func patiently() persistence { return persistence{5, 500 * time.Millisecond, time.Minute} }

// retry calls request until it succeeds, fails for good, or p is exhausted. It returns the last error, which the caller has to pass to
// explain.
func (s *s3) retry(ctx context.Context, p persistence, request func() error) error {
	began := time.Now()
	for attempt := 1; ; attempt++ {
		err := s.keys.refresh(ctx)
		if err != nil {
			return credentialsError{err}
		}
		err = request()
		if ctx.Err() != nil && err != nil {
			return ctx.Err()
		}
		if rejectsKeys(err) {
			s.keys.distrust()
		}
		exhausted := attempt == p.attempts || time.Since(began)+p.pause > p.window
		if err == nil || !s.isTransient(err) || exhausted {
			return err
		}
		select {
		case <-time.After(p.pause):
		case <-ctx.Done():
			return ctx.Err()
		}
		p.pause *= 2
	}
}

// isTransient reports whether a retry may succeed.
func (s *s3) isTransient(err error) bool {
	reply, isReply := errors.AsType[minio.ErrorResponse](err)
	if !isReply {
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
		return !untrusted && !errors.Is(err, http.ErrSchemeMismatch)
	}
	switch {
	case isFull(reply), reply.StatusCode == http.StatusNotImplemented:
		return false
	case isWrongRegion(reply):
		return s.region == "" // the client has learned the region from the reply
	}
	switch reply.Code {
	case "RequestTimeout", "InternalError", "SlowDown", "BadDigest", "IncompleteBody", "ExpiredToken", "OperationAborted",
		"ConditionalRequestConflict":
		return true
	}
	return reply.StatusCode >= 500 || reply.StatusCode == http.StatusRequestTimeout || reply.StatusCode == http.StatusTooManyRequests
}
