package query

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// workSynonyms is the work of looking up a list of synonyms, in the units of package call.
const workSynonyms = 20

// An Expander selects the expansions of a word.
type Expander uint8

// The expanders.
const (
	ExpandAll Expander = iota
	ExpandSynonyms
	ExpandSounds
	ExpandStems
)

func (p *parser) expands(e Expander) bool {
	return p.options.Expander == ExpandAll || p.options.Expander == e
}

// expanded returns the node for a word: the union of the word itself, its synonyms, the words that sound like it, the words with the same
// stem, and the stem where it occurs as a word. The result is nil for a stop word.
func (p *parser) expanded(term string) *Node {
	n := p.termNode(term)
	if n == nil || term == "" || p.options.Verbatim {
		return n
	}
	all := slices.Concat([]*Node{n}, p.synonyms(term), p.sounds(term), p.stems(term))
	if len(all) == 1 {
		return n
	}
	return newNode(Or, all...)
}

func (p *parser) expansion(fields []*schema.Field, terms ...string) *Node {
	n := p.wordsNode()
	n.Fields = fields
	n.Terms = terms
	n.Expanded = true
	return n
}

// synonyms returns a node for each group of synonyms that has the term, and for each synonym in those groups that has several words.
func (p *parser) synonyms(term string) (nodes []*Node) {
	synonyms := p.query.def.Synonyms
	if synonyms.Bytes() == 0 || !p.expands(ExpandSynonyms) {
		return nil
	}
	p.meter.Spend(workSynonyms)
	for group := range synonyms.Words().Words(term) {
		n := p.expansion(p.scope.fields)
		n.synonyms = true
		n.group = group
		p.meter.Spend(workSynonyms)
		for word := range synonyms.Groups().Words(group) {
			p.countToken()
			if !p.countBytes(len(word)) || p.err != nil {
				return nil
			}
			if word >= text.FirstWord {
				n.Terms = append(n.Terms, word)
			}
			if phrase := p.synonymPhrase(word); phrase != nil {
				nodes = append(nodes, phrase)
			}
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// synonymPhrase returns the node for a synonym that a document would have as several words, such as "new york" or "t-shirt". It returns nil
// for any other synonym.
func (p *parser) synonymPhrase(synonym string) *Node {
	if !p.options.Variants {
		return nil
	}
	words, work := p.query.def.Words(synonym, p.query.language)
	p.meter.Spend(int64(len(synonym)) + work)
	var nodes []*Node
	for w := range words {
		if w.Term == synonym {
			return nil
		}
		p.countToken()
		if !p.query.def.StopWords.Has(w.Term) {
			nodes = append(nodes, p.expansion(p.scope.fields, w.Term))
		}
	}
	if len(nodes) < 2 { // "c++" must not find "c"
		return nil
	}
	return p.sequence(nodes)
}

func (p *parser) sounds(term string) []*Node {
	if len(p.scope.phonetic) == 0 || !p.expands(ExpandSounds) {
		return nil
	}
	p.meter.Spend(text.WorkPhonetic)
	sound := schema.SoundOf(term)
	if sound == "" {
		return nil
	}
	n := p.expansion(p.scope.phonetic, sound)
	n.sound = true
	return []*Node{n}
}

func (p *parser) stems(term string) []*Node {
	if len(p.scope.stemmed) == 0 || p.query.language == text.Chinese || !p.expands(ExpandStems) {
		return nil
	}
	p.meter.Spend(text.WorkStem)
	stem := p.query.language.Stem(term)
	nodes := []*Node{p.expansion(p.scope.stemmed, text.StemMark+stem)}
	if stem != term {
		nodes = append(nodes, p.expansion(p.scope.stemmed, stem))
	}
	return nodes
}

// setPhonetic applies the attribute $phonetic to the words below n. They match by their sound unless it is false, so true only checks that
// they can.
func (p *parser) setPhonetic(n *Node, enabled bool) {
	p.meter.Spend(1 + int64(len(n.Children)+len(n.Fields)))
	if n.Op == Words && !n.Expanded && !slices.ContainsFunc(n.Fields, isPhonetic) {
		p.fail(errNotPhonetic)
	}
	if !enabled {
		n.Children = slices.DeleteFunc(n.Children, func(child *Node) bool { return child.sound })
	}
	for _, child := range n.Children {
		p.setPhonetic(child, enabled)
	}
}

func isPhonetic(f *schema.Field) bool { return f.Phonetic != "" }
