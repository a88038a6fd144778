package shape

import (
	"math"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/lettercase"
	"github.com/redraftdb/redraft/fsm/internal/module"
)

// coordinates are a position as the text gives it.
type coordinates struct{ x, y float64 }

func (c coordinates) finite() bool {
	return math.Abs(c.x) <= math.MaxFloat64 && math.Abs(c.y) <= math.MaxFloat64
}

// A text is the content of a WKT string. A point is one ring with one position, and an EMPTY shape has no rings.
type text struct {
	isPolygon bool
	rings     [][]coordinates
}

// A reader reads WKT as leniently as RediSearch does: commas are optional, and a missing coordinate is 0.
type reader struct {
	wkt    string
	token  string // the current token; empty at the end
	rest   string // what follows token
	points int    // read so far
	meter  module.Meter
}

const (
	spaces      = " \t\r\n"
	punctuation = ",()"
)

func readText(wkt string, m module.Meter) (text, error) {
	keyword, readBody := "POINT", (*reader).readPoint
	isPolygon := strings.HasPrefix(wkt, "POL")
	switch {
	case isPolygon:
		keyword, readBody = "POLYGON", (*reader).readRings
	case !strings.HasPrefix(wkt, "POI"):
		return text{}, errUnknownType
	}

	r := &reader{wkt: wkt, rest: wkt, meter: m}
	r.advance()
	empty, err := r.readHeader(keyword)
	if err != nil {
		return text{}, err
	}
	t := text{isPolygon: isPolygon}
	if !empty {
		t.rings, err = readBody(r)
		if err != nil {
			return text{}, err
		}
	}
	if r.token != "" {
		return text{}, syntaxError(problemTrailing, r.token, wkt)
	}
	return t, nil
}

func (r *reader) advance() {
	r.meter.Spend(workToken)
	rest := strings.TrimLeft(r.rest, spaces)
	end := strings.IndexAny(rest, spaces+punctuation)
	switch {
	case end < 0:
		end = len(rest)
	case end == 0:
		end = 1
	}
	r.token, r.rest = rest[:end], rest[end:]
}

func (r *reader) isWord(word string) bool {
	return len(r.token) == len(word) && lettercase.EqualFold(r.token, word)
}

func (r *reader) atListEnd() bool { return r.token == "" || r.token == ")" }

func (r *reader) skipComma() {
	if r.token == "," {
		r.advance()
	}
}

func (r *reader) expect(token, problem string) error {
	if r.token != token {
		return syntaxError(problem, r.token, r.wkt)
	}
	r.advance()
	return nil
}

// readHeader reads the keyword and its modifiers, and reports whether EMPTY is among them.
func (r *reader) readHeader(keyword string) (empty bool, err error) {
	if !r.isWord(keyword) {
		return false, keywordError(keyword, r.wkt)
	}
	for {
		r.advance()
		switch {
		case r.isWord("Z"), r.isWord("ZM"), r.isWord("MZ"):
			return false, headerError(problemZ, r.wkt)
		case r.isWord("EMPTY"):
			empty = true
		case !r.isWord("M"):
			return empty, nil
		}
	}
}

func (r *reader) readPoint() ([][]coordinates, error) {
	if err := r.expect("(", problemOpen); err != nil {
		return nil, err
	}
	c, err := r.readCoordinates()
	if err != nil {
		return nil, err
	}
	return [][]coordinates{{c}}, r.expect(")", problemClose)
}

func (r *reader) readRings() ([][]coordinates, error) {
	if err := r.expect("(", problemOpen); err != nil {
		return nil, err
	}
	var rings [][]coordinates
	for !r.atListEnd() {
		if len(rings) == MaxPoints { // rings may be empty
			return nil, errTooManyPoints
		}
		ring, err := r.readRing()
		if err != nil {
			return nil, err
		}
		rings = append(rings, ring)
		r.skipComma()
	}
	return rings, r.expect(")", problemClose)
}

func (r *reader) readRing() ([]coordinates, error) {
	if err := r.expect("(", problemOpen); err != nil {
		return nil, err
	}
	var ring []coordinates
	for !r.atListEnd() {
		c, err := r.readCoordinates()
		if err != nil {
			return nil, err
		}
		ring = append(ring, c)
		r.skipComma()
	}
	return ring, r.expect(")", problemClose)
}

func (r *reader) readCoordinates() (coordinates, error) {
	if r.points == MaxPoints {
		return coordinates{}, errTooManyPoints
	}
	r.points++
	x, err := r.readNumber()
	if err != nil {
		return coordinates{}, err
	}
	y, err := r.readNumber()
	return coordinates{x, y}, err
}

// maxShortNumber is the length up to which a number without an exponent is always quick to convert.
const maxShortNumber = 24

func (r *reader) readNumber() (float64, error) {
	if r.atListEnd() || r.token == "," {
		return 0, nil
	}
	if len(r.token) > maxShortNumber || strings.ContainsAny(r.token, "eE") {
		r.meter.Spend(workLongNumber)
	}
	f, err := strconv.ParseFloat(r.token, 64)
	if err != nil || strings.ContainsAny(r.token, "xX_") {
		return 0, syntaxError(problemNumber, r.token, r.wkt)
	}
	r.advance()
	return f, nil
}
