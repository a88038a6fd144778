package fsm

import (
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/acl"
	"github.com/redraftdb/redraft/fsm/blocked"
	"github.com/redraftdb/redraft/fsm/clustermap"
	"github.com/redraftdb/redraft/fsm/internal/types/search/catalog"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/replication"
	"github.com/redraftdb/redraft/snapshot"
	"github.com/redraftdb/redraft/snapshot/bigcopy"
)

// newestSnapshotFormat is the newest version of the redraft-* fields that this program reads. Each feature level has a version of its
// own. So an earlier program refuses the snapshot, and does not ignore fields that it does not know.
const newestSnapshotFormat = 1 + NewestLevel

// snapshotFormat returns the version of the redraft-* fields in a snapshot of this state.
func (st *state) snapshotFormat() uint64 {
	if len(st.skipped) > 0 {
		return max(1+st.Level, formatSkipped)
	}
	return 1 + st.Level
}

// longestString is the limit for the strings of a file: there is none. With a larger proto-max-bulk-len a value can have any length, and a
// node must be able to read what it has written. A false length costs no memory, because the reader allocates as the bytes arrive.
const longestString = math.MaxInt

// redisVersion is the version of Redis with whose replies and RDB files the machine is compatible.
const redisVersion = "7.0.15"

// The names of the auxiliary fields. docs/internals/formats/snapshot.md describes them.
const (
	auxFormat    = "redraft-format"
	auxLevel     = "redraft-level"
	auxSkipped   = "redraft-skipped"
	auxIndex     = "redraft-index"
	auxTerm      = "redraft-term"
	auxClock     = "redraft-clock"
	auxSeed      = "redraft-seed"
	auxExpired   = "redraft-expired"
	auxEvicted   = "redraft-evicted"
	auxDigest    = "redraft-digest"
	auxParameter = "redraft-parameter-"
	auxUser      = "redraft-user-"
	auxNode      = "redraft-node-"
	auxWaiting   = "redraft-waiting"
	auxRecent    = "redraft-recent"
	auxScript    = "redraft-script"
	auxLibrary   = "redraft-library"
	auxUpload    = "redraft-upload"
	auxPart      = "redraft-part"
	auxMap       = "redraft-map"

	auxReplication = "redraft-replication"
)

// Restore replaces the state by that of a snapshot. If it returns an error nothing has changed. It needs memory for both states,
// unless Unload was called.
func (m *Machine) Restore(r io.Reader) error {
	st, err := readState(r)
	if err == nil {
		err = m.checkBlocked(st)
	}
	if err == nil && m.group != 0 && st.ownership.Group != m.group {
		err = fmt.Errorf("the snapshot is that of group %d, and this is group %d", st.ownership.Group, m.group)
	}
	if err != nil {
		return err
	}
	m.replaceState(st)
	return nil
}

// readState reads a snapshot. It keeps keys that have expired, because only entries of the log delete them.
func readState(in io.Reader) (*state, error) {
	rd := snapshot.NewReader(in, snapshot.Limits{String: longestString})
	st := newState()
	rd.AcceptModules(ModuleCodecs(NewestLevel).Accepts)
	db := 0
	var last []byte // the key that was read last
	var engine *lua.Engine
	for {
		e, err := rd.Next()
		if err != nil {
			return nil, fmt.Errorf("reading a snapshot: %w", err)
		}
		if db >= len(st.Databases) {
			return nil, fmt.Errorf("reading a snapshot: it has a database %d, and there are %d", db, len(st.Databases))
		}
		switch e.Op {
		case snapshot.OpEOF:
			if err := readRest(in); err != nil {
				return nil, err
			}
			return st, st.loadIndexes()
		case snapshot.OpAux:
			if keyspace.IsKeyAux(string(e.Key)) {
				err = st.Databases[db].ReadKeyAux(last, string(e.Key), e.Value)
			} else {
				err = st.readAux(string(e.Key), string(e.Value))
			}
			if err != nil {
				return nil, fmt.Errorf("reading a snapshot: field %s: %w", e.Key, err)
			}
		case snapshot.OpFunction2:
			if engine == nil {
				engine = lua.NewEngine()
			}
			st.functions, err = st.functions.Reload(engine, e.Value, st.librarySteps)
			if err != nil {
				return nil, fmt.Errorf("reading a snapshot: a library of functions that ends at byte %d: %w", rd.Offset(), err)
			}
		case snapshot.OpSelectDB:
			db = e.DB
		case snapshot.OpKey:
			last = bigcopy.Append(last[:0], e.Key)
			if err := st.Databases[db].ReadKey(rd, e, st.readOptions()); err != nil {
				return nil, fmt.Errorf("reading a snapshot: %w", err)
			}
		case snapshot.OpCommand:
			return nil, fmt.Errorf("reading a snapshot: it has a command before byte %d", rd.Offset())
		}
	}
}

// readRest reads to the end of in. A stored snapshot reports only there that it is damaged, for example by another RDB file that
// was written over its beginning.
func readRest(in io.Reader) error {
	if _, err := io.Copy(io.Discard, in); err != nil {
		return fmt.Errorf("reading a snapshot: %w", err)
	}
	return nil
}

// readAux reads an auxiliary field. It ignores unknown fields, because other servers have fields of their own.
func (st *state) readAux(name, text string) (err error) {
	number := func() (n uint64) {
		n, err = strconv.ParseUint(text, 10, 64)
		return n
	}
	switch name {
	case auxFormat:
		st.format = number()
		if st.format > newestSnapshotFormat {
			return fmt.Errorf("format %d is of a newer version than this one, which knows %d", st.format, newestSnapshotFormat)
		}
	case auxLevel:
		st.Level = number()
	case auxSkipped:
		st.skipped = append(st.skipped, text)
	case auxIndex:
		st.index = number()
	case auxTerm:
		st.term = number()
	case auxClock:
		st.Clock = int64(number())
		st.updateAccessTime()
	case auxExpired:
		st.expired = number()
	case auxEvicted:
		st.evicted = number()
	case auxSeed:
		if st.Seed != 0 {
			return errors.New("it comes twice")
		}
		st.Seed = number()
		st.clear()
	case auxDigest:
		var index string
		index, st.digest.hex, _ = strings.Cut(text, " ")
		text = index
		st.digest.index = number()
	case auxReplication:
		st.Replication, err = replication.Decode(text)
	case auxFeed:
		return st.feed.Decode([]byte(text))
	case auxMap:
		st.clusterMap, err = clustermap.Decode([]byte(text))
	case auxOwnership:
		return st.readOwnership(text)
	case auxWaiting:
		return st.readWaiting(text)
	case auxIndexes:
		st.indexes, err = catalog.Decode([]byte(text))
	case auxIndexContent:
		st.indexContents = append(st.indexContents, []byte(text))
	case auxShared:
		return st.readShared(text)
	case auxSource:
		return st.readSource(text)
	case auxRecent:
		return st.recent.Read([]byte(text))
	case auxTokens:
		return st.tokens.Load([]byte(text), nil)
	case auxUpload:
		return st.uploads.DecodeHead(text)
	case auxPart:
		return st.uploads.DecodePart(text)
	case auxScript:
		return st.scripts.Decode(text)
	case auxLibrary:
		name, steps, _ := strings.Cut(text, " ")
		text = steps
		st.librarySteps[name] = int64(number())
	default:
		return st.readNamed(name, text)
	}
	return err
}

// readWaiting reads a blocking command.
func (st *state) readWaiting(text string) error {
	c, err := blocked.Read([]byte(text), len(st.Databases))
	if err != nil {
		return err
	}
	if st.Blocked.Of(c.Origin) != nil {
		return errors.New("it comes twice")
	}
	st.Blocked.Add(c)
	return nil
}

// readNamed reads a field whose name contains the name of a parameter, a user or a node.
func (st *state) readNamed(name, text string) error {
	if p, ok := strings.CutPrefix(name, auxParameter); ok {
		if err := st.parameters.set(p, text); err != nil {
			return err
		}
		st.resize()
		st.updateAccessTime()
		if p == ParamRequirePass { // snapshots of early versions contain no users, and so no other password
			st.users = st.users.With(st.users.Named(acl.Default).WithPassword(text))
		}
	}
	if user, ok := strings.CutPrefix(name, auxUser); ok {
		return readUser(st.users, user, []byte(text))
	}
	if id, ok := strings.CutPrefix(name, auxNode); ok {
		st.nodes = append(st.nodes, NodeAddr{id, text})
	}
	return nil
}

// readOptions returns the options for reading the values of the snapshot.
func (st *state) readOptions() keyspace.ReadOptions {
	return keyspace.ReadOptions{Limits: st.parameters.data.Limits, Foreign: st.format == 0, StreamExtras: st.Level >= LevelRedis8,
		Modules: ModuleCodecs(NewestLevel)}
}
