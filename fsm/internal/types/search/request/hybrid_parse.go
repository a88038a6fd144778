package request

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/fsm/internal/types/search/pipeline"
	"github.com/redraftdb/redraft/fsm/internal/types/search/text"
)

// A vectorClause is the VSIM clause.
type vectorClause struct {
	field, parameter string // without @ and $
	filter           []byte // a query; nil for none
	k                int    // 0 for RANGE
	radius           float64
	attributes       string // EF_RUNTIME or EPSILON as a query attribute, with a leading semicolon
}

// query translates the clause into the query language.
func (v vectorClause) query() []byte {
	attributes := "=>{$YIELD_DISTANCE_AS: __distance" + v.attributes + "}"
	var q []byte
	if v.filter != nil && string(v.filter) != "*" {
		q = fmt.Appendf(q, "(%s) ", v.filter)
	}
	if v.k == 0 {
		return fmt.Appendf(q, "@%s:[VECTOR_RANGE %s $%s]%s", escape(v.field), decimal(v.radius), escape(v.parameter), attributes)
	}
	if q == nil {
		q = []byte("*")
	}
	return fmt.Appendf(q, "=>[KNN %d @%s $%s]%s", v.k, escape(v.field), escape(v.parameter), attributes)
}

func decimal(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

func escape(name string) (escaped []byte) {
	for _, c := range []byte(name) {
		if c == ' ' || (c != '_' && text.IsPunctuation(c)) {
			escaped = append(escaped, '\\')
		}
		escaped = append(escaped, c)
	}
	return escaped
}

func parseHybrid(a *arguments) *hybrid {
	if a.settings.production() {
		a.accept("2")
	}
	a.expect("SEARCH")
	h := &hybrid{retrieval: newRetrieval(a), vector: vectorClause{k: 10}, fusion: fusion{window: 20, constant: 60, alpha: 0.3, beta: 0.7}}
	h.syntax.Dialect = max(h.syntax.Dialect, 2)
	for range hybridColumns {
		h.plan.Add(pipeline.Column{})
	}
	for a.err == nil && !a.accept("VSIM") {
		if a.accept("SCORER") {
			h.parseScorer(a)
		} else if !h.parseYield(a, &h.textName) {
			a.fail(errExpected.With("VSIM"))
		}
	}
	h.parseVector(a)
	if a.accept("COMBINE") {
		h.parseCombine(a)
	}
	h.parseSteps(a)
	return h
}

// parseYield reads YIELD_SCORE_AS if that comes next.
func (h *hybrid) parseYield(a *arguments, name *string) bool {
	if !a.accept("YIELD_SCORE_AS") {
		return false
	}
	*name = a.next("YIELD_SCORE_AS")
	h.load(*name)
	return true
}

func (h *hybrid) load(name string) {
	h.plan.Add(pipeline.Column{Name: name, Path: name, Origin: pipeline.Loaded})
}

func (h *hybrid) parseVector(a *arguments) {
	v := &h.vector
	var isField, isParameter bool
	v.field, isField = strings.CutPrefix(a.next("VSIM"), "@")
	v.parameter, isParameter = strings.CutPrefix(a.next("VSIM"), "$")
	if !isField || !isParameter {
		a.fail(errExpected.With("VSIM @field $parameter"))
	}
	if a.accept("KNN") {
		a.within("KNN", h.parseVectorOption)
	} else if a.accept("RANGE") {
		v.k = 0
		v.radius = -1
		a.within("RANGE", h.parseVectorOption)
		if v.radius < 0 {
			a.fail(errExpected.With("RADIUS"))
		}
	}
	h.parseYield(a, &h.vectorName)
	if a.accept("FILTER") {
		v.filter = a.bytes("FILTER")
	}
	h.parseYield(a, &h.vectorName)
}

func (h *hybrid) parseVectorOption(a *arguments) {
	switch v := &h.vector; {
	case h.parseYield(a, &h.vectorName):
	case v.k > 0 && a.accept("K"):
		v.k = a.integer("K", 1, pipeline.MaxLimit)
	case v.k > 0 && a.accept("EF_RUNTIME"):
		v.attributes = fmt.Sprint("; $EF_RUNTIME: ", a.integer("EF_RUNTIME", 1, math.MaxInt32))
	case v.k == 0 && a.accept("RADIUS"):
		v.radius = a.number("RADIUS")
	case v.k == 0 && a.accept("EPSILON"):
		v.attributes = "; $EPSILON: " + decimal(a.number("EPSILON"))
	default:
		a.fail(errHybridOption.With(a.next("VSIM"), "VSIM"))
	}
}

func (h *hybrid) parseCombine(a *arguments) {
	f := &h.fusion
	f.linear = a.accept("LINEAR")
	if !f.linear {
		a.expect("RRF")
	}
	a.within("COMBINE", func(a *arguments) {
		switch {
		case h.parseYield(a, &h.fusedName):
		case a.accept("WINDOW"):
			f.window = a.integer("WINDOW", 1, pipeline.MaxLimit)
		case !f.linear && a.accept("CONSTANT"):
			f.constant = a.number("CONSTANT")
		case f.linear && a.accept("ALPHA"):
			f.alpha = a.number("ALPHA")
		case f.linear && a.accept("BETA"):
			f.beta = a.number("BETA")
		default:
			a.fail(errHybridOption.With(a.next("COMBINE"), "COMBINE"))
		}
	})
	h.parseYield(a, &h.fusedName)
}

// parseSteps reads the remaining arguments, and adds the defaults of LOAD and LIMIT.
func (h *hybrid) parseSteps(a *arguments) {
	loads := false
	for a.more() {
		keyword := a.keyword()
		switch {
		case h.parseStep(keyword, a, a.settings.SearchResults):
			loads = loads || keyword == "LOAD"
			a.fail(h.plan.Err())
		case keyword == "COMBINE" && a.settings.production():
			h.parseCombine(a)
		case keyword == "NOSORT": // NOSORT allows any order, so there is nothing to do
		case keyword == "WITHCURSOR" || keyword == "DIALECT":
			a.fail(errUnsupportedOption.With(keyword, "FT.HYBRID"))
		default:
			h.parseOption(keyword, a)
		}
	}
	if h.fusedName == "" {
		h.fusedName = scoreProperty
	}
	if !loads {
		h.load(keyProperty)
		h.load(h.fusedName)
	}
	if !h.plan.Limited() {
		h.plan.Limit(0, pipeline.DefaultLimit)
	}
	h.restrict(a.settings, a.settings.SearchResults)
	a.fail(h.plan.Err())
}
