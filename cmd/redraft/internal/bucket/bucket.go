// Package bucket defines the archive that a cluster keeps in an object store, and reads it. Package uploader writes it.
// docs/internals/formats/bucket.md describes the objects.
//
// A prefix holds one lease and any number of branches. A branch is one history of one cluster, and only that history is ever written to it.
// A cluster that was restored, cloned or rolled back begins a new branch, so two clusters cannot damage each other's objects. The lease
// says which cluster is running, and up to what time its branch can be restored.
//
// In a branch, each Raft group has base backups and segments. A segment holds consecutive committed entries. It is never changed, and its
// name has the checksum of its predecessor, so the segments form a chain. A gap in the log starts a new chain, which needs a new base
// backup.
//
//	names.go    the names of the objects of a group, which say everything that is needed to plan a restore
//	lease.go    the lease
//	branch.go   branches, and which of them a restore takes
//	group.go    the objects of one group: its chains, and what has expired
//	spans.go    the times to which a branch can be restored
//	reader.go   reads the entries of a chain
package bucket

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/redraftdb/redraft/cmd/redraft/internal/objects"
)

const (
	// format is the version of the layout. The lease and each branch record it.
	format = 1
	// maxRecordBytes limits the size of an object with JSON. The lease of a cluster with 1024 groups has about 100 KB.
	maxRecordBytes = 1 << 20
)

// ErrDamaged is wrapped by the error for a lease or a branch description that cannot be decoded.
var ErrDamaged = errors.New("it is damaged, or redraft did not write it")

// record is an object with JSON.
type record interface{ *Lease | *Branch }

// readRecord reads an object with JSON into r.
func readRecord[R record](ctx context.Context, store objects.Store, name string, r R) (objects.Object, error) {
	body, object, err := store.Open(ctx, name)
	if err != nil {
		return object, err
	}
	defer func() { _ = body.Close() }() // it was only read
	raw, err := io.ReadAll(io.LimitReader(body, maxRecordBytes))
	if err != nil {
		return object, err
	}
	var version struct{ Format int }
	_ = json.Unmarshal(raw, &version) // after an error the format is 0
	if version.Format > format {
		return object, fmt.Errorf("%s was written by a newer version of redraft", store.URL(name))
	}
	if err := json.Unmarshal(raw, r); err != nil || version.Format != format {
		return object, fmt.Errorf("%s: %w", store.URL(name), ErrDamaged)
	}
	return object, nil
}

func encodeRecord[R record](r R) []byte {
	raw, _ := json.Marshal(r) // cannot fail: records have only numbers and strings
	return append(raw, '\n')
}
