// Package objects reads and writes the objects of an S3-compatible store.
//
// A Store is one prefix of one bucket. Small objects are written in a single request, optionally on a condition. Large objects are
// streamed in parts. An object is either complete or absent.
//
// A request is retried for a few seconds, and fails if the connection stalls. Waiting for the end of an outage is up to the caller.
// Errors are written for operators, and never contain a secret.
package objects

import (
	"context"
	"errors"
	"io"
	"time"
)

var (
	// ErrNotFound means that the bucket exists, but the object does not.
	ErrNotFound = errors.New("no such object")
	// ErrConflict means that the condition of a write did not hold.
	ErrConflict = errors.New("the object was created or changed by another writer")
)

// Object describes a stored object.
type Object struct {
	Name     string    // relative to the prefix of the store
	Size     int64     // in bytes
	Modified time.Time // by the store's clock
	Version  string    // the ETag, without quotes

	// Age is the time since Modified, by the store's clock. It may be up to two seconds too low, but is never too high. Only Open sets it.
	Age time.Duration
}

// A Store holds the objects below one prefix of a bucket. Names are relative to that prefix, and use slashes. A Store is safe for
// concurrent use.
//
// A write that returns an error other than ErrConflict may still have taken effect.
type Store interface {
	// URL returns s3://bucket/prefix/name, for messages.
	URL(name string) string

	// Open starts to read an object, or returns ErrNotFound. A broken download is resumed a few times. If the content ends early, Read
	// returns an error that says so, and that does not match io.EOF. ctx also governs the reads.
	Open(ctx context.Context, name string) (io.ReadCloser, Object, error)

	// Create writes a new object. It returns ErrConflict if the object exists.
	Create(ctx context.Context, name string, content []byte) error

	// Replace writes an object if it still has the given version, and otherwise returns ErrConflict. With an empty version, it writes
	// unconditionally.
	Replace(ctx context.Context, name string, content []byte, version string) error

	// Upload streams r into an object, which it may replace. Nothing appears if r returns an error. sizeHint is an approximate upper
	// bound of the size in bytes, or 0 if the size is unknown.
	Upload(ctx context.Context, name string, r io.Reader, sizeHint int64) error

	// List returns the objects whose names start with prefix and sort after the name after, in ascending order.
	List(ctx context.Context, prefix, after string) ([]Object, error)

	// Dirs returns the names of the directories directly below the directory prefix, in ascending order and without slashes. The
	// trailing slash of prefix is optional.
	Dirs(ctx context.Context, prefix string) ([]string, error)

	// Delete removes objects, in the given order. A missing object is not an error.
	Delete(ctx context.Context, names ...string) error

	// AbortUploads discards the parts of unfinished uploads whose names start with prefix, and that began before the given time.
	AbortUploads(ctx context.Context, prefix string, before time.Time) error

	// Close closes the idle connections.
	Close()
}
