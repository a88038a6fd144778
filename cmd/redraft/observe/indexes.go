package observe

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A searchIndex is the reply to FT.INFO.
type searchIndex struct {
	name string
	info value
}

// An indexField is a field in the schema of an index.
type indexField struct{ value }

func (f indexField) name() string { return f.field("attribute").text }
func (f indexField) kind() string { return f.field("type").text }

func (x searchIndex) definition(name string) value {
	return x.info.field("index_definition").field(name)
}

func (x searchIndex) isJSON() bool     { return x.definition("key_type").text == "JSON" }
func (x searchIndex) isBuilding() bool { return x.info.field("indexing").number() != 0 }

func (x searchIndex) fields() (fields []indexField) {
	for _, v := range x.info.field("attributes").list {
		fields = append(fields, indexField{v})
	}
	return fields
}

// searchView lists the search indexes. If q names an index, it returns the results of q.Search instead, with two Details: the state of the
// index, and its schema.
func searchView(c *Conn, q Query) (Table, error) {
	if q.HasKey {
		return readKey(c, q)
	}
	t := Table{Title: "Search indexes"}
	if err := c.selectDB(0); err != nil {
		return t, err
	}
	if !q.HasIndex {
		return listIndexes(c, q)
	}
	title := "Index " + keyInfo{name: whole(q.Index)}.title()
	info, err := c.do(keyBytes, "FT.INFO", q.Index)
	if err != nil {
		return Table{Title: title}, err
	}
	x := searchIndex{q.Index, info}
	if x.isBuilding() { // a query would only wait
		t = Table{Title: "Results", Note: "The index can be queried when it has been built.", Changing: true}
	} else {
		t, err = x.search(c, q)
	}
	t.Details = []Table{x.summary(title), x.schema()}
	return t, err
}

func indexColumns() []Column {
	return []Column{{"Index", Data}, {"On", Label}, {"Prefixes", Data}, {"Fields", Figure}, {"Documents", Figure}, {"Failures", Figure},
		{"Memory", Figure}, {"Indexed", Figure}}
}

// listIndexes returns a page of the indexes. It has a row for each index, even if the node refuses to describe it.
func listIndexes(c *Conn, q Query) (Table, error) {
	t := Table{Title: "Search indexes", Columns: indexColumns()}
	list, err := c.do(keyBytes, "FT._LIST")
	if err != nil {
		return t, err
	}
	names := list.list
	slices.SortFunc(names, func(a, b value) int { return cmp.Compare(a.text, b.text) })
	first := min(max(0, number(q.Cursor)), int64(len(names)))
	end := time.Now().Add(searchTime)
	var failure error // ends the connection
	for _, name := range names[first:] {
		if len(t.Rows) == pageRows || (failure == nil && time.Now().After(end)) {
			t.Next = &Query{Cursor: fmt.Sprint(first + int64(len(t.Rows)))}
			break
		}
		info, err := value{}, failure
		if err == nil && !name.isCut() {
			info, err = c.do(itemBytes, "FT.INFO", name.text)
		}
		x := searchIndex{name.text, info}
		row := x.row()
		if Refused(err, "NOPERM") {
			row.Cells[len(row.Cells)-1] = Cell{"no permission", Faint}
		} else if err != nil {
			t.Note = "Some indexes cannot be described: " + err.Error()
		}
		if err != nil && !Refused(err) {
			failure = err
		}
		if info.list != nil {
			row.Opens = &Query{HasIndex: true, Index: name.text}
		}
		t.Rows = append(t.Rows, row)
		t.Changing = t.Changing || x.isBuilding()
	}
	if len(names) == 0 {
		t.Note = "There are no search indexes. Create one with FT.CREATE."
	}
	return t, nil
}

// row returns the figures of an index, for indexColumns.
func (x searchIndex) row() Row {
	name := plain(keyInfo{name: whole(x.name)}.title())
	if x.info.list == nil {
		return Row{Cells: append([]Cell{name}, slices.Repeat([]Cell{{unknown, Faint}}, len(indexColumns())-1)...)}
	}
	figure := func(name string) float64 {
		f, _ := strconv.ParseFloat(x.info.field(name).text, 64)
		return f
	}
	prefixes := Cell{"all keys", Faint}
	if list := x.definition("prefixes").list; len(list) > 0 && !slices.ContainsFunc(list, func(v value) bool { return v.text == "" }) {
		prefixes = plain(joined(list))
	}
	failures := x.info.field("hash_indexing_failures").count()
	if failures.Text != "0" {
		failures.Tone = Warning
	}
	row := Row{Cells: []Cell{name, {x.definition("key_type").shown(), Faint}, prefixes, countCell(int64(len(x.fields()))),
		x.info.field("num_docs").count(), failures, plain(formatBytes(figure("total_index_memory_sz_mb") * (1 << 20))), {"100 %", Good}}}
	if x.isBuilding() {
		row.Share = new(figure("percent_indexed"))
		row.Cells[len(row.Cells)-1] = Cell{fmt.Sprintf("%d %%", int(*row.Share*100)), Warning}
	}
	return row
}

// summary returns a table with one row, which has the figures of the index.
func (x searchIndex) summary(title string) Table {
	row := x.row()
	row.Cells = row.Cells[1:]
	t := Table{Title: title, Columns: indexColumns()[1:], Rows: []Row{row}}
	var notes []string
	if filter := x.definition("filter"); filter.text != "" {
		notes = append(notes, "Only keys that pass this filter are indexed: "+cut(filter.text).shown()+".")
	}
	if failures := x.info.field("Index Errors"); failures.field("indexing failures").number() > 0 {
		notes = append(notes, fmt.Sprintf("The last key that could not be indexed is %s (%s).",
			cut(failures.field("last indexing error key").text).shown(), cut(failures.field("last indexing error").text).shown()))
	}
	t.Note = strings.Join(notes, " ")
	return t
}

// schema returns a row for each field of the index.
func (x searchIndex) schema() Table {
	t := Table{Title: "Schema", Columns: []Column{{"Field", Data}, {"Type", Label}, {"Source", Data}, {"Options", Prose}}}
	for _, f := range x.fields() {
		t.add(plain(cut(f.name()).shown()), Cell{Printable(f.kind()), Faint}, plain(cut(f.field("identifier").text).shown()), plain(f.options()))
	}
	return t
}

// options returns the options of a field. In the reply, they follow its identifier, its attribute and its type. Options with a value come
// first, and then flags.
func (f indexField) options() string {
	var options []string
	for rest := f.list[min(6, len(f.list)):]; len(rest) > 0; rest = rest[1:] {
		option := rest[0].shown()
		hasValue := len(rest) > 1 && (f.kind() == "VECTOR" || option == "WEIGHT" || option == "SEPARATOR")
		if hasValue && option == "SEPARATOR" {
			option += ` "` + rest[1].shown() + `"`
		} else if hasValue {
			option += " " + rest[1].shown()
		}
		if hasValue {
			rest = rest[1:]
		}
		options = append(options, option)
	}
	return strings.Join(options, ", ")
}
