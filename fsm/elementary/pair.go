// Package elementary implements powers, logarithms, trigonometric and hyperbolic functions whose results are the same on every
// CPU. All nodes need the same results, since scripts and geographic commands store them.
//
// Each result is computed with about 80 bits and rounded once. It is therefore the nearest float64, except in about one case
// in ten million. Package math guarantees neither: its results may be off by a bit or two, differently on each CPU.
//
// The functions use only operations for which IEEE 754 prescribes the result: addition, subtraction, multiplication, division,
// square root and math.FMA. A product that is added to something is written as float64(…), which prevents the compiler from
// fusing the two operations. Special values are handled as in C.
package elementary

import "math"

// pair represents the sum hi + lo, where lo is at most half a unit in the last place of hi. It
// has a precision of about 106 bits. The operations are those of T. J. Dekker, "A floating-point technique for
// extending the available precision" (1971).
type pair struct{ hi, lo float64 }

// sum returns a + b exactly.
func sum(a, b float64) pair {
	s := a + b
	t := s - a
	return pair{s, (a - (s - t)) + (b - t)}
}

// product returns a · b exactly.
func product(a, b float64) pair {
	p := float64(a * b)
	return pair{p, math.FMA(a, b, -p)}
}

// quickSum does what sum does. It requires |a| >= |b|.
func quickSum(a, b float64) pair {
	s := a + b
	return pair{s, (a - s) + b}
}

func (a pair) plus(b pair) pair {
	s := sum(a.hi, b.hi)
	return quickSum(s.hi, s.lo+(a.lo+b.lo))
}

func (a pair) times(b pair) pair {
	p := product(a.hi, b.hi)
	return quickSum(p.hi, p.lo+(float64(a.hi*b.lo)+float64(a.lo*b.hi)))
}

func (a pair) over(b pair) pair {
	q := a.hi / b.hi
	rest := a.minus(b.times(pair{hi: q}))
	return quickSum(q, rest.hi/b.hi)
}

func (a pair) minus(b pair) pair { return a.plus(b.negative()) }

func (a pair) negative() pair { return pair{-a.hi, -a.lo} }

// root returns the square root of a, which must be positive.
func (a pair) root() pair {
	r := math.Sqrt(a.hi)
	return quickSum(r, a.minus(product(r, r)).hi/(2*r))
}

// shifted returns a · 2^n, which must be a normal number.
func (a pair) shifted(n int) pair { return pair{math.Ldexp(a.hi, n), math.Ldexp(a.lo, n)} }

// series evaluates a power series in x. lowOrder holds the coefficients of the lower powers as pairs, starting with that of x^0. highOrder
// holds the coefficients of the higher powers, highest first. Each coefficient must be greater than the sum of all terms that follow it.
func series(x pair, lowOrder []pair, highOrder []float64) pair {
	tail := 0.0
	for _, c := range highOrder {
		tail = float64(tail*x.hi) + c
	}
	s := pair{hi: tail}
	for i := len(lowOrder) - 1; i >= 0; i-- { // s = s·x + c, where s.lo may be a little larger than a pair normally allows
		c := lowOrder[i]
		p := product(s.hi, x.hi)
		lo := p.lo + (float64(s.hi*x.lo) + float64(s.lo*x.hi))
		s = quickSum(c.hi, p.hi)
		s.lo += c.lo + lo
	}
	return quickSum(s.hi, s.lo)
}

// oddSeries returns 1 + x/3 + x²/5 + x³/7 …, for x from -0.03 to 0.03. The inverse tangent of y is y ·
// oddSeries(-y²), and the inverse hyperbolic tangent is y · oddSeries(y²).
func oddSeries(x pair) pair {
	return series(x, []pair{
		{1, 0}, {0.3333333333333333, 1.850371707708594e-17}, {0.2, -1.1102230246251566e-17},
		{0.14285714285714285, 7.93016446160826e-18}, {0.1111111111111111, 6.1679056923619804e-18},
		{0.09090909090909091, -2.523234146875356e-18}, {0.07692307692307693, -4.270088556250602e-18},
		{0.06666666666666667, 9.251858538542971e-19},
	}, []float64{
		1.0 / 37, 1.0 / 35, 1.0 / 33, 1.0 / 31, 1.0 / 29, 1.0 / 27, 1.0 / 25, 1.0 / 23, 1.0 / 21, 1.0 / 19, 1.0 / 17,
	})
}
