package history

import (
	"slices"
	"testing"
	"time"
)

func second(n int64) time.Time { return time.Unix(1_000_000+n, 0) }

func expect(t *testing.T, points []Point, figure int, want ...int64) {
	t.Helper()
	var got []int64
	for _, p := range points {
		got = append(got, p[figure])
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %v, want %v", Names()[figure], got, want)
	}
}

func TestRing(t *testing.T) {
	var r Ring
	advance := func(at, reads int64) { r.Advance(second(at), func() Point { return Point{Reads: reads, Memory: at} }) }
	expect(t, r.Points(second(0)), Reads)
	advance(1, 100)
	r.Advance(second(4), nil) // within a step nothing is measured
	r.NoteCommit(3 * time.Millisecond)
	r.NoteCommit(time.Millisecond)
	advance(5, 150)
	advance(21, 180) // a stall
	advance(25, 7)   // CONFIG RESETSTAT
	expect(t, r.Points(second(30)), Reads, 50, 10, 10, 10, 7)
	expect(t, r.Points(second(30)), CommitMicros, 4000, 0, 0, 0, 0)
	expect(t, r.Points(second(39)), SlowestCommit, 3000, 0, 0, 0, 0, Unknown, Unknown)
	for now, want := range map[int64]int64{26: 25, 30: 25, 39: 35} {
		if _, end := r.PointsAndEnd(second(now)); !end.Equal(second(want)) {
			t.Errorf("at second %d, the points end at %v, want second %d", now, end, want)
		}
	}
	for at := int64(30); at <= 5000; at += 5 {
		advance(at, 7)
	}
	points := r.Points(second(5000))
	expect(t, slices.Delete(points, 1, Length-1), Memory, 5000-3595, 5000)
}

func TestPeers(t *testing.T) {
	var p Peers
	if err := p.Store("a", []byte("[[1],[2,0,0,0,0,0,0,0,0,99]]"), second(0)); err != nil { // a later version has more figures
		t.Fatal(err)
	}
	if p.Store("a", []byte("[[3"), second(5)) == nil {
		t.Error("a damaged answer was accepted")
	}
	expect(t, p.Points("a", second(11)), Reads, 1, 2, Unknown, Unknown)
	if err := p.Store("a", []byte("[[9]]"), second(15)); err != nil { // after a restart
		t.Fatal(err)
	}
	expect(t, p.Points("a", second(15)), Reads, 1, 2, Unknown, Unknown, 9)
	expect(t, p.Points("a", second(4000)), Reads)
	expect(t, p.Points("b", second(0)), Reads)
}
