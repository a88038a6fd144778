package fsm_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm"
	"github.com/redraftdb/redraft/fsm/internal/machinetest"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

// TestSearchesAgainstRedis compares random calls of GEOSEARCH with redis-server, including the order of the
// results. Many members have the same position, and some are near the poles or the 180th meridian.
func TestSearchesAgainstRedis(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 22))
	c := machinetest.DialRedis(t, machinetest.StartRedis(t, t.TempDir()))
	for round := range 12 {
		l := machinetest.NewLog(t)
		c.Ask("FLUSHALL")
		if round%3 == 0 {
			l.Apply(nil, fsm.SetParameters(fsm.Setting{Name: "zset-max-listpack-entries", Value: "1000"}))
		}
		step := []float64{0.001, 0.1, 5, 30}[round%4] // the distance between positions, in degrees
		words := []string{"GEOADD", "g"}
		degrees := func(most float64) string {
			x := step * 20 * (rnd.Float64()*2 - 1)
			return strconv.FormatFloat(max(-most, min(most, x)), 'f', -1, 64)
		}
		var places [60][2]string
		for i := range places {
			places[i] = [2]string{degrees(180), degrees(85)}
		}
		for i := range 300 {
			p := places[rnd.IntN(len(places))]
			words = append(words, p[0], p[1], "m"+strconv.Itoa(i))
		}
		l.Ask(words...)
		c.Ask(words...)
		units := []string{"m", "km", "ft", "mi"}
		size := func() string { return fmt.Sprintf("%.2f", step*200_000*math.Pow10(rnd.IntN(6)-3)*rnd.Float64()) }
		for range testsize.Of(75, 300) {
			words := []string{"GEOSEARCH", "g"}
			if rnd.IntN(2) == 0 {
				words = append(words, "FROMMEMBER", "m"+strconv.Itoa(rnd.IntN(300)))
			} else {
				words = append(words, "FROMLONLAT", degrees(180), degrees(85))
			}
			if rnd.IntN(2) == 0 {
				words = append(words, "BYRADIUS", size())
			} else {
				words = append(words, "BYBOX", size(), size())
			}
			words = append(words, units[rnd.IntN(4)])
			for _, option := range [][]string{{"ASC"}, {"DESC"}, {"COUNT", strconv.Itoa(1 + rnd.IntN(60))}, {"WITHDIST"}, {"WITHCOORD"}, {"WITHHASH"}} {
				if rnd.IntN(3) == 0 {
					words = append(words, option...)
				}
			}
			if strings.Contains(strings.Join(words, " "), "COUNT") && rnd.IntN(3) == 0 {
				words = append(words, "ANY")
			}
			if a, b := l.Ask(words...), c.Ask(words...); a != b && !sameButForRounding(a, b) {
				t.Fatalf("%q: got\n%.2000s\nRedis replies\n%.2000s", words, a, b)
			}
		}
	}
}

// sameButForRounding reports whether two replies differ only in the last of the four decimals of a distance.
// TestStoredDistances explains why that can happen.
func sameButForRounding(a, b string) bool {
	cut := func(r rune) bool { return strings.ContainsRune(" \n,[]\"", r) }
	x, y := strings.FieldsFunc(a, cut), strings.FieldsFunc(b, cut)
	return slices.EqualFunc(x, y, func(v, w string) bool {
		f, errF := strconv.ParseFloat(v, 64)
		g, errG := strconv.ParseFloat(w, 64)
		return v == w || errF == nil && errG == nil && strings.Contains(v, ".") && math.Abs(f-g) < 1.01e-4
	})
}

// rounding returns the largest difference, in km, between two distances that are calculated from sines that differ
// only in their last digits. Near the opposite point of the earth, where the sine is 1, it is a hundred times as
// large as elsewhere.
func rounding(km float64) float64 {
	const earth = 2 * 6372.797560856 // the diameter that Redis uses, in km
	return earth * 4e-16 / math.Cos(min(km/earth, 1.57))
}

// TestStoredDistances compares stored distances with those of redis-server. Redis uses the sine of the C library,
// which sometimes rounds differently. So the last of the 17 digits may differ.
func TestStoredDistances(t *testing.T) {
	t.Parallel()
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	rnd := rand.New(rand.NewPCG(seed, 23))
	c, l := machinetest.DialRedis(t, machinetest.StartRedis(t, t.TempDir())), machinetest.NewLog(t)
	words := []string{"GEOADD", "g"}
	for i := range 3000 {
		words = append(words, fmt.Sprint(rnd.Float64()*360-180), fmt.Sprint(rnd.Float64()*170-85), "m"+strconv.Itoa(i))
	}
	store := []string{"GEORADIUS", "g", "10", "20", "30000", "km", "STOREDIST", "d"}
	l.Ask(words...)
	c.Ask(words...)
	if a, b := l.Ask(store...), c.Ask(store...); a != b || a != ":3000\n" {
		t.Fatalf("GEORADIUS STOREDIST: got %s, Redis replies %s", a, b)
	}
	var requests [][]string
	for i := range 3000 {
		requests = append(requests, []string{"ZSCORE", "d", "m" + strconv.Itoa(i)})
	}
	differ := 0
	for i, theirs := range askAll(c, requests) {
		member := requests[i][2]
		a, errA := strconv.ParseFloat(strings.Trim(l.Ask("ZSCORE", "d", member), ",\n"), 64)
		b, errB := strconv.ParseFloat(strings.Trim(theirs, "\"\n"), 64)
		if errA != nil || errB != nil || math.Abs(a-b) > 4e-15*b+rounding(b) {
			t.Fatalf("%s: got distance %v, Redis has %v", member, a, b)
		}
		if a != b {
			differ++
		}
	}
	if differ > 30 {
		t.Errorf("%d of 3000 distances differ in the last digits", differ)
	}
}
