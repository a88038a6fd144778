package objects

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"unicode"

	"github.com/minio/minio-go/v7"
)

// maxQuoted limits how much of a server's message is quoted, in characters.
const maxQuoted = 200

// credentialsError means that a request was not sent, because there were no credentials for it.
type credentialsError struct{ error }

// explain turns the error of a request about the object or prefix name into an error for operators. It returns nil for nil.
//
// Only ErrNotFound, ErrConflict and the error of ctx are wrapped. In particular, an io.EOF from the network must not reach a caller
// that takes it for the end of its data.
func (s *s3) explain(ctx context.Context, name string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrConflict):
		return fmt.Errorf("%s: %w", s.URL(name), ErrConflict)
	case isMissing(err):
		return fmt.Errorf("%s: %w", s.URL(name), ErrNotFound)
	case ctx.Err() != nil:
		return fmt.Errorf("%s: %w", s.URL(name), ctx.Err())
	}
	return fmt.Errorf("%s: %s", s.URL(name), s.describe(err))
}

// describe says what went wrong, and what to do about it.
func (s *s3) describe(err error) string {
	if _, ok := errors.AsType[credentialsError](err); ok {
		return err.Error()
	}
	if reply, ok := errors.AsType[minio.ErrorResponse](err); ok {
		return s.describeReply(reply)
	}
	cause := quote(withoutURL(err).Error(), s.keys.secrets()...)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, ofNetwork := errors.AsType[*url.Error](err)
	switch {
	case untrusted:
		return fmt.Sprintf("the certificate of %s is not trusted; name its CA in AWS_CA_BUNDLE (%s)", s.endpoint, cause)
	case errors.Is(err, http.ErrSchemeMismatch):
		return fmt.Sprintf("%s does not use TLS; write the endpoint with http://", s.endpoint)
	case ofNetwork:
		return fmt.Sprintf("the store at %s cannot be reached: %s", s.endpoint, cause)
	}
	return fmt.Sprintf("the reply of %s is incomplete, or is not from an S3 server: %s", s.endpoint, cause)
}

func (s *s3) describeReply(reply minio.ErrorResponse) string {
	secrets := s.keys.secrets()
	code := quote(reply.Code, secrets...)
	switch {
	case reply.StatusCode == http.StatusNotFound && !isXML(reply):
		return fmt.Sprintf("%s replies with 404, but not like an S3 server; check the endpoint", s.endpoint)
	case reply.Code == "NoSuchBucket":
		return fmt.Sprintf("the bucket %s does not exist at %s; create it, or check the endpoint", s.bucket, s.endpoint)
	case reply.Code == "ExpiredToken":
		return fmt.Sprintf("the credentials from %s have expired", s.keys.source())
	case rejectsKeys(reply):
		return fmt.Sprintf("wrong credentials: the store rejects the key from %s (%s)", s.keys.source(), code)
	case reply.Code == "RequestTimeTooSkewed":
		return "the clocks of this machine and of the store differ too much; synchronize them, for example with NTP"
	case isWrongRegion(reply) && reply.Region != "":
		return fmt.Sprintf("wrong region: the bucket is in %s; set backup-region to that", quote(reply.Region, secrets...))
	case isWrongRegion(reply):
		return fmt.Sprintf("wrong region or endpoint for this bucket; check backup-region (%s)", quote(reply.Message, secrets...))
	case isFull(reply):
		return fmt.Sprintf("the store is full, or a quota is exceeded (%s)", code)
	case reply.Code == "AccessDenied":
		return fmt.Sprintf("access denied: the key from %s needs permission to list, read, write and delete objects here", s.keys.source())
	}
	return fmt.Sprintf("the store replies with status %d (%s)", reply.StatusCode, quote(reply.Code+" "+reply.Message, secrets...))
}

// isXML reports whether the store has sent an error document. Without one, the client guesses the code from the status.
func isXML(reply minio.ErrorResponse) bool { return reply.XMLName.Local != "" }

// isMissing reports whether the store says that an object does not exist.
func isMissing(err error) bool {
	reply := minio.ToErrorResponse(err)
	return reply.Code == "NoSuchKey" && isXML(reply)
}

func rejectsKeys(err error) bool {
	switch minio.ToErrorResponse(err).Code {
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "InvalidTokenId", "ExpiredToken", "InvalidSecurity", "Unauthorized":
		return true
	}
	return false
}

func isWrongRegion(reply minio.ErrorResponse) bool {
	switch reply.Code {
	case "AuthorizationHeaderMalformed", "InvalidRegion", "InvalidRegionName", "PermanentRedirect", "IllegalLocationConstraintException":
		return true
	}
	return reply.StatusCode == http.StatusMovedPermanently
}

func isFull(reply minio.ErrorResponse) bool {
	return reply.StatusCode == http.StatusInsufficientStorage || strings.Contains(reply.Code, "QuotaExceeded")
}

// withoutURL returns the cause of an HTTP client's error.
func withoutURL(err error) error {
	if wrapper, ok := errors.AsType[*url.Error](err); ok {
		return wrapper.Err
	}
	return err
}

// quote returns text from a server as one short line, without the given secrets. A server may echo the request.
func quote(text string, secrets ...string) string {
	for _, secret := range secrets {
		if secret != "" {
			text = strings.NewReplacer(secret, "…", url.QueryEscape(secret), "…").Replace(text)
		}
	}
	words := strings.FieldsFunc(text, func(c rune) bool { return unicode.IsSpace(c) || unicode.IsControl(c) })
	return fmt.Sprintf("%.*s", maxQuoted, strings.Join(words, " "))
}
