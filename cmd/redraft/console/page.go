package console

import (
	"cmp"
	"html/template"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/console/internal/edit"
	"github.com/redraftdb/redraft/cmd/redraft/console/internal/prompt"
	"github.com/redraftdb/redraft/cmd/redraft/observe"
)

// A page is the data of the templates in assets.
type page struct {
	View      observe.View
	HasPrompt bool
	Writes    bool // http-console-writes

	// What the request asks for.
	Query   observe.Query
	Minutes int    // the time span of the charts; 0 for the whole history
	Unfold  bool   // JSON is shown without closed folds
	Done    string // a message about the change that led to this page

	Failure    string // if it is set, the page shows nothing else
	Status     observe.Cell
	Sample     *observe.Sample // the state of the cluster; nil if the node refused to provide it
	Charts     []observe.Chart // only on the overview
	ChartNote  string
	Table      observe.Table
	LoadFailed bool // Table.Note is an error
	Change     *change
	Exchange   *exchange
	Topics     map[string][]prompt.Topic // by group

	// How the page is sent. The zero values mean a whole page, with status 200.
	httpStatus int
	template   string
	redirect   string
}

func parseTemplates() *template.Template {
	functions := template.FuncMap{"views": observe.Views, "link": link, "line": linePath, "area": areaPath, "legend": slotLegend,
		"printable": observe.Printable, "join": strings.Join, "canSave": edit.CanSave, "open": linkToOpen,
		"vertical": verticalPath, "percent": percent, "last": func(texts []string) string { return texts[len(texts)-1] },
		"colour": func(series int) int { return series % seriesColours },
		"isOdd":  func(n int) bool { return n%2 == 1 }, "split": strings.Split,
		"spans": func() []int { return []int{2, 15, 60} }}
	return template.Must(template.New("").Funcs(functions).ParseFS(assets, "assets/*.html"))
}

// parse reads what a request asks for. It rejects a malformed request entirely, because the readable part alone might name the wrong key or
// database.
func (p *page) parse(w http.ResponseWriter, r *http.Request) error {
	r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
	if err := r.ParseForm(); err != nil {
		return failure{http.StatusBadRequest, "The request cannot be read: " + err.Error()}
	}
	if _, err := strconv.Atoi(cmp.Or(r.Form.Get("db"), "0")); err != nil {
		return failure{http.StatusBadRequest, "The database must be a number."}
	}
	if err := unescapeSearch(r.Form); err != nil {
		return failure{http.StatusBadRequest, err.Error()}
	}
	p.Query = parseQuery(r.Form)
	p.Minutes, _ = strconv.Atoi(r.Form.Get("minutes"))
	p.Unfold = r.Form.Has("unfold")
	p.Done = map[string]string{"saved": "The value was saved.", "deleted": "The value was deleted."}[r.Form.Get("done")]
	return nil
}

// Search returns the content of the search field.
func (p *page) Search() edit.Draft {
	if p.View.Tree {
		return edit.LineOf(p.Query.Prefix)
	}
	return edit.LineOf(p.Query.Pattern)
}

// unescapeSearch is the reverse of Search, for a form that a browser has sent. It also reads the index that the query box is for.
func unescapeSearch(form url.Values) error {
	if form.Has("escaped-index") {
		name, err := edit.Draft{Text: form.Get("escaped-index"), Escaped: true}.Value()
		form.Set("index", name)
		return err
	}
	if !form.Has("escaped") {
		return nil
	}
	for _, name := range []string{"prefix", "match"} {
		value, err := edit.Draft{Text: form.Get(name), Escaped: true}.Value()
		if err != nil {
			return err
		}
		form.Set(name, value)
	}
	return nil
}

func parseQuery(v url.Values) observe.Query {
	db, _ := strconv.Atoi(v.Get("db"))
	return observe.Query{DB: db, Pattern: v.Get("match"), Prefix: v.Get("prefix"), HasKey: v.Has("key"), Key: v.Get("key"),
		Cursor: v.Get("cursor"), HasIndex: v.Has("index"), Index: v.Get("index"), Search: v.Get("query"), HasFlush: v.Has("flush"),
		Flush: v.Get("flush")}
}

// link returns the relative URL of a view with a query, which parseQuery reads.
func link(view string, q *observe.Query) string {
	v := url.Values{"db": {strconv.Itoa(q.DB)}}
	if q.Pattern != "" {
		v.Set("match", q.Pattern)
	}
	if q.Prefix != "" {
		v.Set("prefix", q.Prefix)
	}
	if q.HasKey {
		v.Set("key", q.Key)
	}
	if q.Cursor != "" {
		v.Set("cursor", q.Cursor)
	}
	if q.HasIndex {
		v.Set("index", q.Index)
	}
	if q.Search != "" {
		v.Set("query", q.Search)
	}
	if q.HasFlush {
		v.Set("flush", q.Flush)
	}
	return view + "?" + v.Encode()
}

// linkToOpen returns the relative URL of the page about the key, the index or the flush that a row opens.
func linkToOpen(q *observe.Query) string {
	switch {
	case q.HasFlush:
		return link("undo", q)
	case q.HasIndex:
		return link("search", q)
	}
	return link("keys", q)
}

// OtherNodes returns links to the same view in the consoles of the other nodes.
func (p *page) OtherNodes() (links []anchor) {
	if p.Sample == nil {
		return nil
	}
	for _, row := range p.Sample.Nodes().Rows {
		if name := row.Cells[0].Text; row.URL != "" && name != p.Sample.Name() {
			links = append(links, anchor{name, strings.TrimSuffix(row.URL, "/") + "/" + p.View.Name})
		}
	}
	return links
}

// ChangeLink returns the relative URL of the form "edit" or "delete", for the page's key or one of its elements.
func (p *page) ChangeLink(form string, element *string) string {
	address := link(form, &observe.Query{DB: p.Query.DB, HasKey: true, Key: p.Query.Key})
	if element != nil {
		address += "&element=" + url.QueryEscape(*element)
	}
	return address
}

// An anchor is a link with its text.
type anchor struct{ Text, URL string }

// Crumbs returns links to the root of the tree, and to each level down to the page's prefix. In a very deep prefix, the last link covers
// all remaining levels.
func (p *page) Crumbs() []anchor {
	const maxCrumbs = 16
	crumbs := []anchor{{"all keys", link("tree", &observe.Query{DB: p.Query.DB})}}
	for prefix, start := p.Query.Prefix, 0; start < len(prefix); {
		end := len(prefix)
		if sep := strings.IndexAny(prefix[start:], observe.Separators); sep >= 0 && len(crumbs) < maxCrumbs {
			end = start + sep + 1
		}
		crumbs = append(crumbs, anchor{observe.Printable(prefix[start:end]), link("tree", &observe.Query{DB: p.Query.DB, Prefix: prefix[:end]})})
		start = end
	}
	return crumbs
}
