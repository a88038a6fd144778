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
	Done    string // a message about the change that led to this page

	Failure   string // if it is set, the page shows nothing else
	Status    observe.Cell
	Sample    *observe.Sample // the state of the cluster; nil if the node refused to provide it
	Charts    []observe.Chart // only on the overview
	ChartNote string
	Table     observe.Table
	Change    *change
	Exchange  *exchange
	Topics    map[string][]prompt.Topic // by group

	// How the page is sent. The zero values mean a whole page, with status 200.
	httpStatus int
	template   string
	redirect   string
}

func parseTemplates() *template.Template {
	functions := template.FuncMap{"views": observe.Views, "link": link, "line": linePath, "area": areaPath, "legend": slotLegend,
		"printable": observe.Printable, "join": strings.Join, "canSave": edit.CanSave, "draft": edit.DraftOf,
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

// unescapeSearch is the reverse of Search, for a form that a browser has sent.
func unescapeSearch(form url.Values) error {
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
		Cursor: v.Get("cursor")}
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
	return view + "?" + v.Encode()
}

// ChangeLink returns the relative URL of the form "edit" or "delete", for the page's key or one of its elements.
func (p *page) ChangeLink(form string, element *string) string {
	address := link(form, &observe.Query{DB: p.Query.DB, HasKey: true, Key: p.Query.Key})
	if element != nil {
		address += "&element=" + url.QueryEscape(*element)
	}
	return address
}

// A crumb is a breadcrumb link to one level of the tree's prefix.
type crumb struct{ Text, URL string }

// Crumbs returns links to the root of the tree, and to each level down to the page's prefix. In a very deep prefix, the last link covers
// all remaining levels.
func (p *page) Crumbs() []crumb {
	const maxCrumbs = 16
	crumbs := []crumb{{"all keys", link("tree", &observe.Query{DB: p.Query.DB})}}
	for prefix, start := p.Query.Prefix, 0; start < len(prefix); {
		end := len(prefix)
		if sep := strings.IndexAny(prefix[start:], observe.Separators); sep >= 0 && len(crumbs) < maxCrumbs {
			end = start + sep + 1
		}
		crumbs = append(crumbs, crumb{observe.Printable(prefix[start:end]), link("tree", &observe.Query{DB: p.Query.DB, Prefix: prefix[:end]})})
		start = end
	}
	return crumbs
}
