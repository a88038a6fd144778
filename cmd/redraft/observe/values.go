package observe

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
)

// A dataType says how to read the keys of one type.
type dataType struct {
	length      string // the command that returns the length; empty if there is none
	lengthField string // if that command returns names and values, the name of the length
	unit        string // the unit of the length
	columns     []Column
	read        reader
	details     func(c *Conn, key string) []Table // returns further tables; may be nil
}

// A reader returns about count rows of a key's value, starting at cursor. length is the length of the whole value. next is the cursor for
// the following page, or empty on the last page.
type reader func(c *Conn, key, cursor string, count, length int64) (rows []Row, next string, err error)

// dataTypes returns the types, keyed by the names that TYPE returns.
func dataTypes() map[string]dataType {
	return map[string]dataType{
		"string": {length: "STRLEN", unit: "bytes", columns: []Column{{"Offset", Figure}, {"Value", Data}}, read: readString},
		"list":   {length: "LLEN", unit: "elements", columns: []Column{{"Index", Figure}, {"Element", Data}}, read: byIndex(1, "LRANGE")},
		"set":    {length: "SCARD", unit: "members", columns: []Column{{"Member", Data}}, read: byScan(1, "SSCAN")},
		"hash":   {length: "HLEN", unit: "fields", columns: []Column{{"Field", Data}, {"Value", Data}}, read: byScan(2, "HSCAN")},
		"zset": {length: "ZCARD", unit: "members", columns: []Column{{"Rank", Figure}, {"Member", Data}, {"Score", Figure}},
			read: byIndex(2, "ZRANGE", "WITHSCORES")},
		"stream": {length: "XLEN", unit: "entries", columns: []Column{{"ID", Word}, {"Fields and values", Data}},
			read: readStream, details: consumerGroups},

		"ReJSON-RL": {columns: []Column{{"Document", Data}}, read: readDocument},
		"MBbloom--": {length: "BF.CARD", unit: "items", columns: propertyColumns(), read: byInfo("BF.INFO")},
		"MBbloomCF": {length: "CF.INFO", lengthField: "Number of items inserted", unit: "items", columns: propertyColumns(),
			read: byInfo("CF.INFO")},
		"CMSk-TYPE": {length: "CMS.INFO", lengthField: "count", unit: "occurrences", columns: propertyColumns(), read: byInfo("CMS.INFO")},
		"TopK-TYPE": {columns: []Column{{"Item", Data}, {"Count", Figure}}, read: readTopItems, details: infoDetails("TOPK.INFO")},
		"TDIS-TYPE": {length: "TDIGEST.INFO", lengthField: "Observations", unit: "observations",
			columns: []Column{{"Quantile", Figure}, {"Estimate", Figure}}, read: readQuantiles, details: infoDetails("TDIGEST.INFO")},
		"TSDB-TYPE": {length: "TS.INFO", lengthField: "totalSamples", unit: "samples",
			columns: []Column{{"Timestamp", Figure}, {"Value", Figure}}, read: readSamples, details: seriesDetails},
		"vectorset": {length: "VCARD", unit: "elements", columns: []Column{{"Element", Data}, {"Vector", Data}, {"Attributes", Data}},
			read: readVectors, details: infoDetails("VINFO")},
		"trietype0": {length: "FT.SUGLEN", unit: "suggestions", columns: []Column{{"Suggestion", Data}, {"Payload", Data}},
			read: readSuggestions},
	}
}

// readKey lists a page of the value of a key.
func readKey(c *Conn, q Query) (Table, error) {
	name := whole(q.Key)
	t := Table{Title: keyInfo{name: name}.title()}
	if err := c.selectDB(q.DB); err != nil {
		return t, err
	}
	keys, err := c.describe([]value{name})
	if err != nil || len(keys) == 0 {
		t.Note = "The key does not exist, or you don't have permission to read it."
		return t, err
	}
	k := keys[0]
	kind, known := dataTypes()[k.kind.text]
	if !known || k.length.err != nil {
		t.Note = "Values of type " + k.kind.shown() + " cannot be shown."
		return t, k.length.err
	}
	length, memory, ttl := k.figures()
	t.Columns = kind.columns
	t.Note = fmt.Sprintf("Type: %s. Length in %s: %s. Memory: %s.", k.kind.text, kind.unit, length, memory)
	if kind.length == "" {
		t.Note = fmt.Sprintf("Type: %s. Memory: %s.", k.kind.text, memory)
	}
	if ttl != unknown {
		t.Note += " TTL: " + ttl + "."
	}
	average := k.memory.number() / max(1, k.length.number())
	count := min(max(1, pageBytes/max(1, average)), pageRows)
	t.Rows, q.Cursor, err = kind.read(c, q.Key, q.Cursor, count, k.length.number())
	if q.Cursor != "" {
		t.Next = &q
	}
	t.Type = k.kind.text
	if kind.details != nil {
		t.Details = kind.details(c, q.Key)
	}
	return t, err
}

// indexCursor returns the cursor for the page that starts at index, or "" if index is past the end of the value.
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
	row := Row{Cells: []Cell{{formatCount(from), Faint}, plain(part.shown())}}
	if from == 0 && length <= jsonBytes && beginsAsJSON(part.text) {
		whole, _ := c.do(jsonBytes, "GETRANGE", key, "0", fmt.Sprint(jsonBytes)) // after an error, the page shows only the beginning
		row.JSON = formatJSON(whole)
		if row.JSON != nil {
			return []Row{row}, "", nil
		}
	}
	return []Row{row}, indexCursor(from+stringBytes, length), nil
}

// readDocument returns a JSON document. It does not ask for a large one, because the node would have to print all of it.
func readDocument(c *Conn, key, _ string, _, _ int64) ([]Row, string, error) {
	memory, _ := c.do(itemBytes, "MEMORY", "USAGE", key) // if this fails, a large document is fetched and truncated
	if memory.number() > 4*jsonBytes {
		return []Row{{Cells: []Cell{{"The document is too large to show. Use JSON.GET to read part of it.", Faint}}}}, "", nil
	}
	text, err := c.do(jsonBytes, "JSON.GET", key)
	if err != nil {
		return nil, "", err
	}
	beginning := value{text: text.text[:min(len(text.text), stringBytes)], size: text.size}
	return []Row{{Cells: []Cell{plain(beginning.shown())}, JSON: formatJSON(text)}}, "", nil
}

// rowsOf divides values into rows of valuesPerRow cells. The first value of a row names the element.
func rowsOf(values []value, valuesPerRow int) (rows []Row) {
	for group := range slices.Chunk(values[:len(values)-len(values)%valuesPerRow], valuesPerRow) {
		row := Row{JSON: formatJSON(group[valuesPerRow-1])}
		if group[0].size <= itemBytes {
			row.Element = &group[0].text
		}
		for _, v := range group {
			row.Cells = append(row.Cells, beginningOf(v))
		}
		rows = append(rows, row)
	}
	return rows
}

// beginningOf returns a cell with the beginning of a string.
func beginningOf(v value) Cell { return plain(value{text: cut(v.text).text, size: v.size}.shown()) }

// byIndex returns a reader for a command that takes a range of indexes, and replies with valuesPerRow values for each index.
func byIndex(valuesPerRow int, verb string, options ...string) reader {
	return func(c *Conn, key, cursor string, count, length int64) ([]Row, string, error) {
		from := min(max(0, number(cursor)), length)
		reply, err := c.do(stringBytes, append(command{verb, key, fmt.Sprint(from), fmt.Sprint(from + count - 1)}, options...)...)
		if err != nil {
			return nil, "", err
		}
		rows := rowsOf(reply.list, valuesPerRow)
		for i := range rows {
			rows[i].Cells = slices.Insert(rows[i].Cells, 0, Cell{formatCount(from + int64(i)), Faint})
			if valuesPerRow == 1 { // a list element is identified by its index
				rows[i].Element = new(fmt.Sprint(from + int64(i)))
			}
		}
		return rows, indexCursor(from+count, length), nil
	}
}

// byScan returns a reader for a SCAN-like command that replies with valuesPerRow values for each element.
func byScan(valuesPerRow int, verb string) reader {
	return func(c *Conn, key, cursor string, count, _ int64) ([]Row, string, error) {
		reply, err := c.do(stringBytes, verb, key, cmp.Or(cursor, "0"), "COUNT", fmt.Sprint(count))
		next := reply.at(0).text
		if next == "0" {
			next = ""
		}
		return rowsOf(reply.at(1).list, valuesPerRow), next, err
	}
}
