package observe

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Limits of a page of search results.
const (
	resultRows    = 25
	resultFields  = 12      // how many fields of the schema are shown
	resultBytes   = 160     // how much of a field is shown
	headingBytes  = 40      // how much of a field's name is shown
	documentBytes = 1 << 20 // the fields of a key that uses more memory are not fetched
	queryTimeout  = "3000"  // for TIMEOUT, in ms; less than replyTimeout
)

// search returns a page of the documents that match q.Search, with a column for each field.
//
// It first asks only for the keys, and then for the fields of those keys that are not huge. The node would otherwise have to copy and send
// values of any size.
func (x searchIndex) search(c *Conn, q Query) (Table, error) {
	t := Table{Title: "Results"}
	query, knn, err := x.withVector(cmp.Or(strings.TrimSpace(q.Search), "*"))
	if err != nil {
		return t, err
	}
	first := max(0, number(q.Cursor))
	words := command{"FT.SEARCH", x.name, query, "LIMIT", fmt.Sprint(first), fmt.Sprint(resultRows), "TIMEOUT", queryTimeout, "DIALECT", "2"}
	valuesPerMatch := 1
	if knn != nil {
		words = append(words, "PARAMS", "2", vectorParameter, knn.vector, "SORTBY", knn.distance, "RETURN", "1", knn.distance)
		valuesPerMatch = 2
	} else {
		words = append(words, "NOCONTENT")
	}
	reply, err := c.do(keyBytes, words...)
	if err != nil {
		return t, err
	}
	var keys []value
	for i := 1; i < len(reply.list); i += valuesPerMatch {
		keys = append(keys, reply.at(i))
	}
	fields := x.fields()
	fields = fields[:min(len(fields), resultFields)]
	contents, err := x.readFields(c, keys, fields)
	if err != nil {
		return t, err
	}

	t.Columns = resultColumns(fields)
	if knn != nil {
		t.Columns = slices.Insert(t.Columns, 1, Column{"Distance", Figure})
	}
	for i, key := range keys {
		content, fetched := contents[key.text]
		row := Row{Cells: []Cell{plain(keyInfo{name: key}.title())}}
		if !key.isCut() {
			row.Opens = &Query{HasKey: true, Key: key.text}
		}
		if knn != nil {
			distance, _ := strconv.ParseFloat(reply.at(2+2*i).field(knn.distance).text, 64)
			row.Cells = append(row.Cells, plain(strconv.FormatFloat(distance, 'g', 5, 64)))
		}
		for n, f := range fields {
			if fetched {
				row.Cells = append(row.Cells, x.cell(f, content.field(strconv.Itoa(n))))
			} else {
				row.Cells = append(row.Cells, Cell{"not loaded", Faint})
			}
		}
		t.Rows = append(t.Rows, row)
	}
	total := reply.at(0).number()
	t.Note = x.resultsNote(first, len(keys), len(contents), total)
	q.Cursor = indexCursor(min(first, total)+resultRows, total)
	if q.Cursor != "" {
		t.Next = &q
	}
	return t, nil
}

func resultColumns(fields []indexField) []Column {
	columns := []Column{{"Key", Data}}
	for _, f := range fields {
		column := Column{shortened(whole(f.name()), headingBytes).shown(), Data}
		if f.kind() == "NUMERIC" {
			column.Kind = Figure
		}
		columns = append(columns, column)
	}
	return columns
}

// resultsNote describes a page that begins at the offset first. loaded is the number of rows whose fields were fetched.
func (x searchIndex) resultsNote(first int64, rows, loaded int, total int64) string {
	if rows == 0 && total == 0 {
		return "No documents match."
	} else if rows == 0 {
		return fmt.Sprintf("Matches: %s. This page is past the last one.", formatCount(total))
	}
	note := fmt.Sprintf("Matches %s to %s of %s.", formatCount(first+1), formatCount(first+int64(rows)), formatCount(total))
	if all := len(x.fields()); all > resultFields {
		note += fmt.Sprintf(" The table shows %d of %s fields.", resultFields, formatCount(int64(all)))
	}
	if loaded < rows {
		note += fmt.Sprintf(" Fields are not loaded for keys that use more than %s, or were just deleted.", formatBytes(documentBytes))
	}
	return note
}

// readFields returns the fields of keys, by the key's name. Within each value, a field is named by its position in fields. It leaves out
// keys that are huge, and those that are no longer in the index.
func (x searchIndex) readFields(c *Conn, keys []value, fields []indexField) (map[string]value, error) {
	var measure []command
	for _, key := range keys {
		measure = append(measure, command{"MEMORY", "USAGE", key.text})
	}
	sizes, err := c.pipeline(itemBytes, measure...) // if the node refuses these, a huge key is fetched and truncated
	if err != nil {
		return nil, err
	}
	var wanted command
	for i, key := range keys {
		if !key.isCut() && sizes[i].number() <= documentBytes {
			wanted = append(wanted, key.text)
		}
	}
	if len(wanted) == 0 {
		return nil, nil
	}
	// In dialect 3, a JSON path returns all its values instead of only the first.
	words := slices.Concat(command{"FT.SEARCH", x.name, "*", "INKEYS", fmt.Sprint(len(wanted))}, wanted,
		command{"LIMIT", "0", fmt.Sprint(len(wanted)), "TIMEOUT", queryTimeout, "DIALECT", "3", "RETURN", fmt.Sprint(3 * len(fields))})
	for n, f := range fields {
		words = append(words, f.name(), "AS", strconv.Itoa(n)) // not its identifier, which may be the name of another field
	}
	reply, err := c.do(keyBytes, words...)
	contents := map[string]value{}
	for i := 1; i < len(reply.list); i += 2 {
		contents[reply.at(i).text] = reply.at(i + 1)
	}
	return contents, err
}

// cell returns the cell for the value of a field.
func (x searchIndex) cell(f indexField, v value) Cell {
	switch {
	case v.kind == NullReply || (x.isJSON() && v.text == "[]"):
		return Cell{unknown, Faint}
	case f.kind() == "VECTOR":
		return Cell{f.describeVector(v, x.isJSON()), Faint}
	case x.isJSON():
		v = onlyElement(v)
	}
	return plain(shortened(v, resultBytes).shown())
}

// onlyElement returns the element of a JSON array that has exactly one, without the quotes of a string. It returns other values as they are.
func onlyElement(v value) value {
	var elements []json.RawMessage
	if json.Unmarshal([]byte(v.text), &elements) != nil || len(elements) != 1 {
		return v
	}
	var text string
	if elements[0][0] != '"' || json.Unmarshal(elements[0], &text) != nil {
		text = string(elements[0])
	}
	return whole(text)
}

// shortened truncates a value to at most maxBytes, without splitting a character.
func shortened(v value, maxBytes int) value {
	if len(v.text) <= maxBytes {
		return v
	}
	end := maxBytes
	for end > maxBytes-utf8.UTFMax && !utf8.RuneStart(v.text[end]) {
		end--
	}
	return value{text: v.text[:end], size: max(v.size, int64(len(v.text)))}
}
