package call

import (
	"github.com/redraftdb/redraft/fsm/eviction"
	"github.com/redraftdb/redraft/fsm/internal/dialect"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value/stream"
	"github.com/redraftdb/redraft/snapshot"
)

// Parameters are the values of the replicated parameters that the commands on data use. Package settings declares and sets them.
type Parameters struct {
	Version        dialect.Version // redis-version; see Context.Dialect
	Limits         keyspace.Limits // of the compact encodings
	StreamNode     stream.Limits   // of a node of a stream
	HLLSparse      int             // maximum size of a sparse HyperLogLog, in bytes
	ProtoMaxBulk   int64           // maximum length of a string, in bytes
	ActiveExpire   bool            // entries delete the keys that have expired
	AccessExpired  bool            // commands find expired keys and fields that are not deleted yet
	ImportMode     bool            // import-mode: expired keys stay for the clients with Access.Imports, and nothing is evicted
	NestedExpire   bool            // SCAN and RANDOMKEY may delete expired keys in transactions and scripts, too
	Eviction       eviction.Config
	RDBVersion     int
	RDBVersionSet  bool // see DumpVersion
	ReplicaVersion int  // the Redis version of the replicas, such as Redis70
}

// SetVersion sets Version, which must be a supported version, and the limits that follow from it.
func (p *Parameters) SetVersion(v dialect.Version) {
	listpacks := v.Dialect().Collections.Listpacks
	p.Version = v
	p.Limits.List.Listpack = listpacks
	p.Limits.Set.Listpack = listpacks
}

// Dialect returns the replies that depend on redis-version.
func (ctx *Context) Dialect() *dialect.Dialect { return ctx.Parameters.Version.Dialect() }

// RawByKey reports whether the value at ref is stored as embstr, but is reported as raw because the value and its key together are too
// long.
func (p *Parameters) RawByKey(db *keyspace.Database, ref keyspace.Ref) bool {
	embstr := ref.Type() == keyspace.TypeString && !ref.IsInt() && !ref.IsRaw()
	return embstr && len(db.Key(ref))+db.TextAt(ref, nil).Len() > p.Version.Dialect().Keys.EmbstrWithKey
}

// EncodingName returns what OBJECT ENCODING answers for the value at ref.
func (p *Parameters) EncodingName(db *keyspace.Database, ref keyspace.Ref) string {
	if p.RawByKey(db, ref) {
		return "raw"
	}
	return ref.Encoding().Name(p.Limits)
}

// AccessedAt returns the access word of a key that is used at the time ms, in milliseconds since the epoch. An access word contains the
// access time or, with an LFU policy, the access counter.
func (p *Parameters) AccessedAt(ms int64) keyspace.Access {
	return keyspace.AccessedAt(ms, p.Eviction.Policy.LFU())
}

// StreamRDBVersion returns the version of the payloads in the replication stream: rdb-version, or a lower version if the Redis named by
// repl-redis-version cannot read it.
func (p *Parameters) StreamRDBVersion() int {
	const rdbRedis62, rdbRedis70 = 9, 10
	switch {
	case p.ReplicaVersion < Redis70:
		return rdbRedis62
	case p.ReplicaVersion < Redis74:
		return min(p.RDBVersion, rdbRedis70)
	case p.ReplicaVersion < Redis86 && p.RDBVersion == snapshot.VersionProducers:
		return snapshot.VersionFieldDeadlines
	}
	return p.RDBVersion
}

// Versions of Redis that the replication stream can target, as major version × 100 + minor version; see repl-redis-version.
const (
	Redis70 = 700
	Redis74 = 704
	Redis86 = 806
)

// DumpVersion returns the RDB version that DUMP uses at the given feature level, for a value with the given number of field deadlines.
func (p *Parameters) DumpVersion(level uint64, deadlines int) int {
	if deadlines > 0 && level >= LevelSafeguards && !p.RDBVersionSet {
		return snapshot.VersionFieldDeadlines
	}
	return p.RDBVersion
}

// DumpVersionOfStream returns the RDB version that DUMP uses for a stream. Unless rdb-version has been set, it is the lowest
// version that keeps everything that commands can see.
func (p *Parameters) DumpVersionOfStream(s *stream.Stream) int {
	switch {
	case p.RDBVersionSet:
	case !s.Producers.IsZero():
		return snapshot.VersionProducers
	case p.Version.Dialect().Streams.ActiveTimes && s.HasActiveTimes():
		return snapshot.VersionActiveTimes
	}
	return p.RDBVersion
}
