package proposal

import (
	"slices"

	"github.com/redraftdb/redraft/cluster/entry"
)

// A preface is an item that tells the machine something that only the leader knows, just before the items that may need it. A proposal could
// not do that: it may be cut off its entry, and be overtaken. The first item of an entry is always applied.

// SetPreface sets the function that returns the preface for an entry with proposals, or nil for none. continues is false for the first call
// in a leadership, and after an entry with a preface has failed. SetPreface must be called before Run.
func (p *Proposer) SetPreface(preface func(continues bool) (item []byte)) { p.preface = preface }

// withPreface returns the items and the sources for the entry of a batch.
func (p *Proposer) withPreface(b *Batch, l *Leadership) ([][]byte, []entry.Source) {
	if p.preface == nil || len(b.items) == 0 || b.firstOf != nil {
		return b.items, b.sources
	}
	continues := l.prefaced.Swap(true)
	item := p.preface(continues)
	if item == nil {
		return b.items, b.sources
	}
	p.mu.Lock()
	b.prefaces = 1
	p.mu.Unlock()
	sources := slices.Clone(b.sources)
	for i := range sources {
		sources[i].First++
	}
	return append([][]byte{item}, b.items...), sources
}
