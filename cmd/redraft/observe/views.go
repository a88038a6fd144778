package observe

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Tone says how a text is highlighted. The zero value is plain text.
type Tone string

// The tones. Their values are classes of the console's style sheet.
const (
	Good    Tone = "good"
	Warning Tone = "warning"
	Bad     Tone = "bad"
	Faint   Tone = "faint"
	Accent  Tone = "accent"
)

// A Cell is a text with a tone.
type Cell struct {
	Text string
	Tone Tone
}

// A Kind says what a column contains.
type Kind string

// The kinds of columns. Their values are classes of the console's style sheet.
const (
	Word   Kind = "word"   // a short text
	Figure Kind = "figure" // a number, aligned to the right
	Label  Kind = "label"  // one of a few words
	Prose  Kind = "prose"  // a sentence
	Data   Kind = "data"   // bytes that a client has chosen; may be long
)

// A Column is the heading of a column.
type Column struct {
	Name string
	Kind Kind
}

// A Row has a cell for each column.
type Row struct {
	Cells []Cell
	Opens *Query // the query that opens the row's key, prefix, index or flush; nil if the row cannot be opened
	URL   string // the console of the node that the row is about; may be empty

	Share    *float64 // from 0 to 1, for a bar beside the last cell; nil for none
	Children []Row    // the nested rows, in the tree view
	JSON     []string // the last cell as formatted lines, if it is JSON
	// Element names an element of a value: a field, a member, an index or an ID. It need not be printable. It is nil if the name is
	// truncated.
	Element *string
}

// A Table is a list with a title.
type Table struct {
	Title   string
	Columns []Column
	Rows    []Row
	Note    string // a sentence about the rows, or why there are none
	Next    *Query // the query for the next page; nil on the last page

	Partial bool    // the figures come from a sample, as Note explains
	Type    string  // if the rows show a key's value, the key's type as TYPE reports it
	Details []Table // further tables about that key, index or flush
	// Changing is set if the table shows work in progress. The caller should load it again soon, even if its view is not live.
	Changing bool
}

// A Query selects keys, a part of one key, search results or a flush. Its strings are bytes, and need not be printable.
type Query struct {
	DB      int
	Pattern string // as for SCAN; empty for all keys
	Prefix  string // the prefix of the keys in the tree
	HasKey  bool   // the query is for the value of Key, which may be the empty string
	Key     string
	Cursor  string // empty for the beginning

	HasIndex bool // the query is for the search index named Index
	Index    string
	Search   string // a query for that index; empty for all documents

	HasFlush bool   // the query is for the view "undo"
	Flush    string // the log entry of a flush, as INDEX or GROUP/INDEX; empty if it is not known
}

// A View is a page of the console, and a tab of `redraft top`.
type View struct {
	Name  string // identifies the view in URLs
	Title string
	// Live is set if the view is cheap, and is loaded again every Interval. The other views use the Query.
	Live bool
	// OnRequest is set if the view is so expensive that the user must request each load explicitly.
	OnRequest bool
	// Tree is set if the view selects keys by Query.Prefix instead of a pattern, and has nested rows. Loading it can take seconds.
	Tree bool
	// Scope is a sentence that says how the view depends on the node that shows it. It is empty if the view describes the whole cluster.
	Scope string
	// Load reads the view's table. If it fails, the table has its title and no rows.
	Load func(*Conn, Query) (Table, error)
}

// Views returns all views. The first one is the overview: its table belongs below the nodes and the charts.
func Views() []View {
	const ownCopy = "This page reads this node's own copy of the data, which may lag behind."
	return []View{
		{Name: "", Title: "Overview", Live: true, Load: recentEvents},
		{Name: "timeline", Title: "Timeline", Live: true, Load: timeline,
			Scope: "This page shows only the events that this node has seen since it started."},
		{Name: "slowlog", Title: "Slow log", Live: true, Load: slowLog, Scope: "This page shows only the commands of this node's clients."},
		{Name: "clients", Title: "Clients", Live: true, Load: clients, Scope: "This page shows only the clients of this node."},
		{Name: "keys", Title: "Keys", Load: browse, Scope: ownCopy},
		{Name: "bigkeys", Title: "Big keys", OnRequest: true, Load: bigKeys, Scope: ownCopy},
		{Name: "tree", Title: "Tree", Tree: true, Load: keyTree, Scope: ownCopy},
		{Name: "search", Title: "Search", Load: searchView, Scope: ownCopy},
		{Name: "undo", Title: "Undo", Load: undoView},
	}
}

// Numbers of rows.
const (
	recentRows = 6
	listRows   = 200 // for the slow log, the clients, and a stream's consumers
)

func (t *Table) add(cells ...Cell) { t.Rows = append(t.Rows, Row{Cells: cells}) }

func plain(text string) Cell { return Cell{Text: text} }

func slowLog(c *Conn, _ Query) (Table, error) {
	t := Table{Title: "Slow log", Columns: []Column{{"Time", Word}, {"Duration", Figure}, {"Client", Word}, {"Command", Data}}}
	entries, err := c.do(itemBytes, "SLOWLOG", "GET", fmt.Sprint(listRows))
	if err != nil {
		return t, err
	}
	for _, e := range entries.list {
		// The elements of e are the ID, the time, the duration, the command, and the client's address and name.
		client := strings.TrimSpace(e.at(4).shown() + " " + e.at(5).shown())
		t.add(Cell{formatTime(time.Unix(e.at(1).number(), 0)), Faint}, plain(formatMicros(float64(e.at(2).number()))),
			plain(client), plain(joined(e.at(3).list)))
	}
	if len(t.Rows) == 0 {
		t.Note = "No command on this node has taken longer than slowlog-log-slower-than."
	}
	return t, nil
}

// clients lists the clients that use the most memory.
func clients(c *Conn, _ Query) (Table, error) {
	t := Table{Title: "Clients", Columns: []Column{{"ID", Figure}, {"Address", Word}, {"Name", Data}, {"User", Word}, {"Command", Word},
		{"Memory", Figure}, {"Idle", Figure}, {"Age", Figure}, {"DB", Figure}, {"Flags", Word}}}
	list, err := c.do(textBytes, "CLIENT", "LIST")
	if err != nil {
		return t, err
	}
	type client struct {
		line   string
		memory int64
	}
	var all []client
	for line := range strings.Lines(list.text) {
		if _, rest, ok := strings.Cut(line, " tot-mem="); ok && strings.HasSuffix(line, "\n") {
			memory, _, _ := strings.Cut(rest, " ")
			all = append(all, client{strings.TrimSpace(line), number(memory)})
		}
	}
	slices.SortStableFunc(all, func(a, b client) int { return cmp.Compare(b.memory, a.memory) })
	for _, entry := range all[:min(len(all), listRows)] {
		f := pairs(entry.line, " ", "=")
		text := func(name string) Cell { return plain(cut(f[name]).shown()) }
		t.add(text("id"), text("addr"), text("name"), text("user"), text("cmd"), plain(formatBytes(float64(entry.memory))),
			plain(formatSeconds(number(f["idle"]))), plain(formatSeconds(number(f["age"]))), text("db"), text("flags"))
	}
	if len(all) > listRows || list.isCut() {
		t.Note = fmt.Sprintf("Of the first %s clients, these use the most memory.", formatCount(int64(len(all))))
	}
	return t, nil
}

// whole returns a string as a value.
func whole(s string) value { return value{text: s, size: int64(len(s))} }

// cut returns the first itemBytes of a string as a value.
func cut(s string) value { return value{text: s[:min(len(s), itemBytes)], size: int64(len(s))} }
