package query

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/module"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// A parser parses this grammar by recursive descent:
//
//	               dialect 2                              dialect 1
//	query        = ("*" | expression) ["=>" knn]          "*" | expression
//	expression   = intersection {"|" intersection}        intersection
//	intersection = factor {factor}                        union {union}
//	union        =                                        factor {"|" factor}
//	factor       = ("-" | "~") factor                     ("-" | "~") intersection
//	             | primary {"=>" attributes}              the same
//	primary      = "(" expression ")" | condition         the same
//	             | fields ":" factor                      fields ":" union
//	             | phrase | pattern | word                phrase | pattern | word {word}
//
// A method returns a nil node for a subquery that has only stop words. After an error, the returned nodes are meaningless.
type parser struct {
	tokens
	query   *Query
	options Options
	scope   scope
	depth   int
}

// A scope holds the TEXT fields in which words are searched.
type scope struct {
	fields   []*schema.Field
	stemmed  []*schema.Field // the fields in which a word also matches by its stem
	phonetic []*schema.Field // those in which it also matches by its sound
	narrowed bool            // the query or INFIELDS has chosen the fields
	bytes    int             // total size of the field names if narrow has set the scope; Explain repeats them for each word
	named    bool            // the parser is inside "@field:"
}

// Parse parses a query for an index. An error's text is the complete reply to the client.
func Parse(input []byte, def *schema.Definition, o Options, m module.Meter) (*Query, error) {
	q := &Query{def: def, language: def.Language}
	if o.Language != "" {
		var ok bool
		q.language, ok = text.ParseLanguage(o.Language)
		if o.Basic && text.IsUnsupportedLanguage(o.Language) {
			return nil, schema.ErrUnsupported.With("LANGUAGE " + o.Language)
		} else if !ok {
			return nil, errLanguage
		}
	}
	m.Spend(int64(len(def.Fields)))
	all := def.TextFields()
	p := parser{tokens: newTokens(input, def.Tokenizer, o, m), query: q, options: o, scope: scope{fields: all, stemmed: all}}
	for _, f := range all {
		if isPhonetic(f) {
			p.scope.phonetic = append(p.scope.phonetic, f)
		}
	}
	if len(o.InFields) > 0 {
		p.checkInFields()
		p.narrow(o.InFields)
	}
	q.Root = p.root()
	if !p.dialect1 && p.accept(arrow) {
		q.Nearest = p.knn()
	}
	p.expect(end)
	p.addFilters()
	if p.err != nil {
		return nil, p.err
	}
	return q, nil
}

// checkInFields fails unless the option INFIELDS names only TEXT fields.
func (p *parser) checkInFields() {
	if !p.options.CheckFields {
		return
	}
	for _, name := range p.options.InFields {
		p.meter.Spend(1 + int64(len(p.query.def.Fields)/4)*int64(1+len(name)/64))
		if f, ok := p.query.def.Field(name); !ok || f.Kind != schema.Text {
			p.fail(errInFields.With(name))
			return
		}
	}
}

func (p *parser) root() *Node {
	if p.acceptStar() {
		return newNode(All)
	}
	if p.token.kind != end {
		if n := p.expression(); n != nil {
			return n
		}
	}
	return newNode(Nothing)
}

// acceptStar skips a "*", with the parentheses that dialect 2 allows around it.
func (p *parser) acceptStar() bool {
	saved, open := p.tokens, 0
	for !p.dialect1 && p.accept('(') {
		open++
	}
	if !p.accept('*') {
		p.tokens = saved
		return false
	}
	for ; open > 0 && p.err == nil; open-- {
		p.expect(')')
	}
	return true
}

func (p *parser) expression() *Node {
	if p.dialect1 {
		return p.intersection("")
	}
	return p.union(func() *Node { return p.intersection("") })
}

func (p *parser) union(operand func() *Node) *Node {
	children := []*Node{operand()}
	for p.accept('|') {
		children = append(children, operand())
	}
	return p.combine(Or, children)
}

// intersection reads an intersection. Besides the usual terminators, it stops at any of the operators in stopAt.
func (p *parser) intersection(stopAt string) *Node {
	var children []*Node
	for {
		children = append(children, p.operand())
		if k := p.token.kind; k == end || k == arrow || k == ')' || k == '|' || strings.IndexByte(stopAt, byte(k)) >= 0 {
			return p.combine(And, children)
		}
	}
}

// operand reads one operand of an intersection.
func (p *parser) operand() *Node {
	if p.dialect1 {
		return p.union(p.factor)
	}
	return p.factor()
}

func (p *parser) factor() *Node {
	if p.depth == MaxDepth {
		p.fail(errLimit.With(MaxDepth, "levels of nesting"))
	}
	p.depth++
	defer func() { p.depth-- }()
	if p.accept('-') {
		return p.unary(Not, `-~"`)
	}
	if p.accept('~') {
		return p.unary(Optional, "~")
	}
	n := p.primary()
	for p.token.kind == arrow && p.following.kind == '{' {
		p.advance()
		p.attributes(func(name, value string) { p.setAttribute(n, name, value) })
	}
	return n
}

// unary reads what follows "-" or "~". In dialect 1 the operand extends up to the next of the operators in stopAt.
func (p *parser) unary(op Op, stopAt string) *Node {
	var child *Node
	if p.dialect1 {
		child = p.intersection(stopAt)
	} else {
		child = p.factor()
	}
	if child == nil {
		return nil
	}
	return newNode(op, child)
}

func (p *parser) primary() *Node {
	switch t := p.token; {
	case p.accept('('):
		n := p.expression()
		p.expect(')')
		return n
	case t.kind == modifier && (p.dialect1 || !p.scope.named):
		return p.condition()
	case t.is("ISMISSING") && p.following.kind == '(' && !p.dialect1 && !p.scope.named:
		return p.missing()
	case t.kind == wildcard:
		return p.patternNode(p.pattern())
	case t.isPattern():
		return p.affixed()
	case t.kind == '%':
		return p.fuzzy()
	case t.kind == quoted, t.kind == '"' && p.dialect1:
		return p.phrase()
	}
	words := []*Node{p.word()}
	for p.dialect1 && p.token.isTerm() {
		words = append(words, p.word())
	}
	return p.combine(And, words)
}

func newNode(op Op, children ...*Node) *Node {
	return &Node{Op: op, Weight: 1, Children: children, Proximity: Proximity{Slop: AnySlop}}
}

// combine returns the intersection or union of those children that are not nil.
func (p *parser) combine(op Op, children []*Node) *Node {
	children = slices.DeleteFunc(children, func(n *Node) bool { return n == nil })
	switch len(children) {
	case 0:
		return nil
	case 1:
		return children[0]
	}
	n := newNode(op, children...)
	if op != And {
		return n
	}
	n.Proximity.InOrder = p.options.InOrder
	if p.options.Slop != nil {
		n.Proximity.Slop = max(*p.options.Slop, AnySlop)
	}
	// Flatten "(a b) c" into "a b c", so that the slop applies to both in the same way.
	if first := children[0]; first.Op == And && first.Weight == 1 && first.Proximity == n.Proximity {
		n.Children = append(first.Children, children[1:]...)
	}
	return n
}

// attributes reads "{$name: value; ...}".
func (p *parser) attributes(set func(name, value string)) {
	p.expect('{')
	for p.token.kind == parameter {
		name := p.expect(parameter).text
		p.expect(':')
		value := p.term()
		if p.err == nil {
			set(name, value)
		}
		if !p.accept(';') {
			break
		}
	}
	p.expect('}')
}

func (p *parser) setAttribute(n *Node, name, value string) {
	if n == nil {
		n = newNode(Nothing)
	}
	ok := true
	keyword := text.Keyword(name)
	switch {
	case keyword == "WEIGHT":
		n.Weight, ok = p.parseNumber(value)
		ok = ok && n.Weight >= 0 && !math.IsInf(n.Weight, 0)
	case keyword == "SLOP":
		slop, err := strconv.Atoi(value)
		ok = err == nil && slop >= AnySlop
		if !n.Proximity.Phrase {
			n.Proximity.Slop = slop
		}
	case keyword == "INORDER":
		n.Proximity.InOrder, ok = parseBool(value)
		n.Proximity.InOrder = n.Proximity.InOrder || n.Proximity.Phrase
	case keyword == "PHONETIC" && p.basic:
		p.fail(schema.ErrUnsupported.With("PHONETIC"))
	case keyword == "PHONETIC":
		var enabled bool
		enabled, ok = parseBool(value)
		p.setPhonetic(n, enabled)
	case n.Op == Vectors:
		p.setVectorOption(n.Similarity, name, value)
	default:
		p.fail(errAttribute.With(name))
	}
	if !ok {
		p.fail(errAttributeValue.With(value, name))
	}
}

func parseBool(value string) (truth, ok bool) {
	keyword := text.Keyword(value)
	truth = keyword == "TRUE" || keyword == "1"
	return truth, truth || keyword == "FALSE" || keyword == "0"
}
