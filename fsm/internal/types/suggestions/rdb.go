package suggestions

import (
	"errors"
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/value"
	"github.com/redraftdb/redraft/snapshot"
)

// versionPayloads is the version of the encoding that added payloads.
const versionPayloads = 1

var errUnterminated = errors.New("a string of the suggestion dictionary lacks its final byte")

func codec() module.Codec {
	return module.Codec{Name: "trietype0", Version: versionPayloads, Load: load, AddPiece: addPiece}
}

// Codec implements module.Value.
func (d *dictionary) Codec() module.Codec { return codec() }

// Save implements module.Value. It writes the number of suggestions, and then the text, the score and the payload of each. A zero byte
// is appended to both strings. Redis may write any byte in its place, so load ignores its value.
func (d *dictionary) Save(w *snapshot.ModuleWriter) {
	w.Unsigned(uint64(d.count))
	c := d.cursor()
	for s, ok := c.next(); ok; s, ok = c.next() {
		w.String(append([]byte(s.text), 0))
		w.Double(float64(s.score))
		w.StringPieces(len(s.payload)+1, slices.Values([][]byte{s.payload, {0}}))
	}
}

func load(r *snapshot.ModuleReader, m *value.Memory) (module.Value, error) {
	d := newDictionary(m)
	var text []byte // a copy, because reading the payload may overwrite what the reader has returned
	for n := r.Unsigned(); n > 0 && r.Err() == nil; n-- {
		text = append(text[:0], r.String()...)
		score := r.Double()
		payload := []byte{0}
		if r.ID().Version >= versionPayloads {
			payload = r.String()
		}
		if len(text) == 0 || len(payload) == 0 {
			return nil, errUnterminated
		}
		d.load(m, text[:len(text)-1], toScore(score), payload[:len(payload)-1], r)
	}
	return d, nil
}
