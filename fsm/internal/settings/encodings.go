package settings

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/idempotence"
	"github.com/redraftdb/redraft/fsm/parameter"
)

// ListPacked is the parameter that DEBUG QUICKLIST-PACKED-THRESHOLD sets.
const ListPacked = "quicklist-packed-threshold"

const (
	paramListFill      = "list-max-listpack-size"
	paramIntset        = "set-max-intset-entries"
	paramSetEntries    = "set-max-listpack-entries"
	paramSetValue      = "set-max-listpack-value"
	paramHashEntries   = "hash-max-listpack-entries"
	paramHashValue     = "hash-max-listpack-value"
	paramHLLSparse     = "hll-sparse-max-bytes"
	paramZSetEntries   = "zset-max-listpack-entries"
	paramZSetValue     = "zset-max-listpack-value"
	paramStreamBytes   = "stream-node-max-bytes"
	paramStreamEntries = "stream-node-max-entries"
	paramIdmpSeconds   = "stream-idmp-duration"
	paramIdmpRecords   = "stream-idmp-maxsize"
)

// encodingParameters returns the replicated parameters that decide how values are stored.
func encodingParameters() []*parameter.Spec {
	const maxInt64, maxInt32 = 1<<63 - 1, 1<<31 - 1
	return []*parameter.Spec{
		{Name: paramHashEntries, Aliases: []string{"hash-max-ziplist-entries"}, Kind: parameter.Int, Default: "512", Max: maxInt64,
			Help: "maximum number of fields of a hash that is stored as a listpack"},
		{Name: paramHashValue, Aliases: []string{"hash-max-ziplist-value"}, Kind: parameter.Memory, Default: "64", Max: maxInt64,
			Help: "maximum length of a field or value in a hash that is stored as a listpack"},
		{Name: paramListFill, Aliases: []string{"list-max-ziplist-size"}, Kind: parameter.Int, Default: "-2", Min: -1 << 31, Max: maxInt32,
			Help: "size of each listpack of a list: a number of elements, or -1 to -5 for 4, 8, 16, 32 or 64 KB"},
		{Name: "list-compress-depth", Kind: parameter.Int, Default: "0", Max: maxInt32,
			Help: "has no effect, because lists are never compressed"},
		{Name: ListPacked, Kind: parameter.Memory, Default: "1073741824", Min: 1, Max: 1<<32 - 1<<20, Flags: parameter.Internal,
			Help: "length from which an element of a list gets a node of its own"},
		{Name: paramIntset, Kind: parameter.Int, Default: "512", Max: maxInt64,
			Help: "maximum number of members of a set of integers that is stored as an intset"},
		{Name: paramSetEntries, Kind: parameter.Int, Default: "0", Max: maxInt64, Level: call.LevelRedis8, Flags: parameter.Explicit,
			Help: "maximum number of members of a set that is stored as a listpack; needs redis-version 8.6, where the default is 128"},
		{Name: paramSetValue, Kind: parameter.Int, Default: "0", Max: maxInt64, Level: call.LevelRedis8, Flags: parameter.Explicit,
			Help: "maximum length of a member in a set that is stored as a listpack; needs redis-version 8.6, where the default is 64"},
		{Name: paramZSetEntries, Aliases: []string{"zset-max-ziplist-entries"}, Kind: parameter.Int, Default: "128", Max: maxInt64,
			Help: "maximum number of members of a sorted set that is stored as a listpack"},
		{Name: paramZSetValue, Aliases: []string{"zset-max-ziplist-value"}, Kind: parameter.Memory, Default: "64", Max: maxInt64,
			Help: "maximum length of a member in a sorted set that is stored as a listpack"},
		{Name: paramHLLSparse, Kind: parameter.Memory, Default: "3000", Max: maxInt64,
			Help: "maximum size of a HyperLogLog in the sparse encoding"},
		{Name: paramStreamBytes, Kind: parameter.Memory, Default: "4096", Max: maxInt64,
			Help: "maximum size of each listpack of a stream; 0 for no limit"},
		{Name: paramStreamEntries, Kind: parameter.Int, Default: "100", Max: maxInt64,
			Help: "maximum number of entries in each listpack of a stream; 0 for no limit"},
		{Name: paramIdmpSeconds, Kind: parameter.Int, Default: "100", Min: 1, Max: idempotence.MaxSeconds, Level: call.LevelRedis8,
			Help: "seconds for which a new stream remembers a message from an idempotent producer (XADD IDMP)"},
		{Name: paramIdmpRecords, Kind: parameter.Int, Default: "100", Min: 1, Max: idempotence.MaxRecords, Level: call.LevelRedis8,
			Help: "number of messages per idempotent producer that a new stream remembers"},
	}
}

// deriveEncodings sets the fields for encodingParameters.
func (v *Values) deriveEncodings() {
	limits := &v.Data.Limits
	limits.Intset = int(v.Int(paramIntset))
	limits.Set.Entries = int(v.Int(paramSetEntries))
	limits.Set.Value = int(v.Int(paramSetValue))
	limits.List.Fill = int(v.Int(paramListFill))
	limits.List.Packed = int(v.Int(ListPacked))
	limits.Hash.Entries = int(v.Int(paramHashEntries))
	limits.Hash.Value = int(v.Int(paramHashValue))
	limits.ZSet.Entries = int(v.Int(paramZSetEntries))
	limits.ZSet.Value = int(v.Int(paramZSetValue))
	limits.Producers.Seconds = int(v.Int(paramIdmpSeconds))
	limits.Producers.Records = int(v.Int(paramIdmpRecords))
	v.Data.HLLSparse = int(v.Int(paramHLLSparse))
	v.Data.StreamNode.Bytes = int(v.Int(paramStreamBytes))
	v.Data.StreamNode.Entries = v.Int(paramStreamEntries)
}
