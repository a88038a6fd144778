package observe

import (
	"cmp"
	"fmt"
)

func readStream(c *Conn, key, cursor string, count, _ int64) (rows []Row, next string, err error) {
	reply, err := c.do(itemBytes, "XRANGE", key, cmp.Or(cursor, "-"), "+", "COUNT", fmt.Sprint(count+1))
	for i, entry := range reply.list {
		id := entry.at(0)
		if int64(i) == count {
			return rows, id.text, nil
		}
		rows = append(rows, Row{Cells: []Cell{plain(id.shown()), plain(joined(entry.at(1).list))}, Element: &id.text})
	}
	return rows, "", err
}

// consumerGroups lists the consumer groups of a stream, and their consumers. An error is shown as the table's Note.
func consumerGroups(c *Conn, key string) []Table {
	t := Table{Title: "Consumer groups", Columns: []Column{{"Group", Data}, {"Consumers", Figure}, {"Pending", Figure}, {"Lag", Figure},
		{"Last delivered", Word}}}
	reply, err := c.do(keyBytes, "XINFO", "GROUPS", key)
	groups := reply.list[:min(len(reply.list), pageRows)]
	switch {
	case err != nil:
		return []Table{{Title: t.Title, Note: err.Error()}}
	case len(groups) == 0:
		return []Table{{Title: t.Title, Note: "The stream has no consumer groups."}}
	case len(groups) < len(reply.list):
		t.Note = fmt.Sprintf("Showing the first %d of %d.", len(groups), len(reply.list))
	}
	for _, g := range groups {
		t.add(plain(g.field("name").shown()), g.field("consumers").count(), g.field("pending").count(), g.field("lag").count(),
			plain(g.field("last-delivered-id").shown()))
	}
	return []Table{t, consumers(c, key, groups)}
}

func consumers(c *Conn, key string, groups []value) Table {
	t := Table{Title: "Consumers", Columns: []Column{{"Group", Data}, {"Consumer", Data}, {"Pending", Figure}, {"Idle", Figure}}}
	for _, g := range groups {
		reply, err := c.do(itemBytes, "XINFO", "CONSUMERS", key, g.field("name").text)
		if err != nil {
			t.Note = err.Error()
		}
		for _, consumer := range reply.list {
			if len(t.Rows) == listRows {
				t.Note = fmt.Sprintf("Showing the first %d.", listRows)
				return t
			}
			t.add(plain(g.field("name").shown()), plain(consumer.field("name").shown()), consumer.field("pending").count(),
				plain(formatSeconds(consumer.field("idle").number()/1000)))
		}
	}
	if len(t.Rows) == 0 {
		t.Note = cmp.Or(t.Note, "The groups have no consumers.")
	}
	return t
}
