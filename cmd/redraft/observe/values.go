package observe

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// A dataType says how to read the keys of one type.
type dataType struct {
	length  string // the command that returns the length
	unit    string // of the length
	columns []Column
	read    reader
}

// A reader returns about count rows from cursor on, of a key with a length. next is the cursor of the following rows, or empty.
type reader func(c *Conn, key, cursor string, count, length int64) (rows []Row, next string, err error)

// dataTypes returns the types by the names that TYPE has for them.
func dataTypes() map[string]dataType {
	return map[string]dataType{
		"string": {"STRLEN", "bytes", []Column{{"Offset", Figure}, {"Value", Data}}, readString},
		"list":   {"LLEN", "elements", []Column{{"Index", Figure}, {"Element", Data}}, byIndex(1, "LRANGE")},
		"zset":   {"ZCARD", "members", []Column{{"Rank", Figure}, {"Member", Data}, {"Score", Figure}}, byIndex(2, "ZRANGE", "WITHSCORES")},
		"set":    {"SCARD", "members", []Column{{"Member", Data}}, byScan(1, "SSCAN")},
		"hash":   {"HLEN", "fields", []Column{{"Field", Data}, {"Value", Data}}, byScan(2, "HSCAN")},
		"stream": {"XLEN", "entries", []Column{{"ID", Word}, {"Fields and values", Data}}, readStream},
	}
}

// readKey lists a page of the value of a key.
func readKey(c *Conn, q Query) (Table, error) {
	name := value{text: q.Key, size: int64(len(q.Key))}
	t := Table{Title: keyInfo{name: name}.title()}
	if err := c.selectDB(q.DB); err != nil {
		return t, err
	}
	keys, err := c.describe([]value{name})
	if err != nil || len(keys) == 0 {
		t.Note = "There is no such key, or you may not read it."
		return t, err
	}
	k := keys[0]
	kind, known := dataTypes()[k.kind.text]
	if !known || k.length.err != nil {
		t.Note = "Values of the type " + k.kind.shown() + " cannot be shown."
		return t, k.length.err
	}
	length, memory, ttl := k.figures()
	t.Columns, t.Note = kind.columns, fmt.Sprintf("Type: %s. Length in %s: %s. Memory: %s.", k.kind.text, kind.unit, length, memory)
	if ttl != unknown {
		t.Note += " It expires in " + ttl + "."
	}
	average := k.memory.number() / max(1, k.length.number())
	count := min(max(1, pageBytes/max(1, average)), pageRows)
	if t.Rows, q.Cursor, err = kind.read(c, q.Key, q.Cursor, count, k.length.number()); q.Cursor != "" {
		t.Next = &q
	}
	return t, err
}

// indexCursor returns the cursor of an index; empty if the index is past the end.
func indexCursor(index, length int64) string {
	if index >= length {
		return ""
	}
	return strconv.FormatInt(index, 10)
}

func readString(c *Conn, key, cursor string, _, length int64) ([]Row, string, error) {
	from := min(max(0, number(cursor)), length)
	part, err := c.do(stringBytes, "GETRANGE", key, fmt.Sprint(from), fmt.Sprint(from+stringBytes-1))
	if err != nil {
		return nil, "", err
	}
	return []Row{{Cells: []Cell{{formatCount(from), Faint}, plain(part.shown())}}}, indexCursor(from+stringBytes, length), nil
}

// rowsOf returns a row for each width values.
func rowsOf(values []value, width int) (rows []Row) {
	for group := range slices.Chunk(values[:len(values)-len(values)%width], width) {
		var row Row
		for _, v := range group {
			row.Cells = append(row.Cells, plain(v.shown()))
		}
		rows = append(rows, row)
	}
	return rows
}

// byIndex returns a reader for a command that takes a range of indexes, and returns width values for each.
func byIndex(width int, verb string, options ...string) reader {
	return func(c *Conn, key, cursor string, count, length int64) ([]Row, string, error) {
		from := min(max(0, number(cursor)), length)
		reply, err := c.do(itemBytes, append(command{verb, key, fmt.Sprint(from), fmt.Sprint(from + count - 1)}, options...)...)
		if err != nil {
			return nil, "", err
		}
		rows := rowsOf(reply.list, width)
		for i := range rows {
			rows[i].Cells = slices.Insert(rows[i].Cells, 0, Cell{formatCount(from + int64(i)), Faint})
		}
		return rows, indexCursor(from+count, length), nil
	}
}

// byScan returns a reader for a command like SCAN that returns width values for each element.
func byScan(width int, verb string) reader {
	return func(c *Conn, key, cursor string, count, _ int64) ([]Row, string, error) {
		reply, err := c.do(itemBytes, verb, key, cmp.Or(cursor, "0"), "COUNT", fmt.Sprint(count))
		next := reply.at(0).text
		if next == "0" {
			next = ""
		}
		return rowsOf(reply.at(1).list, width), next, err
	}
}

func readStream(c *Conn, key, cursor string, count, _ int64) (rows []Row, next string, err error) {
	reply, err := c.do(itemBytes, "XRANGE", key, cmp.Or(cursor, "-"), "+", "COUNT", fmt.Sprint(count+1))
	for i, entry := range reply.list {
		if int64(i) == count {
			return rows, entry.at(0).text, nil
		}
		rows = append(rows, Row{Cells: []Cell{plain(entry.at(0).shown()), plain(joined(entry.at(1).list))}})
	}
	return rows, "", err
}
