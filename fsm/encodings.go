package fsm

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/idempotence"
	"github.com/redraftdb/redraft/fsm/parameter"
)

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
	const most, most32 = 1<<63 - 1, 1<<31 - 1
	return []*parameter.Spec{
		{Name: paramHashEntries, Aliases: []string{"hash-max-ziplist-entries"}, Kind: parameter.Int, Default: "512", Max: most,
			Help: "fields up to which a hash is a listpack"},
		{Name: paramHashValue, Aliases: []string{"hash-max-ziplist-value"}, Kind: parameter.Memory, Default: "64", Max: most,
			Help: "bytes of a field or value up to which a hash is a listpack"},
		{Name: paramListFill, Aliases: []string{"list-max-ziplist-size"}, Kind: parameter.Int, Default: "-2", Min: -1 << 31, Max: most32,
			Help: "size of a list's listpacks: entries, or with -1 to -5 a limit of 4, 8, 16, 32 or 64 KB"},
		{Name: "list-compress-depth", Kind: parameter.Int, Default: "0", Max: most32,
			Help: "is only stored: lists are never compressed"},
		{Name: ParamListPacked, Kind: parameter.Memory, Default: "1073741824", Min: 1, Max: 1<<32 - 1<<20, Flags: parameter.Internal,
			Help: "bytes from which on an element of a list is a node of its own"},
		{Name: paramIntset, Kind: parameter.Int, Default: "512", Max: most,
			Help: "members up to which a set of integers is an intset"},
		{Name: paramSetEntries, Kind: parameter.Int, Default: "0", Max: most, Level: call.LevelRedis8, Flags: parameter.Explicit,
			Help: "members up to which a set is a listpack; needs redis-version 8.6, with which the default is 128"},
		{Name: paramSetValue, Kind: parameter.Int, Default: "0", Max: most, Level: call.LevelRedis8, Flags: parameter.Explicit,
			Help: "bytes of a member up to which a set is a listpack; needs redis-version 8.6, with which the default is 64"},
		{Name: paramZSetEntries, Aliases: []string{"zset-max-ziplist-entries"}, Kind: parameter.Int, Default: "128", Max: most,
			Help: "members up to which a sorted set is a listpack"},
		{Name: paramZSetValue, Aliases: []string{"zset-max-ziplist-value"}, Kind: parameter.Memory, Default: "64", Max: most,
			Help: "bytes of a member up to which a sorted set is a listpack"},
		{Name: paramHLLSparse, Kind: parameter.Memory, Default: "3000", Max: most,
			Help: "bytes up to which a HyperLogLog is sparse"},
		{Name: paramStreamBytes, Kind: parameter.Memory, Default: "4096", Max: most,
			Help: "bytes of a stream's listpack; 0 for no limit"},
		{Name: paramStreamEntries, Kind: parameter.Int, Default: "100", Max: most,
			Help: "entries of a stream's listpack; 0 for no limit"},
		{Name: paramIdmpSeconds, Kind: parameter.Int, Default: "100", Min: 1, Max: idempotence.MaxSeconds, Level: call.LevelRedis8,
			Help: "seconds for which a new stream recognises a message of an idempotent producer (XADD IDMP)"},
		{Name: paramIdmpRecords, Kind: parameter.Int, Default: "100", Min: 1, Max: idempotence.MaxRecords, Level: call.LevelRedis8,
			Help: "messages of each idempotent producer that a new stream recognises"},
	}
}

// deriveEncoding sets the field for one of encodingParameters to n. It ignores other names.
func deriveEncoding(data *call.Parameters, name string, n int64) {
	switch name {
	case paramIntset:
		data.Limits.Intset = int(n)
	case paramSetEntries:
		data.Limits.Set.Entries = int(n)
	case paramSetValue:
		data.Limits.Set.Value = int(n)
	case paramListFill:
		data.Limits.List.Fill = int(n)
	case ParamListPacked:
		data.Limits.List.Packed = int(n)
	case paramHashEntries:
		data.Limits.Hash.Entries = int(n)
	case paramHashValue:
		data.Limits.Hash.Value = int(n)
	case paramHLLSparse:
		data.HLLSparse = int(n)
	case paramZSetEntries:
		data.Limits.ZSet.Entries = int(n)
	case paramZSetValue:
		data.Limits.ZSet.Value = int(n)
	case paramStreamBytes:
		data.StreamNode.Bytes = int(n)
	case paramStreamEntries:
		data.StreamNode.Entries = n
	case paramIdmpSeconds:
		data.Limits.Producers.Seconds = int(n)
	case paramIdmpRecords:
		data.Limits.Producers.Records = int(n)
	}
}
