package suggestions

import (
	"encoding/binary"
	"math"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/fsm/wire"
)

// A cutter divides a dictionary into pieces for a slot move. A piece lists whole suggestions in the order of the tree: for each, the text,
// the 32 bits of the score as a number, and the payload.
type cutter struct {
	cursor cursor
	left   int // the suggestions that are in no piece yet
}

// Cut implements module.Value.
func (d *dictionary) Cut() module.Cutter { return &cutter{d.cursor(), d.count} }

// Next implements module.Cutter.
func (c *cutter) Next(dst []byte, maxCost int64) (_ []byte, work int64, more bool) {
	start := len(dst)
	for c.left > 0 && (len(dst) == start || int64(len(dst)-start)+work < maxCost) {
		s, _ := c.cursor.next()
		c.left--
		dst = wire.AppendBytes(dst, s.text)
		dst = binary.AppendUvarint(dst, uint64(math.Float32bits(s.score)))
		dst = wire.AppendBytes(dst, s.payload)
		work += s.workToStore() + c.cursor.steps()/stepsPerUnit
	}
	return dst, work, c.left > 0
}

func addPiece(v module.Value, piece []byte, m *value.Memory, work module.Meter) (_ module.Value, ok bool) {
	if v == nil {
		v = newDictionary(m)
	}
	d := v.(*dictionary)
	for r := wire.NewReader(piece); r.Len() > 0; {
		text := r.Bytes()
		bits := r.Uvarint()
		payload := r.Bytes()
		score := math.Float32frombits(uint32(bits))
		_, valid := parseText(text)
		if r.Failed() || !valid || bits > math.MaxUint32 || isNaN(score) {
			return nil, false
		}
		d.load(m, text, score, payload, work)
	}
	return d, true
}
