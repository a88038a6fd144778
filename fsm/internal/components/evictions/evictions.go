// Package evictions deletes keys when the data exceeds maxmemory.
//
// The leader chooses the keys by its own memory use and its own LRU or LFU data ([Choose]), and proposes an item that deletes them
// ([Evict]). So every node deletes the same keys. Package eviction has the policies.
package evictions

import (
	"math"

	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/fsm/internal/machine"
	"github.com/redraftdb/redraft/fsm/internal/settings"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// ParamMaxMemory is the parameter that limits the leader's memory.
const ParamMaxMemory = "maxmemory"

const paramTenacity = "maxmemory-eviction-tenacity"

// Component declares the component.
func Component() machine.Component {
	return machine.Component{Name: "evictions", Commands: evictCommands, Parameters: parameters}
}

func parameters() []*parameter.Spec {
	return []*parameter.Spec{
		{Name: ParamMaxMemory, Kind: parameter.Memory, Default: "0", Max: math.MaxInt64,
			Help: "bytes that the leader may use before it evicts keys or rejects writes; 0 for no limit"},
		{Name: paramTenacity, Kind: parameter.Int, Default: "10", Max: 100,
			Help: "how long a write may look for keys to evict: 0 is the shortest time, 10 is half a millisecond, and 100 means no limit"},
	}
}

// MaxMemory returns how many bytes the leader may use; 0 for no limit.
func MaxMemory(values *settings.Values) int64 { return values.Int(ParamMaxMemory) }

// Tenacity returns the value of maxmemory-eviction-tenacity.
func Tenacity(values *settings.Values) int { return int(values.Int(paramTenacity)) }

// Policy returns the value of maxmemory-policy, or eviction.NoEviction in import mode.
func Policy(values *settings.Values) eviction.Policy {
	if values.Data.ImportMode {
		return eviction.NoEviction
	}
	return values.Data.Eviction.Policy
}

// Choose returns keys whose deletion frees at least bytesNeeded bytes, or as many as one call may return. It returns no keys if the policy
// protects them all, if a migration is running, or if import mode is on. elapsed is as for machine.Machine.Read; random choices depend on seed.
func Choose(m *machine.Machine, chooser *eviction.Chooser, elapsed int64, seed uint64, bytesNeeded int64) []eviction.Victim {
	m.RLock()
	defer m.RUnlock()
	st := m.State()
	if st.Following() || st.Settings.Data.ImportMode {
		return nil
	}
	chooser.IsHeld = st.IsProtected
	defer func() { chooser.IsHeld = nil }() // it must not keep a replaced state in memory
	return chooser.Choose(st.Databases, st.Settings.Data.Eviction, st.Clock+m.Elapsed(elapsed), seed, bytesNeeded)
}

// MayEvictLater reports whether transactions are pending, and bytesNeeded bytes may be freed once they have ended. Call it if Choose has
// found no keys.
func MayEvictLater(m *machine.Machine, bytesNeeded int64) bool {
	m.RLock()
	defer m.RUnlock()
	st := m.State()
	switch policy := Policy(&st.Settings); {
	case st.Holds == nil || st.Following() || policy == eviction.NoEviction:
		return false
	case policy.Volatile():
		return bytesNeeded <= st.ExpiringBytes()
	}
	return bytesNeeded <= st.DataBytes()
}
