package guarded

import (
	"runtime"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/redraftdb/redraft/cluster/panics"
)

// Stable is a raft.StableStore for one call of raft.NewRaft. All exported fields are required.
type Stable struct {
	// Store is the underlying store. It must stop the node itself when a write fails.
	Store raft.StableStore
	// Fatal stops the node.
	Fatal func(error)

	started atomic.Bool // NewRaft has written the term; each later write comes from Raft's main loop
}

// SetUint64 implements raft.StableStore. If Raft's main loop cannot write a term, SetUint64 ends that goroutine, because no result is safe
// to return: an error would make Raft panic, and nil would let it act in a term that a restart forgets. The goroutine's deferred calls run,
// so Raft.Shutdown still works. The first write, which comes from NewRaft, does return its error, because the caller of NewRaft can recover
// from the panic.
func (s *Stable) SetUint64(key []byte, value uint64) error {
	onMainLoop := s.started.Swap(true)
	err := s.write(key, value)
	if err != nil && onMainLoop {
		runtime.Goexit()
	}
	return err
}

func (s *Stable) write(key []byte, value uint64) (err error) {
	defer panics.Catch(s.Fatal, &err)
	return s.Store.SetUint64(key, value)
}

// Set implements raft.StableStore.
func (s *Stable) Set(key, value []byte) (err error) {
	defer panics.Catch(s.Fatal, &err)
	return s.Store.Set(key, value)
}

// Get implements raft.StableStore.
func (s *Stable) Get(key []byte) (value []byte, err error) {
	defer panics.Catch(s.Fatal, &err)
	return s.Store.Get(key)
}

// GetUint64 implements raft.StableStore.
func (s *Stable) GetUint64(key []byte) (value uint64, err error) {
	defer panics.Catch(s.Fatal, &err)
	return s.Store.GetUint64(key)
}
