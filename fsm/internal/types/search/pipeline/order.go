package pipeline

import (
	"slices"

	"github.com/redraftdb/redraft/fsm/internal/types/search/expr"
)

// This file adds the stages that sort and drop rows. Each gets the rows that the steps before it leave. A sort is much cheaper if it knows its
// limit, so a limit joins the window before it, unless a filter lies in between. The default limit of a sort applies only to the final rows.

// order describes the stages after the last GROUPBY.
type order struct {
	window   *window   // the last sort or limit, or nil
	keys     []SortKey // of the last sort, or nil
	ranked   bool      // see Plan.SetRanked; also set if a sort precedes the GROUPBY
	filtered bool      // a filter follows window
}

// SetRanked says that the rows enter the plan in an order that means something, so that a limit selects the best of them.
func (p *Plan) SetRanked() { p.order.ranked = true }

// Filter adds a stage that drops the rows for which e is false.
func (p *Plan) Filter(e *expr.Expr) {
	f := p.bind(e)
	f.filters = true
	w := p.order.window
	switch {
	case w == nil || p.legacy:
		p.push(f)
	case !w.byDefault:
		p.push(f)
		p.order.filtered = true
	case p.overwritesKeys(w):
		p.liftDefaultLimit()
		p.push(f)
		p.pushWindow(p.defaultWindow())
	default: // sorting after the filter gives the same rows
		p.stages = slices.DeleteFunc(p.stages, func(s stage) bool { return s == w })
		p.push(f)
		p.push(w)
	}
}

// overwritesKeys reports whether a stage after w changes a column by which w sorts.
func (p *Plan) overwritesKeys(w *window) bool {
	return slices.ContainsFunc(p.stages[slices.Index(p.stages, stage(w))+1:], func(s stage) bool {
		f, ok := s.(*formula)
		return ok && !f.filters && slices.ContainsFunc(w.keys, func(k SortKey) bool { return k.Column == f.target })
	})
}

// Sort adds a stage that sorts. A limit on rows without an order may select any of them. So, as in Redis, such a limit is applied after the
// sort that directly follows it.
func (p *Plan) Sort(keys ...SortKey) {
	o := &p.order
	w := o.window
	followsLimit := w != nil && w.keys == nil && p.stages[len(p.stages)-1] == w
	hasOrder := !p.legacy && (o.ranked || o.keys != nil)
	if !followsLimit || hasOrder {
		next := p.defaultWindow()
		if w != nil {
			next.count, next.byDefault = w.count, w.byDefault
		}
		if !p.legacy {
			p.liftDefaultLimit()
		}
		p.pushWindow(next)
	}
	o.window.keys = keys
	o.keys = keys
	for i, k := range keys {
		keys[i].nanIsMissing = !p.legacy
		p.output.columns[k.Column].Used = true
	}
}

// Limit skips offset rows and keeps the next count rows.
func (p *Plan) Limit(offset, count int) {
	p.hasLimit = true
	switch w := p.order.window; {
	case w == nil || p.order.filtered:
		p.pushWindow(&window{offset: offset, count: count})
	case w.byDefault || p.legacy:
		w.offset, w.count = offset, count
		w.byDefault = false
	default:
		w.offset += offset
		w.count = max(0, min(count, w.count-offset))
	}
}

// defaultWindow returns the window of a sort without a limit. It keeps all rows if an earlier step has a limit, even before a GROUPBY.
func (p *Plan) defaultWindow() *window {
	if p.hasLimit && !p.legacy {
		return &window{count: MaxLimit, byDefault: true}
	}
	return &window{count: DefaultLimit, byDefault: true}
}

func (p *Plan) pushWindow(w *window) {
	p.order.window = w
	p.order.filtered = false
	p.push(w)
}

// liftDefaultLimit lets the last sort pass all rows to the stages that are about to be added, unless it was given a limit.
func (p *Plan) liftDefaultLimit() {
	if w := p.order.window; w != nil && w.byDefault {
		w.count = MaxLimit
		w.passesAll = true
	}
}

// KeepAllRows lets a final sort keep all rows, unless it was given a limit.
func (p *Plan) KeepAllRows() {
	if w := p.order.window; w != nil && w.byDefault {
		w.count = MaxLimit
	}
}

// Restrict limits the stages that the plan has so far. No limit reaches past the first maxRows rows, and a GROUPBY fails if it would produce
// more than maxGroups rows.
func (p *Plan) Restrict(maxRows, maxGroups int) {
	for _, s := range p.stages {
		switch s := s.(type) {
		case *window:
			if !s.passesAll {
				s.count = max(0, min(s.count, maxRows-s.offset))
			}
		case *group:
			s.maxRows = maxGroups
		}
	}
}
