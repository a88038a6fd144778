package document

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/testsize"
	"github.com/redraftdb/redraft/fsm/value"
)

// A model is a value made of plain slices.
type model struct {
	text     string // of a scalar, or an opening bracket
	names    []string
	children []*model
}

func (m *model) isContainer() bool { return m.text == "[" || m.text == "{" }
func (m *model) String() string    { return string(m.append(nil)) }

func (m *model) append(b []byte) []byte {
	b = append(b, m.text...)
	if !m.isContainer() {
		return b
	}
	for i, child := range m.children {
		if i > 0 {
			b = append(b, ',')
		}
		if m.text == "{" {
			b = append(b, `"`+m.names[i]+`":`...)
		}
		b = child.append(b)
	}
	return append(b, closing(m.text[0]))
}

func (m *model) step(i int) Step {
	if m.text == "{" {
		return Step{Name: []byte(m.names[i])}
	}
	return Step{Index: i}
}

// padding is mostly empty, and sometimes has about the length at which an encoding changes.
func padding(r *rand.Rand) string {
	if r.IntN(30) > 0 {
		return ""
	}
	return strings.Repeat("x", []int{128, 600, maxPacked}[r.IntN(3)]-r.IntN(14))
}

func randomName(r *rand.Rand) string { return strconv.FormatInt(r.Int64N(1<<50), 36) + padding(r) }

func randomModel(r *rand.Rand, children int) *model {
	if children == 0 {
		return &model{text: []string{"null", "true", "1.5", "[", "{", strconv.Itoa(r.IntN(20)), `"\n` + padding(r) + `"`}[r.IntN(7)]}
	}
	m := &model{text: []string{"[", "{"}[r.IntN(2)]}
	for range children {
		m.names, m.children = append(m.names, randomName(r)), append(m.children, randomModel(r, r.IntN(8)/7*r.IntN(8)))
	}
	return m
}

// randomChange changes a container in the model, and returns the same change for a document.
func randomChange(t *testing.T, r *rand.Rand, m *model, grow bool) func(*Document, Editor) {
	var at Location
	for range r.IntN(6) {
		if i := r.IntN(len(m.children) + 1); i < len(m.children) && m.children[i].isContainer() {
			at, m = append(at, m.step(i)), m.children[i]
		}
	}
	edit := func(change func(Editor, Node) Node) func(*Document, Editor) {
		return func(d *Document, ed Editor) {
			container, _ := d.Root().At(at, ed.Meter)
			d.SetRoot(ed.Set(d.Root(), at, change(ed, container)))
		}
	}
	v := randomModel(r, r.IntN(4)/3*r.IntN(6))
	node, i := mustParse(t, v.String()), r.IntN(len(m.children)+1)
	switch exists := i < len(m.children); {
	case exists && r.IntN(3) == 0:
		m.children[i], at = v, append(at, m.step(i))
		return func(d *Document, ed Editor) {
			if !d.Overwrite(new(value.Memory), at, node, ed.Meter) {
				d.SetRoot(ed.Set(d.Root(), at, node))
			}
		}
	case m.text == "[" && r.IntN(50) == 0:
		from, to := min(i, 2), max(i, len(m.children)-2)
		m.names, m.children = m.names[from:to], m.children[from:to]
		return edit(func(ed Editor, n Node) Node { return ed.Slice(n, from, to) })
	case exists && !grow:
		s := m.step(i)
		m.names, m.children = slices.Delete(m.names, i, i+1), slices.Delete(m.children, i, i+1)
		return edit(func(ed Editor, n Node) Node { return ed.Remove(n, s) })
	case m.text == "[":
		m.names, m.children = append(m.names, ""), slices.Insert(m.children, i, v)
		return edit(func(ed Editor, n Node) Node { return ed.Insert(n, i, node) })
	}
	m.names, m.children = append(m.names, randomName(r)), append(m.children, v)
	return edit(func(ed Editor, n Node) Node { return ed.Set(n, Location{m.step(len(m.names) - 1)}, node) })
}

// TestAgainstModel grows and shrinks documents while views and copies of them exist. A twin, which is loaded from text now and then, must
// count the same work and bytes.
func TestAgainstModel(t *testing.T) {
	for seed := range uint64(testsize.Of(4, 300)) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(seed, 1))
			m := randomModel(r, 1+r.IntN(3)*100)
			d, frozen := New(mustParse(t, m.String())), map[*Document]string{}
			for round := range 40 {
				text := m.String()
				twin := New(mustParse(t, text))
				checkNode(t, d.Root())
				if textOf(d.Root()) != text || d.Bytes() != twin.Bytes() {
					t.Fatalf("round %d: the document differs from the model", round)
				}
				if round%3 == 0 {
					frozen[d.CopyTo(nil, nil).(*Document)] = text
				} else {
					frozen[d], d = text, d.Fork(nil).(*Document)
				}
				for range 100 {
					var work, twinWork module.Tally
					change := randomChange(t, r, m, round < 15)
					change(d, Editor{&work})
					change(twin, Editor{&twinWork})
					if work != twinWork {
						t.Fatalf("round %d: %d units, but %d for the twin", round, work, twinWork)
					}
				}
			}
			for view, want := range frozen {
				if textOf(view.Root()) != want {
					t.Fatal("a view or a copy has changed")
				}
			}
		})
	}
}

// checkNode checks the invariants of a value.
func checkNode(t *testing.T, n Node) {
	if !n.IsContainer() {
		return
	}
	size := 1
	for e := range n.stored {
		size += e.size()
		checkNode(t, e.value)
	}
	if size != n.Size() || (n.tree != nil) != n.isLarge() {
		t.Fatalf("a container of %d bytes has the Size %d, and the tree %v", size, n.Size(), n.tree)
	}
	if n.tree != nil {
		checkPage(t, n.layout(), n.tree.root)
	}
}

func checkPage(t *testing.T, l layout, p *page) (height int) {
	count := int32(p.run.count(l))
	for i, child := range p.children {
		h := 1 + checkPage(t, l, child)
		if i > 0 && h != height {
			t.Fatal("the leaves have different depths")
		}
		height, count = h, count+child.count
	}
	if count == 0 || count != p.count || len(p.children) == 1 || p.weight() > maxWeight+2*maxPacked {
		t.Fatalf("a page has %d entries, the count %d, %d children and the weight %d", count, p.count, len(p.children), p.weight())
	}
	return height
}
