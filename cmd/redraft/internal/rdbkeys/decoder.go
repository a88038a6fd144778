package rdbkeys

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"strconv"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/command"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/lua"
	"github.com/redraftdb/redraft/fsm/ownership"
	"github.com/redraftdb/redraft/fsm/slots"
	"github.com/redraftdb/redraft/snapshot"
)

// The names of auxiliary fields, and the highest supported value of auxFormat. See docs/internals/formats/snapshot.md.
const (
	auxFormat    = "redraft-format"
	auxOwnership = "redraft-ownership"
	newestFormat = fsm.NewestLevel + 1
)

// scratchBytes is the size above which the scratch database is replaced, so that the memory of a large value is released. The scratch
// database holds the one key that is being decoded.
const scratchBytes = 16 << 20

// A decoder reads an RDB file in a single pass, and passes its contents to a Visitor.
type decoder struct {
	in      *snapshot.Reader
	visitor Visitor
	indexes *fsm.IndexCollector
	limits  keyspace.Limits
	refused error // the first error that Visitor.Unsupported returned

	owned slots.Set // the slots to read from database 0; a group's snapshot may have stale or incomplete keys in other slots
	db    int       // the database that the file has selected

	// A key waits in the scratch database until the auxiliary fields after it have been read.
	key     Key
	waiting bool
}

func newDecoder(r io.Reader, v Visitor) *decoder {
	d := &decoder{in: snapshot.NewReader(r, snapshot.Limits{String: math.MaxInt}), visitor: v, owned: slots.All(),
		limits: fsm.New().ForeignReadOptions().Limits, key: Key{scratch: keyspace.New(rand.Uint64())}}
	d.limits.Set.Listpack = true // keeps the order of small sets
	d.in.AcceptModules(fsm.ModuleCodecs(fsm.NewestLevel).Accepts)
	d.in.SkipModuleData(v.ModuleData)
	d.in.SkipUnsupported(func(e *snapshot.UnsupportedError) {
		d.unsupported(Unsupported{IsKey: e.IsKey, DB: d.db, Name: string(e.Key), Reason: e})
	})
	d.indexes = fsm.CollectIndexes(d.in)
	return d
}

func (d *decoder) unsupported(u Unsupported) {
	if d.visitor.Unsupported != nil && d.refused == nil {
		d.refused = d.visitor.Unsupported(u)
	}
}

func (d *decoder) readAll(ctx context.Context) error {
	for ctx.Err() == nil {
		e, err := d.in.Next()
		if d.refused != nil {
			return d.refused
		}
		if err == nil {
			err = d.readEntry(e)
		}
		if err != nil || e.Op == snapshot.OpEOF {
			return err
		}
	}
	return context.Cause(ctx)
}

func (d *decoder) readEntry(e snapshot.Entry) error {
	if e.Op == snapshot.OpAux {
		if err := d.readAux(string(e.Key), e.Value); err != nil {
			return fmt.Errorf("field %.64q, which ends at byte %d: %w", e.Key, d.in.Offset(), err)
		}
		return nil
	}
	if err := d.finishKey(); err != nil {
		return err
	}
	switch e.Op {
	case snapshot.OpKey:
		return d.readKey(e)
	case snapshot.OpSelectDB:
		d.db = e.DB
	case snapshot.OpFunction2:
		d.readLibrary(e.Value)
	case snapshot.OpEOF:
		if d.visitor.Indexes != nil {
			d.visitor.Indexes(d.indexes.Take())
		}
		if d.visitor.Dictionaries != nil {
			d.visitor.Dictionaries(d.indexes.TakeDictionaries())
		}
	case snapshot.OpCommand:
		return fmt.Errorf("a command before byte %d changes keys of the file; %s", d.in.Offset(), adviceLoad)
	}
	return nil
}

func (d *decoder) readAux(name string, value []byte) error {
	switch {
	case keyspace.IsKeyAux(name):
		return d.key.scratch.ReadKeyAux(d.key.Name, name, value)
	case name == auxFormat:
		if format, err := strconv.ParseUint(string(value), 10, 64); err != nil || format > newestFormat {
			return fmt.Errorf("format %.20q is of a newer version of redraft than this one, which knows %d", value, newestFormat)
		}
	case name == auxOwnership:
		o, err := ownership.Decode(value)
		if err != nil {
			return err
		}
		d.owned = o.Owned
	}
	return d.indexes.ReadAux(name, value)
}

func (d *decoder) readLibrary(code []byte) {
	if h, err := lua.ParseHeader(code); err != nil {
		d.unsupported(Unsupported{IsLibrary: true,
			Reason: fmt.Errorf("the function library that ends at byte %d: %.200q", d.in.Offset(), err)})
	} else if d.visitor.Library != nil {
		d.visitor.Library(h.Name, h.Source)
	}
}

// readKey reads a key into the scratch database.
func (d *decoder) readKey(e snapshot.Entry) error {
	d.key.DB = d.db
	d.key.Name = append(d.key.Name[:0], e.Key...)
	d.key.Deadline = 0
	if e.ExpireMS != snapshot.NoExpiry {
		d.key.Deadline = max(e.ExpireMS, 1)
		e.ExpireMS = snapshot.NoExpiry
	}
	// Most values keep the encoding that they have in the file, and the target server applies its own limits. Streams and listpack
	// sets are read as foreign values, because only that preserves all of a stream's state and the order of the set.
	foreign := e.Type.Kind() == snapshot.KindStream || e.Type == snapshot.TypeSetListpack
	err := d.key.scratch.ReadKey(d.in, e, keyspace.ReadOptions{Limits: d.limits, Foreign: foreign, StreamExtras: true,
		Modules: fsm.ModuleCodecs(fsm.NewestLevel)})
	d.waiting = err == nil
	if errors.Is(err, keyspace.ErrEmpty) {
		return nil // some releases of Redis have left such keys behind, and Redis leaves them out too
	}
	return err
}

// finishKey gives the waiting key to the visitor, and empties the scratch database.
func (d *decoder) finishKey() (err error) {
	if !d.waiting {
		return nil
	}
	d.waiting = false
	if d.key.DB != 0 || d.owned.Has(int(command.Slot(d.key.Name))) {
		err = d.visitor.Key(d.key)
	}
	if scratch := d.key.scratch; scratch.Memory().Arena.Stats().Mapped > scratchBytes {
		d.key.scratch = keyspace.New(rand.Uint64())
	} else if ref, found := scratch.Find(d.key.Name); found {
		scratch.Delete(ref)
		scratch.FreeAll()
	}
	return err
}
