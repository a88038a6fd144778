package shape

import "slices"

// validate checks the rules of the OGC for a polygon. No ring crosses another or touches itself. Two rings touch only at single points,
// and without cutting the inside apart. The holes are inside the outer ring, and outside each other.
//
// Edges that pass over a pole because their latitudes are out of range may cross there, as they may in RediSearch.
func (g geometry) validate(p *polygon, mayCrossAtPole bool) error {
	if err := g.checkCrossings(p, mayCrossAtPole); err != nil {
		return err
	}
	connected, err := g.checkTouches(p)
	if err != nil {
		return err
	}
	if err := g.checkHoles(p); err != nil {
		return err
	}
	if !connected {
		return errDisconnected
	}
	return nil
}

func (g geometry) checkCrossings(p *polygon, mayCrossAtPole bool) error {
	for i := range p.vertices {
		a, b := p.edge(i)
		for j := range g.edgesNear(p, g.edgeExtent(a, b)) {
			if j >= i {
				break
			}
			c, d := p.edge(j)
			if !g.crosses(a, b, c, d) || (mayCrossAtPole && g.meetAtPole(a, b, c, d)) {
				continue
			}
			crossing := a.cross(b).cross(c.cross(d))
			if crossing.dot(a.unit().plus(b.unit())) < 0 {
				crossing = crossing.negated()
			}
			return intersectionError(g.coordinates(crossing).withoutNegativeZero())
		}
	}
	return nil
}

func (g geometry) meetAtPole(a, b, c, d vector) bool {
	meetAt := func(pole vector) bool { return g.onEdge(a, b, pole) && g.onEdge(c, d, pole) }
	return meetAt(northPole()) || meetAt(southPole())
}

func (c coordinates) withoutNegativeZero() coordinates { return coordinates{c.x + 0, c.y + 0} }

// checkTouches checks the places where a vertex is on another part of the boundary. It also reports whether the inside is connected,
// which it is unless a chain of rings that touch each other is closed.
func (g geometry) checkTouches(p *polygon) (connected bool, err error) {
	connected = true
	chains := newChains(len(p.rings))
	var touched []int32
	for i, v := range p.vertices {
		own := p.corner(i)
		touched = touched[:0]
		firstVisit := true
		for j, other := range g.cornersAt(p, v) {
			if j == i {
				continue
			}
			if p.ringOf[j] == p.ringOf[i] || g.leave(other, own.next) != inside || g.leave(other, own.previous) != inside {
				return false, intersectionError(g.coordinates(v).withoutNegativeZero())
			}
			touched = append(touched, p.ringOf[j])
			if j < i && p.vertices[j] == v {
				firstVisit = false
			}
		}
		if !firstVisit {
			continue
		}
		for _, r := range touched {
			joined := chains.join(p.ringOf[i], r)
			connected = connected && joined
		}
	}
	return connected, nil
}

// checkHoles checks which rings enclose the first vertex of each hole. It ignores the rings that pass through that vertex, because
// checkTouches has already shown that the hole is on their correct side.
func (g geometry) checkHoles(p *polygon) error {
	var around, touching []int32
	var nested error
	for _, hole := range p.rings[1:] {
		v := p.vertices[hole.start]
		touching = touching[:0]
		for i := range g.cornersAt(p, v) {
			touching = append(touching, p.ringOf[i]) // in ascending order
		}
		around = slices.AppendSeq(around[:0], g.enclosures(p, v))
		g.meter.Spend(int64(len(around)) * workEdge)
		slices.Sort(around)

		inOuterRing := slices.Contains(touching, 0)
		for i := 0; i < len(around); i++ {
			r := around[i]
			_, touches := slices.BinarySearch(touching, r)
			switch {
			case i+1 < len(around) && around[i+1] == r:
				i++ // two crossings cancel out
			case r == 0:
				inOuterRing = true
			case !touches:
				nested = errNestedHoles
			}
		}
		if !inOuterRing {
			return errHoleOutside
		}
	}
	return nested
}

// chains is a union-find structure of the rings that touch each other. It holds the parent of each ring.
type chains []int32

func newChains(rings int) chains {
	c := make(chains, rings)
	for i := range c {
		c[i] = int32(i)
	}
	return c
}

func (c chains) root(r int32) int32 {
	for c[r] != r {
		c[r] = c[c[r]]
		r = c[r]
	}
	return r
}

// join connects two rings. It returns false if they were connected already.
func (c chains) join(a, b int32) bool {
	a, b = c.root(a), c.root(b)
	c[a] = b
	return a != b
}
