package timeseries

import (
	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/timeseries/chunk"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// A cutter divides a series into pieces for a slot move. Each piece is a DUMP payload with a part of the series' encoding: the first has
// everything before the chunks, and each of the others has a count and that many chunks.
type cutter struct {
	series *series
	begun  bool
	next   int64 // the time at which the next chunk begins
}

// Cut implements module.Value.
func (s *series) Cut() module.Cutter { return &cutter{series: s} }

// Next implements module.Cutter.
func (c *cutter) Next(dst []byte, room int64) (_ []byte, work int64, more bool) {
	s := c.series
	if !c.begun {
		c.begun = true
		return appendPiece(dst, s.saveHead), workLabel * int64(len(s.labels)+len(s.rules)), s.samples.Len() > 0
	}
	var chunks []*chunk.Chunk
	for next := range s.samples.Chunks(c.next) {
		more = len(chunks) > 0 && work >= room
		if more {
			c.next = next.First().Time
			break
		}
		chunks = append(chunks, next)
		work += 3*call.WorkStore + int64(next.Len())
		room -= int64(next.Size())
	}
	dst = appendPiece(dst, func(w *snapshot.ModuleWriter) {
		w.Signed(int64(len(chunks)))
		for _, next := range chunks {
			next.Save(w)
		}
	})
	return dst, work, more
}

func appendPiece(dst []byte, write func(*snapshot.ModuleWriter)) []byte {
	return snapshot.AppendPayload(dst, snapshot.Version, func(w *snapshot.Writer) { w.ModuleKey(nil, codec().ID(), write) })
}

func addPiece(v module.Value, piece []byte, _ *value.Memory, work module.Meter) (_ module.Value, ok bool) {
	payload, typ, ok := snapshot.OpenPayload(piece)
	if !ok || typ != snapshot.TypeModule2 {
		return nil, false
	}
	payload.AllowStrings(uint64(len(piece)))
	payload.AcceptModules(func(id snapshot.ModuleID) bool { return id == codec().ID() })
	payload.CountModuleWork(work.Spend)
	if payload.CheckType(typ, nil) != nil {
		return nil, false
	}
	s, _ := v.(*series)
	err := payload.ReadModule(func(r *snapshot.ModuleReader) (err error) {
		if s != nil {
			return s.samples.Load(r, r.Unsigned())
		}
		s, err = loadHead(r)
		return err
	})
	if err != nil {
		return nil, false
	}
	return s, true
}
