package request

import (
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/call"
	"github.com/redraftdb/redraft/fsm/internal/datatype"
	"github.com/redraftdb/redraft/fsm/internal/types/json/document"
	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/internal/types/search/schema"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
	"github.com/redraftdb/redraft/fsm/keyspace"
	"github.com/redraftdb/redraft/fsm/value"
)

// A storedKey reads the hash or JSON document of one row at a time. It looks the key up when the first value is needed, and does not update
// the key's access time. The values that it returns are copies. If a value does not fit into the budget, a missing value is returned
// instead, and err is set.
type storedKey struct {
	ctx       *call.Context
	budget    *pipeline.Budget
	deadlines bool // some hash in the database has a field with a TTL
	err       error

	key        string
	opened     bool
	isHash     bool
	hash       value.Hash // without its expired fields
	json       *document.Document
	unreserved int // bytes allocated for the current value that the budget has not counted yet
}

func (s *storedKey) moveTo(key string) {
	s.key = key
	s.opened = false
	s.unreserved = 0
}

func (s *storedKey) open() {
	if s.opened {
		return
	}
	s.budget.Spend(call.WorkKey + s.ctx.WorkToFind(len(s.key)))
	ref, found := s.ctx.DB.Find([]byte(s.key))
	s.opened = true
	s.isHash = found && ref.Type() == keyspace.TypeHash
	s.json, _ = datatype.At[*document.Document](s.ctx.DB, ref)
	if s.isHash {
		s.hash = s.ctx.DB.HashAt(ref)
		s.hash.HideExpired(s.ctx.FieldExpiryTime())
	}
}

// fits counts bytes that are about to be allocated, and reports whether there is room for them.
func (s *storedKey) fits(bytes int) bool {
	s.unreserved += bytes
	if s.err == nil {
		s.err = s.budget.Room(s.unreserved)
	}
	if s.err == nil {
		s.budget.Spend(int64(bytes / call.BytesPerUnit))
	}
	return s.err == nil
}

// store puts a value that was read into its row.
func (s *storedKey) store(slot *expr.Value, v expr.Value) error {
	s.unreserved = 0
	if s.err != nil {
		return s.err
	}
	return s.budget.Set(slot, v)
}

func (s *storedKey) text(v value.Value) expr.Value {
	if !s.fits(expr.ValueSize + v.Len()) {
		return expr.Value{}
	}
	return expr.String(string(v.Bytes(s.ctx.Digits[:])))
}

// field looks up a field of a hash.
func (s *storedKey) field(name string) (v value.Value, ok bool) {
	s.open()
	if !s.isHash {
		return v, false
	}
	s.budget.Spend(s.ctx.WorkToFind(len(name) + len(s.hash.Small())))
	return s.hash.Get([]byte(name))
}

// hasExpired reports whether an indexed value comes from a hash field that has expired but has not been deleted yet.
func (s *storedKey) hasExpired(source schema.Source) bool {
	if source.Path != nil || !s.deadlines {
		return false
	}
	_, ok := s.field(source.Identifier)
	return !ok
}

// eachField visits the fields of a hash.
func (s *storedKey) eachField(visit func(name, v expr.Value)) {
	s.open()
	if s.isHash {
		s.budget.Spend(int64(s.hash.Len()) * 2 * call.WorkVisit)
		s.hash.Each(func(name, v value.Value) bool {
			visit(s.text(name), s.text(v))
			return s.err == nil
		})
	}
}

// eachNode visits the nodes of a JSON document that the path of a source selects.
func (s *storedKey) eachNode(source schema.Source, visit func(document.Node)) {
	s.open()
	if s.json != nil && source.Path != nil {
		source.Path.Select(s.json.Root(), s.budget, visit)
	}
}

// first returns a field of a hash, or the first JSON node that the source's path selects. If asStored is set, a JSON number is returned as
// a string with all its digits.
func (s *storedKey) first(source schema.Source, asStored bool) (v expr.Value) {
	if field, ok := s.field(source.Identifier); ok {
		return s.text(field)
	}
	s.eachNode(source, func(n document.Node) {
		if v.IsMissing() {
			v = s.valueOf(n, asStored)
		}
	})
	return v
}

func (s *storedKey) valueOf(n document.Node, asStored bool) expr.Value {
	switch n.Kind() {
	case document.Null:
		return expr.Null()
	case document.Bool:
		return expr.Bool(n.Bool())
	case document.String:
		return s.text(value.Text(n.Text()))
	case document.Int, document.Float:
		if !asStored {
			s.budget.Spend(n.WorkDecoding())
			return expr.Number(n.Float())
		}
	}
	return expr.String(strings.TrimSuffix(string(s.appendJSON(nil, n)), ".0"))
}

// eachText visits the strings that a TEXT field indexes.
func (s *storedKey) eachText(source schema.Source, visit func(string)) {
	if field, ok := s.field(source.Identifier); ok {
		visit(s.text(field).Text())
	}
	s.eachNode(source, func(n document.Node) {
		s.budget.Spend(n.Work())
		if n.Kind() != document.Array {
			visit(s.text(value.Text(n.Text())).Text())
			return
		}
		for element := range n.Elements() {
			visit(s.text(value.Text(element.Text())).Text())
		}
	})
}

// matchedTerms returns the distinct terms in the given TEXT fields that matchingWords finds.
func (s *storedKey) matchedTerms(fields []*schema.Field, matchingWords func(*schema.Field, string) []text.Word) (terms []expr.Value) {
	seen := map[string]bool{}
	for _, f := range fields {
		s.eachText(f.Source, func(content string) {
			for _, w := range matchingWords(f, content) {
				if !seen[w.Term] {
					seen[w.Term] = true
					terms = append(terms, expr.String(strings.Clone(w.Term)))
				}
			}
		})
	}
	return terms
}

// all returns the text of a JSON array of all nodes that the source's path selects, or a missing value if there are none.
func (s *storedKey) all(source schema.Source) expr.Value {
	var text []byte
	s.eachNode(source, func(n document.Node) { text = s.appendJSON(append(text, ','), n) })
	if text == nil {
		return expr.Value{}
	}
	return expr.String("[" + string(text[1:]) + "]")
}

func (s *storedKey) appendJSON(dst []byte, n document.Node) []byte {
	if !s.fits(int(n.Size())) {
		return dst
	}
	s.budget.Spend(n.Work())
	return n.AppendJSON(dst)
}
