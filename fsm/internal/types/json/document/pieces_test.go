package document

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
)

func piecesOf(d *Document, room int64) (pieces []string) {
	for c, more := d.Cut(), true; more; {
		var piece []byte
		piece, _, more = c.Next(nil, room)
		pieces = append(pieces, string(piece))
	}
	return pieces
}

// checkPieces copies a document in pieces. A twin of the copy is loaded from text after each, and must count the same work.
func checkPieces(t *testing.T, d *Document, room int64) {
	t.Helper()
	var got, twin module.Value
	for i, piece := range piecesOf(d, room) {
		var work, twinWork module.Tally
		var ok bool
		buffer := []byte(piece)
		got, ok = addPiece(got, buffer, nil, &work)
		if _, twinOK := addPiece(twin, buffer, nil, &twinWork); !ok || !twinOK || work == 0 || work != twinWork {
			t.Fatalf("piece %d: %v with %d units, and for the twin %v with %d", i, ok, work, twinOK, twinWork)
		}
		clear(buffer)
		twin = New(mustParse(t, textOf(got.(*Document).root)))
	}
	root := got.(*Document).root
	checkNode(t, root)
	if textOf(root) != textOf(d.root) || got.Len() != d.Len() || got.Bytes() != d.Bytes() {
		t.Fatalf("%.80s has become %.80s", textOf(d.root), textOf(root))
	}
}

func TestPiecesOfRandomDocuments(t *testing.T) {
	for seed := range uint64(testsize.Of(3, 300)) {
		r := rand.New(rand.NewPCG(seed, 1))
		m := randomModel(r, 300)
		d := New(mustParse(t, m.String()))
		for i := range 100 {
			randomChange(t, r, m, i%2 == 0)(d, Editor{new(module.Tally)})
		}
		checkPieces(t, d, []int64{-1, 2000, 20_000}[seed%3])
	}
}

func TestPiecesOfExtremeDocuments(t *testing.T) {
	list, long := "["+strings.Repeat("18446744073709551615,-0.0,", 200)+"{}]", `"`+strings.Repeat("x", 5000)+`"`
	for _, text := range []string{
		strings.Repeat(`{"":`, MaxNesting-2) + list + strings.Repeat("}", MaxNesting-2),
		"{" + long + ":[" + list + "," + long + "," + list + `],"\n":1}`,
	} {
		d := New(mustParse(t, text))
		checkPieces(t, d, 1000)
		if n := len(piecesOf(d, 1000)); n < 3 || n > 50 {
			t.Errorf("%.20s has %d pieces", text, n)
		}
	}
	if New(mustParse(t, long)).Cut() != nil {
		t.Error("a string is cut")
	}
}

func TestBytesOfPieces(t *testing.T) {
	long := `"` + strings.Repeat("x", 1022) + `"`
	got := piecesOf(New(mustParse(t, `{"b":[`+long+`],"a":1}`)), 0)
	if want := []string{"{+\x01b\x02[]>\x01b", "{>\x01b+\x00\x80\x08" + long + "<", "{+\x01a\x011<"}; !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

const beforeDamage = `{"a":[],"n":1}`

func damagedPieces() []string {
	return []string{"", "[", "n", "{?", "{+", "{>", "{<<", "{>\x01b", "{>\x01n", "{>\x01a>\x00", "{>\x01a+\x01b\x011", "{+\x01n\x012",
		"{+\x01\xff\x011", "{+\x01b\x01[", "{+\x01b\x011+\x01c\x05", "{>\x01a" + strings.Repeat("+\x00\x02[]>\x00", MaxNesting-1)}
}

func TestDamagedPiecesAreRefused(t *testing.T) {
	for _, piece := range damagedPieces() {
		d := New(mustParse(t, beforeDamage))
		if _, ok := addPiece(d, []byte(piece), nil, new(module.Tally)); ok || textOf(d.root) != beforeDamage {
			t.Errorf("%q gives %v and %s", piece, ok, textOf(d.root))
		}
	}
}

func FuzzDocumentPiece(f *testing.F) {
	for _, piece := range damagedPieces() {
		f.Add([]byte(piece))
	}
	f.Fuzz(func(t *testing.T, piece []byte) {
		for _, before := range []module.Value{nil, New(mustParse(t, beforeDamage))} {
			if v, ok := addPiece(before, piece, nil, new(module.Tally)); ok {
				checkRoundTrip(t, v.(*Document).root)
			}
		}
	})
}
