package observe

import (
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/redraftdb/redraft/cmd/redraft/internal/overview"
)

// flushDBPrefix is followed by the number of the database, in the Command of a FLUSHDB.
const flushDBPrefix = "FLUSHDB of database "

// undoView lists the flushes that can be undone. Its Details give the steps for the flush that q names. Without q.HasFlush, they are for the
// newest flush.
func undoView(c *Conn, q Query) (Table, error) {
	t := Table{Title: "Flushes that can be undone", Columns: []Column{{"Time", Word}, {"Command", Word}, {"Keys", Figure}, {"Entry", Word},
		{"Kept until", Word}, {"Kept by", Prose}}}
	info, err := c.do(textBytes, "INFO", "undo")
	if err != nil {
		return t, err
	}
	u := overview.ParseUndo(info.text)
	chosen := u.Find(q.Flush)
	isAmbiguous := q.HasFlush && q.Flush == "" && len(u.Flushes) > 1
	if q.Flush == "" && len(u.Flushes) > 0 && !isAmbiguous {
		chosen = u.Flushes[0]
	}
	for _, f := range u.Flushes {
		entry := f.Entries[0].Name
		row := Row{Opens: &Query{HasFlush: true, Flush: entry}, Cells: []Cell{plain(formatTime(f.Time)), plain(Printable(f.Command)),
			countCell(f.Keys), plain(entry), plain(formatTime(f.Expires())), plain(keepersOf(f, u.Nodes))}}
		t.Rows = append(t.Rows, row)
	}
	t.Note = undoNote(u)
	if chosen != nil {
		t.Details = []Table{undoSteps(chosen, u)}
	} else if isAmbiguous {
		t.Details = []Table{{Title: "Choose a flush", Note: "The event does not name a log entry. Find the flush below by its time."}}
	} else if q.Flush != "" && len(u.Nodes) > 0 {
		t.Details = []Table{{Title: "The flush in entry " + cut(q.Flush).shown() + " is not listed",
			Note: "Either it found no keys, or no node that has answered keeps its undo files. You may still be able to get the keys back " +
				"from a backup, with `redraft import --keep-existing FILE`."}}
	}
	return t, nil
}

// keepersOf returns the names of the nodes that have undo files for a flush.
func keepersOf(f *overview.Flush, nodes []*overview.UndoNode) string {
	var names []string
	for _, n := range nodes {
		kept := slices.DeleteFunc(slices.Clone(f.Entries), func(e *overview.FlushEntry) bool { return !slices.Contains(e.Keepers, n) })
		if len(kept) == len(f.Entries) {
			names = append(names, Printable(n.Name))
		} else if len(kept) > 0 {
			names = append(names, Printable(n.Name)+" (partly)")
		}
	}
	return strings.Join(names, ", ")
}

// undoNote says what the list of flushes leaves out.
func undoNote(u overview.Undo) string {
	const list = "`redraft export --dir DIR --list`"
	if len(u.Nodes) == 0 {
		return "This node cannot list the flushes, because it is starting or runs an older version. Run " + list + " on its host."
	}
	note := "If a node runs low on disk space, it deletes its undo files before the time shown."
	if len(u.Flushes) == 0 {
		note = "There is no FLUSHALL, FLUSHDB or SWAPDB to undo."
	}
	for _, n := range u.Nodes {
		switch name := Printable(n.Name); {
		case !n.Known:
			note += " " + name + " is down or runs an older version; " + list + " on its host shows what it keeps."
		case n.Keep == 0:
			note += " " + name + " keeps no undo files, because its undo-keep is 0."
		case n.Truncated:
			note += " " + name + " also keeps older flushes; " + list + " on its host shows them."
		}
	}
	return note
}

// undoSteps returns the commands that undo a flush.
func undoSteps(f *overview.Flush, u overview.Undo) Table {
	t := Table{Title: fmt.Sprintf("How to undo the %s at %s", Printable(f.Command), formatTime(f.Time)),
		Columns: []Column{{"Step", Figure}, {"Where", Word}, {"Command", Data}}}
	step := func(where, line string) { t.add(Cell{fmt.Sprint(len(t.Rows) + 1), Faint}, plain(where), plain(line)) }
	if strings.HasPrefix(f.Command, "SWAPDB") {
		step("in any client", Printable(f.Command))
		t.Note = fmt.Sprintf("Swapping the databases again puts their keys back. That is not enough if applications have overwritten or "+
			"deleted keys since then, or if the timeline shows several flushes in entry %s. In those cases, export the earlier data with "+
			"`redraft export --dir DIR --before-flush %[1]s before.rdb`.", f.Entries[0].Name)
		return t
	}
	exports := f.Exports(u.Nodes)
	for i, e := range exports {
		file := "before.rdb"
		if len(exports) > 1 { // the nodes may share a host
			file = fmt.Sprintf("before-%d.rdb", i+1)
		}
		where := "on the host of " + Printable(e.Node.Name)
		step(where, fmt.Sprintf("redraft export --dir %s --before-flush %s %s", shellWord(e.Node.Dir), e.Entry, file))
		step(where, fmt.Sprintf("redraft import --keep-existing%s %s", importFlags(f, e.Node), file))
	}
	t.Note = fmt.Sprintf("Keys deleted: %s. The cluster keeps running, and a key that was written after the flush keeps its new value. "+
		"The export needs read access to the directory, and as much free memory as the data used. The import takes the same password "+
		"and TLS flags as redis-cli. For Kubernetes, see docs/kubernetes-backups.md.",
		formatCount(f.Keys))
	if strings.HasPrefix(f.Command, flushDBPrefix) { // a node records only the first flush of an entry
		t.Note += " If the timeline shows several flushes in the same entry, leave out `--db`, because they may have emptied other databases."
	}
	if len(exports) > 1 {
		t.Note += " No node has the files of all groups, so each export exits with status 2."
	}
	if missing := f.MissingSlots(); missing > 0 {
		t.Note += fmt.Sprintf(" No node that has answered has undo files for %s of the slots. If the flush emptied those too, their keys "+
			"will be missing.", formatCount(int64(missing)))
	}
	if slices.ContainsFunc(u.Flushes, func(o *overview.Flush) bool { return o.Time.Before(f.Time) && o.Keys > f.Keys }) {
		t.Note += " An earlier flush affected more keys, so you may want to undo that one too."
	}
	return t
}

// importFlags returns the flags that make `redraft import` connect to a node, and restore only the database that f has emptied.
func importFlags(f *overview.Flush, n *overview.UndoNode) (flags string) {
	if host, port, err := net.SplitHostPort(n.Name); err == nil {
		flags = " -h " + shellWord(host) + " -p " + shellWord(port)
	}
	if db, ok := strings.CutPrefix(f.Command, flushDBPrefix); ok {
		flags += " --db " + shellWord(db)
	}
	return flags
}

// shellWord quotes a printable text for a POSIX shell, if that is necessary.
func shellWord(text string) string {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/._-:@+"
	if text != "" && strings.Trim(text, safe) == "" {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
