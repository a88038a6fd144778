package observe

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// This file reads the probabilistic types, time series, vector sets and suggestions.

func propertyColumns() []Column { return []Column{{"Property", Label}, {"Value", Figure}} }

// propertyRows returns a row for each name and value in a reply, except for the values that are lists.
func propertyRows(info value) (rows []Row) {
	for i := 0; i < len(info.list); i += 2 {
		if v := info.at(i + 1); v.kind != ArrayReply {
			rows = append(rows, Row{Cells: []Cell{plain(info.at(i).shown()), plain(cmp.Or(v.shown(), unknown))}})
		}
	}
	return rows
}

// byInfo returns a reader that lists the reply to a command such as BF.INFO. It is for the types that do not store their items.
func byInfo(verb string) reader {
	return func(c *Conn, key, _ string, _, _ int64) ([]Row, string, error) {
		info, err := c.do(itemBytes, verb, key)
		return propertyRows(info), "", err
	}
}

// infoDetails returns a dataType.details function that shows the reply to a command such as TOPK.INFO.
func infoDetails(verb string) func(*Conn, string) []Table {
	return func(c *Conn, key string) []Table { return []Table{propertyTable(c.do(itemBytes, verb, key))} }
}

// propertyTable lists names and values. An error is shown as the table's Note.
func propertyTable(info value, err error) Table {
	if err != nil {
		return Table{Title: "Properties", Note: err.Error()}
	}
	return Table{Title: "Properties", Columns: propertyColumns(), Rows: propertyRows(info)}
}

// readOnlyRows is like rowsOf, but for elements that the console cannot change.
func readOnlyRows(values []value, valuesPerRow int) []Row {
	rows := rowsOf(values, valuesPerRow)
	for i := range rows {
		rows[i].Element = nil
	}
	return rows
}

// readTopItems returns a page of the items of a top-k sketch. TOPK.LIST has no pages, so it always sends all items.
func readTopItems(c *Conn, key, cursor string, count, _ int64) ([]Row, string, error) {
	reply, err := c.do(itemBytes, "TOPK.LIST", key, "WITHCOUNT")
	items := int64(len(reply.list) / 2)
	from := min(max(0, number(cursor)), items)
	to := min(from+count, items)
	return readOnlyRows(reply.list[2*from:2*to], 2), indexCursor(to, items), err
}

// readQuantiles returns the usual quantiles of a t-digest, from its minimum to its maximum.
func readQuantiles(c *Conn, key, _ string, _, _ int64) (rows []Row, _ string, err error) {
	quantiles := []string{"0", "0.01", "0.1", "0.25", "0.5", "0.75", "0.9", "0.99", "0.999", "1"}
	reply, err := c.do(itemBytes, append(command{"TDIGEST.QUANTILE", key}, quantiles...)...)
	for i, estimate := range reply.list[:min(len(reply.list), len(quantiles))] {
		rows = append(rows, Row{Cells: []Cell{{quantiles[i], Faint}, plain(estimate.shown())}})
	}
	return rows, "", err
}

// readSamples returns a page of a time series, starting with the newest sample.
func readSamples(c *Conn, key, cursor string, count, _ int64) (rows []Row, next string, err error) {
	reply, err := c.do(itemBytes, "TS.REVRANGE", key, "-", cmp.Or(cursor, "+"), "COUNT", fmt.Sprint(count+1))
	for i, sample := range reply.list {
		timestamp := sample.at(0)
		if int64(i) == count {
			return rows, timestamp.text, nil
		}
		rows = append(rows, Row{Cells: []Cell{plain(timestamp.shown()), plain(sample.at(1).shown())}})
	}
	return rows, "", err
}

// seriesDetails lists the properties of a time series, and its labels and compaction rules if it has any.
func seriesDetails(c *Conn, key string) []Table {
	info, err := c.do(itemBytes, "TS.INFO", key)
	labels := Table{Title: "Labels", Columns: []Column{{"Label", Data}, {"Value", Data}}}
	rules := Table{Title: "Compaction rules",
		Columns: []Column{{"Destination", Data}, {"Bucket (ms)", Figure}, {"Aggregator", Label}, {"Alignment", Figure}}}
	labels.addLists(info.field("labels").list)
	rules.addLists(info.field("rules").list)
	optional := slices.DeleteFunc([]Table{labels, rules}, func(t Table) bool { return len(t.Rows) == 0 })
	return append([]Table{propertyTable(info, err)}, optional...)
}

// addLists adds a row for each of the first lists, with one element in each column.
func (t *Table) addLists(lists []value) {
	if len(lists) > pageRows {
		t.Note = fmt.Sprintf("Showing the first %d of %d.", pageRows, len(lists))
	}
	for _, list := range lists[:min(len(lists), pageRows)] {
		var cells []Cell
		for i := range t.Columns {
			cells = append(cells, plain(list.at(i).shown()))
		}
		t.add(cells...)
	}
}

const (
	shownComponents = 6    // of each vector
	maxDimensions   = 8192 // larger vectors are not shown, because VEMB always sends all components
)

// readVectors returns a page of a vector set, in the order of the elements' names.
func readVectors(c *Conn, key, cursor string, count, _ int64) (rows []Row, next string, err error) {
	names, err := c.do(keyBytes, "VRANGE", key, cmp.Or(cursor, "-"), "+", fmt.Sprint(count+1))
	if err != nil {
		return nil, "", err
	}
	dimensions, err := c.do(itemBytes, "VDIM", key)
	if err != nil {
		return nil, "", err
	}
	for i, name := range names.list {
		if int64(i) == count {
			return rows, "[" + name.text, nil
		}
		commands := []command{{"VGETATTR", key, name.text}}
		if dimensions.number() <= maxDimensions {
			commands = append(commands, command{"VEMB", key, name.text})
		}
		var replies value
		if !name.isCut() { // one element at a time, to keep the replies small
			replies.list, err = c.pipeline(stringBytes, commands...)
			if err != nil {
				return nil, "", err
			}
		}
		attributes, vector := replies.at(0), replies.at(1)
		cells := []Cell{beginningOf(name), plain(firstComponents(vector.list)), beginningOf(attributes)}
		rows = append(rows, Row{Cells: cells, JSON: formatJSON(attributes)})
	}
	return rows, "", nil
}

func firstComponents(vector []value) string {
	var texts []string
	for _, component := range vector[:min(len(vector), shownComponents)] {
		f, _ := strconv.ParseFloat(component.text, 64)
		texts = append(texts, fmt.Sprintf("%.4g", f))
	}
	if len(vector) > shownComponents {
		texts = append(texts, "…")
	}
	return strings.Join(texts, " ")
}

// readSuggestions returns the best suggestions of a dictionary. There is no command that pages through all of them.
func readSuggestions(c *Conn, key, _ string, count, length int64) ([]Row, string, error) {
	reply, err := c.do(stringBytes, "FT.SUGGET", key, "", "MAX", fmt.Sprint(count), "WITHPAYLOADS")
	rows := readOnlyRows(reply.list, 2)
	if rest := length - int64(len(rows)); rest > 0 {
		rows = append(rows, Row{Cells: []Cell{{"… and " + formatCount(rest) + " more. Use FT.SUGGET with a prefix.", Faint}, {}}})
	}
	return rows, "", err
}
