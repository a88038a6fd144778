package document

import (
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

// TestMeasuringEqualsPrinting: nodes of earlier versions print everything, and must find the same length and work.
func TestMeasuringEqualsPrinting(t *testing.T) {
	const all = `{"":[],"a\n\u0001":{},"b":[null,true,false,-1,1.5e300,18446744073709551615,"","é/","\"\\/\t\u001f"]}`
	n := mustParse(t, `{"":[`+strings.Repeat(all+",", 30)+`0],"\t":"`+strings.Repeat("x", 2000)+`"}`)
	for _, style := range []Style{{}, {Indent: []byte("  "), Newline: []byte("\n"), Space: []byte(" ")}} {
		for _, limit := range []int{500, 1 << 20} {
			run := func(keep int) (length int, work module.Tally) {
				p := Printer{Style: style, Meter: &work, Limit: limit, Keep: keep}
				p.Value(n)
				return p.Len(), work
			}
			wantLength, wantWork := run(0)
			for keep := range 100 {
				if length, work := run(keep); length != wantLength || work != wantWork {
					t.Errorf("with Keep %d: %d bytes and %v units, want %d and %v", keep, length, work, wantLength, wantWork)
				}
			}
		}
	}
}
