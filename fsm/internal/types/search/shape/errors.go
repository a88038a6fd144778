package shape

import (
	"errors"
	"fmt"
)

// The errors have the texts of RediSearch, except for errTooManyPoints.
var (
	errUnknownType   = errors.New("unknown geometry type")
	errTooManyPoints = fmt.Errorf("a shape may have at most %d points", MaxPoints)

	errCoordinate   = errors.New("invalid geometry: Geometry has point(s) with invalid coordinate(s)")
	errFewPoints    = errors.New("invalid geometry: Geometry has too few points")
	errDimension    = errors.New("invalid geometry: Geometry has wrong topological dimension")
	errOrientation  = errors.New("invalid geometry: Geometry has wrong orientation")
	errHoleOutside  = errors.New("invalid geometry: Geometry has interior rings defined outside the outer boundary")
	errNestedHoles  = errors.New("invalid geometry: Geometry has nested interior rings")
	errDisconnected = errors.New("invalid geometry: Geometry has disconnected interior")
)

// The problems that syntaxError and headerError report.
const (
	problemOpen     = "Expected '('"
	problemClose    = "Expected ')'"
	problemTrailing = "Too many tokens"
	problemNumber   = "bad lexical cast: source type value could not be interpreted as target"
	problemZ        = "Z only allowed for 3 or more dimensions"
)

// maxQuoted is the number of bytes of the text that an error quotes.
const maxQuoted = 100

func quoted(s string) string { return s[:min(len(s), maxQuoted)] }

// syntaxError reports a problem at a token, which is empty at the end of the text.
func syntaxError(problem, token, wkt string) error {
	if token == "" {
		return fmt.Errorf("%s in '%s'", problem, quoted(wkt))
	}
	return fmt.Errorf("%s at '%s' in '%s'", problem, quoted(token), quoted(wkt))
}

// headerError reports a problem in front of the first parenthesis.
func headerError(problem, wkt string) error { return fmt.Errorf("%s' in (%s)", problem, quoted(wkt)) }

func keywordError(keyword, wkt string) error {
	return headerError("Should start with '"+keyword+"'", wkt)
}

func spikeError(apex coordinates) error {
	return fmt.Errorf("invalid geometry: Geometry has spikes. A spike point was found with apex at (%.6g, %.6g)", apex.x, apex.y)
}

func intersectionError(at coordinates) error {
	return fmt.Errorf("invalid geometry: Geometry has invalid self-intersections. A self-intersection point was found at (%.6g, %.6g)",
		at.x, at.y)
}
