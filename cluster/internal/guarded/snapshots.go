package guarded

import (
	"io"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/panics"
)

// Snapshots is a raft.SnapshotStore. All fields are required.
type Snapshots struct {
	Store raft.SnapshotStore
	// Fatal stops the node.
	Fatal func(error)
}

// Create implements raft.SnapshotStore. It returns a Sink.
func (s Snapshots) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration, membersIndex uint64,
	transport raft.Transport) (_ raft.SnapshotSink, err error) {
	defer panics.Catch(s.Fatal, &err)
	sink, err := s.Store.Create(version, index, term, members, membersIndex, transport)
	if err != nil {
		return nil, err
	}
	return Sink{sink, s.Fatal}, nil
}

// List implements raft.SnapshotStore.
func (s Snapshots) List() (_ []*raft.SnapshotMeta, err error) {
	defer panics.Catch(s.Fatal, &err)
	return s.Store.List()
}

// Open implements raft.SnapshotStore.
func (s Snapshots) Open(id string) (_ *raft.SnapshotMeta, _ io.ReadCloser, err error) {
	defer panics.Catch(s.Fatal, &err)
	return s.Store.Open(id)
}

// Sink is a snapshot that is being written.
type Sink struct {
	raft.SnapshotSink
	fatal func(error)
}

// Write implements raft.SnapshotSink.
func (s Sink) Write(b []byte) (n int, err error) {
	defer panics.Catch(s.fatal, &err)
	return s.SnapshotSink.Write(b)
}

// Close implements raft.SnapshotSink. After a panic it cancels the snapshot, which hashicorp/raft does not do when Close fails.
func (s Sink) Close() (err error) {
	defer panics.Catch(func(cause error) {
		s.fatal(cause)
		_ = s.Cancel()
	}, &err)
	return s.SnapshotSink.Close()
}
