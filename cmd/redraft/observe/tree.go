package observe

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Separators are the bytes that end a prefix in the tree of keys.
const Separators = ":/"

// The shape of the tree of keys.
const (
	treeLevels = 3 // levels per page
	nestedRows = 6 // rows per prefix below the first level
)

// keyTree lists the keys with a prefix as a tree, with the largest branches first.
func keyTree(c *Conn, q Query) (Table, error) {
	if q.HasKey {
		return readKey(c, q)
	}
	t := Table{Title: fmt.Sprintf("Memory by prefix in database %d", q.DB),
		Columns: []Column{{"Prefix or key", Data}, {"Keys", Figure}, {"Memory", Figure}, {"Share", Figure}}}
	if err := c.selectDB(q.DB); err != nil {
		return t, err
	}
	counted, err := takeCensus(c, q.Prefix, censusKeys)
	if err != nil {
		return t, err
	}
	tr := tree{db: q.DB, memory: counted.memory}
	root := tr.branch(q.Prefix, slices.Sorted(maps.Keys(counted.memory)))
	tr.total = root.bytes
	t.Rows = tr.rows(root, pageRows, treeLevels)
	t.Partial = counted.partial
	t.Note = fmt.Sprintf("Keys measured: %s, using %s in total.", formatCount(int64(len(root.names))), formatBytes(float64(root.bytes)))
	if t.Partial {
		t.Note += " This is only a sample from across the slots: the real totals are larger, and rare prefixes may be missing."
		if size, err := c.do(itemBytes, "DBSIZE"); err == nil && q.Prefix == "" {
			t.Note += fmt.Sprintf(" The database has %s keys, %.1f times as many.", formatCount(size.number()),
				float64(size.number())/float64(max(1, len(root.names))))
		}
	}
	return t, nil
}

// A tree turns the keys of a census into table rows.
type tree struct {
	db     int
	memory map[string]int64
	total  int64
}

// A branch is the set of keys with a given prefix.
type branch struct {
	prefix string
	names  []string // sorted
	bytes  int64
}

func (t tree) branch(prefix string, names []string) branch {
	b := branch{prefix: prefix, names: names}
	for _, name := range names {
		b.bytes += t.memory[name]
	}
	return b
}

// split divides a branch at the next separator. A key without another separator is a branch of its own.
func (t tree) split(parent branch) (branches []branch) {
	for names := parent.names; len(names) > 0; {
		prefix := names[0]
		n := 1
		if at := strings.IndexAny(strings.TrimPrefix(prefix, parent.prefix), Separators); at >= 0 {
			prefix = prefix[:min(len(prefix), len(parent.prefix)+at+1)]
			for n < len(names) && strings.HasPrefix(names[n], prefix) {
				n++
			}
		}
		branches = append(branches, t.branch(prefix, names[:n]))
		names = names[n:]
	}
	slices.SortFunc(branches, func(a, b branch) int { return cmp.Or(cmp.Compare(b.bytes, a.bytes), cmp.Compare(a.prefix, b.prefix)) })
	return branches
}

// rows returns a row for each of parent's largest branches, up to limit, and one row for the rest. levels is the number of tree levels to
// return, including this one.
func (t tree) rows(parent branch, limit, levels int) (rows []Row) {
	if levels == 0 {
		return nil
	}
	branches := t.split(parent)
	restKeys := len(parent.names)
	restBytes := parent.bytes
	for _, b := range branches[:min(len(branches), limit)] {
		row := t.row(plain(cut(b.prefix).shown()+"*"), len(b.names), b.bytes)
		if len(b.names) == 1 {
			row.Cells[0].Text = keyInfo{name: cut(b.names[0])}.title()
			row.Opens = &Query{DB: t.db, HasKey: true, Key: b.names[0]}
		} else {
			row.Opens = &Query{DB: t.db, Prefix: b.prefix}
			row.Children = t.rows(b, nestedRows, levels-1)
		}
		rows = append(rows, row)
		restKeys -= len(b.names)
		restBytes -= b.bytes
	}
	if restKeys > 0 {
		rows = append(rows, t.row(Cell{formatCount(int64(len(branches)-limit)) + " more", Faint}, restKeys, restBytes))
	}
	return rows
}

func (t tree) row(name Cell, keys int, bytes int64) Row {
	share := float64(bytes) / float64(max(1, t.total))
	return Row{Share: &share, Cells: []Cell{name, plain(formatCount(int64(keys))), plain(formatBytes(float64(bytes))),
		plain(fmt.Sprintf("%.1f %%", 100*share))}}
}
