package expr

import (
	"math"
	"strings"

	"github.com/redraftdb/redraft/fsm/elementary"
	"github.com/redraftdb/redraft/fsm/geo"
)

// calculate applies an arithmetic operator.
func (ev *evaluation) calculate(operator byte, x, y float64) float64 {
	switch operator {
	case '+':
		return x + y
	case '-':
		return x - y
	case '*':
		return x * y
	case '/':
		return x / y
	case '%':
		_, xExponent := math.Frexp(x)
		_, yExponent := math.Frexp(y)
		ev.meter.Spend(int64(max(0, xExponent-yExponent))) // Mod takes a step for each bit of the quotient
		return math.Mod(x, y)
	}
	ev.meter.Spend(workCall)
	return elementary.Pow(x, y)
}

// ofNumber turns f into the body of a function. The body returns NaN if its argument is not a number.
func ofNumber(f func(float64) float64) body {
	return func(_ *evaluation, args []Value) (Value, error) {
		if x, ok := args[0].Float(); ok {
			return Number(f(x)), nil
		}
		return Number(math.NaN()), nil
	}
}

// log2 returns the binary logarithm of x. It is exact for powers of two.
func log2(x float64) float64 {
	if fraction, exponent := math.Frexp(x); fraction == 0.5 {
		return float64(exponent - 1)
	}
	return elementary.Log(x) / math.Ln2
}

// geoDistance returns the distance between two points in metres, rounded to centimetres, or NaN if args are not two valid points.
func geoDistance(ev *evaluation, args []Value) (Value, error) {
	a, rest, okA := ev.cutPoint(args)
	b, rest, okB := ev.cutPoint(rest)
	if !okA || !okB || len(rest) > 0 {
		return Number(math.NaN()), nil
	}
	return Number(math.Round(geo.Distance(a, b)*100) / 100), nil
}

// cutPoint reads a point from the first arguments: one string "longitude,latitude", or two numbers.
func (ev *evaluation) cutPoint(args []Value) (p geo.Point, rest []Value, ok bool) {
	if len(args) == 0 {
		return p, nil, false
	}
	var x, y Value
	if s, i := args[0].text, strings.IndexAny(args[0].text, ", "); i > 0 {
		x = String(s[:i])
		y = String(strings.TrimLeft(s[i:], ", "))
		rest = args[1:]
	} else if len(args) > 1 {
		x, y, rest = args[0], args[1], args[2:]
	}
	ev.meter.Spend(x.WorkFloat() + y.WorkFloat())
	longitude, okX := x.Float()
	latitude, okY := y.Float()
	return geo.Point{Longitude: longitude, Latitude: latitude}, rest, okX && okY && math.Abs(longitude) <= 180 && math.Abs(latitude) <= 90
}
