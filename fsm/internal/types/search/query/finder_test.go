package query

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
)

func TestFinderFindsTheSameWords(t *testing.T) {
	const content = "The thin King runs, not the queen or the dog. Kings and dogs are running to the Café."
	operands := strings.Fields(`th* thi* kin* kings* caf* *ing *ee* w'k?ng*' w'*g' %dig% kings running run dog the café "thin" (dog|queen) none`)
	modifiers := []string{"", "", "", "-", "~", "@t:", "@u:"}
	def, m := definition(t), new(module.Tally)
	r := rand.New(rand.NewPCG(1, 1))
	for range 1000 {
		var input string
		for range 1 + r.IntN(5) {
			input += modifiers[r.IntN(len(modifiers))] + operands[r.IntN(len(operands))] + " "
		}
		q, err := Parse([]byte(input), def, Options{Dialect: 2, Verbatim: r.IntN(4) == 0}, m)
		if err != nil {
			t.Fatalf("%s: %v", input, err)
		}
		finder := q.NewFinder(m)
		for _, i := range []int{0, 1, 0} {
			f := &def.Fields[i]
			if got, want := finder.MatchingWords(f, content), q.MatchingWords(f, content, m); !slices.Equal(got, want) {
				t.Fatalf("%s in %s: got %v, want %v", input, f.Name, got, want)
			}
		}
	}
}
